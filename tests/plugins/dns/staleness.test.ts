/** Where DNS reads the catalog, how old a result may be, and how a stale answer differs. */

import { MaxAgeCache } from "../../../core/agent/cache/fetched.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { SharedRead } from "../../../core/interfaces/api/store.ts";
import { unknownTokenError } from "../../../core/state/acl/denial.ts";
import type { QueryKind } from "../../../core/state/catalog/model/queries.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { benchWith, encodeQuery, runBlock, shortAnswer } from "./script.ts";

const web = "web.service.consul";
const noLeader = new AgentError("no-leader", { message: "No cluster leader" });

/** A client agent on node-a. `reads` lists the calls of its store, cache and query executor. */
async function clientAgent(config = "") {
  const on = await benchWith(
    ...["node-a 10.0.0.1", "Node-B 10.0.0.2", "node-c 10.0.0.3", "far 10.2.0.1 dc=dc2", "away 10.2.0.2 dc=dc2"].flatMap(
      (node) => [`node ${node}`, `service web on=${node.split(" ")[0]}`],
    ),
    `config server=false ${config}`,
  );
  const { agent, store } = on.agent;
  const reads: string[] = [];
  const sizes: number[] = [];
  const state = { age: 0, members: [] as { name: string; status: string }[] };
  const local = { checks: new Map<string, object>(), services: new Map([["web", {}]]) };
  const sourceOf = (name: string, more: () => object) => {
    const keys = new Set<string>();
    return {
      async readShared(request: SharedRead<QueryKind, { bytes: number }>) {
        const { options, keepsView, servesStale } = request;
        assert.equal(options.token, "dns-token");
        reads.push([name, options.consistency, keepsView && "view", servesStale && "fallback"].filter(Boolean).join(" "));
        const found = await store.readShared(request);
        keys.add(request.key);
        sizes.push(found.rendered.bytes);
        return { ...found, ...more() };
      },
      sharedNow(key: string) {
        const found = keys.has(key) ? store.sharedNow(key) : undefined;
        return found && { ...found, ...more() };
      },
    };
  };
  const read: typeof store.read = (query, options) => {
    assert.equal(options.token, "dns-token");
    reads.push(`read ${options.consistency}`);
    return store.read(query, options);
  };
  on.executor.execute = async ({ idOrName: service }, options) => {
    const { meta, result: instances } = await read({ kind: "checkedInstances", service, passingOnly: false }, options);
    const datacenter = options.datacenter || "dc1";
    return {
      meta,
      result: { service: service.toUpperCase(), instances, isShuffled: false, dnsTtl: "", datacenter, failovers: 0 },
    };
  };
  const values = new MaxAgeCache(on.clock);
  Object.assign(agent, {
    store: { ...sourceOf("store", () => ({})), read },
    cache: { ...sourceOf("cache", () => ({ age: state.age })), fetch: values.fetch.bind(values, "") },
    local,
  });
  Object.assign(agent.cluster, { members: (pool: string) => (pool === "lan" ? state.members : []) });
  /** "fresh", "stale", or the status of a failure. */
  const freshnessOf = async (name: string): Promise<string | undefined> => {
    const reply = (await runBlock(on, [`query ${name} A edns=1232`])).join(" ");
    if (!reply.includes("answer:")) return reply.split(" ")[0];
    return reply.includes("EDE") ? "stale" : "fresh";
  };
  return { on, store, reads, sizes, state, local, freshnessOf };
}

describe("the source of DNS answers", () => {
  for (const [config, name, expected] of [
    ["dns.maxStale=60000", web, "store stale view fallback"],
    ["dns.maxStale=59999", web, "store stale fallback"],
    ["dns.serveStaleMaxAge=0", web, "store stale view"],
    ["dns.allowStale=false", web, "store default"],
    ["dns.useCache=true", web, "cache stale"],
    ["dns.useCache=true dns.allowStale=false", "node-a.node.consul", "cache default"],
    ["dns.useCache=true", "1.0.0.10.in-addr.arpa", "store stale view fallback"],
    ["server=true dns.useCache=true", "web.service.dc1.consul", "store stale"],
    ["server=true dns.useCache=true", "web.service.dc2.consul", "cache stale"],
  ] as const)
    it(`DNS with ${config} reads ${name} once, as "${expected}"`, async () => {
      const { reads, freshnessOf } = await clientAgent(config);
      assert.deepEqual([await freshnessOf(name), await freshnessOf(name), reads], ["fresh", "fresh", [expected]]);
    });

  it("DNS at a client agent reads again after each reload that changes how stale a result may be", async () => {
    const { on, reads } = await clientAgent();
    const reloads = ["", "dns.maxStale=1", "dns.serveStaleMaxAge=0", "dns.maxStale=60000", "dns.allowStale=false"];
    for (const config of reloads) await runBlock(on, [`config ${config}`, `short A ${web}`]);
    assert.equal(reads.length, reloads.length);
  });

  for (const [config, lastContact, age, expected] of [
    ["dns.maxStale=5000", 5000, 0, ["fresh", 0, undefined]],
    ["dns.maxStale=5000", 5001, 0, ["fresh", 2, 2]],
    ["dns.maxStale=5000 dns.allowStale=false", 5001, 0, ["fresh", 0, undefined]],
    ["dns.useCache=true dns.maxStale=1000", 500, 501, ["fresh", 2, undefined]],
    ["dns.useCache=true dns.serveStaleMaxAge=1000", 0, 999, ["stale", 0, undefined]],
    ["dns.useCache=true dns.serveStaleMaxAge=1000", 0, 1000, ["fresh", 2, undefined]],
    ["dns.useCache=true dns.serveStaleMaxAge=0", 0, 1000, ["fresh", 0, undefined]],
  ] as const)
    it(`DNS with ${config} ${expected[1] ? "asks the leader instead of using" : "uses"} a result that is ${lastContact + age} ms old`, async () => {
      const { on, store, state, reads, freshnessOf } = await clientAgent(config);
      store.lastContact = lastContact;
      state.age = age;
      assert.equal(await freshnessOf(web), expected[0]);
      const freshness = await freshnessOf(web);
      const ofLeader = reads.filter((read) => read === "read default");
      assert.deepEqual([freshness, ofLeader.length, on.telemetry.sums["dns.stale_queries"]], expected);
    });

  for (const config of ["server=true", "dns.useCache=true"])
    it(`DNS with ${config} answers from short and long lists, and reports the memory of its records`, async () => {
      for (const isLong of [false, true]) {
        const { on, store, sizes } = await clientAgent(config);
        store.isLong = isLong;
        await runBlock(on, [`node big 10.0.0.9 meta:k=${"x".repeat(5000)}`, `node ${"x.".repeat(2500)}y 10.0.0.9`]);
        assert.equal(await shortAnswer(on, web), "NOERROR 10.0.0.1, 10.0.0.2, 10.0.0.3");
        await runBlock(on, ["short A big.node.consul y.node.consul"]);
        const [ofService = 0, ofNode = 0, , ofNames = 0] = sizes;
        assert.ok(ofService > 500 && ofNode > 5000 && ofNames > 5000, sizes.join());
      }
    });

  it("DNS with use_cache counts the whole instances towards the memory of the cache", async () => {
    for (const isLong of [false, true]) {
      const { on, store, sizes } = await clientAgent("dns.useCache=true");
      store.isLong = isLong;
      await runBlock(on, [`service big meta:k=${"x".repeat(5000)}`, "short A big.service.consul"]);
      assert.ok(Number(sizes[0]) > 5000);
    }
  });

  const denied = new AgentError("permission-denied", { message: "Permission denied" });
  const unknown = new AgentError("permission-denied", { message: `rpc error: ${unknownTokenError().message}` });
  for (const [name, failure, status] of [
    ["web.connect.consul", denied, "NXDOMAIN"],
    ["web.connect.consul", unknown, "SERVFAIL"],
    ["web.ingress.consul", noLeader, "SERVFAIL"],
    [web, denied, "SERVFAIL"],
  ] as const)
    it(`DNS returns ${status} for ${name} after "${failure.message}"`, async () => {
      const on = await benchWith();
      assert.deepEqual([await shortAnswer(on, name), await shortAnswer(on, name)], ["NXDOMAIN", "NXDOMAIN"]);
      on.agent.store.failure = failure;
      assert.equal(await shortAnswer(on, name), status);
    });

  it("DNS returns SERVFAIL if the store throws at once", async () => {
    const on = await benchWith();
    on.agent.store.sharedNow = () => assert.fail("broken");
    assert.equal(await shortAnswer(on, web), "SERVFAIL");
  });

  it("DNS denies a datacenter only if the servers do not know it either", async () => {
    const on = await benchWith();
    const statuses = () => Promise.all(["dc1", "dc3", "dc4"].map((name) => shortAnswer(on, `${name}.consul`)));
    Object.assign(on.agent.agent.cluster, { datacenters: () => [], currentDatacenters: async () => ["dc3"] });
    assert.deepEqual(await statuses(), ["NOERROR", "NOERROR", "NXDOMAIN"]);
    Object.assign(on.agent.agent.cluster, { currentDatacenters: () => Promise.reject(noLeader) });
    assert.deepEqual(await statuses(), ["NOERROR", "NOERROR", "NOERROR"]);
  });

  it("DNS measures the duration of forward and reverse lookups separately", async () => {
    const { on } = await clientAgent();
    for (const [name, duration] of [
      [web, 3],
      ["1.0.0.10.in-addr.arpa", 4],
    ] as const) {
      const reply = shortAnswer(on, name);
      on.clock.skip(duration);
      await reply;
    }
    assert.deepEqual(on.telemetry.sums, { "dns.domain_query node-a": 3, "dns.ptr_query node-a": 4, "dns.query node-a": 7 });
  });
});

describe("stale DNS answers", () => {
  it("a stale DNS answer has a TTL of 5s and an Extended DNS Error, and is counted", async () => {
    const { on, store } = await clientAgent("dns.udpAnswerLimit=1");
    store.isStale = true;
    const questions = [`query ${web} SRV`, `query ${web} A edns=512 subnet=1.2.3.0/24`, "query db.service.consul A edns=512"];
    assert.deepEqual(await runBlock(on, questions), [
      "NOERROR aa rd 94 bytes",
      `answer: ${web} 5 SRV 1 1 80 node-a.node.dc1.consul`,
      "additional: node-a.node.dc1.consul 5 A 10.0.0.1",
      "NOERROR aa rd 80 bytes",
      `answer: ${web} 5 A 10.0.0.1`,
      "additional: OPT 512 subnet 1.2.3.0/24/0 EDE 3",
      "NXDOMAIN aa rd 102 bytes",
      "authority: consul 0 SOA ns.consul hostmaster.consul 1700000000 3600 600 86400 0",
      "additional: OPT 512 EDE 19",
    ]);
    assert.equal(on.telemetry.sums["dns.stale_answers"], 3);
  });

  it("a stale DNS answer omits nodes that have failed or left within 250ms, unless that omits all", async () => {
    const { on, store, state, local } = await clientAgent();
    const answerAfter = (duration: number, statuses: Record<string, string>, name = web) => {
      state.members = Object.entries(statuses).map(([name, status]) => ({ name, status }));
      on.clock.skip(duration);
      return shortAnswer(on, name);
    };
    assert.equal(await answerAfter(0, { "NODE-b": "failed" }), "NOERROR 10.0.0.1, 10.0.0.2, 10.0.0.3");
    store.isStale = true;
    assert.equal(await answerAfter(0, { "NODE-b": "failed", "node-c": "alive" }), "NOERROR 10.0.0.1, 10.0.0.3");
    assert.equal(await answerAfter(249, { "node-c": "left" }), "NOERROR 10.0.0.1, 10.0.0.3");
    assert.equal(await answerAfter(1, { "node-c": "left" }), "NOERROR 10.0.0.1, 10.0.0.2");
    local.services.clear();
    assert.equal(await answerAfter(250, { "node-c": "left" }), "NOERROR 10.0.0.2");
    assert.equal(await answerAfter(250, { "node-b": "left", "node-c": "left" }), "NOERROR 10.0.0.1, 10.0.0.2, 10.0.0.3");
    assert.equal(await answerAfter(250, { far: "failed" }, "web.service.dc2.consul"), "NOERROR 10.2.0.1, 10.2.0.2");
  });

  for (const [serviceId, status, onlyPassing, isKept] of [
    ["web", "critical", false, false],
    ["", "critical", false, false],
    ["db", "critical", false, true],
    ["web", "warning", false, true],
    ["web", "warning", true, false],
    ["web", "passing", true, true],
  ] as const)
    it(`a stale DNS answer with only_passing = ${onlyPassing} ${isKept ? "keeps" : "omits"} the agent's web if a check of ${serviceId || "its node"} is ${status}`, async () => {
      const { on, store, local } = await clientAgent(`dns.onlyPassing=${onlyPassing}`);
      store.isStale = true;
      local.checks.set("c", { check: { serviceId, status } });
      assert.equal(await shortAnswer(on, web), `NOERROR ${isKept ? "10.0.0.1, " : ""}10.0.0.2, 10.0.0.3`);
    });

  it("only a stale DNS answer keeps an alias whose target cannot be read", async () => {
    const { on, store } = await clientAgent();
    await runBlock(on, ["node alias db.service.consul", "node direct 0a000001.addr.consul"]);
    const read = store.read.bind(store);
    store.read = (query, options) => (query.kind === "checkedInstances" ? Promise.reject(noLeader) : read(query, options));
    assert.equal(await shortAnswer(on, "alias.node.consul"), "SERVFAIL");
    store.isStale = true;
    assert.equal(await shortAnswer(on, "alias.node.consul"), "NOERROR db.service.consul");
    assert.equal(await shortAnswer(on, "direct.node.consul"), "NOERROR 0a000001.addr.consul, 10.0.0.1");
  });
});

describe("the executions of prepared queries for DNS", () => {
  it("DNS executes a prepared query again at the leader if the result is older than max_stale", async () => {
    const { store, reads, freshnessOf } = await clientAgent("dns.maxStale=1000");
    store.lastContact = 1001;
    assert.deepEqual([await freshnessOf("web.query.consul"), reads], ["fresh", ["read stale", "read default"]]);
  });

  for (const [config, age, expected] of [
    ["dns.cacheMaxAge=5000", 4999, "fresh"],
    ["dns.cacheMaxAge=5000", 5000, "stale"],
    ["dns.serveStaleMaxAge=0", 5000, "fresh"],
    ["dns.maxStale=4000", 5000, "SERVFAIL"],
    ["dns.allowStale=false", 5000, "SERVFAIL"],
  ] as const)
    it(`DNS with ${config} and no servers answers a prepared query that was cached ${age} ms ago as ${expected}`, async () => {
      const { on, store, freshnessOf } = await clientAgent(`dns.useCache=true ${config}`);
      await freshnessOf("web.query.consul");
      store.failure = noLeader;
      on.clock.skip(age);
      assert.equal(await freshnessOf("web.query.consul"), expected);
    });

  it("DNS gives the weight 0 to an instance whose critical check a prepared query ignores", async () => {
    const { on } = await clientAgent();
    await runBlock(on, ["service db", "check critical"]);
    assert.equal(await shortAnswer(on, "db.query.consul", "SRV"), "NOERROR 1 0 80 node-a.node.dc1.consul");
  });

  it("DNS caches each prepared query and datacenter apart, and uses service_ttl if the query has no TTL", async () => {
    const { on } = await clientAgent('dns.useCache=true dns.serviceTtl={"web":9000}');
    assert.equal((await runBlock(on, ["query web.query.consul A"]))[1], "answer: web.query.consul 9 A 10.0.0.1");
    assert.equal(await shortAnswer(on, "web.query.dc2.consul"), "NOERROR 10.2.0.1, 10.2.0.2");
    assert.match((await runBlock(on, ["query db.query.consul A edns=512 subnet=1.2.3.0/24"])).join(), /^NXDOMAIN.*24\/0$/);
  });

  for (const [name, host, subnet, idOrName, sourceIp] of [
    ["_a._udp", "::ffff:10.0.0.7", undefined, "a", "10.0.0.7"],
    ["_._tcp", "10.0.0.7", "2001:db8::/32", "_._tcp", "2001:db8::"],
    ["ab._tcp", "", undefined, "ab._tcp", ""],
    ["_a.tcp", "10.0.0.7", "0.0.0.0/0", "_a.tcp", "10.0.0.7"],
  ] as const)
    it(`DNS executes ${name}.query.consul from "${host}" with subnet ${subnet} as ${idOrName} near "${sourceIp}"`, async () => {
      const on = await benchWith();
      const executions: unknown[] = [];
      on.executor.execute = (execution) => {
        executions.push(execution);
        return Promise.reject(noLeader);
      };
      const packet = encodeQuery(`${name}.query.consul`, "A", { edns: 512, subnet });
      // `dig +subnet=0` sends the address family 0.
      if (subnet === "0.0.0.0/0") packet.fill(0, packet.length - 4);
      await on.server.respond(packet, "udp", host);
      assert.deepEqual(executions, [{ idOrName, limit: 11, sourceIp }]);
    });

  for (const template of ["a.b regexp=", "a regexp=a[.]b"])
    it(`DNS denies no name of a prepared query beside the template ${template}`, async () => {
      assert.equal(await shortAnswer(await benchWith(`prepared ${template}`), "x.query.consul"), "NOERROR");
    });
});
