/** The rules for Host and Origin, on a real listener. tests/ui tests them in a browser. */
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";

type Outcome = "served" | "allowed_hosts" | "allowed_origins";
type Row = readonly [name: string, line: string, headers: Readonly<Record<string, string>>, outcome: Outcome];

const read = "GET /v1/kv/a";
const write = "PUT /v1/kv/a";
const encodings = { "Accept-Encoding": "gzip, deflate" };
const at = (Host: string, more = {}) => ({ Host, "User-Agent": "Mozilla/5.0 Gecko/20100101", ...encodings, ...more });
const from = (Origin: string, more = {}) => at("127.0.0.1:8500", { Origin, ...more });
const site = (value: string) => ({ "Sec-Fetch-Site": value });
const hosts = (outcome: Outcome, ...names: string[]) => names.map((name): Row => [name, read, at(name), outcome]);
const program = (name: string, headers: object): Row => [name, write, { Host: "consul.example.com:8500", ...headers }, "served"];

const byDefault: readonly Row[] = [
  ...hosts(
    "served",
    "10.0.0.1",
    "[::1]:8500",
    "LOCALHOST.:1",
    "a.localhost",
    "n1",
    "consul:8500",
    "devbox.local",
    "consul.default.svc.cluster.local",
    "host.docker.internal:8500",
    "n1.node.dc1.consul",
    "consul.service.consul:8500",
  ),
  ...hosts(
    "allowed_hosts",
    "evil.test",
    "a.local.evil.test",
    "evil.xlocal",
    "localhost.evil.test",
    "127.0.0.1.evil.test",
    "evil.service.consul",
  ),
  ["a rebound write", write, at("evil.test", { Origin: "http://evil.test" }), "allowed_hosts"],
  ["a rebound stream", "GET /v1/agent/monitor", at("evil.test"), "allowed_hosts"],
  ["a page that poses as curl", read, at("evil.test", { "User-Agent": "curl/8", "Accept-Language": "" }), "allowed_hosts"],
  ["in a Firefox without languages", read, at("evil.test", { "User-Agent": "curl/8", Priority: "" }), "allowed_hosts"],
  ["and asks for a range", read, { Host: "evil.test", "Accept-Language": "*", "Accept-Encoding": "identity" }, "allowed_hosts"],
  [
    "a page that poses as a proxy",
    read,
    at("evil.test", { "X-Forwarded-Host": "localhost", "X-Forwarded-Proto": "https" }),
    "allowed_hosts",
  ],
  program("Go", { "User-Agent": "Go-http-client/1.1", "Accept-Encoding": "gzip" }),
  program("Python", { "User-Agent": "python-requests/2.32", ...encodings }),
  program("PowerShell", { "User-Agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4", ...encodings }),
  ["the own page", write, from("http://127.0.0.1:8500"), "served"],
  ["a foreign read, which the browser hides", read, from("http://evil.test"), "served"],
  ["a foreign write", write, from("http://evil.test"), "allowed_origins"],
  ["a foreign form", "POST /v1/acl/logout", from("https://evil.test", site("cross-site")), "allowed_origins"],
  ["a foreign deletion", "DELETE /v1/kv/a", from("http://127.0.0.1:8500.evil.test"), "allowed_origins"],
  ["another port", write, from("http://127.0.0.1:3000", site("same-site")), "allowed_origins"],
  ["a sandboxed frame", write, from("null"), "allowed_origins"],
  ["a write without Origin", write, at("localhost", site("cross-site")), "allowed_origins"],
  ["an HTTPS proxy that keeps Host", write, at("ops.test", { Origin: "https://ops.test", ...site("same-origin") }), "served"],
  ["an HTTPS proxy that replaces Host", write, from("https://ops.test", site("same-origin")), "served"],
  ["the web UI behind any HTTP proxy", write, from("http://ops.test", { "X-Requested-With": "console" }), "served"],
  ["an HTTP proxy that replaces Host", write, from("http://ops.test", { "X-Forwarded-Host": "ops.test, inner" }), "served"],
];

const cors = { "Access-Control-Allow-Origin": "*" };
const configured: Readonly<Record<string, readonly [object, readonly Row[]]>> = {
  "no configuration": [{}, byDefault],
  "both checks switched off": [
    { allowed_hosts: ["*"], allowed_origins: ["*"] },
    [["any page", write, at("evil.test", { Origin: "null" }), "served"]],
  ],
  "allowed_hosts and allowed_origins lists": [
    { allowed_hosts: ["Ops.test", "*.corp.test"], allowed_origins: ["https://app.test"] },
    [
      ...hosts("served", "ops.test:80", "a.b.corp.test"),
      ...hosts("allowed_hosts", "a.ops.test", "xcorp.test"),
      ["the listed origin", write, from("https://app.test", site("cross-site")), "served"],
      ["its twin without TLS", write, from("http://app.test"), "allowed_origins"],
    ],
  ],
  "CORS for reads": [{ response_headers: cors }, [["a write", write, from("http://app.test"), "allowed_origins"]]],
  "CORS for writes": [
    { response_headers: { ...cors, "access-control-allow-methods": "PUT" } },
    [["a write", write, from("http://app.test"), "served"]],
  ],
};

/** Writes the request by hand, because the runtimes' clients add headers of their own. */
async function outcomeOf(url: string, line: string, headers: Row[2]): Promise<string> {
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  const lines = Object.entries({ ...headers, "Content-Length": "0", Connection: "close" }).map((pair) => pair.join(": "));
  socket.write([`${line} HTTP/1.1`, ...lines, "", ""].join("\r\n"));
  let response = "";
  for await (const piece of socket) {
    response += piece;
    if (response.startsWith("HTTP/1.1 200")) return "served";
  }
  return /^HTTP\/1.1 403.*http_config\.(\w+)/s.exec(response)?.[1] ?? response;
}

describe("Host and Origin checks", () => {
  for (const [title, [http_config, rows]] of Object.entries(configured))
    it(`the HTTP API allows or rejects requests by Host and Origin with ${title}`, async () => {
      await using agent = await createAgent({ config: { node_name: "n1", http_config } });
      const stored = async () => (await agent.fetch("/v1/kv/a?raw")).text();
      for (const [name, line, headers, outcome] of rows) {
        await agent.fetch("/v1/kv/a", { method: "PUT", body: name });
        assert.equal(await outcomeOf(agent.url!, line, headers), outcome, name);
        if (outcome !== "served") assert.equal(await stored(), name);
      }
    });

  it("the Host and Origin checks allow requests from the runtime's fetch and from agent.fetch", async () => {
    await using agent = await createAgent({ config: {} });
    const mirror = createServer(({ headers }, response) => response.end(JSON.stringify(headers)));
    await once(mirror.listen(0, "127.0.0.1"), "listening");
    const reply = await fetch(`http://127.0.0.1:${(mirror.address() as AddressInfo).port}`);
    const { host: _host, connection: _connection, ...sent } = (await reply.json()) as Record<string, string>;
    mirror.closeAllConnections();
    mirror.close();
    assert.equal(await outcomeOf(agent.url!, write, { ...sent, Host: "consul:8500" }), "served", JSON.stringify(sent));
    const inner = new Request("https://worker.test/v1/kv/a", { method: "PUT", headers: from("https://app.test") });
    assert.equal((await agent.fetch(inner)).status, 200);
  });

  it("the Host check rejects a service name under alt_domain, even in a private top-level domain", async () => {
    await using agent = await createAgent({ config: { alt_domain: "consul.internal." } });
    assert.equal(await outcomeOf(agent.url!, read, at("evil.service.consul.internal")), "allowed_hosts");
  });

  it("a malformed allowed_hosts or allowed_origins entry prevents the agent from starting", async () => {
    for (const http_config of [{ allowed_hosts: ["ops.test:8500"] }, { allowed_origins: ["https://app.test/"] }])
      await assert.rejects(createAgent({ config: { http_config } }), /must be "\*" or look like/);
  });
});
