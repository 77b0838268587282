/** Sends one DNS query. The results have the form of `lookUp` in tests/support/dns.ts. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import dnsPacket from "dns-packet";
import { lookUp, recordsOf } from "../../../support/dns.ts";
import { type Api, ports } from "./api.ts";

const timeout = 5000;

export interface Query {
  readonly name: string;
  readonly type: "A" | "SRV" | "PTR";
  readonly isTcp?: boolean;
}

export async function resolve({ host }: Api, { name, type, isTcp }: Query): Promise<readonly string[] | string> {
  const signal = AbortSignal.timeout(timeout);
  if (isTcp) return lookUp({ address: host, ports }, name, type, signal);

  const query = dnsPacket.encode({ type: "query", id: 1, flags: dnsPacket.RECURSION_DESIRED, questions: [{ name, type }] });
  const socket = createSocket("udp4");
  try {
    socket.send(query, ports.dns, host);
    const [response] = await once(socket, "message", { signal });
    return recordsOf(dnsPacket.decode(response));
  } finally {
    socket.close();
  }
}
