/**
 * How DNS answers malformed packets. The expected answers are those of Consul 1.8.7 to the same
 * bytes.
 */
import { fc } from "../../support/property.ts";
import dnsPacket from "dns-packet";
import { concat, fromHex, toHex, utf8 } from "../../../core/types/bytes.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { serviceRecord, nodeRecord } from "./fake-agent.ts";
import { bench, encodeQuery } from "./script.ts";

const plain = toHex(encodeQuery("node-a.node.consul", "A"));
const header = (flags: string, counts: string): string => `1234${flags}${counts.replaceAll(" ", "")}`;
const question = plain.slice(24);

/**
 * A name, a packet, and the expected answer: "" for none, or "=" and the header flags for a regular
 * answer.
 */
const cases: readonly (readonly [string, string, string])[] = [
  ["DNS ignores an empty packet", "", ""],
  ["DNS ignores a packet shorter than a header", "0000000000000000000000", ""],
  ["DNS returns FORMERR for a bare header with QDCOUNT 0", "123401000000000000000000", "123481010000000000000000"],
  ["DNS returns REFUSED for a bare header with QDCOUNT 1", "123401000001000000000000", "123481050000000000000000"],
  [
    "DNS returns FORMERR for a question after a header with QDCOUNT 0",
    header("0100", "0000 0000 0000 0000") + question,
    "123481010000000000000000",
  ],
  [
    "DNS returns FORMERR for two questions",
    header("0100", "0002 0000 0000 0000") + question + question,
    "123481010000000000000000",
  ],
  ["DNS ignores a packet with the response flag", header("8100", "0001 0000 0000 0000") + question, ""],
  ["DNS returns NOTIMP for the IQUERY opcode", header("0900", "0001 0000 0000 0000") + question, "123489040000000000000000"],
  ["DNS returns NOTIMP for the STATUS opcode", header("1100", "0001 0000 0000 0000") + question, "123491040000000000000000"],
  ["DNS returns NOTIMP for the UPDATE opcode", header("2900", "0001 0000 0000 0000") + question, "1234a9040000000000000000"],
  ["DNS answers a NOTIFY like a query", header("2100", "0001 0000 0000 0000") + question, "=a400"],
  ["DNS answers a query with every header flag set", header("07ff", "0001 0000 0000 0000") + question, "=8510"],
  ["DNS answers a query without the RD flag", header("0000", "0001 0000 0000 0000") + question, "=8400"],
  ["DNS ignores trailing bytes after the question", `${plain}6a756e6b`, "=8500"],
  ["DNS returns FORMERR for a question truncated in its name", plain.slice(0, 50), "123481010000000000000000"],
  ["DNS returns FORMERR for a question truncated after its name", plain.slice(0, -6), "123481010000000000000000"],
  ["DNS answers a query whose header counts records that are missing", header("0100", "0001 0001 0001 0002") + question, "=8500"],
  [
    "DNS returns FORMERR for a query with ANCOUNT 2",
    header("0100", "0001 0002 0000 0000") + question,
    "123481010000000000000000",
  ],
  [
    "DNS returns FORMERR for a query with ARCOUNT 3",
    header("0100", "0001 0000 0000 0003") + question,
    "123481010000000000000000",
  ],
  ["DNS returns FORMERR for a compression pointer loop", "123401000001000000000000c00c00010001", "123481010000000000000000"],
  ["DNS returns FORMERR for a reserved label type", "12340100000100000000000080616100" + "00010001", "123481010000000000000000"],
  [
    "DNS returns FORMERR for a truncated OPT record",
    `${header("0100", "0001 0000 0000 0001")}${question}00002903e8000000000000`.slice(0, -2),
    `${header("8101", "0001 0000 0000 0000")}${question}`,
  ],
  [
    "DNS returns FORMERR for an EDNS client subnet of an unknown address family",
    `${header("0100", "0001 0000 0000 0001")}${question}0000291000000000000008000800040009 1800`.replace(" ", ""),
    `${header("8101", "0001 0000 0000 0000")}${question}`,
  ],
  ["DNS answers a question of class CH", plain.slice(0, -4) + "0003", "=8500"],
  ["DNS answers a question of class 0", plain.slice(0, -4) + "0000", "=8500"],
];

function withCatalog(): ReturnType<typeof bench> {
  const on = bench();
  on.agent.store.nodes.push(nodeRecord({ node: "node-a", address: "127.0.0.1" }));
  for (let at = 0; at < 40; at++)
    on.agent.store.services.push(
      serviceRecord({ node: "node-a", service: "many", id: `m${at}`, address: `10.0.0.${at}`, port: at }),
    );
  return on;
}

describe("malformed and unusual DNS packets", () => {
  for (const [name, hex, expected] of cases) {
    it(name, async () => {
      const reply = await withCatalog().respond(fromHex(hex) as Uint8Array, "udp");
      if (!expected.startsWith("=")) {
        assert.equal(reply === undefined ? "" : toHex(reply), expected);
        return;
      }
      assert.ok(reply !== undefined);
      assert.equal(toHex(reply.subarray(2, 4)), expected.slice(1));
      assert.equal(toHex(reply.subarray(12, 12 + question.length / 2)), hex.slice(24, 24 + question.length));
      assert.equal(dnsPacket.decode(Buffer.from(reply)).answers?.length, 1);
    });
  }

  it("DNS returns NXDOMAIN for a label with dots, spaces, quotes or non-ASCII bytes", async () => {
    for (const label of ["node-a.node", "node a", "n\u00f6de", 'a"b\\c']) {
      const bytes = utf8(label);
      const packet = concat([
        fromHex("123401000001000000000000") as Uint8Array,
        Uint8Array.of(bytes.length),
        bytes,
        utf8("\u0004node\u0006consul\u0000\u0000\u0001\u0000\u0001"),
      ]);
      const reply = await withCatalog().respond(packet, "udp");
      assert.ok(reply !== undefined);
      assert.equal((reply[3] as number) & 15, 3);
      assert.deepEqual(reply.subarray(12, packet.length), packet.subarray(12));
    }
  });
});

describe("DNS fuzzing", () => {
  const names = [
    "many.service.consul",
    "_many._tcp.service.consul",
    "node-a.node.consul",
    "zz.service.consul",
    "1.0.0.127.in-addr.arpa",
    "consul",
    "7f000001.addr.consul",
    "example.com",
    ".",
  ];
  const types = ["A", "AAAA", "SRV", "ANY", "TXT", "SOA", "NS", "PTR", "MX", "AXFR"];

  it("DNS never throws on random bytes, and every reply echoes the message ID", async () => {
    const on = withCatalog();
    await fc.assert(
      fc.asyncProperty(fc.uint8Array({ maxLength: 80 }), async (packet) => {
        const reply = await on.respond(packet, "udp");
        if (reply !== undefined) assert.deepEqual(reply.subarray(0, 2), packet.subarray(0, 2));
      }),
      { numRuns: 2000 },
    );
  });

  it("DNS replies to mutated queries are decodable, and those to valid ones fit the client's UDP size", async () => {
    const on = withCatalog();
    const change = fc.tuple(fc.nat({ max: 90 }), fc.nat({ max: 255 }));
    await fc.assert(
      fc.asyncProperty(
        fc.constantFrom(...names),
        fc.constantFrom(...types),
        fc.option(fc.constantFrom(1, 512, 700, 1232, 4096, 65535), { nil: undefined }),
        fc.array(change, { maxLength: 3 }),
        fc.constantFrom("udp", "tcp"),
        async (name, type, edns, changes, transport) => {
          const packet = encodeQuery(name, type, { edns });
          for (const [at, byte] of changes) if (at < packet.length) packet[at] = byte;
          const reply = await on.respond(packet, transport);
          if (reply === undefined) return;
          dnsPacket.decode(Buffer.from(reply));
          if (changes.length === 0 && transport === "udp")
            assert.ok(reply.length <= Math.max(512, edns ?? 0), `${reply.length} bytes`);
        },
      ),
      { numRuns: 2000 },
    );
  });
});
