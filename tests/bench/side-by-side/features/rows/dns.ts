/** DNS queries, over UDP unless a row says otherwise. */
import assert from "node:assert/strict";
import type { Api } from "../api.ts";
import { hasAtLeast } from "../checks.ts";
import type { Service } from "../data.ts";
import { type Query, resolve } from "../dns-client.ts";
import type { Harness } from "../harness.ts";
import { newStamp, type StampedWrite, stampCheck, stampNode } from "../writes.ts";
import type { Scene } from "./loading.ts";

/** Consul sends no more over UDP. */
const udpRecords = 3;
/** So many SRV records, with their addresses, are sure to fit into a message over TCP. */
const tcpSrvRecords = 300;

interface Lookup extends Query {
  /** The addresses, ports or names that the response may contain. */
  readonly allowed: ReadonlySet<string>;
  readonly recordsMin: number;
}

export async function dnsRows(harness: Harness, { server, client, data }: Scene): Promise<void> {
  const { nodes, wide, narrow, tag, scratch } = data;
  const rows = (name: string, agent: Api, lookup: Lookup, write?: StampedWrite): Promise<void> => {
    const read = () => check(agent, lookup);
    return harness.twins(`dns: ${name}`, read, write && (() => write(newStamp()).then(read)));
  };

  const changeWide = stampCheck(server, wide.first);
  const changeNarrow = stampCheck(server, narrow.first);
  const wideAddresses = addressesOf(wide);
  const narrowAddresses = addressesOf(narrow);
  const allAddresses = { ...wideAddresses, isTcp: true, recordsMin: wideAddresses.allowed.size };
  const taggedPorts = {
    ...portsOf(wide),
    name: `${tag}.${wide.name}.service.consul`,
    isTcp: true,
    recordsMin: Math.min(nodes.length, tcpSrvRecords),
  };
  await rows("A, narrow", server, narrowAddresses, changeNarrow);
  await rows("A, wide", server, wideAddresses, changeWide);
  await rows("A, wide via client", client, wideAddresses, changeWide);
  await rows("SRV, narrow", server, portsOf(narrow), changeNarrow);
  await rows("A, wide, TCP", server, allAddresses, changeWide);
  await rows("SRV, wide with tag, TCP", server, taggedPorts, changeWide);

  const node = nodes.at(-1)!;
  const changeNode = stampNode(server, node);
  const only = (record: string) => ({ allowed: new Set([record]), recordsMin: 1 });
  const reversed = `${node.Address.split(".").reverse().join(".")}.in-addr.arpa`;
  await rows("node", server, { name: `${node.Node}.node.consul`, type: "A", ...only(node.Address) }, changeNode);
  await rows("PTR", server, { name: reversed, type: "PTR", ...only(`${node.Node}.node.dc1.consul`) }, changeNode);

  const wideQuery = { ...wideAddresses, name: "query-0.query.consul" };
  await rows("prepared query, narrow", server, { ...narrowAddresses, name: "query-1.query.consul" }, changeNarrow);
  await rows("prepared query, wide", server, wideQuery);
  await rows("prepared query, wide via client", client, wideQuery);

  const checkMissing = async (query: Query): Promise<void> => assert.equal(await resolve(server, query), "NXDOMAIN");
  await harness.row("dns: unknown service", (at) => checkMissing({ name: `${scratch}-${at}.service.consul`, type: "A" }));
  await harness.row("dns: unknown PTR", (at) => checkMissing({ name: `${at % 250}.254.57.127.in-addr.arpa`, type: "PTR" }));
}

function addressesOf({ name, passing }: Service): Lookup {
  const allowed = new Set(passing.map(({ Address }) => Address));
  return { name: `${name}.service.consul`, type: "A", allowed, recordsMin: Math.min(udpRecords, allowed.size) };
}

function portsOf({ name, passing }: Service): Lookup {
  const allowed = new Set(passing.map(({ Service }) => String(Service.Port)));
  return { name: `${name}.service.consul`, type: "SRV", allowed, recordsMin: udpRecords };
}

async function check(agent: Api, lookup: Lookup): Promise<void> {
  const records = await resolve(agent, lookup);
  if (typeof records === "string") assert.fail(`the response code is ${records}`);
  hasAtLeast(lookup.recordsMin)(records);
  for (const record of records) {
    // An SRV record is "priority weight port target".
    const value = lookup.type === "SRV" ? record.split(" ")[2]! : record;
    assert(lookup.allowed.has(value), `the record ${record} is wrong`);
  }
}
