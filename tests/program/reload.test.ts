/**
 * How reloads and restarts treat services and checks, both those from files and those that were
 * registered through the API.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

interface Check {
  readonly Status: string;
}

describe("reload and restart with services from config files and from the API", () => {
  const folder = temporaryFolder();
  const files = join(folder, "config");
  const args = [
    "-server",
    "-bootstrap",
    "-bind=127.0.0.1",
    "-node=s1",
    `-data-dir=${join(folder, "data")}`,
    `-config-dir=${files}`,
  ];
  let agent: RunningAgent;

  const write = (name: string, content: object): void => writeFileSync(join(files, name), JSON.stringify(content));
  const checks = async (): Promise<Record<string, Check>> => (await agent.json("/v1/agent/checks")) as Record<string, Check>;
  const services = async (): Promise<readonly string[]> => {
    const { Services } = (await agent.json("/v1/catalog/node/s1")) as { Services: Record<string, unknown> };
    return Object.keys(Services).filter((id) => id !== "consul");
  };

  before(async () => {
    mkdirSync(files);
    for (const name of ["a", "b", "c"])
      write(`${name}.json`, { service: { name, port: 1, check: { ttl: "1h", status: "passing" } } });
    agent = await RunningAgent.start({ args, ready: /Synced service: service=c/ });
    const check = { TTL: "1h", Status: "passing" };
    await agent.request("PUT", "/v1/agent/service/register", JSON.stringify({ Name: "api", Port: 1, Check: check }));
    await agent.said(/Synced service: service=api/);
  });
  after(() => agent?.stop());

  it("`consul reload` with unchanged config files changes nothing in the catalog", async () => {
    const before = await agent.request("GET", "/v1/health/state/any");
    const from = agent.output.length;
    assert.equal((await agent.consul(["reload"])).code, 0);
    // This service is synchronised after everything that the reload had to send.
    await agent.request("PUT", "/v1/agent/service/register", JSON.stringify({ Name: "later", Port: 1 }));
    await agent.said(/Synced service: service=later/, from);
    const after = await agent.request("GET", "/v1/health/state/any");
    assert.equal(after.body, before.body);
    assert.equal(after.headers["x-consul-index"], before.headers["x-consul-index"]);
    assert.doesNotMatch(agent.output, /Deregistered/);
  });

  it("`consul reload` names the changed settings that need a restart, and the HTTP body stays empty", async () => {
    write("settings.json", { log_level: "debug", domain: "example", performance: { raft_multiplier: 2 } });
    const { code, stderr } = await agent.consul(["reload"]);
    const { body, headers } = await agent.request("PUT", "/v1/agent/reload");
    rmSync(join(files, "settings.json"));
    const keys = "domain, performance.raft_multiplier";
    assert.deepEqual([code, stderr], [0, `These changed settings take effect only after a restart: ${keys}\n`]);
    assert.deepEqual([body, headers["x-consul-restart-required"]], ["", keys]);
    assert.equal((await agent.consul(["reload"])).stderr, "");
  });

  it("`consul reload` with an invalid service fails, and keeps the existing services and checks", async () => {
    write("0.json", { service: { name: "wrong", check: { args: ["true"], interval: "1s" } } });
    const { code, stderr } = await agent.consul(["reload"]);
    rmSync(join(files, "0.json"));
    assert.equal(code, 1);
    assert.match(stderr, /\(Failed reloading services: Failed to register service "wrong": Scripts are disabled on this agent/);
    assert.deepEqual(await services(), ["a", "api", "b", "c", "later"]);
    assert.equal((await checks())["service:api"]?.Status, "passing");
    assert.equal((await agent.request("PUT", "/v1/agent/check/warn/service:api")).status, 200);
    assert.equal((await agent.request("PUT", "/v1/agent/check/pass/service:api")).status, 200);
  });

  it("a check in a config file can refer to a service registered through the API, also after a restart", async () => {
    write("d.json", { check: { id: "more", name: "more", service_id: "api", ttl: "1h", status: "passing" } });
    assert.equal((await agent.consul(["reload"])).code, 0);
    await agent.stop();
    agent = await RunningAgent.start({ args, ports: agent.ports });
    assert.equal((await checks())["more"]?.Status, "passing");
  });

  it("a restarting agent's first successful HTTP and DNS responses already include its persisted services", async () => {
    /** "" as long as the agent gives no answer or an error. */
    const send = (path: string) => (): Promise<string> =>
      agent.request("GET", path).then(
        ({ status, body }) => (status === 500 ? "" : body),
        () => "",
      );
    const surfaces: readonly (readonly [name: string, send: () => Promise<string>, shows: RegExp])[] = [
      ["local services", send("/v1/agent/services"), /"api"/],
      ["local checks", send("/v1/agent/checks"), /"service:api"/],
      ["local health", send("/v1/agent/health/service/id/api"), /"ServiceID": ?"api"/],
      ["catalog", send("/v1/catalog/service/api"), /"api"/],
      ["stale catalog", send("/v1/catalog/service/api?stale"), /"api"/],
      ["DNS", async () => /status: N[\s\S]*/.exec(await agent.dig("api.service.consul", "SRV"))?.[0] ?? "", /ANSWER SECTION/],
    ];
    await agent.stop();
    const first = surfaces.map(async ([name, act, shows]) => {
      const said = await waitFor(act, (response) => response !== "");
      assert.match(said, shows, name);
    });
    agent = await RunningAgent.start({ args, ports: agent.ports });
    await Promise.all(first);
  });

  it("a TTL check registered through the API is critical after a restart unless it has an unexpired update", async () => {
    await agent.request("PUT", "/v1/agent/check/register", '{"Name":"silent","TTL":"1h","Status":"passing"}');
    assert.equal((await checks())["silent"]?.Status, "passing");
    await agent.request("PUT", "/v1/agent/check/register", '{"Name":"expired","TTL":"1h"}');
    await agent.request("PUT", "/v1/agent/check/pass/expired");
    await agent.stop();
    // The update becomes an hour older, as if the agent had been down for that long.
    const path = join(folder, "data/checks/state", createHash("md5").update("expired").digest("hex"));
    const state = JSON.parse(readFileSync(path, "utf8"));
    assert.equal(state.Status, "passing");
    writeFileSync(path, JSON.stringify({ ...state, Expires: state.Expires - 3600 }));
    agent = await RunningAgent.start({ args, ports: agent.ports });
    for (const id of ["silent", "expired"]) assert.equal((await checks())[id]?.Status, "critical", id);
    // The result that a client has reported for the TTL check stays valid until its TTL ends.
    assert.equal((await checks())["service:api"]?.Status, "passing");
  });
});

describe("an agent with -auto-reload-config whose files are a mounted config map of Kubernetes", () => {
  const folder = temporaryFolder();
  let agent: RunningAgent;

  /** Makes a new version of all files and switches to it at once, as Kubernetes does. */
  const mount = (version: string, content: string): void => {
    mkdirSync(join(folder, version));
    writeFileSync(join(folder, version, "web.json"), content);
    symlinkSync(version, join(folder, "..data_tmp"));
    renameSync(join(folder, "..data_tmp"), join(folder, "..data"));
  };

  before(async () => {
    mount("..1", '{"service": {"name": "web", "port": 1}}');
    symlinkSync("..data/web.json", join(folder, "web.json"));
    agent = await RunningAgent.start({
      args: ["-dev", `-config-dir=${folder}`, "-auto-reload-config"],
      ready: /Synced service: service=web/,
    });
  });
  after(() => agent?.stop());

  it("-auto-reload-config follows a Kubernetes ConfigMap update, and keeps the last valid configuration", async () => {
    const port = async (): Promise<number> => ((await agent.json("/v1/agent/service/web")) as { Port: number }).Port;
    mount("..2", '{"service": {"name": "web", "port": ');
    await agent.said(/Failed to reload configuration: error="?failed to parse .*web.json/);
    assert.equal(await port(), 1);
    const from = agent.output.length;
    mount("..3", '{"service": {"name": "web", "port": 3}}');
    await agent.said(/Synced service: service=web/, from);
    assert.equal(await port(), 3);
  });
});
