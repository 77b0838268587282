/** `dig`: sends a real packet to an agent's DNS server, and prints the answer as BIND's does. */
import dnsPacket, { type Answer, type RecordType } from "dns-packet";
import type { Program } from "./program.ts";

const usage = "usage: dig [@AGENT] [-p 8600] [+short] NAME [TYPE], or dig -x IPV4-ADDRESS";
const types = ["A", "AAAA", "ANY", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"];
const statuses = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"];
const edns = { type: "OPT", name: ".", udpPayloadSize: 4096 } as Answer;

export const dig: Program = async (args, { machine, stdout }) => {
  const { name, type } = readQuestion(args);
  const server = args.find((word) => word.startsWith("@"))?.slice(1) ?? "localhost";
  const query = dnsPacket.encode({ type: "query", questions: [{ name, type }], additionals: [edns] });
  const {
    flags = 0,
    answers = [],
    authorities = [],
    additionals = [],
  } = dnsPacket.decode(Buffer.from(await machine.cluster.queryDns(server, query)));
  if (args.includes("+short")) {
    for (const record of answers) stdout(`${dataOf(record)}\n`);
    return 0;
  }
  stdout(`;; ->>HEADER<<- opcode: QUERY, status: ${statuses[flags & 15]}\n\n;; QUESTION SECTION:\n;${name}.  IN  ${type}\n`);
  for (const [title, all] of Object.entries({ ANSWER: answers, AUTHORITY: authorities, ADDITIONAL: additionals })) {
    const records = all.filter((record) => record.type !== "OPT");
    if (records.length > 0) stdout(`\n;; ${title} SECTION:\n`);
    for (const record of records) stdout(`${record.name}.  ${record.ttl}  IN  ${record.type}  ${dataOf(record)}\n`);
  }
  return 0;
};

function readQuestion(args: readonly string[]): { name: string; type: RecordType } {
  const words = args.filter((word, at) => !/^(?:@.+|\+short|-[ptx])$/.test(word) && args[at - 1] !== "-p");
  const type = words.find((word) => types.includes(word.toUpperCase()));
  const [name, ...more] = words.filter((word) => word !== type);
  if (name === undefined || more.length > 0 || /^[-+@]/.test(name)) throw new Error(usage);
  if (args.includes("-x")) return { name: `${name.split(".").reverse().join(".")}.in-addr.arpa`, type: "PTR" };
  return { name: name.replace(/\.$/, ""), type: (type?.toUpperCase() ?? "A") as RecordType };
}

function dataOf(record: Answer): string {
  switch (record.type) {
    case "SRV":
      return `${record.data.priority} ${record.data.weight} ${record.data.port} ${record.data.target}.`;
    case "SOA": {
      const { mname, rname, serial, refresh, retry, expire, minimum } = record.data;
      return `${mname}. ${rname}. ${serial} ${refresh} ${retry} ${expire} ${minimum}`;
    }
    case "TXT":
      return [record.data]
        .flat()
        .map((part) => JSON.stringify(String(part)))
        .join(" ");
    case "CNAME":
    case "NS":
    case "PTR":
      return `${record.data}.`;
    default:
      return "data" in record ? String(record.data) : "";
  }
}
