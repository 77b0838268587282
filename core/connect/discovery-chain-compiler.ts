/** Makes the chain of a service (discovery-chain.ts) from config entries. */
import { parseDuration } from "../go/duration.ts";
import { formatHash, hashInt, hashMap, hashString } from "../go/hash-structure.ts";
import { goQuote } from "../go/text.ts";
import { type AgentError, rejected } from "../types/errors.ts";
import { isEmpty } from "../types/json.ts";
import { chainStepsMax, splitterDepthMax } from "../types/work-limits.ts";
import type { ConfigEntry, Route } from "./config-entries.ts";
import {
  type ChainNode,
  type ChainOverrides,
  type ChainRequest,
  type ChainSplit,
  type ChainTarget,
  type DiscoveryChain,
  type FindEntry,
  protocolOf,
} from "./discovery-chain.ts";

const routableProtocols: ReadonlySet<string> = new Set(["http", "http2", "grpc"]);
const usualConnectTimeout = "5s";
/** Long names are copied into many nodes, so they count as several steps. */
const charactersPerStep = 128;

type Place = Pick<ChainTarget, "Service" | "ServiceSubset" | "Namespace" | "Datacenter">;
type Resolver = Omit<ConfigEntry<"service-resolver">, "Kind" | "Name">;

interface Sources {
  readonly find: FindEntry;
  readonly trustDomain: string;
}

/** `steps` measures the work. Throws `rejected` if the entries do not fit together. */
export function compileChain(
  request: ChainRequest,
  sources: Sources,
): { readonly chain: DiscoveryChain; readonly steps: number } {
  const compiler = new Compiler(request, sources);
  return { chain: compiler.chain(), steps: compiler.steps };
}

/** The methods for nodes add the node and all behind it, and return its key. */
class Compiler {
  steps = 0;
  readonly #request: ChainRequest;
  readonly #find: FindEntry;
  readonly #trustDomain: string;
  readonly #nodes = new Map<string, ChainNode>();
  readonly #targets = new Map<string, ChainTarget>();
  /** The overrides that have made a difference. */
  readonly #effective = new Set<keyof ChainOverrides>();
  /** The protocol of the first service in the chain. All others must have it, too. */
  #protocol = "";

  constructor(request: ChainRequest, { find, trustDomain }: Sources) {
    this.#request = request;
    this.#find = find;
    this.#trustDomain = trustDomain;
  }

  chain(): DiscoveryChain {
    const { service, compileIn, overrides } = this.#request;
    const start = this.#router(service);
    if (this.#nodes.get(start)?.Type !== "resolver" && !routableProtocols.has(this.#protocol))
      throw this.#fault(`uses a protocol ${goQuote(this.#protocol)} that does not permit advanced routing or splitting behavior`);
    const protocol = this.#overridden("OverrideProtocol", this.#protocol, overrides.OverrideProtocol);
    const effective = Object.fromEntries([...this.#effective].map((name) => [name, overrides[name]]));
    return {
      ServiceName: service,
      Namespace: "default",
      Datacenter: compileIn,
      ...(this.#effective.size > 0 && { CustomizationHash: customizationHash(effective) }),
      Protocol: protocol,
      StartNode: start,
      Nodes: Object.fromEntries(this.#nodes),
      Targets: Object.fromEntries(this.#targets),
    };
  }

  #router(service: string): string {
    const home = this.#placeOf(service);
    const router = this.#routing("service-router", service);
    if (router === undefined) return this.#splitter(home, []);
    this.#agreeOnProtocol(service);
    const Name = `${service}.default`;
    const last: Route = { Match: { HTTP: { PathPrefix: "/" } }, Destination: { Service: service, Namespace: "default" } };
    const Routes = [...(router.Routes ?? []), last].map((Definition) => ({
      Definition,
      NextNode: this.#splitter(moved(home, Definition.Destination), [`router:${Name}`]),
    }));
    return this.#add({ Type: "router", Name, Routes });
  }

  /** `path` has the keys of the nodes that led here. */
  #splitter(place: Place, path: readonly string[]): string {
    const Name = `${place.Service}.default`;
    this.#step(Name);
    if (place.ServiceSubset === undefined && this.#nodes.has(`splitter:${Name}`)) return `splitter:${Name}`;
    const Splits = this.#splits(place, path);
    return Splits === undefined ? this.#resolver(place) : this.#add({ Type: "splitter", Name, Splits });
  }

  /** Merges splitters behind this one into it. Undefined if calls to the place are not split. */
  #splits({ Service: service, ServiceSubset }: Place, path: readonly string[]): readonly ChainSplit[] | undefined {
    const splitter = ServiceSubset === undefined ? this.#routing("service-splitter", service) : undefined;
    if (splitter === undefined) return undefined;
    const key = `splitter:${service}.default`;
    const further = [...path, key];
    if (path.includes(key)) throw rejected(`detected circular reference: [${further.join(" -> ")}]`);
    if (further.length > splitterDepthMax) throw this.#fault(`has more than ${splitterDepthMax} routers and splitters in a row`);
    return (splitter.Splits ?? []).flatMap(({ Weight = 0, Namespace: _, ...destination }) => {
      this.#step(key);
      const next = moved(this.#placeOf(service), destination);
      const inner = next.Service === service ? undefined : this.#splits(next, further);
      return inner?.map((each) => split(shareOf(Weight, each.Weight ?? 0), each.NextNode)) ?? split(Weight, this.#resolver(next));
    });
  }

  #resolver(asked: Place): string {
    const { place, resolver, Target, ConnectTimeout } = this.#target(asked);
    if (this.#nodes.has(`resolver:${Target}`)) return `resolver:${Target}`;
    const failover = member(resolver.Failover, place.ServiceSubset) ?? member(resolver.Failover, "*");
    const Targets = (failover?.Datacenters ?? [place.Datacenter]).flatMap((Datacenter) => {
      const next = moved(place, { ...failover, Datacenter });
      this.#step(Target);
      // The failover of a failover target does not count.
      return idOf(next) === Target ? [] : this.#target(next).Target;
    });
    const isDefault = Object.keys(resolver).every((key) => key === "Kind" || key === "Name" || key === "Meta");
    return this.#add({
      Type: "resolver",
      Name: Target,
      Resolver: {
        ConnectTimeout,
        ...(isDefault && { Default: true }),
        Target,
        ...(Targets.length > 0 && { Failover: { Targets } }),
      },
    });
  }

  /** Adds the target at which calls to a place end. */
  #target(asked: Place) {
    const { place, resolver } = this.#followRedirects(asked);
    const { Service, ServiceSubset, Datacenter } = place;
    const Subset = member(resolver.Subsets, ServiceSubset);
    if (ServiceSubset !== undefined && Subset === undefined)
      throw rejected(`service ${goQuote(Service)} does not have a subset named ${goQuote(ServiceSubset)}`);
    const externalSni = this.#find("service-defaults", Service)?.ExternalSNI;
    const feature = (resolver.Redirect && "redirects") ?? (resolver.Subsets && "subsets") ?? (resolver.Failover && "failover");
    if (externalSni !== undefined && feature !== undefined)
      throw rejected(`service ${goQuote(Service)} has an external SNI set; cannot define ${feature} for external services`);
    const Mode = externalSni !== undefined || Datacenter === this.#request.useIn ? "" : this.#meshGatewayMode(Service);
    this.#step(Mode + (Subset?.Filter ?? externalSni ?? ""));
    const ID = idOf(place);
    const Name = `${ID}.internal.${this.#trustDomain}`;
    this.#targets.set(ID, {
      ID,
      ...place,
      ...(Mode !== "" && { MeshGateway: { Mode } }),
      ...(Subset !== undefined && !isEmpty(Subset) && { Subset }),
      ...(externalSni !== undefined && { External: true }),
      SNI: externalSni ?? Name,
      Name,
    });
    const own = positive(resolver.ConnectTimeout) ?? usualConnectTimeout;
    const ConnectTimeout = this.#overridden(
      "OverrideConnectTimeout",
      own,
      positive(this.#request.overrides.OverrideConnectTimeout),
    );
    return { place, resolver, Target: ID, ConnectTimeout };
  }

  /** Also chooses the default subset. */
  #followRedirects(from: Place): { readonly place: Place; readonly resolver: Resolver } {
    const visited = new Set<string>();
    for (let place = from; ; ) {
      const id = idOf(place);
      this.#step(id);
      this.#agreeOnProtocol(place.Service);
      if (visited.has(id)) throw rejected(`detected circular resolver redirect: [${[...visited, id].join(" -> ")}]`);
      visited.add(id);
      const resolver: Resolver = this.#find("service-resolver", place.Service) ?? {};
      const redirected = moved(place, resolver.Redirect);
      if (idOf(redirected) !== id) place = redirected;
      else if (place.ServiceSubset === undefined && resolver.DefaultSubset !== undefined)
        place = { ...place, ServiceSubset: resolver.DefaultSubset };
      else return { place, resolver };
    }
  }

  #meshGatewayMode(service: string): string {
    const own = this.#find("service-defaults", service)?.MeshGateway ?? this.#find("proxy-defaults", "global")?.MeshGateway;
    return this.#overridden("OverrideMeshGateway", own?.Mode ?? "", this.#request.overrides.OverrideMeshGateway?.Mode);
  }

  /** A caller that insists on a protocol without requests gets neither routers nor splitters. */
  #routing<Kind extends "service-router" | "service-splitter">(kind: Kind, service: string): ConfigEntry<Kind> | undefined {
    const entry = this.#find(kind, service);
    if (entry === undefined || routableProtocols.has(this.#request.overrides.OverrideProtocol ?? "http")) return entry;
    this.#effective.add("OverrideProtocol");
    return undefined;
  }

  #agreeOnProtocol(service: string): void {
    const protocol = protocolOf(this.#find, service);
    this.#step(protocol);
    this.#protocol ||= protocol;
    if (protocol === this.#protocol) return;
    const difference = `service ${goQuote(service)} has ${goQuote(protocol)} which is not ${goQuote(this.#protocol)}`;
    throw this.#fault(`uses inconsistent protocols; ${difference}`);
  }

  #overridden(name: keyof ChainOverrides, own: string, override = own): string {
    if (override !== own) this.#effective.add(name);
    return override;
  }

  #placeOf(service: string): Place {
    return { Service: service, Namespace: "default", Datacenter: this.#request.compileIn };
  }

  #add(node: ChainNode): string {
    const key = `${node.Type}:${node.Name}`;
    this.#nodes.set(key, node);
    return key;
  }

  #step(handled: string): void {
    this.steps += 1 + Math.floor(handled.length / charactersPerStep);
    if (this.steps > chainStepsMax) throw this.#fault("is too large; use fewer routes, splits, redirects or failover targets");
  }

  #fault(problem: string): AgentError {
    return rejected(`discovery chain ${goQuote(this.#request.service)} ${problem}`);
  }
}

/** A subset belongs to its service, so a move to another service forgets it. */
function moved(from: Place, to: Partial<Place> = {}): Place {
  const { Service = from.Service, Namespace = from.Namespace } = to;
  const ServiceSubset = to.ServiceSubset ?? (Service === from.Service ? from.ServiceSubset : undefined);
  return {
    Service,
    ...(ServiceSubset !== undefined && { ServiceSubset }),
    Namespace,
    Datacenter: to.Datacenter || from.Datacenter,
  };
}

function idOf({ Service, ServiceSubset, Namespace, Datacenter }: Place): string {
  return `${ServiceSubset === undefined ? "" : `${ServiceSubset}.`}${Service}.${Namespace}.${Datacenter}`;
}

function split(Weight: number, NextNode: string): ChainSplit {
  return Weight === 0 ? { NextNode } : { Weight, NextNode };
}

/** A percentage of a percentage. Consul computes it with 32 bits, which decides how it rounds. */
function shareOf(outer: number, inner: number): number {
  const { fround, round } = Math;
  return round(fround(fround(fround(fround(outer) * fround(inner)) / 100) * 100)) / 100;
}

/** A subset may be called "constructor". */
function member<Value>(map: Readonly<Record<string, Value>> | undefined, key: string | undefined): Value | undefined {
  return map !== undefined && key !== undefined && Object.hasOwn(map, key) ? map[key] : undefined;
}

function positive(duration: string | undefined): string | undefined {
  return duration?.startsWith("-") === true ? undefined : duration;
}

/** The hash of Consul's struct of overrides, which has no name. */
function customizationHash({ OverrideMeshGateway, OverrideProtocol = "", OverrideConnectTimeout = "0" }: ChainOverrides): string {
  const timeout = parseDuration(OverrideConnectTimeout);
  const fields = {
    OverrideMeshGateway: hashMap([["Mode", hashString(OverrideMeshGateway?.Mode ?? "")]], hashString("MeshGatewayConfig")),
    OverrideProtocol: hashString(OverrideProtocol),
    OverrideConnectTimeout: hashInt(timeout.kind === "duration" ? Math.round(timeout.millis * 1e6) : 0),
  };
  return formatHash(hashMap(Object.entries(fields), hashString(""))).slice(0, 8);
}
