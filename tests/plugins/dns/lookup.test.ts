/** Behaviour that scripts cannot test: randomness, waiting, failures and reloads. */

import dnsPacket from "dns-packet";
import { createRandom, seedOf } from "../../../adapters/ports/portable/crypto/random.ts";
import { MaxAgeCache } from "../../../core/agent/cache/fetched.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { ExecuteRequest } from "../../../core/interfaces/operations/prepared-queries.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";
import { nodeRecord, serviceRecord } from "./fake-agent.ts";
import { type Bench, bench, encodeQuery, printReply } from "./script.ts";

function withInstances(
  count: number,
  addressOf = (at: number): string => `10.0.0.${at}`,
  random = createRandom(seedOf("dns")),
): Bench {
  const on = bench(random);
  on.agent.store.nodes.push(nodeRecord({ node: "node-a", address: "127.0.0.1" }));
  for (let at = 1; at <= count; at++) {
    on.agent.store.services.push(
      serviceRecord({ node: "node-a", service: "web", id: `web${at}`, address: addressOf(at), port: 80 }),
    );
  }
  return on;
}

async function query(on: Bench, name: string, type = "A", edns?: number): Promise<dnsPacket.Packet> {
  const reply = await on.respond(encodeQuery(name, type, { edns }), "udp");
  assert.ok(reply !== undefined);
  return dnsPacket.decode(Buffer.from(reply));
}

function addresses(message: dnsPacket.Packet): string {
  return (message.answers ?? []).map((result) => (result as { data: unknown }).data).join(" ");
}

describe("DNS service lookups", () => {
  it("DNS service lookups shuffle instances uniformly", async () => {
    const on = withInstances(3);
    const seen = new Map<string, number>();
    for (let round = 0; round < 6000; round++) {
      const order = addresses(await query(on, "web.service.consul"));
      seen.set(order, (seen.get(order) ?? 0) + 1);
    }
    assert.equal(seen.size, 6);
    for (const count of seen.values()) assert.ok(count > 800 && count < 1200, `${count} of 6000`);
  });

  it("repeated DNS service lookups of three answers each cover all 20 instances", async () => {
    const on = withInstances(20);
    const seen = new Set<string>();
    for (let round = 0; round < 200; round++)
      for (const address of addresses(await query(on, "web.service.consul")).split(" ")) seen.add(address);
    assert.equal(seen.size, 20);
  });

  it("DNS service lookups spread their three distinct answers over 5,000 instances", async () => {
    const on = withInstances(5000, (at) => `10.0.${at >> 8}.${at & 255}`);
    const seen = new Set<string>();
    for (let round = 0; round < 300; round++) {
      const three = addresses(await query(on, "web.service.consul")).split(" ");
      assert.equal(new Set(three).size, 3);
      for (const address of three) seen.add(address);
    }
    assert.ok(seen.size > 750, `${seen.size} of 900 answers differ`);
  });

  it("DNS service lookups merge instances with the same address and weight its position by their count", async () => {
    const on = withInstances(10, (at) => (at === 1 ? "10.0.0.1" : "10.0.0.2"));
    let first = 0;
    for (let round = 0; round < 1000; round++) {
      const order = addresses(await query(on, "web.service.consul"));
      assert.equal(order.split(" ").length, 2);
      if (order.startsWith("10.0.0.2")) first++;
    }
    assert.ok(first > 850 && first < 950, `${first} of 1000`);
  });

  it("DNS service lookups query the catalog once, and again only after a change", async () => {
    const on = withInstances(2);
    await query(on, "web.service.consul");
    await settle();
    const searched = on.agent.store.evaluations;
    for (let round = 0; round < 10; round++) await query(on, "web.service.consul", round % 2 === 0 ? "A" : "SRV");
    assert.equal(on.agent.store.evaluations, searched);
    on.agent.store.services.pop();
    on.agent.store.changed();
    assert.equal((await query(on, "web.service.consul")).answers?.length, 1);
  });

  it("DNS marks the results for missing services and nodes as negative, so that a server caches few", async () => {
    const on = withInstances(1);
    const negative: string[] = [];
    const { store } = on.agent;
    const readShared = store.readShared.bind(store);
    store.readShared = async (request) => {
      const result = await readShared(request);
      if (request.isNegative?.(result.rendered)) negative.push(request.query.kind);
      return result;
    };
    for (const name of ["web.service.consul", "node-a.node.consul", "1.0.0.127.in-addr.arpa"]) await query(on, name);
    assert.equal(negative.length, 0);
    for (const name of ["none.service.consul", "none.node.consul", "9.9.9.9.in-addr.arpa"]) await query(on, name);
    assert.deepEqual(negative, ["checkedInstances", "nodeServices", "byAddress"]);
  });

  it("DNS service lookups use the new domain and service_ttl after a reload", async () => {
    const on = withInstances(1);
    await query(on, "web.service.consul");
    await settle();
    const { dns } = on.agent.agent.config;
    on.agent.configure({ domain: "example.", dns: { ...dns, serviceTtl: { web: 9000 } } });
    const message = await query(on, "web.service.example");
    assert.equal((message.answers?.[0] as { ttl?: number } | undefined)?.ttl, 9);
    assert.equal(((await query(on, "web.service.consul")) as unknown as { rcode: string }).rcode, "REFUSED");
  });
});

describe("DNS lookups through a remote server", () => {
  it("DNS answers service and node lookups from a remote server's catalog", async () => {
    const on = withInstances(1);
    on.agent.store.local = false;
    assert.equal(addresses(await query(on, "web.service.consul")), "10.0.0.1");
    assert.equal(addresses(await query(on, "node-a.node.consul")), "127.0.0.1");
  });

  it("DNS answers correctly if the query's buffer is overwritten during a remote lookup", async () => {
    const on = withInstances(1);
    on.agent.store.local = false;
    const packet = encodeQuery("web.service.consul", "A");
    const reply = on.respond(packet, "udp");
    packet.fill(0xff);
    assert.deepEqual(printReply((await reply) as Uint8Array), [
      "NOERROR aa rd 52 bytes",
      "answer: web.service.consul 0 A 10.0.0.1",
    ]);
  });

  for (const [code, rcode] of [
    ["no-leader", "NOERROR"],
    ["permission-denied", "NXDOMAIN"],
    ["no-datacenter", "NXDOMAIN"],
  ] as const)
    it(`DNS returns ${rcode} for a possible parent of node names if listing nodes fails with ${code}`, async () => {
      const on = withInstances(1);
      const { store } = on.agent;
      const read = store.read.bind(store);
      store.local = false;
      store.read = (query, options) =>
        query.kind === "nodes" ? Promise.reject(new AgentError(code, { message: code })) : read(query, options);
      const reply = (await on.respond(encodeQuery("rack.node.consul", "A"), "udp")) as Uint8Array;
      assert.equal(printReply(reply)[0]?.split(" ")[0], rcode);
    });

  it("DNS returns SERVFAIL without a leader and NXDOMAIN for an unknown datacenter", async () => {
    const on = withInstances(1);
    on.agent.store.failure = new AgentError("no-leader", { message: "No cluster leader" });
    for (const local of [true, false]) {
      on.agent.store.local = local;
      for (const name of ["web.service.consul", "node-a.node.consul", "consul"]) {
        const reply = (await on.respond(encodeQuery(name, name === "consul" ? "NS" : "A"), "udp")) as Uint8Array;
        assert.match(printReply(reply)[0] as string, /^SERVFAIL aa rd/);
      }
    }
    on.agent.store.failure = new AgentError("no-datacenter", { message: "No path to datacenter" });
    const reply = (await on.respond(encodeQuery("web.service.dc9.consul", "A"), "udp")) as Uint8Array;
    assert.match(printReply(reply)[0] as string, /^NXDOMAIN aa rd/);
  });
});

describe("DNS prepared query lookups", () => {
  function executing(isShuffled: boolean, on = withInstances(9)) {
    const { nodes, services } = on.agent.store;
    const instances = services.flatMap((service) => nodes.map((node) => ({ node, service, checks: [] })));
    const executions: ExecuteRequest[] = [];
    on.executor.execute = async (execution) => {
      executions.push(execution);
      const limited = instances.slice(0, execution.limit || undefined);
      const result = { service: "web", instances: limited, isShuffled, dnsTtl: "7s", datacenter: "dc2", failovers: 1 };
      return { meta: { index: 0, knownLeader: true, lastContact: 0 }, result };
    };
    const orders = async () => {
      const seen = new Set<string>();
      for (let round = 0; round < 5; round++) seen.add(addresses(await query(on, "q.query.consul")));
      return [...seen];
    };
    return { on, executions, orders };
  }

  it("DNS executes a prepared query for each question and keeps its order by distance", async () => {
    const { executions, orders } = executing(false);
    assert.deepEqual([await orders(), executions.length], [["10.0.0.1 10.0.0.2 10.0.0.3"], 5]);
  });

  it("DNS fetches only a few instances of a prepared query for a large service", async () => {
    const { on, executions } = executing(false, withInstances(200));
    assert.equal(addresses(await query(on, "q.query.consul")), "10.0.0.1 10.0.0.2 10.0.0.3");
    assert.deepEqual(
      executions.map(({ limit }) => limit),
      [11],
    );
  });

  it("DNS fetches all instances of a prepared query if the first ones give too few answers", async () => {
    const { on } = executing(
      false,
      withInstances(200, (at) => (at < 200 ? "10.0.0.1" : "::1")),
    );
    assert.equal(addresses(await query(on, "q.query.consul", "AAAA")), "::1");
    assert.equal(addresses(await query(on, "q.query.consul", "ANY")), "10.0.0.1 ::1");
  });

  it("DNS returns NOTIMP for a prepared query if the agent cannot execute prepared queries", async () => {
    const on = bench(undefined, { executesQueries: false });
    const reply = (await on.respond(encodeQuery("q.query.consul", "A"), "udp")) as Uint8Array;
    assert.match(printReply(reply)[0] as string, /^NOTIMP/);
  });

  it("DNS passes the EDNS client subnet to a prepared query and scopes the answer to that subnet", async () => {
    const { on, executions } = executing(false);
    const reply = await on.respond(encodeQuery("_a.b._tcp.query.consul", "SRV", { edns: 1232, subnet: "192.0.2.0/24" }), "udp");
    assert.deepEqual(executions, [{ idOrName: "a.b", limit: 85, sourceIp: "192.0.2.0" }]);
    assert.match(printReply(reply as Uint8Array).join(), / 7 SRV .*addr.dc2.consul.*subnet 192.0.2.0\/24\/24/);
  });

  it("DNS with use_cache reshuffles a cached prepared query result and serves it while servers are down", async () => {
    const { on, executions, orders } = executing(true);
    const { agent, configure } = on.agent;
    const clock = new VirtualClock();
    const values = new MaxAgeCache(clock);
    Object.assign(agent, { cache: { fetch: values.fetch.bind(values, "") } });
    configure({ dns: { ...agent.config.dns, useCache: true, cacheMaxAge: 0 } });
    assert.deepEqual([(await orders()).length, executions.length], [5, 1]);
    await clock.advance(1000);
    assert.deepEqual([(await orders()).length, executions.length], [5, 2]);
    on.executor.execute = () => Promise.reject(new AgentError("no-leader", { message: "No cluster leader" }));
    await clock.advance(1000);
    assert.equal((await orders()).length, 5);
    on.executor.execute = () => new Promise(() => {});
    const result = query(on, "q.query.consul").then(addresses);
    await settle();
    await clock.advance(500);
    assert.match(await Promise.race([result, settle().then(() => "held back by a silent server")]), /^10\./);
  });

  it("DNS with use_cache omits failed nodes from a stale prepared query result", async () => {
    const on = withInstances(0);
    const { agent, configure } = on.agent;
    const instances = ["up", "down"].map((node, at) => ({
      node: nodeRecord({ node, address: `10.0.0.${at + 1}` }),
      service: serviceRecord({ node, service: "web", id: "web" }),
      checks: [],
    }));
    const result = { service: "web", instances, isShuffled: false, dnsTtl: "", datacenter: "dc1", failovers: 0 };
    on.executor.execute = async () => ({ meta: { index: 0, knownLeader: true, lastContact: 0 }, result });
    const clock = new VirtualClock();
    const values = new MaxAgeCache(clock);
    Object.assign(agent, {
      cache: { fetch: values.fetch.bind(values, "") },
      cluster: { members: () => [{ name: "down", status: "failed" }] },
      local: { checks: new Map(), services: new Map() },
    });
    configure({ dns: { ...agent.config.dns, useCache: true, serveStaleMaxAge: 60_000 } });
    assert.equal(addresses(await query(on, "q.query.consul")), "10.0.0.1 10.0.0.2");
    on.executor.execute = () => Promise.reject(new AgentError("no-leader", { message: "No cluster leader" }));
    await clock.advance(30_000);
    assert.equal(addresses(await query(on, "q.query.consul")), "10.0.0.1");
  });

  it("DNS with use_cache serves a stale prepared query result with a 5s TTL until serve_stale_max_age", async () => {
    const { on } = executing(true);
    const { agent, configure } = on.agent;
    const clock = new VirtualClock();
    const values = new MaxAgeCache(clock);
    Object.assign(agent, { cache: { fetch: values.fetch.bind(values, "") } });
    configure({ dns: { ...agent.config.dns, useCache: true, serveStaleMaxAge: 60_000 } });
    const responseAfter = async (duration: number): Promise<string> => {
      await clock.advance(duration);
      return printReply((await on.respond(encodeQuery("q.query.consul", "A"), "udp")) as Uint8Array).join();
    };
    for (const duration of [0, 500]) assert.match(await responseAfter(duration), / 7 A /);
    on.executor.execute = () => Promise.reject(new AgentError("no-leader", { message: "No cluster leader" }));
    assert.match(await responseAfter(30_000), / 5 A /);
    assert.match(await responseAfter(30_000), /SERVFAIL/);
  });
});
