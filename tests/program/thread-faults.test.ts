/** A server with one replica, so that each request is known to pass through it. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { connect } from "node:tls";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { testAuthority } from "../support/certificates.ts";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/patience.ts";
import { freePorts, needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";
import { asOperator, checkEqualCatalogs, killReplica, servingReplicas } from "../support/replicas.ts";
import { skipWithoutThreads } from "../support/threads.ts";
import { tlsFiles } from "../support/tls-files.ts";

describe("a server with one replica", { skip: skipWithoutThreads() }, () => {
  const folder = temporaryFolder();
  const file = join(folder, "agent.json");
  let agent: RunningAgent;
  let https: number;

  /** Each call makes a new authority, and returns its certificate. */
  const configure = async (token: string, level: string): Promise<string> => {
    const authority = await testAuthority();
    const config = {
      ...(await tlsFiles(folder, authority, { role: "server" })),
      acl: { ...aclConfig.acl, tokens: { ...aclConfig.acl.tokens, default: token } },
      log_level: level,
      enable_debug: true,
      ports: { https },
      telemetry: { prometheus_retention_time: "1h", disable_hostname: true },
    };
    writeFileSync(file, JSON.stringify(config));
    return authority.ca;
  };
  const reload = async (): Promise<void> => {
    assert.equal((await agent.request("PUT", "/v1/agent/reload", "", asOperator)).status, 200);
    await servingReplicas(agent);
  };
  const isTrusted = (ca: string): Promise<boolean> =>
    new Promise((resolve, reject) => {
      const socket = connect({ host: "127.0.0.1", port: https, ca, rejectUnauthorized: false }, () => {
        resolve(socket.authorized);
        socket.destroy();
      });
      socket.once("error", reject);
    });
  const readsOfReplica = async (): Promise<number> => (await servingReplicas(agent))[0]?.Reads ?? 0;
  const metric = async (name: string): Promise<number> => {
    const { body } = await agent.request("GET", "/v1/agent/metrics?format=prometheus", undefined, asOperator);
    return Number(new RegExp(`^consul_${name} (\\S+)`, "m").exec(body)?.[1]);
  };

  before(async () => {
    [https] = (await freePorts(1)) as [number];
    await configure("", "info");
    agent = await RunningAgent.start({
      args: ["-dev", "-node=n1", `-config-file=${file}`],
      readThreads: 1,
      ready: /Synced node/,
    });
    await servingReplicas(agent);
    await agent.request("PUT", "/v1/kv/key", "value", asOperator);
  });
  after(() => agent?.stop());

  it("gives it a new certificate, default token and log level at a reload", async () => {
    const ca = await configure(managementSecret, "debug");
    assert.deepEqual([await isTrusted(ca), (await agent.request("GET", "/v1/kv/key")).status], [false, 403]);
    await reload();
    const reads = await readsOfReplica();
    assert.deepEqual([await isTrusted(ca), (await agent.request("GET", "/v1/kv/key?raw")).body], [true, "value"]);
    assert.ok((await readsOfReplica()) > reads);
    await agent.said(/Request finished: method=GET url=\/v1\/kv\/key\?raw/);
  });

  it("counts its waiting reads in the metrics, and wakes them", async () => {
    const index = (await agent.request("GET", "/v1/kv/key")).headers["x-consul-index"];
    const waiting = Array.from({ length: 20 }, () => agent.request("GET", `/v1/kv/key?raw&index=${index}`));
    await insist(
      () => metric("rpc_queries_blocking"),
      (count) => count >= waiting.length,
    );
    await agent.request("PUT", "/v1/kv/key", "changed");
    for (const { body } of await Promise.all(waiting)) assert.equal(body, "changed");
  });

  it("listens on its main thread while the replica is down, and hands the ports back", needsDig, async () => {
    // Only the main thread can report "down", and a busy machine may miss that moment.
    await insist(
      () => killReplica(agent, 1),
      (states) => states.has("down"),
    );
    for (const ask of [() => agent.dig("+short", "n1.node.consul"), () => agent.json("/v1/catalog/nodes")]) {
      const reads = await readsOfReplica();
      const askAndCount = async (): Promise<number> => {
        assert.match(JSON.stringify(await ask()), /127\.0\.0\.1/);
        return readsOfReplica();
      };
      await insist(askAndCount, (count) => count > reads);
    }
    await checkEqualCatalogs(agent);
  });
});
