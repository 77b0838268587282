/** Answers at the limits of their size, which are too long for the scripts. */
import { decodeQuery } from "../../../plugins/dns/message.ts";
import { type DnsRecord, recordTypes } from "../../../plugins/dns/records.ts";
import { withStaleExtendedError } from "../../../plugins/dns/stale.ts";
import { optRecordLength, uncompressedLength, writeReply } from "../../../plugins/dns/writer.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { nodeRecord, serviceRecord } from "./fake-agent.ts";
import { type Bench, benchWith, encodeQuery, printReply, runBlock } from "./script.ts";

/** The first line of the reply, and the number of records in each section. */
async function summaryOf(on: Bench, question: string): Promise<string> {
  const lines = await runBlock(on, [`query ${question}`]);
  const counts = ["answer", "authority", "additional"].map((title) => lines.filter((line) => line.startsWith(title)).length);
  return `${lines[0]?.replace("NOERROR aa ", "").replace("rd ", "")} ${counts.join("/")}`;
}

const ipOf = (at: number): string => `10.0.${at >> 8}.${at & 255}`;

async function withInstances(count: number, config = "", addressOf = ipOf): Promise<Bench> {
  const on = await benchWith("node node-a 127.0.0.1", `config dns.enableTruncate=true ${config}`);
  for (let at = 0; at < count; at++)
    on.agent.store.services.push(serviceRecord({ node: "node-a", service: "web", address: addressOf(at), port: at }));
  return on;
}

describe("the size of DNS answers", () => {
  // The header and the question take 36 bytes, and OPT 11. An A record takes 16, or 34 without
  // compression. An SRV record with its address takes 60, or 102.
  for (const [count, config, question, expected] of [
    [3, "", "A", "84 bytes 3/0/0"],
    [4, "dns.aRecordLimit=3", "A", "84 bytes 3/0/0"],
    [4, "dns.aRecordLimit=4", "A", "tc 84 bytes 3/0/0"],
    [40, "", "A edns=687", "687 bytes 40/0/1"],
    [40, "", "A edns=686", "tc 671 bytes 39/0/1"],
    [90, "", "A edns=687", "tc 687 bytes 40/0/1"],
    [40, "dns.enableTruncate=false", "A edns=686", "671 bytes 39/0/1"],
    [40, "", "A edns=698 subnet=1.2.3.0/24", "698 bytes 40/0/1"],
    [40, "", "A edns=697 subnet=1.2.3.0/24", "tc 682 bytes 39/0/1"],
    [40, "dns.disableCompression=true", "A edns=687", "tc 659 bytes 18/0/1"],
    [7, "dns.udpAnswerLimit=7", "SRV", "456 bytes 7/0/7"],
    [8, "dns.udpAnswerLimit=7", "SRV", "tc 276 bytes 4/0/4"],
    [700, "", "SRV tcp", "tc 40986 bytes 642/0/642"],
    [2100, "", "A tcp", "tc 30852 bytes 1926/0/0"],
    [4200, "", "A edns=65535", "tc 65455 bytes 4088/0/1"],
  ] as const)
    it(`DNS answers ${question} for ${count} instances${config && ` and ${config}`} with ${expected}`, async () => {
      assert.equal(await summaryOf(await withInstances(count, config), `web.service.consul ${question}`), expected);
    });

  // The header and the question take 31 bytes. A record takes 12, and one for each 255 of its text.
  for (const [lengths, question, expected] of [
    [[255], "TXT", "299 bytes 1/0/0"],
    [[467], "TXT", "512 bytes 1/0/0"],
    [[468], "TXT", "tc 31 bytes 0/0/0"],
    [[456], "TXT edns=512", "512 bytes 1/0/1"],
    [[457], "TXT edns=512", "tc 42 bytes 0/0/1"],
    [[224, 224], "TXT", "505 bytes 2/0/0"],
    [[224, 225], "TXT", "tc 268 bytes 1/0/0"],
    [[224, 215], "A", "512 bytes 1/0/2"],
    [[224, 216], "A", "284 bytes 1/0/1"],
    [[500], "A", "47 bytes 1/0/0"],
    [[65_211], "TXT tcp", "65510 bytes 1/0/0"],
    [[65_212], "TXT tcp", "tc 31 bytes 0/0/0"],
    [[65_202], "TXT tcp edns=512 subnet=1.2.3.0/24", "tc 53 bytes 0/0/1"],
    [[65_000, 65_000, 65_000], "TXT", "tc 31 bytes 0/0/0"],
    [[65_000, 65_000, 65_000], "A", "47 bytes 1/0/0"],
  ] as const)
    it(`DNS answers ${question} for a node with texts of ${lengths.join(" and ")} bytes with ${expected}`, async () => {
      const on = await benchWith();
      const meta = Object.fromEntries(lengths.map((length, at) => [`rfc1035-${at}`, "x".repeat(length)]));
      on.agent.store.nodes.push(nodeRecord({ node: "a", address: "10.0.0.1", meta }));
      assert.equal(await summaryOf(on, `a.node.consul ${question}`), expected);
    });

  it("DNS over TCP sends an answer of exactly 65,535 bytes", async () => {
    const on = await benchWith("config dns.disableCompression=true");
    on.agent.store.nodes.push(nodeRecord({ node: "a", address: "10.0.0.1", meta: { "rfc1035-a": "x".repeat(65_201) } }));
    assert.equal(await summaryOf(on, "a.node.consul TXT tcp edns=512 subnet=1.2.3.0/24"), "65535 bytes 1/0/1");
  });

  it("the length by which DNS shortens an answer equals the length that it writes without compression", () => {
    const decoded = decodeQuery(encodeQuery("consul", "ANY", { edns: 512, subnet: "1.2.3.0/24" }));
    assert.ok(decoded.kind === "query");
    const query = withStaleExtendedError(decoded.query, 0);
    const records: DnsRecord[] = [
      { kind: "name", owner: "", ttl: 0, type: recordTypes.NS, target: "nöde.consul" },
      { kind: "soa", owner: undefined, ttl: 0, primary: "ns", mailbox: "hostmaster", numbers: [1, 2, 3, 4, 5] },
    ];
    const sections = { answers: records, authorities: records, additionals: records };
    assert.equal(uncompressedLength(query, sections) + optRecordLength(query), writeReply(query, 0, sections, false));
  });

  it("a high a_record_limit does not lengthen the answer for a node whose address names a service", async () => {
    const on = await withInstances(9, "dns.aRecordLimit=8");
    await runBlock(on, ["node a web.service.consul"]);
    assert.match(await summaryOf(on, "a.node.consul A"), / 6\/0\/0$/);
  });

  it("a shortened SRV answer keeps one address for each target, and the aliases that lead to it", async () => {
    const on = await withInstances(30, "", (at) => (at === 0 ? "unknown.example" : "Alias.service.consul"));
    const hosts = ["alias address=Pair.service.consul", "pair address=10.0.0.1", "pair address=10.0.0.2"];
    const lines = await runBlock(on, [...hosts.map((host) => `service ${host}`), "query web.service.consul SRV edns=600"]);
    assert.deepEqual(
      lines.filter((line) => line.startsWith("additional")),
      [
        "additional: Alias.service.consul 0 CNAME Pair.service.consul",
        "additional: Pair.service.consul 0 A 10.0.0.1",
        "additional: OPT 600",
      ],
    );
  });

  it("an SRV answer beyond the reach of compression pointers has the address of each target", async () => {
    const lines = await runBlock(await withInstances(400), ["query web.service.consul SRV tcp"]);
    const targets = lines.slice(1, 401).map((line) => line.split(" ").at(-1));
    assert.deepEqual(
      lines.slice(401),
      targets.map((target, at) => `additional: ${target} 0 A ${ipOf(at)}`),
    );
  });

  it("DNS over TCP returns the same SOA, NS and CNAME records as over UDP", async () => {
    const on = await benchWith("node node-a 10.0.0.1", "service consul address=a.example");
    for (const question of ["query consul SOA", "query consul.service.consul A"])
      assert.deepEqual(await runBlock(on, [`${question} tcp`]), await runBlock(on, [question]));
  });

  it("DNS lets other work run while it makes the records of more than 2,000 instances, and makes them once", async () => {
    const on = await withInstances(2001);
    let pauses = 0;
    let now = 0;
    const soon = (fire: () => void): void => {
      pauses++;
      queueMicrotask(fire);
    };
    Object.assign(on.clock, { monotonic: () => (now += 10), soon });
    const ask = () => on.respond(encodeQuery("web.service.consul", "A"), "udp");
    await ask();
    assert.ok(pauses > 0);
    assert.equal(printReply(ask() as Uint8Array).length, 4);
  });
});
