import { createHttpClient } from "../../../adapters/ports/portable/http/http-client.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { proxyFromEnvironment } from "../../../core/formats/go/http-proxy.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import type { Address, HttpClient, Logger } from "../../../core/ports/mod.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { provider } from "../../../plugins/auto-join/providers/atlas.ts";
import { createRendezvous, memoryStorage } from "../../../plugins/auto-join/rendezvous/mod.ts";
import { openJoinAddressSource } from "../../../plugins/auto-join/source.ts";
import { createAgent } from "../../support/embedded.ts";
import { FakeHost } from "../../support/fake-host.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { constantRandom, settle, VirtualClock } from "../../support/virtual-clock.ts";
import { waitFor } from "../../support/wait-limit.ts";

const runtime = createRuntime({ logSink: () => {} });
const entryAt = (endpoint: string, token = "s3cret"): string =>
  `provider=atlas infrastructure=me/a endpoint=${endpoint} token=${token}`;

async function serve(respond: (request: Request) => Response | Promise<Response>) {
  const listener = await runtime.httpServer.serve({
    at: { host: "127.0.0.1", port: 0 },
    fetch: (request) => respond(request as Request),
    limits: { headerBytesMax: 4096, connectionsPerClientMax: () => 100 },
  });
  return { url: `http://127.0.0.1:${(listener.local as Address).port}`, [Symbol.asyncDispose]: () => listener.close(0) };
}

function find(endpoint: string, httpClient = runtime.httpClient): Promise<readonly string[]> {
  const context = { runtime: { ...runtime, httpClient }, logger: runtime.logger, pool: "lan" } as const;
  return openJoinAddressSource(entryAt(endpoint), [], context).find(new CancelSource());
}

describe("the atlas_* settings", () => {
  const load = (hcl: string, env = {}, validateOnly = false) =>
    loadConfig({ ...emptySources, devMode: true, validateOnly, fragments: [hcl] }, new FakeHost({ env }));
  const joining = 'atlas_join = true atlas_infrastructure = "me/a"';

  it("the atlas_* settings become a retry_join entry and override the environment", async () => {
    const env = { ATLAS_TOKEN: "outer", ATLAS_ENDPOINT: "outer:1" };
    assert.deepEqual((await load(`${joining} retry_join = ["a"]`, env)).retryJoin, ["a", entryAt("outer:1", "outer")]);
    assert.deepEqual((await load(`${joining} atlas_token = "t" atlas_endpoint = "e"`, env)).retryJoin, [entryAt("e", "t")]);
    const idle = await load('atlas_infrastructure = "me/a"', env);
    assert.deepEqual(idle.retryJoin, []);
    assert.match(idle.warnings.join(), /no effect without -atlas-join/);
  });

  it("atlas_endpoint accepts an address template", async () => {
    const at = (name: string) =>
      load(
        `${joining} atlas_token = "t" atlas_endpoint = "{{ GetAllInterfaces | include \`name\` \`${name}\` | attr \`address\` }}:1"`,
      );
    assert.deepEqual((await at("lo")).retryJoin, [entryAt("127.0.0.1:1", "t")]);
    await assert.rejects(at("none"), /atlas_endpoint: .* must find one address/);
  });

  it("atlas_join reports each missing setting, but passes validation without environment variables", async () => {
    await assert.rejects(load("atlas_join = true"), /needs a name/);
    await assert.rejects(load(joining), /consul rendezvous token create me\/a\n.*-atlas-endpoint=http/s);
    await assert.rejects(load(joining, { ATLAS_ENDPOINT: "ftp://e" }), /must be a URL/);
    await assert.rejects(load(joining, { ATLAS_ENDPOINT: "e" }), /needs -atlas-token/);
    await load(joining, {}, true);
  });
});

describe("provider=atlas", () => {
  it("provider=atlas reports that an endpoint without a scheme does not serve TLS", async () => {
    await using plain = await serve(() => Response.json({}));
    await assert.rejects(find(new URL(plain.url).host), /"https:.*the other side does not speak TLS$/);
  });

  const lies: readonly (readonly [string, () => Response, RegExp])[] = [
    ["a web page", () => new Response("<html>"), /not a rendezvous server/],
    ["JSON of the wrong shape", () => Response.json({ addresses: "10.0.0.1" }), /has no addresses/],
    [
      "a provider entry as an address",
      () => Response.json({ addresses: ["provider=exec command=reboot"] }),
      /not HOST or HOST:PORT/,
    ],
    ["20,000 addresses", () => Response.json({ addresses: Array(20_000).fill("10.0.0.1") }), /not a rendezvous server/],
    ["a redirect", () => new Response(null, { status: 307, headers: { location: "/elsewhere" } }), /status 307/],
    ["the token in an error", () => Response.json({ error: "bad\ns3cret" }, { status: 401 }), /bad hidden \(status 401\)/],
  ];
  for (const [name, respond, error] of lies)
    it(`provider=atlas reports an error when the rendezvous server returns ${name}`, async () => {
      await using liar = await serve(respond);
      await assert.rejects(find(liar.url), error);
    });

  it("provider=atlas times out after 10s without a response from the rendezvous server", async () => {
    const clock = new VirtualClock();
    await using slow = await serve(() => new Promise(() => void clock.advance(10_000)));
    const client = createHttpClient({
      clock,
      tls: runtime.tls,
      proxies: proxyFromEnvironment({}),
      connect: (to) => runtime.streams.connect(to as Address, { timeout: 60_000 }),
    });
    await assert.rejects(find(slow.url, client), /Timeout|deadline/);
  });

  it("provider=atlas renews its lease in time, backs off with one warning, and clamps the lease time", async () => {
    const clock = new VirtualClock();
    const stop = new AbortController();
    const leases = [30_000, null, null, null, -5, 1e15, 30_000];
    const [requests, changed, logged]: [number[], number[], string[]] = [[], [], []];
    const httpClient: HttpClient = {
      async request() {
        requests.push(clock.monotonic() / 1000);
        return { status: 200, statusText: "", headers: {}, truncated: false, body: utf8(`{"leaseTime":${leases.shift()}}`) };
      },
    };
    const logger: Logger = { log: (level) => logged.push(level), enabled: () => true, child: () => logger };
    const agent = { config: {}, cluster: { self: () => ({ address: "10.0.0.1", port: 1 }) } } as AgentApi;
    const context = {
      runtime: { ...runtime, clock, httpClient, random: constantRandom(1) },
      logger,
      agent,
      pool: "lan",
    } as const;
    const options = { infrastructure: "me/a", endpoint: "e", token: "t" };
    const onChange = () => changed.push(clock.monotonic() / 1000);
    const watching = provider.watch?.(options, { ...context, signal: stop.signal, onChange });
    await settle();
    await clock.advance(320_000);
    stop.abort();
    await watching;
    assert.deepEqual(requests, [0, 10, 11, 13, 17, 18, 318]);
    assert.deepEqual([changed, logged, clock.pending], [[17, 18, 318], ["info", "warn", "info"], 0]);
  });

  it("provider=atlas joins the servers of two datacenters only in the WAN pool", async () => {
    const adminToken = "a".repeat(16);
    await using host = await serve((await createRendezvous({ storage: memoryStorage(), adminToken, audit: () => {} })).fetch);
    const creation = { method: "POST", headers: { authorization: `Bearer ${adminToken}` }, body: '{"infrastructure":"me/a"}' };
    const { token } = (await (await fetch(`${host.url}/v1/admin/tokens`, creation)).json()) as { token: string };
    const config = { bootstrap: true, retry_join: [entryAt(host.url, token)], retry_join_wan: [entryAt(host.url, token)] };
    await using east = await createAgent({ config: { ...config, datacenter: "east" } });
    await using west = await createAgent({ config: { ...config, datacenter: "west" } });
    await waitFor(
      async () => [east.cluster.members("wan"), west.api.discovered()],
      (lists) => lists.every(({ length }) => length === 2),
    );
    assert.deepEqual(west.api.discovered().find(({ pool }) => pool === "lan")?.addresses, [west.joinAddress]);
  });
});
