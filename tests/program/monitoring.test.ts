/** The alert rules and the dashboard of docs/guides/monitoring.md, with promtool and agents. */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { load } from "js-yaml";
import { testAuthority } from "../support/certificates.ts";
import { createAgent } from "../support/embedded.ts";
import { Group } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPromtool } from "../support/peer.ts";
import { RunningAgent, root, run, temporaryFolder } from "../support/program.ts";
import { tlsFiles } from "../support/tls-files.ts";
import { waitFor } from "../support/wait-limit.ts";

interface Query {
  readonly expr: string;
}

const text = (path: string): string => readFileSync(join(root, path), "utf8");
const rulesFile = "deploy/monitoring/alerts.yaml";
const { groups } = load(text(rulesFile)) as { groups: { rules: (Query & { alert: string })[] }[] };
const rules = groups.flatMap((group) => group.rules);
const dashboard = text("deploy/monitoring/dashboard.json");
const queries = (JSON.parse(dashboard).panels as { targets: Query[] }[]).flatMap(({ targets }) => targets);
const guide = text("docs/guides/monitoring.md");
const listing = (language: string): string => new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "s").exec(guide)?.[1] ?? "";

const found = findPromtool();
if ("missing" in found) console.log(`SKIPPED: ${found.missing}`);
const promtool = "path" in found ? found.path : "";

describe("promtool", { skip: "missing" in found && found.missing }, () => {
  async function accepts(...args: readonly string[]): Promise<void> {
    const { code, stdout, stderr } = await run(promtool, args, { cwd: root });
    assert.equal(code, 0, stdout + stderr);
  }

  function fileWith(content: string): string {
    const file = join(temporaryFolder(), "file.yaml");
    writeFileSync(file, content);
    return file;
  }

  it("`promtool check rules` accepts the Prometheus alert rules", () => accepts("check", "rules", "--lint-fatal", rulesFile));

  it("each Prometheus alert fires when expected, and not earlier, under `promtool test rules`", () =>
    accepts("test", "rules", "tests/cases/monitoring/alerts.yaml"));

  it("`promtool check config` accepts the monitoring guide's Prometheus configuration", () =>
    accepts("check", "config", "--syntax-only", fileWith(listing("yaml"))));

  it("promtool accepts the PromQL queries of the monitoring dashboard", () => {
    const recorded = queries.map(({ expr }, at) => ({ record: `query${at}`, expr: expr.replaceAll("$__rate_interval", "1m") }));
    return accepts("check", "rules", fileWith(JSON.stringify({ groups: [{ name: "dashboard", rules: recorded }] })));
  });
});

/** Starts an agent with certificates of their own for HTTPS, and fills its memory. */
async function startFullAgent(hcl: string): Promise<RunningAgent> {
  const folder = temporaryFolder();
  const authority = await testAuthority();
  const files = () => tlsFiles(folder, authority, { role: "server" });
  writeFileSync(join(folder, "tls.json"), JSON.stringify({ tls: { defaults: await files(), https: await files() } }));
  const schedule = `snapshot_schedule { interval = "1h" path = "${folder}/backups" }`;
  const args = ["-dev", `-hcl=${hcl} ${schedule}`, `-config-file=${folder}/tls.json`];
  const agent = await RunningAgent.start({ args, env: { CONSUL_MEMORY_MIB: "200" } });
  let key = 0;
  await waitFor(
    () => agent.request("PUT", `/v1/kv/${key++}`, "x".repeat(500_000)),
    ({ status }) => status === 507,
  );
  return agent;
}

/** Returns the metrics of a server that has refused a restore, which no disk could hold. */
async function metricsAfterRefusedRestore(): Promise<string> {
  const config = { telemetry: { prometheus_retention_time: "1m", disable_hostname: true } };
  await using agent = await createAgent({ listen: "none", dataDir: temporaryFolder(), config });
  await assert.rejects(agent.store.write({ kind: "restoreBegin", id: "r", bytes: 2 ** 51 }), { code: "insufficient-storage" });
  return await (await agent.fetch("/v1/agent/metrics?format=prometheus")).text();
}

/** Starts a client agent, and makes it answer a DNS query after its server has stopped. */
async function startStaleClient(hcl: string): Promise<RunningAgent> {
  const server = await RunningAgent.start();
  const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-join=127.0.0.1:${server.ports.serfLan}`];
  const client = await RunningAgent.start({ args: [...args, `-hcl=${hcl}`], ready: /adding server/ });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${client.ports.dns}`]);
  const lookUp = () => resolver.resolve4("consul.service.consul", { ttl: true }).catch(() => []);
  await waitFor(lookUp, ({ length }) => length > 0);
  server.signal("SIGKILL");
  // Only stale answers have a TTL.
  await waitFor(lookUp, (records) => records.some(({ ttl }) => ttl > 0));
  return client;
}

describe("the alert rules and the dashboard", () => {
  it("the alert rules and the dashboard use only metrics that agents emit with the guide's configuration", async (test) => {
    const [group, full] = await Promise.all([Group.start({ hcl: listing("hcl") }), startFullAgent(listing("hcl"))]);
    const client = await startStaleClient(listing("hcl"));
    test.after(() => Promise.all([group.stop(), client.stop(), full.stop()]));
    const missing = new Set([...rules.map(({ expr }) => expr), dashboard].join(" ").match(/\bconsul_\w+/g));
    assert.ok(missing.has("consul_autopilot_healthy") && missing.has("consul_state_nodes"));
    for (const name of (await metricsAfterRefusedRestore()).match(/^\w+/gm) ?? []) missing.delete(name);
    const scrape = async (): Promise<string[]> => {
      for (const agent of [full, client, ...group.servers.map((server) => server.agent)]) {
        const { body } = await agent.request("GET", "/v1/agent/metrics?format=prometheus");
        for (const name of body.match(/^\w+/gm) ?? []) missing.delete(name);
      }
      return [...missing];
    };
    await waitFor(scrape, ({ length }) => length === 0);
  });

  it("the cases for promtool make every Prometheus alert fire", () => {
    type Cases = { tests: { alert_rule_test: { alertname: string; exp_alerts: unknown[] }[] }[] };
    const expectations = (load(text("tests/cases/monitoring/alerts.yaml")) as Cases).tests.flatMap((one) => one.alert_rule_test);
    const firing = expectations.filter((one) => one.exp_alerts.length > 0).map((one) => one.alertname);
    assert.deepEqual(new Set(firing), new Set(rules.map(({ alert }) => alert)));
  });

  it("the monitoring guide lists every Prometheus alert", () => {
    const listed = [...guide.matchAll(/^\| `(Consul\w+)`/gm)].map(([, name]) => name);
    assert.deepEqual(
      listed,
      rules.map(({ alert }) => alert),
    );
  });
});
