/**
 * Tests what the recordings do not show: limits, filters, compression, blocking requests and
 * reloads.
 */

import { text } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import { cancelledResponse } from "../../../core/ports/http.ts";
import { consulVersion } from "../../../core/version.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { slowTest } from "../../support/repetitions.ts";
import { createAgentUnderTest, settle } from "./agent-under-test.ts";
import { headerOf, send, sendDirectly } from "./support.ts";

const put = (target: string, body: string | Uint8Array = "x") => ({ method: "PUT", target, body });

describe("request body limits", () => {
  it("PUT /v1/kv accepts a value of exactly kv_max_value_size and returns 413 for one byte more", async () => {
    const agent = await createAgentUnderTest();
    assert.equal((await send(agent, put("/v1/kv/big", new Uint8Array(524_288)))).status, 200);
    const refused = await send(agent, put("/v1/kv/big", new Uint8Array(524_289)));
    assert.equal(refused.status, 413);
    assert.equal(
      await refused.text(),
      "Request body(524289 bytes) too large, max size: 524288 bytes. See https://www.consul.io/docs/agent/options.html#kv_max_value_size.",
    );
    assert.equal((await sendDirectly(agent, put("/v1/kv/big", new Uint8Array(524_289)))).status, 413);
  });

  it("PUT /v1/kv stops reading a body without Content-Length at the size limit", async () => {
    const agent = await createAgentUnderTest();
    let pulled = 0;
    const endless = new ReadableStream<Uint8Array>({
      pull(controller) {
        pulled++;
        controller.enqueue(new Uint8Array(65_536));
      },
    });
    const request = new Request("http://x/v1/kv/big", { method: "PUT", body: endless, duplex: "half" } as RequestInit);
    const response = await agent.app.fetch(request, { host: "127.0.0.1", port: 1 });
    assert.equal(response.status, 413);
    assert.ok(pulled < 20, `pulled ${pulled} times`);
  });

  it("PUT /v1/txn returns 413 for 129 operations or a body above txn_max_req_len", async () => {
    const agent = await createAgentUnderTest();
    const many = JSON.stringify(Array.from({ length: 129 }, () => ({ KV: { Verb: "get", Key: "a" } })));
    const refused = await send(agent, put("/v1/txn", many));
    assert.equal(refused.status, 413);
    assert.equal(await refused.text(), "Transaction contains too many operations (129 > 128)");
    const large = await send(agent, put("/v1/txn", new Uint8Array(524_289)));
    assert.equal(large.status, 413);
    assert.match(await large.text(), /#txn_max_req_len\.$/);
  });

  it("PUT /v1/txn accepts 128 proxies with 64 pairs of metadata and ten upstreams each", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, put("/v1/catalog/register", '{"Node":"a","Address":"10.0.0.1"}'));
    const Meta = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`k${at}`, "v"]));
    const Upstreams = Array.from({ length: 10 }, (_, at) => ({ DestinationName: `u${at}`, LocalBindPort: 9000 + at }));
    const proxy = {
      Kind: "connect-proxy",
      Service: "proxy",
      Port: 80,
      Meta,
      Proxy: { DestinationServiceName: "web", Upstreams },
    };
    const ops = Array.from({ length: 128 }, (_, at) => ({
      Service: { Verb: "set", Node: "a", Service: { ...proxy, ID: `p${at}` } },
    }));
    const response = await send(agent, put("/v1/txn", JSON.stringify(ops)));
    const body = await response.text();
    assert.equal(response.status, 200, body);
    assert.equal(JSON.parse(body).Results.length, 128);
  });

  it("PUT /v1/catalog/register returns 400 for deeply nested JSON", async () => {
    const agent = await createAgentUnderTest();
    const deep = await send(agent, put("/v1/catalog/register", "[".repeat(200_000)));
    assert.equal(deep.status, 400);
  });
});

describe("http_config", () => {
  it("http_config.block_endpoints returns 403 only for paths under a blocked prefix", async () => {
    const agent = await createAgentUnderTest('http_config { block_endpoints = ["/v1/kv/secret"] }');
    const blocked = await send(agent, { target: "/v1/kv/secret/a" });
    assert.equal(blocked.status, 403);
    assert.equal(await blocked.text(), "Endpoint is blocked by agent configuration");
    assert.equal((await send(agent, put("/v1/kv/other"))).status, 200);
    assert.equal((await sendDirectly(agent, put("/v1/kv/secret/a"))).status, 403);
  });

  it("http_config.allow_write_http_from restricts writes to the listed networks, but not reads", async () => {
    const agent = await createAgentUnderTest('http_config { allow_write_http_from = ["10.0.0.0/8", "::1/128"] }');
    const write = (from: string) => send(agent, { ...put("/v1/kv/a"), from });
    assert.equal((await write("10.1.2.3")).status, 200);
    assert.equal((await write("::1")).status, 200);
    assert.equal((await write("::ffff:10.1.2.3")).status, 200);
    const refused = await write("11.1.2.3");
    assert.equal(refused.status, 403);
    assert.equal(await refused.text(), "Access is restricted");
    assert.equal((await write("")).status, 403);
    assert.equal((await send(agent, { target: "/v1/kv/a", from: "11.1.2.3" })).status, 200);
    assert.equal((await sendDirectly(agent, { ...put("/v1/kv/a"), from: "11.1.2.3" })).status, 403);
  });

  it("http_config.response_headers are added to both successful and error responses", async () => {
    const agent = await createAgentUnderTest('http_config { response_headers { "X-Own" = "yes" } }');
    for (const target of ["/v1/kv/none", "/v1/status/leader", "/v1/acl/tokens"]) {
      assert.equal((await send(agent, { target })).headers.get("x-own"), "yes");
    }
    const direct = await sendDirectly(agent, put("/v1/kv/a"));
    assert.equal(headerOf(direct!, "X-Own"), "yes");
  });
});

describe("compression", () => {
  it("the HTTP API honours Accept-Encoding: gzip, with the same bytes through fetch and a socket", async () => {
    const agent = await createAgentUnderTest();
    const headers = { "Accept-Encoding": "deflate, gzip;q=0.5" };
    const plain = await (await send(agent, { target: "/v1/catalog/nodes" })).text();
    const zipped = await send(agent, { target: "/v1/catalog/nodes", headers });
    assert.equal(zipped.headers.get("content-encoding"), "gzip");
    const bytes = new Uint8Array(await zipped.arrayBuffer());
    assert.equal(await gunzip(bytes), plain);
    const direct = await sendDirectly(agent, { target: "/v1/catalog/nodes", headers });
    assert.equal(headerOf(direct!, "Content-Encoding"), "gzip");
    assert.deepEqual(direct!.body, bytes);
  });

  it("the HTTP API compresses a large response once for concurrent identical requests", async () => {
    const agent = await createAgentUnderTest();
    const value = "long ".repeat(20_000);
    await send(agent, put("/v1/kv/long", value));
    const request = { target: "/v1/kv/long?raw", headers: { "Accept-Encoding": "gzip" } };
    const [first, second] = await Promise.all([sendDirectly(agent, request), sendDirectly(agent, request)]);
    assert.equal(await gunzip(first!.body), value);
    assert.ok(first!.body === second!.body);
  });

  it("the HTTP API does not compress for gzip;q=0 or an empty body", async () => {
    const agent = await createAgentUnderTest();
    const refused = await send(agent, { target: "/v1/status/leader", headers: { "Accept-Encoding": "gzip;q=0" } });
    assert.equal(refused.headers.get("content-encoding"), null);
    const empty = await send(agent, { target: "/v1/kv/none", headers: { "Accept-Encoding": "gzip" } });
    assert.equal(empty.headers.get("content-encoding"), null);
    assert.equal(empty.headers.get("content-length"), "0");
  });
});

describe("cached reads", () => {
  it("identical HTTP reads share one cached response until the data changes", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, put("/v1/kv/a", "1"));
    await send(agent, { target: "/v1/kv/a" });
    const first = await sendDirectly(agent, { target: "/v1/kv/a" });
    const second = await sendDirectly(agent, { target: "/v1/kv/a" });
    assert.equal(first!.body, second!.body);
    assert.equal(first!.headers, second!.headers);
    await send(agent, put("/v1/kv/a", "2"));
    const third = await sendDirectly(agent, { target: "/v1/kv/a" });
    assert.match(text(third!.body), /"Value":"Mg=="/);
  });

  it("the HTTP request target cache is filled by a read and cleared by a reload", async () => {
    const agent = await createAgentUnderTest();
    assert.equal(agent.app.hot.get("/v1/catalog/services"), undefined);
    const first = await sendDirectly(agent, { target: "/v1/catalog/services" });
    assert.ok(agent.app.hot.get("/v1/catalog/services"));
    assert.deepEqual(await sendDirectly(agent, { target: "/v1/catalog/services" }), first);
    agent.agent.config = { ...agent.agent.config };
    await sendDirectly(agent, { target: "/v1/status/leader" });
    assert.equal(agent.app.hot.get("/v1/catalog/services"), undefined);
  });

  it("the HTTP API rejects X-Consul-Namespace even for a cached request target", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, { target: "/v1/catalog/services" });
    assert.equal(
      (await sendDirectly(agent, { target: "/v1/catalog/services", headers: { "X-Consul-Namespace": "x" } })).status,
      400,
    );
  });

  slowTest("the HTTP request target cache keeps few targets that were read once, and at most 8,192 in all", async () => {
    const agent = await createAgentUnderTest();
    const targets = Array.from({ length: 9000 }, (_, key) => `/v1/kv/k${key}`);
    const countCachedAfterReading = async (): Promise<number> => {
      for (const target of targets) await send(agent, { target });
      return targets.filter((target) => agent.app.hot.get(target) !== undefined).length;
    };
    assert.ok((await countCachedAfterReading()) <= 128);
    assert.equal(await countCachedAfterReading(), 8192);
  });

  it("GET /v1/health/service?cached reports X-Cache MISS, then HIT with an Age, even after a scan", async () => {
    const agent = await createAgentUnderTest();
    for (let key = 0; key < 200; key++) await send(agent, { target: `/v1/kv/k${key}` });
    const first = await send(agent, { target: "/v1/health/service/consul?cached" });
    assert.deepEqual([first.headers.get("x-cache"), first.headers.get("age")], ["MISS", null]);
    const second = await send(agent, { target: "/v1/health/service/consul?cached" });
    assert.deepEqual([second.headers.get("x-cache"), second.headers.get("age")], ["HIT", "0"]);
  });
});

for (const way of ["fetch", "handle"] as const) {
  describe(`blocking reads through ${way}`, () => {
    const prepare = async () => {
      const agent = await createAgentUnderTest();
      await send(agent, put("/v1/kv/a", "1"));
      const now = await send(agent, { target: "/v1/kv/a" });
      const index = Number(now.headers.get("x-consul-index"));
      const wait = async (target: string, signal?: AbortSignal): Promise<{ status: number; body: string }> => {
        const request = { target, ...(signal === undefined ? {} : { signal }) };
        if (way === "fetch") {
          const response = await send(agent, request);
          return { status: response.status, body: await response.text() };
        }
        const response = await sendDirectly(agent, request);
        return { status: response.status, body: text(response.body) };
      };
      return { agent, index, wait };
    };

    it(`a blocking KV read through app.${way} returns when the key changes`, async () => {
      const { agent, index, wait } = await prepare();
      const waiting = wait(`/v1/kv/a?index=${index}&wait=10s`);
      await settle();
      assert.equal(agent.shared.counts.waiters, 1);
      await send(agent, put("/v1/kv/a", "2"));
      assert.match((await waiting).body, /"Value":"Mg=="/);
      assert.equal(agent.shared.counts.waiters, 0);
    });

    it(`a blocking KV read through app.${way} returns the current value when ?wait expires`, async () => {
      const { agent, index, wait } = await prepare();
      const waiting = wait(`/v1/kv/a?wait=10s&index=${index}`);
      await settle();
      await agent.clock.advance(12_000);
      assert.match((await waiting).body, /"Value":"MQ=="/);
    });

    it(`a blocking KV read through app.${way} is released when the client disconnects`, async () => {
      const { agent, index, wait } = await prepare();
      const client = new AbortController();
      const waiting = wait(`/v1/kv/a?index=${index}`, client.signal);
      await settle();
      client.abort();
      await waiting;
      assert.equal(agent.shared.counts.waiters, 0);
      assert.deepEqual(agent.errors, []);
    });

    it(`a blocking KV read through app.${way} returns at once for an older index`, async () => {
      const { index, wait } = await prepare();
      assert.equal((await wait(`/v1/kv/a?index=${index - 1}`)).status, 200);
    });
  });
}

describe("cancelled requests", () => {
  it("a blocking read whose client disconnects ends with cancelledResponse, for a known and a new target", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, { target: "/v1/kv/known" });
    for (const key of ["known", "new"]) {
      const client = new AbortController();
      const waiting = sendDirectly(agent, { target: `/v1/kv/${key}?index=1000`, signal: client.signal });
      await settle();
      client.abort();
      assert.ok((await waiting) === cancelledResponse, key);
    }
  });
});

describe("/v1/internal/ui/services", () => {
  it("a blocking GET /v1/internal/ui/services returns when a node check changes and leaves no waiter", async () => {
    const agent = await createAgentUnderTest();
    const index = Number((await send(agent, { target: "/v1/internal/ui/services" })).headers.get("x-consul-index"));
    const waiting = send(agent, { target: `/v1/internal/ui/services?index=${index}` });
    await settle();
    assert.equal(agent.shared.counts.waiters, 1);
    const check = { CheckID: "serfHealth", Name: "Serf Health Status", Status: "critical" };
    await send(agent, put("/v1/catalog/register", JSON.stringify({ Node: "node-a", SkipNodeUpdate: true, Check: check })));
    assert.match(await (await waiting).text(), /"ChecksCritical":1/);
    await settle();
    assert.equal(agent.shared.counts.waiters, 0);
  });
});

describe("the agent's own services", () => {
  it("GET /v1/agent/service/:id?hash blocks until the service changes", async () => {
    const agent = await createAgentUnderTest();
    const register = (port: number) =>
      send(agent, put("/v1/agent/service/register", JSON.stringify({ Name: "web", Port: port })));
    await register(1);
    const hash = (await send(agent, { target: "/v1/agent/service/web" })).headers.get("x-consul-contenthash");
    const waiting = send(agent, { target: `/v1/agent/service/web?hash=${hash}&wait=1m` });
    await settle();
    await register(2);
    await agent.clock.advance(200);
    const changed = await waiting;
    assert.notEqual(changed.headers.get("x-consul-contenthash"), hash);
    assert.match(await changed.text(), /"Port":2/);
    assert.equal(agent.clock.pending, 0);
  });

  it("GET /v1/agent/service/:id?hash returns the same hash when ?wait expires", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, put("/v1/agent/service/register", '{"Name":"web"}'));
    const hash = (await send(agent, { target: "/v1/agent/service/web" })).headers.get("x-consul-contenthash");
    const waiting = send(agent, { target: `/v1/agent/service/web?hash=${hash}&wait=1s` });
    await settle();
    await agent.clock.advance(1500);
    assert.equal((await waiting).headers.get("x-consul-contenthash"), hash);
    assert.equal(agent.clock.pending, 0);
  });
});

describe("dev mode", () => {
  it("dev mode pretty-prints JSON responses and does not reuse cached compact ones", async () => {
    const agent = await createAgentUnderTest();
    await send(agent, { target: "/v1/catalog/services" });
    agent.agent.config = { ...agent.agent.config, devMode: true };
    assert.equal(await (await send(agent, { target: "/v1/catalog/services" })).text(), '{\n    "consul": []\n}\n');
    const direct = await sendDirectly(agent, { target: "/v1/catalog/services" });
    assert.equal(text(direct!.body), '{\n    "consul": []\n}\n');
    assert.equal(text((await sendDirectly(agent, put("/v1/kv/a")))!.body), "true\n");
    assert.equal(await (await send(agent, put("/v1/kv/b"))).text(), "true\n");
  });
});

describe("/v1/agent/self", () => {
  it("GET /v1/agent/self returns the configuration under Consul's keys", async () => {
    const agent = await createAgentUnderTest();
    const self = (await (await send(agent, { target: "/v1/agent/self" })).json()) as Record<string, Record<string, unknown>>;
    assert.deepEqual(Object.keys(self), ["Config", "DebugConfig", "Coord", "Member", "Stats", "Meta"]);
    assert.equal(self["DebugConfig"]!["NodeName"], "node-a");
    assert.deepEqual(self["Meta"], { "consul-network-segment": "", "consul-version": consulVersion, env: "inv" });
  });
});

describe("failures", () => {
  it('HTTP reads and writes return 500 "No cluster leader" without a leader', async () => {
    const agent = await createAgentUnderTest();
    await send(agent, { target: "/v1/kv/a" });
    agent.setLeader(false);
    for (const request of [{ target: "/v1/kv/a" }, { target: "/v1/catalog/nodes" }, put("/v1/kv/a")]) {
      const response = await send(agent, request);
      assert.equal(response.status, 500);
      assert.equal(await response.text(), "No cluster leader");
    }
    const direct = await sendDirectly(agent, { target: "/v1/kv/a" });
    assert.equal(direct!.status, 500);
    assert.equal(text(direct!.body), "No cluster leader");
  });

  it('GET /v1/acl/tokens returns 401 "ACL support disabled" when ACLs are off', async () => {
    const response = await send(await createAgentUnderTest(), { target: "/v1/acl/tokens" });
    assert.deepEqual([response.status, await response.text()], [401, "ACL support disabled"]);
  });

  it("PUT /v1/kv rejects a key that is not valid UTF-8", async () => {
    const agent = await createAgentUnderTest();
    assert.equal((await send(agent, put("/v1/kv/%ff"))).status, 400);
    assert.equal((await sendDirectly(agent, put("/v1/kv/%ff"))).status, 400);
    assert.equal((await send(agent, put("/v1/kv/%EF%BF%BD"))).status, 200);
  });

  it("an error in a plugin's HTTP route is returned as a 500 and logged", async () => {
    const agent = await createAgentUnderTest("", [
      {
        path: "/v1/own/",
        methods: ["GET"],
        handle: ({ rest }) => Promise.reject(new AgentError("storage-failed", { message: `no ${rest}` })),
      },
    ]);
    const response = await send(agent, { target: "/v1/own/thing" });
    assert.equal(response.status, 500);
    assert.equal(await response.text(), "no thing");
    assert.equal(agent.errors.length, 1);
  });

  it('GET / returns "Consul Agent" when the web UI is off', async () => {
    const plain = await createAgentUnderTest();
    assert.equal(await (await send(plain, { target: "/" })).text(), "Consul Agent");
  });
});

async function gunzip(bytes: Uint8Array): Promise<string> {
  const stream = new Blob([bytes as Uint8Array<ArrayBuffer>]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(stream).text();
}
