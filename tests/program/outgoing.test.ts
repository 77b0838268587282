/**
 * The requests that an agent and its commands send: whose certificates they trust, and which proxy
 * they take. Both come from the machine, as for every program that is written in Go.
 */
import { copyFileSync, readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { type AddressInfo, connect, type Server } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, root, run, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

interface Check {
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
}

const certificates = join(root, "tests/cases/tls");
const pem = (name: string): string => readFileSync(join(certificates, name), "utf8");

/** Listens on a free port of 127.0.0.1, and returns the port. */
async function listening(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

function secureServer(who: "server" | "outsider"): https.Server {
  const server = https.createServer({ cert: pem(`${who}.pem`), key: pem(`${who}.key.pem`) }, (_request, response) =>
    response.end(`I am the ${who}`),
  );
  return server;
}

/** A proxy that answers plain requests itself, and leads every tunnel to `port`. */
function proxyTo(port: number, requests: string[]): http.Server {
  const proxy = http.createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    response.end("by proxy");
  });
  proxy.on("connect", (request, near) => {
    requests.push(`CONNECT ${request.url}`);
    const far = connect(port, "127.0.0.1", () => near.write("HTTP/1.1 200 Connection established\r\n\r\n"));
    far.on("error", () => near.destroy());
    near.on("error", () => far.destroy());
    near.pipe(far).pipe(near);
  });
  return proxy;
}

describe("outgoing HTTP requests of an agent", () => {
  const trusted = secureServer("server");
  const untrusted = secureServer("outsider");
  const requests: string[] = [];
  const authorities = temporaryFolder();
  let proxy: http.Server;
  let agent: RunningAgent;
  let ports: { readonly trusted: number; readonly untrusted: number; readonly proxy: number };

  before(async () => {
    const here = await listening(trusted);
    const there = await listening(untrusted);
    proxy = proxyTo(here, requests);
    ports = { trusted: here, untrusted: there, proxy: await listening(proxy) };
    copyFileSync(join(certificates, "ca.pem"), join(authorities, "company.pem"));
    agent = await RunningAgent.start({
      args: ["-dev", "-node=n1"],
      env: {
        SSL_CERT_FILE: "/nonexistent",
        SSL_CERT_DIR: authorities,
        NODE_EXTRA_CA_CERTS: "",
        HTTP_PROXY: `127.0.0.1:${ports.proxy}`,
        https_proxy: `http://127.0.0.1:${ports.proxy}`,
        NO_PROXY: "direct.invalid",
      },
    });
  });
  after(async () => {
    for (const server of [trusted, untrusted, proxy]) server.close();
    await agent?.stop();
  });

  const outputOf = async (url: string, wanted: string, more: object = {}): Promise<string> => {
    const body = JSON.stringify({ Name: url, ID: "c", HTTP: url, Interval: "1s", Timeout: "60s", ...more });
    assert.equal((await agent.request("PUT", "/v1/agent/check/register", body)).status, 200);
    const checks = await until<Record<string, Check>>(
      agent,
      "/v1/agent/checks",
      ({ c }) => c?.Status === wanted && c.Output !== "",
    );
    assert.equal((await agent.request("PUT", "/v1/agent/check/deregister/c")).status, 200);
    return checks["c"]?.Output ?? "";
  };

  it("an https check trusts the system's root CAs, for an address as for a name", async () => {
    for (const host of ["127.0.0.1", "localhost"])
      assert.match(await outputOf(`https://${host}:${ports.trusted}/`, "passing"), /200 OK Output: I am the server$/);
  });

  it("an HTTPS check rejects a certificate from an unknown CA unless TLSSkipVerify is set", async () => {
    const url = `https://127.0.0.1:${ports.untrusted}/`;
    assert.match(await outputOf(url, "critical"), /x509: certificate signed by unknown authority/);
    assert.match(await outputOf(url, "passing", { TLSSkipVerify: true }), /I am the outsider$/);
  });

  it("an HTTP check of a remote host honors HTTP_PROXY and NO_PROXY, and uses CONNECT for HTTPS", async () => {
    assert.match(await outputOf("http://status.invalid/ok?x=1", "passing"), /Output: by proxy$/);
    assert.match(await outputOf("https://server.dc1.consul/", "passing"), /Output: I am the server$/);
    assert.deepEqual([...new Set(requests)], ["GET http://status.invalid/ok?x=1", "CONNECT server.dc1.consul:443"]);
    assert.match(await outputOf("http://direct.invalid/", "critical"), /lookup direct\.invalid/);
  });

  it("an HTTP check of loopback bypasses HTTP_PROXY, even with the IPv4 address in brackets", async () => {
    const web = http.createServer((_request, response) => response.end("near"));
    const port = await listening(web);
    assert.match(await outputOf(`http://[127.0.0.1]:${port}/`, "passing"), /Output: near$/);
    web.close();
  });

  it("the CLI reaches a remote agent through HTTP_PROXY", async () => {
    const env = { HTTP_PROXY: `127.0.0.1:${ports.proxy}`, CONSUL_HTTP_ADDR: "consul.invalid:8500" };
    const { stdout } = await run(consulPath, ["kv", "get", "a"], { env });
    assert.ok(requests.includes("GET http://consul.invalid:8500/v1/kv/a"), `${requests.join()}: ${stdout}`);
  });
});
