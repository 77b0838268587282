/** Finding the healthy instances of a service. */
import { listOf, type Rules, string } from "../../core/values/rules.ts";
import { parseOptions } from "./arguments.ts";
import { ConsulError } from "./errors.ts";
import { pathTo, type ReadOptions, readRules, type Transport } from "./transport.ts";
import { type Watch, watch } from "./watch.ts";

export interface ServiceOptions {
  /** An instance must have all of them. */
  readonly tags?: readonly string[];
  /** An expression of Consul's: `Service.Meta.version == "2"`. */
  readonly filter?: string;
  /** Sorts by the distance from this node. "_agent" is the agent that is asked. */
  readonly near?: string;
}

const serviceRules: Rules<ServiceOptions> = { tags: listOf(string), filter: string, near: string };

export interface Instance {
  readonly id: string;
  readonly node: string;
  /** The address of the service, or else that of its node. */
  readonly address: string;
  readonly port: number;
  /** Address and port as a URL has them: "10.0.0.1:80", "[::1]:80". */
  readonly host: string;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weight: number;
}

export interface Service {
  /** The instances whose checks all pass. */
  healthy(options?: ReadOptions): Promise<Instance[]>;
  /** Draws a healthy instance, in proportion to the weights. Rejects with "no-instance". */
  pick(options?: ReadOptions): Promise<Instance>;
  /** Follows `healthy`. */
  watch(options?: ReadOptions): Watch<Instance[]>;
}

interface Row {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: {
    readonly ID: string;
    readonly Address: string;
    readonly Port?: number;
    readonly Tags: Instance["tags"] | null;
    readonly Meta: Instance["meta"] | null;
    readonly Weights?: { readonly Passing: number };
  };
}

export function createServiceLookup(transport: Transport, name: string, given?: ServiceOptions): Service {
  const { tags, filter, near } = parseOptions(serviceRules, given);
  const path = pathTo("/v1/health/service/", name);
  const query = { passing: true, tag: tags, filter, near };
  const healthy: Service["healthy"] = async (options) =>
    instancesOf(await transport.send(path, { ...parseOptions(readRules, options), query }));
  return {
    healthy,
    async pick(options) {
      let picked: Instance | undefined;
      let total = 0;
      for (const instance of await healthy(options)) {
        total += instance.weight;
        if (Math.random() * total <= instance.weight) picked = instance;
      }
      if (!picked) throw new ConsulError("no-instance", `The service "${name}" has no healthy instance`);
      return picked;
    },
    watch: (options) => watch(transport, path, { ...parseOptions(readRules, options), query }, instancesOf),
  };
}

function instancesOf(rows: readonly Row[]): Instance[] {
  return rows.map(({ Node, Service }) => {
    const address = Service.Address || Node.Address;
    const port = Service.Port ?? 0;
    return {
      id: Service.ID,
      node: Node.Node,
      address,
      port,
      host: `${address.includes(":") ? `[${address}]` : address}:${port}`,
      tags: Service.Tags ?? [],
      meta: Service.Meta ?? {},
      weight: Service.Weights?.Passing ?? 1,
    };
  });
}
