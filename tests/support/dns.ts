/** A DNS client for tests that must run where `dig` is not installed. */
import { connect } from "node:net";
import dnsPacket, { type RecordType } from "dns-packet";

interface DnsServer {
  readonly address: string;
  readonly ports: { readonly dns: number };
}

/**
 * Asks an agent over TCP, which loses no question. Resolves with the records of the answer as
 * `dig +short` prints them, or with the name of the error, such as "NXDOMAIN".
 */
export async function lookUp(
  agent: DnsServer,
  name: string,
  type: RecordType = "A",
  signal?: AbortSignal,
): Promise<readonly string[] | string> {
  const socket = connect({ port: agent.ports.dns, host: agent.address, ...(signal && { signal }) });
  socket.write(dnsPacket.streamEncode({ type: "query", id: 1, flags: dnsPacket.RECURSION_DESIRED, questions: [{ name, type }] }));
  let received = Buffer.alloc(0);
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk]);
    if (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) break;
  }
  return recordsOf(dnsPacket.streamDecode(received));
}

/** The result of {@link lookUp} for this response. */
export function recordsOf(response: dnsPacket.Packet): readonly string[] | string {
  const { rcode, answers = [] } = response as dnsPacket.Packet & { readonly rcode: string };
  if (rcode !== "NOERROR") return rcode;
  return answers.map((answer) => {
    if (answer.type !== "SRV") return "data" in answer ? String(answer.data) : "";
    const { priority, weight, port, target } = answer.data;
    return `${priority} ${weight} ${port} ${target}.`;
  });
}
