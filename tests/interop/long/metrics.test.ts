/**
 * Three servers and a client of each program, the real one and ours, do the same work, and are
 * asked for their metrics all the while.
 *
 * Some names appear in every such run. They are in metric-names.txt, and our agents must show each
 * of them. Others appear by chance, for example when a machine is slow. Our program must have every
 * name that the real agents showed this time, even if it did not appear on our agents.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { createEmbeddedAgent } from "../../../adapters/composition/embed.ts";
import { override, tokens } from "../../../adapters/composition/internals/tokens.ts";
import { embeddedPreset } from "../../../adapters/composition/presets.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { ServerCalls } from "../../../core/agent/client/calls.ts";
import type { ServerList } from "../../../core/agent/client/server-list.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { RpcClient } from "../../../core/protocols/rpc/client.ts";
import { CountedMetrics } from "../../support/counted.ts";
import { noServerMonitor, noSilenceDetector } from "../../support/current-server.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { ownPortRange } from "../../support/port-range.ts";
import { needsDig, RunningAgent, root, run, temporaryFolder } from "../../support/program.ts";
import { waitLimit } from "../../support/wait-limit.ts";
import { findPeer } from "../peers.ts";
import { realPorts } from "../ports.ts";

const found = findPeer("consul");
const consul = "path" in found ? found.path : "";
const skip = "missing" in found ? found.missing : needsDig.skip;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

/** The metrics that our agents do not have, and why. */
const differences: readonly (readonly [RegExp, string])[] = [
  [
    /^consul\.runtime\.(free_count|heap_objects|malloc_count|num_goroutines|total_gc_|gc_pause_ns)/,
    "of Go's memory and scheduler",
  ],
  [/^consul\.http\./, "Consul 1.21 has api.http instead"],
  [/^consul\.(consul\.)?cache\.(?!connect-ca-root)[\w-]+\./, "only the roots have metrics by type of cache entry"],
  [/^consul\.fsm\.(ca\.leaf|federation_state)/, "there are no such log entries"],
  [/^consul\.raft\.fsm\.enqueue$/, "there is no queue between the log and the state machine"],
];

const roles = ["server", "client"] as const;
type Role = (typeof roles)[number];
type Names = Readonly<Record<Role, Set<string>>>;
type Shown = { readonly Name: string; readonly Labels: Readonly<Record<string, string>> };
type MetricsResponse = Readonly<Record<"Gauges" | "Counters" | "Samples", readonly Shown[]>>;

const listed = readFileSync(join(root, "tests/interop/metric-names.txt"), "utf8");
const expectedOf = (role: Role): readonly string[] => {
  const [, lines = ""] = new RegExp(`^== a ${role}\n([^=]*)`, "m").exec(listed) ?? [];
  return lines.split("\n").filter((shown) => shown !== "");
};
/** Entries such as "Counters consul.rpc.query". */
const expected: Readonly<Record<Role, readonly string[]>> = { server: expectedOf("server"), client: expectedOf("client") };

const serverId = /[0-9a-f]{8}-[0-9a-f-]{27}/;
const line = (kind: string, name: string, labels: readonly string[]): string =>
  `${kind} ${name.replace(serverId, "ID")} ${labelsIn18(labels)}`.trimEnd();
/** Gossip's metrics got the label "network" after Consul 1.8. */
const labelsIn18 = (labels: readonly string[]): string =>
  labels
    .filter((label) => label !== "network")
    .sort()
    .join(",");

const network = `${(await ownPortRange()).network}.13`;

/** Four agents of one program, and every name that they have shown. */
class Group {
  readonly names: Names = { server: new Set(), client: new Set() };
  /**
   * The names since the start as Prometheus gets them, where several characters have become the
   * same one.
   */
  readonly #totals: Names = { server: new Set(), client: new Set() };
  readonly #agents = new Map<number, RunningAgent>();
  readonly #command: string | undefined;
  readonly #first: number;
  readonly #folder: string;

  constructor(options: { readonly command: string | undefined; readonly first: number; readonly folder: string }) {
    this.#command = options.command;
    this.#first = options.first;
    this.#folder = options.folder;
  }

  async start(): Promise<void> {
    const join1 = [`-retry-join=${network}.${this.#first}`, "-retry-interval=1s"];
    const start = async (at: number, args: readonly string[]): Promise<void> => {
      const agent = await RunningAgent.start({
        ...(this.#command === undefined ? {} : { command: this.#command }),
        address: `${network}.${this.#first + at}`,
        args: [
          `-node=n${at}`,
          `-data-dir=${join(this.#folder, String(this.#first + at))}`,
          '-hcl=telemetry { prometheus_retention_time = "1h" disable_hostname = true }',
          ...args,
        ],
        ready: /Synced node info/,
      });
      this.#agents.set(at, agent);
    };
    // With its default timing, Consul takes up to 10 s for each election.
    const timing = this.#command === undefined ? [] : ["-hcl=performance { raft_multiplier = 1 }"];
    const server = ["-server", "-bootstrap-expect=3", ...timing];
    await Promise.all([0, 1, 2].map((at) => start(at, at === 0 ? server : [...server, ...join1])));
    await start(3, join1);
  }

  /**
   * Each answer covers about ten seconds. On a machine that is paused some answers may be
   * missed, and their events need not happen again. The totals since the start contain them.
   */
  async look(): Promise<void> {
    const looks = [...this.#agents].map(async ([at, agent]) => {
      const role = at < 3 ? "server" : "client";
      const response = JSON.parse((await agent.request("GET", "/v1/agent/metrics")).body) as MetricsResponse;
      for (const kind of ["Gauges", "Counters", "Samples"] as const)
        for (const { Name, Labels } of response[kind]) this.names[role].add(line(kind, Name, Object.keys(Labels)));
      for (const shown of readTotals((await agent.request("GET", "/v1/agent/metrics?format=prometheus")).body))
        this.#totals[role].add(shown);
    });
    await Promise.all(looks);
  }

  missing(role: Role): readonly string[] {
    return expected[role].filter((shown) => !this.names[role].has(shown) && !this.#totals[role].has(plain(shown)));
  }

  /**
   * Does what clients do with any agent. A request may fail, for example during an election. The
   * next round repeats it.
   */
  async use(): Promise<void> {
    for (const agent of this.#agents.values()) {
      const put = (path: string, body = ""): Promise<{ readonly body: string }> => agent.request("PUT", `/v1/${path}`, body);
      await put("kv/a/b", "x");
      await put("txn", '[{"KV":{"Verb":"set","Key":"q","Value":"aGVsbG8="}}]');
      await put("txn", '[{"KV":{"Verb":"get","Key":"q"}}]');
      await agent.request("DELETE", "/v1/kv/a/b");
      const [session = ""] = /[0-9a-f-]{36}/.exec((await put("session/create", '{"TTL":"600s"}')).body) ?? [];
      await put(`session/renew/${session}`);
      await put(`session/destroy/${session}`);
      await put("agent/service/register", '{"Name":"web","Tags":["v1"],"Port":80,"Check":{"TTL":"1h"}}');
      await put("agent/check/pass/service:web");
      await put("catalog/register", '{"Node":"ext","Address":"192.0.2.9","Service":{"Service":"db"}}');
      await put("catalog/deregister", '{"Node":"ext"}');
      await put("event/fire/deploy", "x");
      for (const path of reads) await agent.request("GET", `/v1/${path}`);
      for (const query of [["web.service.consul"], ["-x", "192.0.2.1"], ["nobody.service.consul"]])
        await run("dig", [`@${agent.address}`, "-p", "8600", "+tries=1", "+time=2", ...query]);
    }
  }

  async stop(): Promise<void> {
    for (const agent of this.#agents.values()) await agent.stop();
  }
}

const reads = [
  "kv/a?keys",
  "kv/a/b?consistent",
  "kv/a/b?stale",
  "kv/a/b?index=1&wait=100ms",
  "catalog/nodes",
  "catalog/services",
  "catalog/datacenters",
  "catalog/node/n0",
  "catalog/service/web?tag=v1",
  "catalog/service/nobody",
  "catalog/connect/web",
  "health/service/web?tag=v1",
  "health/service/nobody",
  "health/connect/web",
  "health/node/n0",
  "health/checks/web",
  "health/state/any",
  "agent/self",
  "agent/members",
  "agent/services",
  "agent/checks",
  "agent/health/service/name/web",
  "session/list",
  "status/peers",
  "coordinate/nodes",
  "operator/raft/configuration",
  "event/list",
  "acl/tokens",
  "query",
];

/** Converts a line of metric-names.txt to its form in Prometheus' text. */
function plain(shown: string): string {
  const [kind = "", name = "", labels = ""] = shown.split(" ");
  return `${{ Gauges: "gauge", Counters: "counter", Samples: "summary" }[kind]} ${name.replace(/\W/g, "_")} ${labels}`.trimEnd();
}

function readTotals(text: string): readonly string[] {
  const kinds = new Map<string, string>();
  for (const [, name = "", kind = ""] of text.matchAll(/^# TYPE (\S+) (\S+)$/gm)) kinds.set(name, kind);
  const shown: string[] = [];
  for (const [, whole = "", labels = ""] of text.matchAll(/^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? \S+$/gm)) {
    const name = kinds.has(whole) ? whole : whole.replace(/_(sum|count)$/, "");
    const names = [...labels.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].flatMap(([, label = ""]) =>
      label === "quantile" ? [] : [label],
    );
    const plainName = name.replace(/[0-9a-f]{8}_[0-9a-f_]{27}/, "ID").replace(/\W/g, "_");
    shown.push(`${kinds.get(name)} ${plainName} ${labelsIn18(names)}`.trimEnd());
  }
  return shown;
}

/** Every name that our agent requests when it starts, whether or not there is anything to count. */
async function registeredNames(): Promise<ReadonlySet<string>> {
  const metrics = new CountedMetrics();
  const agent = await createEmbeddedAgent(await embeddedPreset(createRuntime), {
    overrides: [override(tokens.port("metrics"), () => metrics)],
  });
  await agent.stop();
  await failedCall(metrics);
  return new Set(
    [...metrics.told.keys()].map((shown) =>
      shown
        .replace(" ", " consul.")
        .replace(/ network$/, "")
        .trimEnd(),
    ),
  );
}

/** When a client cannot reach a server, the name of the metric contains the server's name. */
async function failedCall(metrics: CountedMetrics): Promise<void> {
  const address = { host: "127.0.0.1", port: 1 };
  const client = {
    receive: () => Promise.reject(new AgentError("connection-refused", { message: "connection refused" })),
  } as unknown as RpcClient;
  const servers = { first: () => ({ name: "s1", address }), failed: () => {}, size: 1 } as unknown as ServerList;
  const calls = new ServerCalls({
    ...realPorts("calls"),
    client,
    servers,
    monitor: noServerMonitor,
    silence: noSilenceDetector,
    metrics,
    holdTimeout: () => 0,
  });
  await assert.rejects(calls.call({ method: "KVS.Get", args: {}, isRead: true, timeout: 1000 }, () => undefined));
}

const pause = (millis: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, millis));

describe("metrics of three servers and a client, compared with Consul", { skip }, () => {
  const folder = temporaryFolder();
  const real = new Group({ command: consul, first: 1, folder });
  const ours = new Group({ command: undefined, first: 11, folder });
  let known: ReadonlySet<string>;

  before(async () => {
    known = await registeredNames();
    let over = false;
    // Look often enough to see each interval of ten seconds, from the first one on.
    const watch = async (group: Group): Promise<void> => {
      while (!over) {
        // If an error hides a name here, the test reports it as missing below.
        await group.look().catch(() => {});
        await pause(1000);
      }
    };
    const watching = [real, ours].map(watch);
    await Promise.all([real.start(), ours.start()]);
    // Some names appear only every 30 s. Agents that are used again and again show all of them in
    // the end.
    const isComplete = (group: Group): boolean => roles.every((role) => group.missing(role).length === 0);
    const use = async (group: Group): Promise<void> => {
      for (const deadline = Date.now() + waitLimit; !isComplete(group) && Date.now() < deadline; await pause(3000))
        await group.use();
    };
    await Promise.all([use(real), use(ours)]);
    over = true;
    await Promise.all(watching);
  });
  after(() => Promise.all([real.stop(), ours.stop()]));

  for (const role of roles) {
    it(`a ${role} emits every metric that a Consul 1.8.7 ${role} always emits, with the same type and labels`, () => {
      assert.deepEqual(ours.missing(role), []);
      // Consul is the control: it shows that the workload produces the listed metrics.
      const unseen = real.missing(role);
      assert.ok(unseen.length < expected[role].length / 10, `Consul did not emit these listed metrics: ${unseen}`);
    });
  }

  it("every metric in metric-names.txt is expected of a server or a client", () => {
    assert.deepEqual([...expected.server, ...expected.client], listed.match(/^(?:Counters|Gauges|Samples) .*$/gm));
  });

  it("every metric that Consul 1.8.7 emits under a workload exists in Proconsul or is a listed difference", () => {
    const isOurs = (shown: string): boolean => known.has(shown) || roles.some((role) => ours.names[role].has(shown));
    const isDeclared = (shown: string): boolean => differences.some(([name]) => name.test(shown.split(" ")[1] ?? ""));
    const shown = new Set(roles.flatMap((role) => [...real.names[role]]));
    assert.deepEqual([...shown].filter((name) => !isOurs(name) && !isDeclared(name)).sort(), []);
  });
});
