/** What monitoring tools read from an agent, compared with recordings of Consul. */
import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { createAgent } from "../support/embedded.ts";
import { Group } from "../support/group.ts";
import { connectTo, GrpcClient, request } from "../support/grpc.ts";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, root, temporaryFolder } from "../support/program.ts";
import { recordedServer, recording, recordingPath } from "../support/recordings.ts";
import { waitFor } from "../support/wait-limit.ts";

const headers = { "X-Consul-Token": "root" };

/** Rows such as "consul_api_http summary method,path". */
function recordedMetrics(): readonly string[] {
  const [, ...rows] = readFileSync(recordingPath("2.1/monitoring/metrics.tsv"), "utf8").trimEnd().split("\n");
  return rows.map((row) => row.replaceAll("\t", " ").trimEnd());
}

/** Matches the rows of the metrics that the reference lists as absent. */
function documentedAsAbsent(): RegExp {
  const [, section = ""] = readFileSync(join(root, "docs/reference/metrics.md"), "utf8").split("\n## Absent metrics\n");
  const cells = section.split("\n").map((row) => row.split("|")[2] ?? "");
  const names = cells.flatMap((cell) => [...cell.matchAll(/`(.+?)`/g)].map(([, name = ""]) => name.replace("*", "\\w*")));
  return new RegExp(`^(?:${names.join("|")}) `);
}

/** Returns a row like those of the recording for each series in Prometheus' text. */
function rowsOf(text: string): readonly string[] {
  const rows: string[] = [];
  let family = "";
  for (const line of text.trimEnd().split("\n")) {
    if (line.startsWith("# TYPE ")) family = line.slice("# TYPE ".length);
    if (line.startsWith("#")) continue;
    const labels = [...line.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].map(([, label]) => label);
    // Only the gauge of the version has the label "proconsul".
    rows.push(`${family} ${labels.filter((label) => label !== "quantile" && label !== "proconsul")}`.trimEnd());
  }
  return rows;
}

/** Sends requests of each kind. One may fail, as during an election; the next round repeats it. */
async function use(agent: RunningAgent): Promise<void> {
  const put = (path: string, body: unknown) => agent.request("PUT", `/v1/${path}`, JSON.stringify(body), headers);
  await put("kv/a", 1);
  await put("txn", [{ KV: { Verb: "set", Key: "b", Value: "" } }]);
  await put("session/create", {});
  await put("catalog/register", { Node: "external", Address: "192.0.2.9" });
  await put("catalog/deregister", { Node: "external" });
  await put("coordinate/update", { Node: "s0", Coord: { Vec: Array(8).fill(0), Error: 1.5, Height: 1e-5 } });
  await put("acl/token", {});
  await put("connect/intentions/exact?source=web&destination=db", { Action: "allow" });
  await agent.request("GET", "/v1/kv/a?consistent");
  await agent.request("GET", "/v1/health/service/web");
  await agent.request("GET", "/v1/agent/connect/ca/leaf/web", undefined, headers);
  const roots = await agent.request("GET", "/v1/agent/connect/ca/roots");
  await agent.request("GET", `/v1/agent/connect/ca/roots?index=${roots.headers["x-consul-index"]}&wait=100ms`);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${agent.ports.dns}`]);
  await resolver.resolve4("consul.service.consul").catch(() => []);
}

describe("metrics, compared with Consul 2.1", () => {
  it("a small cluster reports each metric of Consul 2.1 with its type and labels, unless the reference lists it as absent", async (test) => {
    const hcl = `acl { enabled = true tokens { initial_management = "root" agent_recovery = "recovery" } }
      telemetry { prometheus_retention_time = "1h" disable_hostname = true prefix_filter = ["+consul.rpc.server.call"] }`;
    const snapshots = 'raft_snapshot_threshold = 16 raft_trailing_logs = 4 raft_snapshot_interval = "1s"';
    const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-hcl=${hcl}`];
    const [group, client] = await Promise.all([
      Group.start({ hcl: `${hcl} ${snapshots}` }),
      RunningAgent.start({ args, ready: /Consul agent running!/ }),
    ]);
    test.after(() => Promise.all([group.stop(), client.stop()]));
    const { agent: leader, ports } = await group.leader();
    // This call fails, because the client knows no server yet.
    await client.request("GET", "/v1/kv/a");
    await client.request("PUT", `/v1/agent/join/127.0.0.1:${ports.serfLan}`, "", { "X-Consul-Token": "recovery" });
    const connection = await connectTo({ host: "127.0.0.1", port: ports.server });
    test.after(() => connection.abort(new Error("the test has ended")));
    const grpc = new GrpcClient(connection);
    await grpc.subscribe("web").shows();
    await grpc.status(grpc.send("/hashicorp.consul.internal.peering.PeeringService/PeeringList", request({})));

    const absent = documentedAsAbsent();
    const isOfThisSystem = (row: string) => process.platform === "linux" || !/^process_(?!cpu|resident|start)/.test(row);
    const expected = recordedMetrics().filter((row) => !absent.test(row) && isOfThisSystem(row));
    const reported = new Set<string>();
    const scrape = async (): Promise<readonly string[]> => {
      await Promise.all([use(client), use(leader)]);
      for (const agent of [client, ...group.servers.map((server) => server.agent)]) {
        const { body } = await agent.request("GET", "/v1/agent/metrics?format=prometheus", undefined, headers);
        for (const row of rowsOf(body)) reported.add(row);
      }
      return expected.filter((row) => !reported.has(row));
    };
    await waitFor(scrape, ({ length }) => length === 0);

    assert.equal(recordedMetrics().length, 176);
    assert.deepEqual(
      [...reported].filter((row) => absent.test(row) || row.startsWith("consul_http_")),
      [],
    );
  });
});

/** Lists each value as "path type". The items of arrays and the gossip tags are left out. */
function shapeOf(value: unknown, path = ""): readonly string[] {
  if (value === null || Array.isArray(value)) return [`${path} ${value === null ? "null" : "array"}`];
  const own = `${path} ${typeof value}`;
  if (typeof value !== "object" || path === ".Member.Tags") return [own];
  return [own, ...Object.entries(value).flatMap(([name, member]) => shapeOf(member, `${path}.${name}`))];
}

describe("/v1/agent/self, compared with Consul 1.21", () => {
  const selfOf = async (agent: Awaited<ReturnType<typeof createAgent>>) =>
    (await agent.fetch("/v1/agent/self", { headers })).json();

  it("GET /v1/agent/self has the fields and types of Consul 1.21, except those about xDS and goroutines", async () => {
    await using server = (await recordedServer()).server;
    const ours = shapeOf(await selfOf(server));
    const theirs = shapeOf(recording("1.21/monitoring/agent-self"));
    assert.deepEqual(
      {
        missing: theirs.filter((row) => !ours.includes(row) && !row.startsWith(".xDS")),
        added: ours.filter((row) => !theirs.includes(row)),
      },
      {
        missing: [".Stats.runtime.goroutines string", ".Stats.runtime.max_procs string"],
        // Consul 2.1 has the first one, too.
        added: [".Config.BindAddr string", ".Stats.build.proconsul string"],
      },
    );
  });

  it("DebugConfig shows the agent's settings in the fields of Consul 1.21", async () => {
    await using server = (
      await recordedServer({
        default_intention_policy: "allow",
        dns_config: { recursor_strategy: "random" },
        http_config: { max_header_bytes: 70_000 },
        locality: { region: "north", zone: "a" },
        syslog_facility: "LOCAL3",
        telemetry: { prometheus_retention_time: "90s", metrics_prefix: "mine" },
        tls: { https: { tls_min_version: "TLSv1_3" } },
        ui_config: { content_path: "/console/" },
        use_streaming_backend: false,
      })
    ).server;
    const { DebugConfig: shown } = await selfOf(server);
    assert.equal(shown.ACLResolverSettings.ACLDefaultPolicy, "deny");
    assert.equal(shown.DefaultIntentionPolicy, "allow");
    assert.equal(shown.DNSRecursorStrategy, "random");
    assert.equal(shown.HTTPMaxHeaderBytes, 70_000);
    assert.deepEqual(shown.Locality, { Region: "north", Zone: "a" });
    assert.equal(shown.Logging.SyslogFacility, "LOCAL3");
    assert.equal(shown.RPCRateLimit, Number.MAX_VALUE);
    assert.equal(shown.Telemetry.PrometheusOpts.Expiration, "1m30s");
    assert.deepEqual(shown.Telemetry.BlockedPrefixes, ["mine.rpc.server.call"]);
    assert.deepEqual([shown.TLS.HTTPS.TLSMinVersion, shown.TLS.InternalRPC.TLSMinVersion], ["TLSv1_3", "TLSv1_2"]);
    assert.equal(shown.UIConfig.ContentPath, "/console/");
    assert.equal(shown.UseStreamingBackend, false);
  });

  it("DebugConfig hides tokens, the handlers of watches, and values whose names suggest a secret", async () => {
    await using server = (
      await recordedServer({
        acl: { enabled: true, tokens: { initial_management: "root", dns: "s3cret", agent_recovery: "s3cret" } },
        http_config: { response_headers: { "X-Api-Key": "s3cret", Server: "mine" } },
        node_meta: { deploy_token: "s3cret" },
        watches: [{ type: "keyprefix", prefix: "none/", token: "s3cret", args: ["true", "s3cret"] }],
      })
    ).server;
    const { DebugConfig: shown } = await selfOf(server);
    assert.doesNotMatch(JSON.stringify(shown), /s3cret|"root"/);
    assert.deepEqual(shown.HTTPResponseHeaders, { "X-Api-Key": "hidden", Server: "mine" });
    assert.deepEqual(shown.Watches, [{ type: "keyprefix" }]);
  });
});
