/**
 * The certificates of `auto_encrypt`. A request gives its public key, its node and its alternative
 * names. The signer writes everything else.
 */
import { parseIp } from "../go/ip.ts";
import type { AuthorityFields, LeafFields, Names } from "../ports/certificates.ts";
import { AgentError } from "../types/errors.ts";
import { oneLine } from "../types/one-line.ts";
import { isDnsName, validFor } from "./connect.ts";

export interface AgentId {
  readonly clusterId: string;
  readonly datacenter: string;
  readonly node: string;
}

/** A client does not know the cluster's ID yet. Consul's clients send this one, too. */
export const unknownCluster = "unknown";

const rootDays = 3650;
const leafDays = 3;
const namesMax = 64;
/** Keeps a common name within the 64 characters of RFC 5280. */
const nodeLengthMax = 43;
const shownLengthMax = 300;
const agentUriForm = /^spiffe:\/\/[\w.-]+\/agent\/client\/dc\/([\w-]+)\/id\/([^/?#]+)$/;

/** It ends with "consul" whatever the agents' domain is. */
export function trustDomain(clusterId: string): string {
  return `${clusterId}.consul`;
}

/** `now` is the wall time. */
export function rootFields(clusterId: string, now: number): AuthorityFields {
  return {
    commonName: `pri-${clusterId.slice(-8)}.consul.ca.${clusterId.slice(0, 8)}.consul`,
    uris: [`spiffe://${trustDomain(clusterId)}`],
    ...validFor({ now, days: rootDays }),
  };
}

export function agentFields(
  { clusterId, datacenter, node }: AgentId,
  names: Omit<Names, "uris">,
  now: number,
): LeafFields & Names {
  const label = node.toLowerCase().replace(/[^a-z0-9]/g, "");
  return {
    commonName: `${label.slice(0, nodeLengthMax)}.agnt.${clusterId.slice(0, 8)}.consul`,
    dnsNames: names.dnsNames,
    ipAddresses: names.ipAddresses,
    uris: [`spiffe://${trustDomain(clusterId)}/agent/client/dc/${datacenter}/id/${encodeURIComponent(node)}`],
    usages: ["clientAuth", "serverAuth"],
    ...validFor({ now, days: leafDays }),
  };
}

/** Returns the node that a request is for. Throws `rejected` if nobody may have it signed. */
export function requestedNode({ uris, dnsNames, ipAddresses }: Names, ownDatacenter: string): string {
  // The rights are checked for one identity, so a second one would come for free (CVE-2022-40716).
  if (uris.length !== 1) throw refusal(`CSR SAN contains an invalid number of URIs: ${uris.length}`);
  const [, datacenter, escaped = ""] = agentUriForm.exec(uris[0] as string) ?? [];
  const node = unescaped(escaped);
  if (node === "") throw refusal(`SPIFFE ID in CSR must be that of a client agent: ${uris[0]}`);
  if (datacenter !== ownDatacenter)
    throw refusal(`SPIFFE ID in CSR from a different datacenter: ${datacenter}, we are ${ownDatacenter}`);
  if (dnsNames.length + ipAddresses.length > namesMax) throw refusal(`CSR SAN contains more than ${namesMax} names`);
  for (const address of ipAddresses)
    if (parseIp(address) === undefined) throw refusal(`CSR SAN contains an invalid IP address: ${address}`);
  // A real Consul would take the holder of such a name for a server.
  for (const name of dnsNames)
    if (!isDnsName(name) || /(^|\.)server\.[^.]+\./i.test(name))
      throw refusal(`auto_encrypt.dns_san takes plain DNS names, without wildcards and "server.DC.DOMAIN": ${name}`);
  return node;
}

/** "" if the text is malformed, or holds control characters. */
function unescaped(text: string): string {
  try {
    const plain = decodeURIComponent(text);
    return /\p{Cc}/u.test(plain) ? "" : plain;
  } catch {
    return "";
  }
}

function refusal(message: string): AgentError {
  return new AgentError("rejected", { message: oneLine(message, shownLengthMax) });
}
