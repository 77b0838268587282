/** The certificates that an operator makes with `consul tls`. Their fields are Consul's. */
import type { Certificates, Credential, Names, Validity } from "../ports/certificates.ts";
import type { Crypto } from "../ports/crypto.ts";
import { toHex } from "../types/bytes.ts";

/** The names are added to those that the role always has. */
export interface RoleFields extends Partial<Omit<Names, "uris">>, Validity {
  readonly role: keyof typeof usages;
  readonly datacenter: string;
  readonly domain: string;
}

const serialBytes = 16;
/** Tools recognise an agent CA by this subject. The OIDs are the street and the postal code. */
const subject = [
  ["C", "US"],
  ["ST", "CA"],
  ["L", "San Francisco"],
  ["2.5.4.9", "101 Second Street"],
  ["2.5.4.17", "94105"],
  ["O", "HashiCorp Inc."],
] as const;
const usages = { server: ["serverAuth", "clientAuth"], client: ["clientAuth", "serverAuth"], cli: [] } as const;

export function createAgentAuthority(
  { certificates, crypto }: { readonly certificates: Certificates; readonly crypto: Crypto },
  fields: Validity & { readonly permittedDomains?: readonly string[] },
): Promise<Credential> {
  const serial = toHex(crypto.randomBytes(serialBytes));
  return certificates.createAuthority({ ...fields, serial, subject, commonName: `Consul Agent CA ${BigInt(`0x${serial}`)}` });
}

/** Makes a key, and a certificate for `ROLE.DATACENTER.DOMAIN`. */
export async function issueForRole(certificates: Certificates, authority: Credential, fields: RoleFields): Promise<Credential> {
  const { role, notBefore, notAfter, dnsNames = [], ipAddresses = [] } = fields;
  const commonName = `${role}.${fields.datacenter}.${fields.domain}`;
  const names =
    role === "cli"
      ? { dnsNames: [commonName, "localhost"] }
      : { dnsNames: [...dnsNames, commonName, "localhost"], ipAddresses: [...ipAddresses, "127.0.0.1"] };
  const { publicKey, privateKey } = await certificates.createKeys();
  const cert = await certificates.issue(authority, publicKey, {
    ...names,
    commonName,
    notBefore,
    notAfter,
    usages: usages[role],
  });
  return { cert, key: privateKey };
}
