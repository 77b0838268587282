/** The steps of docs/guides/tls.md, in a cluster that serves writes all the while. */
import { readFileSync, writeFileSync } from "node:fs";
import https from "node:https";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import tls from "node:tls";
import { testAuthority } from "../support/certificates.ts";
import { assert, describe, it } from "../support/harness.ts";
import { freePorts, RunningAgent, temporaryFolder } from "../support/program.ts";
import { tlsFiles, verifyAll } from "../support/tls-files.ts";
import { waitFor } from "../support/wait-limit.ts";

const folder = temporaryFolder();
const authority = await testAuthority();
const [httpsPort, ...ports] = (await freePorts(6)) as [number, number, number, number, number, number];
const roles = ["server", "server", "client"] as const;
const files = await Promise.all(roles.map((role) => tlsFiles(folder, authority, { role })));
const firstFiles = files[0] as (typeof files)[number];

describe("enabling TLS on a running cluster", () => {
  /** Each write needs both servers, so no connection can be missing unnoticed. */
  let agents: RunningAgent[] = [];
  const configure = (at: number, keys: object) => writeFileSync(join(folder, `${at}.json`), JSON.stringify(keys));
  const reload = async (at: number, keys: object): Promise<void> => {
    configure(at, { ...files[at], ...keys });
    const response = await agents[at]?.request("PUT", "/v1/agent/reload");
    assert.equal(response?.status, 200, response?.body);
  };

  before(async () => {
    const [http, dns, server, serfLan, serfWan] = ports;
    const starting = roles.map((role, at) => {
      configure(at, {});
      const args = [
        ...[
          `-node=n${at}`,
          "-bind=127.0.0.1",
          `-data-dir=${join(folder, `n${at}`)}`,
          `-config-file=${join(folder, `${at}.json`)}`,
        ],
        ...(role === "server" ? ["-server", "-bootstrap-expect=2"] : []),
        ...(at === 0 ? [`-https-port=${httpsPort}`] : [`-retry-join=127.0.0.1:${serfLan}`, "-retry-interval=100ms"]),
      ];
      const env = { SSL_CERT_FILE: firstFiles.ca_file, SSL_CERT_DIR: "/nonexistent" };
      return RunningAgent.start({
        args,
        env,
        ready: /Synced node info/,
        ...(at === 0 && { ports: { http, dns, server, serfLan, serfWan } }),
      });
    });
    agents = await Promise.all(starting);
  });
  after(() => Promise.all(agents.map((agent) => agent.stop())));

  it("TLS is enabled on a running cluster by three rounds of reloads, without a failed write", async () => {
    const failures: string[] = [];
    const counts = agents.map(() => 0);
    let isDone = false;
    const writers = agents.map(async (agent, at) => {
      for (let count = 1; !isDone; count++) {
        const { status, body } = await agent.request("PUT", `/v1/kv/${at}`, String(count));
        if (status !== 200) failures.push(`n${at}: ${body}`);
        counts[at] = count;
      }
    });
    try {
      for (const round of [{}, { verify_outgoing: true, verify_server_hostname: true }, verifyAll]) {
        for (const at of roles.keys()) await reload(at, round);
        const before = [...counts];
        await waitFor(
          async () => counts,
          (now) => now.every((count, at) => count > (before[at] ?? 0) + 10),
        );
      }
    } finally {
      isDone = true;
      await Promise.all(writers);
    }
    assert.deepEqual(failures, [], [...failures, ...agents.map(({ output }) => output)].join("\n"));
    for (const server of agents.slice(0, 2)) {
      const refused = server.said(/Non-TLS connection attempted with VerifyIncoming set/, server.output.length);
      connect(server.ports.server, "127.0.0.1")
        .on("error", () => {})
        .end(Uint8Array.of(0));
      await refused;
    }
  });

  it("`consul info` over HTTPS reports when the agent's certificate expires", async () => {
    const { ca_file, cert_file, key_file } = await tlsFiles(folder, authority, { role: "cli" });
    const flags = [
      `-http-addr=https://localhost:${httpsPort}`,
      `-ca-file=${ca_file}`,
      `-client-cert=${cert_file}`,
      `-client-key=${key_file}`,
    ];
    const info = await agents[0]?.consul(["info", ...flags]);
    assert.match(`${info?.stdout}${info?.stderr}`, /\tcert_expires = \S+ \(in 364 days\)\n/);
  });

  it("the HTTPS listener enforces tls_min_version and tls_cipher_suites after a reload", async () => {
    const isServed = (ciphers: string) =>
      new Promise<boolean>((resolve) => {
        const socket = tls.connect({ host: "127.0.0.1", port: httpsPort, ca: authority.ca, maxVersion: "TLSv1.2", ciphers });
        socket.write("GET /v1/status/leader HTTP/1.0\r\n\r\n");
        socket
          .on("data", () => resolve(true))
          .on("error", () => {})
          .on("close", () => resolve(false));
      });
    const table = [
      [{}, [true, true]],
      [{ tls_cipher_suites: "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384" }, [false, true]],
      [{ tls_min_version: "TLSv1_3" }, [false, false]],
    ] as const;
    for (const [keys, expected] of table) {
      await reload(0, { ...verifyAll, tls: { https: { ...keys, verify_incoming: false } } });
      assert.deepEqual(
        [await isServed("ECDHE-ECDSA-AES128-GCM-SHA256"), await isServed("ECDHE-ECDSA-AES256-GCM-SHA384")],
        expected,
      );
    }
  });

  it("a watch calls its HTTP handler at an https URL", async () => {
    const handler = https.createServer({ cert: readFileSync(firstFiles.cert_file), key: readFileSync(firstFiles.key_file) });
    const called = new Promise((resolve) =>
      handler.on("request", (request, response) => response.end(() => resolve(request.url))),
    );
    await new Promise<void>((resolve) => handler.listen(0, "127.0.0.1", resolve));
    const path = `https://127.0.0.1:${(handler.address() as AddressInfo).port}/changed`;
    await reload(2, { ...verifyAll, watches: [{ type: "nodes", handler_type: "http", http_handler_config: { path } }] });
    assert.equal(await called.finally(() => handler.close()), "/changed");
  });
});
