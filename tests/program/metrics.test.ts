/** The metrics of a running agent, as an operator's tools read them. */
import { hostname } from "node:os";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

interface Shown {
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>>;
}
type MetricsResponse = Readonly<Record<"Gauges" | "Counters" | "Samples", readonly Shown[]>> & { readonly Timestamp: string };

/**
 * A server that leads shows at least these metrics for an interval in which it received requests.
 */
const expected: readonly string[] = [
  "Gauges consul.autopilot.failure_tolerance",
  "Gauges consul.autopilot.healthy",
  "Gauges consul.raft.applied_index",
  "Gauges consul.raft.cannot_write",
  "Gauges consul.raft.commitNumLogs",
  "Gauges consul.raft.heartbeat_timeout",
  "Gauges consul.raft.last_index",
  "Gauges consul.raft.leader.dispatchNumLogs",
  "Gauges consul.rpc.queries_blocking",
  "Gauges consul.runtime.alloc_bytes",
  "Gauges consul.runtime.sys_bytes",
  "Gauges consul.server.isLeader",
  "Gauges consul.state.services datacenter",
  "Gauges consul.state.kv_entries datacenter",
  "Gauges consul.members.servers datacenter",
  "Gauges consul.session_ttl.active",
  "Gauges consul.version pre_release,proconsul,version",
  "Counters consul.catalog.service.not-found service",
  "Counters consul.catalog.service.query service",
  "Counters consul.client.api.catalog_service_nodes node",
  "Counters consul.client.api.success.catalog_service_nodes node",
  "Counters consul.client.rpc",
  "Counters consul.health.service.query service",
  "Counters consul.health.service.query-tags service,tag",
  "Counters consul.raft.apply",
  "Counters consul.rpc.query",
  "Counters consul.serf.events network",
  "Counters consul.serf.events.consul:event:deploy network",
  "Samples consul.fsm.kvs op",
  "Samples consul.fsm.session op",
  "Samples consul.fsm.txn",
  "Samples consul.api.http method,path",
  "Samples consul.kvs.apply",
  "Samples consul.memberlist.gossip network",
  "Samples consul.raft.commitTime",
  "Samples consul.raft.fsm.apply",
  "Samples consul.raft.leader.dispatchLog",
  "Samples consul.rpc.consistentRead",
  "Samples consul.serf.queue.Event network",
  "Samples consul.session.apply",
  "Samples consul.txn.apply",
  "Samples consul.txn.read",
];

async function use(agent: RunningAgent): Promise<void> {
  const put = (path: string, body = ""): Promise<unknown> => agent.request("PUT", `/v1/${path}`, body);
  await put("kv/a", "x");
  await put("txn", '[{"KV":{"Verb":"set","Key":"q","Value":"aGVsbG8="}}]');
  await put("txn", '[{"KV":{"Verb":"get","Key":"q"}}]');
  await put("session/create", '{"TTL":"10s"}');
  await put("event/fire/deploy", "x");
  for (const path of ["kv/a", "kv/a", "kv/a?consistent", "catalog/service/nobody", "health/service/nobody?tag=v1"])
    await agent.request("GET", `/v1/${path}`);
}

async function metrics(agent: RunningAgent): Promise<MetricsResponse> {
  return JSON.parse((await agent.request("GET", "/v1/agent/metrics")).body);
}

function names(response: MetricsResponse): string[] {
  return (["Gauges", "Counters", "Samples"] as const).flatMap((kind) =>
    response[kind].map(({ Name, Labels }) => `${kind} ${Name} ${Object.keys(Labels).sort().join(",")}`.trim()),
  );
}

describe("/v1/agent/metrics of a running agent", () => {
  let agent: RunningAgent;
  let collected: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ args: ["-dev", "-node=n1"] });
    collected = await RunningAgent.start({
      args: [
        "-dev",
        "-node=n2",
        `-hcl=telemetry { prometheus_retention_time = "60s" metrics_prefix = "mine" prefix_filter = ["-mine.txn", "+mine.txn.read"] }`,
      ],
    });
  });
  after(() => Promise.all([agent?.stop(), collected?.stop()]));

  it("GET /v1/agent/metrics reports Consul's metric names in aligned ten-second intervals", async () => {
    const seen = new Set<string>();
    const named = expected.map((name) => name.replace("Gauges consul.", `Gauges consul.${hostname()}.`));
    const missing = (): readonly string[] => named.filter((name) => !seen.has(name));
    // An interval lasts ten seconds. If the machine stalls for that long, the next interval is
    // used.
    await waitFor(
      async () => {
        await use(agent);
        const response = await metrics(agent);
        assert.match(response.Timestamp, /^\d{4}-\d\d-\d\d \d\d:\d\d:\d0 \+0000 UTC$/);
        for (const name of names(response)) seen.add(name);
        // Nobody writes the key, so this query lasts as long as its wait time.
        const { headers } = await agent.request("GET", "/v1/kv/a");
        await agent.request("GET", `/v1/kv/a?index=${headers["x-consul-index"]}&wait=1s`);
        return missing();
      },
      ({ length }) => length === 0,
    );
  });

  it("GET /v1/agent/metrics?format=prometheus returns 415 without prometheus_retention_time", async () => {
    const { status, body } = await agent.request("GET", "/v1/agent/metrics?format=prometheus");
    assert.deepEqual([status, body], [415, "Prometheus is not enabled since its retention time is not positive"]);
  });

  it("Prometheus metrics report totals, apply metrics_prefix and prefix_filter, and put the hostname in gauges", async () => {
    await use(collected);
    const { status, headers, body } = await collected.request("GET", "/v1/agent/metrics?format=prometheus");
    assert.deepEqual([status, headers["content-type"]], [200, "text/plain; version=0.0.4; charset=utf-8"]);
    assert.match(
      body,
      /^# HELP mine_kvs_apply mine_kvs_apply\n# TYPE mine_kvs_apply summary\nmine_kvs_apply\{quantile="0\.5"\} /m,
    );
    assert.match(body, /^mine_kvs_apply_count 1$/m);
    assert.match(body, /^mine_catalog_service_query\{service="nobody"\} 1$/m);
    assert.match(body, /^# TYPE mine_[\w]+_raft_applied_index gauge$/m);
    assert.match(body, /^mine_api_http_count\{method="PUT",path="v1_kv_"\} 1$/m);
    assert.match(body, /^mine_txn_read_count 1$/m);
    assert.doesNotMatch(body, /txn_apply|rpc_server_call/);
  });

  it("the metrics process_* describe the agent's own process", async () => {
    const { body } = await collected.request("GET", "/v1/agent/metrics?format=prometheus");
    const value = (name: string): number => Number(new RegExp(`^process_${name} (.*)$`, "m").exec(body)?.[1]);
    assert.ok(value("cpu_seconds_total") > 0);
    assert.ok(value("resident_memory_bytes") > 2 ** 20);
    assert.ok(value("start_time_seconds") > performance.timeOrigin / 1000 && value("start_time_seconds") < Date.now() / 1000);
    if (process.platform !== "linux") return;
    assert.ok(value("open_fds") > 3 && value("open_fds") < value("max_fds"));
    assert.ok(value("virtual_memory_bytes") > value("resident_memory_bytes"));
    assert.ok(value("network_receive_bytes_total") > 0 && value("network_transmit_bytes_total") > 0);
  });
});
