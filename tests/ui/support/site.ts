/** The cluster behind the page: the servers consul-1 to consul-3 of the datacenter fra1. */
import { join } from "node:path";
import { Group, type GroupOptions, type Server, until } from "../../support/group.ts";
import { assert } from "../../support/harness.ts";
import { RunningAgent } from "../../support/program.ts";
import { waitFor } from "../../support/wait-limit.ts";
import { closeBrowser } from "./browser.ts";

const common = 'datacenter = "fra1" ui = true disable_update_check = true';
/** Consul 1.8 accepts no more operations in one transaction. */
const operationsMax = 64;
const concurrentTransactions = 8;

export class Site {
  readonly group: Group;
  readonly #options: GroupOptions;
  readonly #clients: RunningAgent[] = [];

  private constructor(group: Group, options: GroupOptions) {
    this.group = group;
    this.#options = options;
  }

  static async start(options: GroupOptions = {}): Promise<Site> {
    const names = ["consul-1", "consul-2", "consul-3"];
    return new Site(await Group.start({ names, ...options, hcl: `${common} ${options.hcl ?? ""}` }), options);
  }

  /** The first server that runs. */
  get agent(): RunningAgent {
    return (this.group.running[0] as Server).agent;
  }

  /** The address of a page, such as "services/payments". */
  url(page: string, agent = this.agent): string {
    return `http://127.0.0.1:${agent.ports.http}/ui/fra1/${page}`;
  }

  /** Starts a client agent of the servers' make. Resolves when it is in the catalog. */
  async client(name: string, hcl = ""): Promise<RunningAgent> {
    const command = this.#options.commands?.[0];
    const own = ["-bind=127.0.0.1", `-node=${name}`, `-data-dir=${join(this.group.root, name)}`, `-hcl=${common} ${hcl}`];
    const client = await RunningAgent.start({
      args: [...own, `-retry-join=127.0.0.1:${this.agent.ports.serfLan}`],
      ready: /Consul agent running!/,
      ...(command === undefined ? {} : { command }),
    });
    this.#clients.push(client);
    await until<unknown[]>(this.agent.ports.http, `/v1/health/node/${name}`, (checks) => checks.length > 0);
    return client;
  }

  /** Sends a text as it is, and anything else as JSON. Repeats it during an election. */
  async put<Result>(path: string, body: unknown = "", agent = this.agent): Promise<Result> {
    const response = await waitFor(
      () => agent.request("PUT", path, typeof body === "string" ? body : JSON.stringify(body)),
      ({ status, body }) => status !== 500 || !/leader/i.test(body),
    );
    assert.equal(response.status, 200, `${path}: ${response.body}`);
    return JSON.parse(response.body || "null") as Result;
  }

  /** Carries out any number of operations of /v1/txn, in no certain order. */
  async transact(operations: readonly object[]): Promise<void> {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < operations.length) {
        next += operationsMax;
        await this.put("/v1/txn", operations.slice(next - operationsMax, next));
      }
    };
    await Promise.all(Array.from({ length: concurrentTransactions }, work));
  }

  putKeys(values: Readonly<Record<string, string | Uint8Array>>): Promise<void> {
    return this.transact(
      Object.entries(values).map(([Key, value]) => ({ KV: { Verb: "set", Key, Value: Buffer.from(value).toString("base64") } })),
    );
  }

  /** The values of all keys with this prefix, as the leader has them. */
  async readKeys(Key: string): Promise<Record<string, string>> {
    const { Results } = await this.put<{ Results: { KV: { Key: string; Value: string | null } }[] | null }>("/v1/txn", [
      { KV: { Verb: "get-tree", Key } },
    ]);
    return Object.fromEntries((Results ?? []).map(({ KV }) => [KV.Key, Buffer.from(KV.Value ?? "", "base64").toString()]));
  }

  /** Ends the browser and all agents. */
  async stop(): Promise<void> {
    await closeBrowser();
    await Promise.all([this.group.stop(), ...this.#clients.map((client) => client.stop())]);
  }
}
