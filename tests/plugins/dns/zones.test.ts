/** The zones of plugins, at a DNS server without sockets. */
import dnsPacket from "dns-packet";
import { parseZoneDomain, type ZoneExtension } from "../../../plugins/dns/extension.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { nodeRecord, serviceRecord } from "./fake-agent.ts";
import { bench, encodeQuery } from "./script.ts";

type Resolve = ZoneExtension["resolve"];
type Records = readonly { readonly name: string; readonly type: string; readonly ttl: number; readonly data: unknown }[];
interface Reply extends Record<"answers" | "authorities" | "additionals", Records> {
  readonly rcode: string;
  readonly flag_aa: boolean;
  readonly flag_tc: boolean;
}

function serve(resolvers: Record<string, Resolve>, isAvailable = () => true) {
  const errors: string[] = [];
  const onError = (error: unknown) => errors.push(String(error));
  const zones = Object.entries(resolvers).map(([domain, resolve]) => ({ domain, resolve, isAvailable, onError }));
  const dns = bench(undefined, { zones });
  dns.agent.store.nodes.push(nodeRecord({ node: "a", address: "10.9.9.9" }));
  dns.agent.store.services.push(serviceRecord({ node: "a", service: "web", address: "10.0.0.80", port: 80 }));

  async function query(name: string, type = "A", options: { edns?: number; transport?: "tcp"; from?: string } = {}) {
    const reply = await dns.server.respond(encodeQuery(name, type, options), options.transport ?? "udp", options.from ?? "::1");
    return dnsPacket.decode(Buffer.from(reply!)) as unknown as Reply;
  }
  /** The data of the answers, or the response code of an error. */
  async function short(...given: Parameters<typeof query>) {
    const { rcode, answers } = await query(...given);
    return rcode === "NOERROR" ? answers.map(({ data }) => data) : rcode;
  }
  return { ...dns, zones, errors, query, short };
}

const always =
  (type: string, data: unknown, fields = {}): Resolve =>
  ({ name }) => [{ type, name, data, ...fields }];

describe("DNS zones of plugins", () => {
  it("a DNS zone gets the name in lower case, and its authoritative answer repeats the client's spelling", async () => {
    const { query } = serve({
      acme: ({ name, type }, { remoteAddress }) => [{ type, name, ttl: 30, data: [name, type, remoteAddress] }],
    });
    const { answers, flag_aa } = await query("Db.ACME", "TXT", { from: "10.1.1.1" });
    assert.deepEqual(
      answers.map(({ name, ttl, data }) => `${name} ${ttl} ${data}`),
      ["Db.ACME 30 db.acme,TXT,10.1.1.1"],
    );
    assert.ok(flag_aa);
  });

  it("the longest DNS zone that matches whole labels answers, but never for the agent's domain", async () => {
    const { short, agent } = serve({ acme: always("A", "10.0.0.1"), "eu.acme": always("A", "10.0.0.2") });
    agent.configure({ altDomain: "consul.acme." });
    assert.deepEqual(await short("db.eu.acme"), ["10.0.0.2"]);
    assert.deepEqual(await short("neu.acme"), ["10.0.0.1"]);
    assert.deepEqual(await short("any ü.acme"), ["10.0.0.1"]);
    assert.equal(await short("notacme"), "REFUSED");
    assert.deepEqual(await short("web.service.consul.acme"), ["10.0.0.80"]);
    assert.equal(await short("none.service.consul.acme"), "NXDOMAIN");
  });

  it("a DNS zone tells a missing name from a missing type, with its SOA record and without the recursors", async () => {
    const names: Record<string, unknown> = { "db.acme": [{ type: "A", name: "DB.acme.", data: "10.0.0.1" }], "eu.acme": [] };
    const { query, short, agent } = serve({ acme: ({ name }) => names[name] });
    agent.configure({ recursors: ["9.9.9.9"] });

    for (const [name, expected] of Object.entries({
      "no.acme": "NXDOMAIN",
      "db.acme": "NOERROR",
      "eu.acme": "NOERROR",
      acme: "NOERROR",
    })) {
      const { rcode, answers, authorities } = await query(name, "AAAA");
      assert.deepEqual([rcode, answers, authorities.map(({ name, type }) => `${name} ${type}`)], [expected, [], ["acme SOA"]]);
    }
    assert.deepEqual(await short("db.acme", "ANY"), ["10.0.0.1"]);
    assert.equal((await query("acme", "SOA")).answers[0]?.type, "SOA");
    assert.deepEqual([await short("acme", "AXFR"), await short("acme", "IXFR")], ["NOTIMP", "NOTIMP"]);
  });

  for (const [type, data] of [
    ["AAAA", "2001:db8::1"],
    ["CAA", { flags: 128, tag: "issue", value: "ca.example", issuerCritical: true }],
    ["CNAME", "example.com"],
    ["MX", { preference: 5, exchange: "mail.acme" }],
    ["MX", { preference: 0, exchange: "." }],
    ["NS", "ns.acme"],
    ["PTR", "db.acme"],
    ["SRV", { priority: 1, weight: 2, port: 3, target: "db.acme" }],
    ["TXT", [Buffer.from("a")]],
  ] as const)
    it(`a DNS zone serves the ${type} record ${JSON.stringify(data)} as dns-packet decodes it`, async () => {
      const record = { name: "x.acme", type, ttl: 7, class: "IN", flush: false, data };
      assert.deepEqual((await serve({ acme: () => [record] }).query("x.acme", type)).answers, [record]);
    });

  it("a DNS zone's records of other names go into the additional section, unless a CNAME leads to them", async () => {
    const { query, short } = serve({
      acme: ({ name }) => [
        name === "alias.acme"
          ? { type: "CNAME", name, data: "db.acme" }
          : { type: "SRV", name, data: { port: 1, target: "db.acme" } },
        { type: "A", name: "db.acme", data: "10.0.0.1" },
      ],
    });
    const { answers, additionals } = await query("_db._tcp.acme", "SRV");
    assert.deepEqual([answers.length, additionals.map(({ data }) => data)], [1, ["10.0.0.1"]]);
    assert.deepEqual(await short("alias.acme"), ["db.acme", "10.0.0.1"]);
  });

  it("a DNS zone's CNAME is followed to the catalog, another zone or the recursors, and a loop ends", async () => {
    const { short, agent, recursor } = serve({
      shop: always("CNAME", "web.service.consul"),
      old: always("CNAME", "www.shop"),
      docs: always("CNAME", "example.com"),
      loop: always("CNAME", "a.loop"),
    });
    agent.configure({ recursors: ["9.9.9.9"] });
    recursor.set("example.com", ["192.0.2.1"]);
    assert.deepEqual(await short("www.old"), ["www.shop", "web.service.consul", "10.0.0.80"]);
    assert.deepEqual(await short("www.shop", "AAAA"), ["web.service.consul"]);
    assert.deepEqual(await short("www.docs"), ["example.com", "192.0.2.1"]);
    assert.deepEqual(await short("b.loop"), ["a.loop", "a.loop"]);
  });

  it("a service address in a DNS zone is resolved by that zone instead of the recursors", async () => {
    const { query, short, agent, recursor } = serve({ acme: always("A", "10.0.0.1") });
    agent.configure({ recursors: ["9.9.9.9"] });
    recursor.set("db.acme", ["192.0.2.1"]);
    agent.store.services.push(serviceRecord({ node: "a", service: "db", address: "db.acme", port: 1 }));
    assert.deepEqual(await short("db.service.consul"), ["db.acme", "10.0.0.1"]);
    const { additionals } = await query("db.service.consul", "SRV");
    assert.deepEqual(
      additionals.map(({ name, data }) => `${name} ${data}`),
      ["db.acme 10.0.0.1"],
    );
  });

  it("a reverse DNS zone answers only for the addresses that the catalog lacks", async () => {
    const { query, short } = serve({ "10.in-addr.arpa": always("PTR", "db.acme") });
    assert.deepEqual(await short("1.0.0.10.in-addr.arpa", "PTR"), ["db.acme"]);
    assert.deepEqual(await short("9.9.9.10.in-addr.arpa", "PTR"), ["a.node.dc1.consul"]);
    assert.equal((await query("10.in-addr.arpa", "SOA")).answers[0]?.type, "SOA");
  });

  it("a long answer of a DNS zone is truncated over UDP, and complete with EDNS or TCP", async () => {
    const { query } = serve({
      acme: ({ name }) => Array.from({ length: 100 }, (_, at) => ({ type: "A", name, data: `10.0.0.${at}` })),
    });
    const replies = await Promise.all(
      [{}, { edns: 4096 }, { transport: "tcp" as const }].map((options) => query("x.acme", "A", options)),
    );
    assert.deepEqual(
      replies.map(({ flag_tc, answers }) => `${flag_tc} ${answers.length}`),
      ["true 30", "false 100", "false 100"],
    );
  });

  const failures: readonly (readonly [string, Resolve, RegExp])[] = [
    ["an exception", () => assert.fail("broken"), /broken/],
    ["a rejection", () => Promise.reject("broken"), /broken/],
    ["a result that is no array", () => null, /must return an array/],
    ["too many records", () => new Array(4097), /at most 4096/],
    ["a hole in the array", () => new Array(1), /records\[0\].type is required/],
    ["a word as an address", always("A", "foo"), /records\[0\].data must be an IPv4 address/],
    ["IPv6 in an A record", always("A", "::1"), /IPv4/],
    ["IPv4 in an AAAA record", always("AAAA", "10.0.0.1"), /IPv6/],
    ["a negative TTL", always("A", "10.0.0.1", { ttl: -1 }), /ttl must be/],
    ["a misspelt field", always("A", "10.0.0.1", { TTL: 1 }), /has no "TTL". Its keys are type, name, ttl/],
    ["another class", always("A", "10.0.0.1", { class: "CH" }), /class must be/],
    ["a name outside the zone", always("A", "10.0.0.1", { name: "web.service.consul" }), /within the zone/],
    ["an unsupported type", always("OPT", ""), /type must be one of A, AAAA/],
    ["a URL as a target", always("CNAME", "http://a.b"), /domain name/],
    ["a label that is too long", always("CNAME", "a".repeat(64)), /domain name/],
    ["an SRV record without a port", always("SRV", { target: "a.b" }), /data.port is required/],
    ["a port that is too large", always("SRV", { target: "a.b", port: 65536 }), /port must be/],
    ["a number as a text", always("TXT", 5), /must be a string/],
    ["a TXT record without strings", always("TXT", []), /at least one/],
  ];
  for (const [flaw, resolve, message] of failures)
    it(`a DNS zone answers SERVFAIL and reports ${flaw}`, async () => {
      const { short, errors } = serve({ acme: resolve });
      assert.equal(await short("x.acme"), "SERVFAIL");
      assert.match(errors.join(), message);
    });

  it("a DNS zone that hangs gets 256 lookups of one client, aborts them after 2 s, and delays nobody else", async () => {
    const signals: AbortSignal[] = [];
    const { short, clock, errors, telemetry } = serve({
      acme: ({ name }, { signal }) => (name === "slow.acme" ? new Promise(() => signals.push(signal)) : []),
      other: () => [],
    });
    const hanging = Array.from({ length: 256 }, () => short("slow.acme"));
    assert.equal(await short("fast.acme"), "SERVFAIL");
    assert.equal(telemetry.sums["dns.zone_lookups_refused"], 1);
    assert.deepEqual([await short("fast.acme", "A", { from: "10.1.1.1" }), await short("x.other"), errors], [[], [], []]);

    await clock.advance(2000);
    assert.deepEqual(new Set(await Promise.all(hanging)), new Set(["SERVFAIL"]));
    assert.equal(signals.filter(({ aborted }) => aborted).length, 256);
    assert.match(errors[0]!, /timed out after 2 s/);
    assert.deepEqual(await short("fast.acme"), []);
  });

  it("an unavailable DNS zone answers SERVFAIL without being called", async () => {
    const { short, errors } = serve({ acme: () => assert.fail("called") }, () => false);
    assert.deepEqual([await short("x.acme"), errors], ["SERVFAIL", []]);
  });

  it("the domain of a DNS zone must be valid, new, and outside the agent's domains", () => {
    const { agent, zones } = serve({ acme: () => [] });
    agent.configure({ altDomain: "consul.corp." });
    const parse = (domain: string) => parseZoneDomain(domain, agent.agent.config, zones);

    assert.deepEqual(["EU.Acme.", "corp"].map(parse), ["eu.acme", "corp"]);
    assert.throws(() => parse("ACME."), /already been added/);
    for (const domain of ["Consul.", "dc2.consul", "a.consul.corp"]) assert.throws(() => parse(domain), /agent's own domain/);
    for (const domain of ["", ".", ".a", "a..b", "*.a", "a.".repeat(128)]) assert.throws(() => parse(domain), /must be a domain/);
  });
});
