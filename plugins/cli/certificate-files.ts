/**
 * The parts that the commands of `consul tls` share: checks of their flags, their files, and the
 * certificates, whose fields are Consul's.
 */

import { utf8 } from "../../core/base/bytes.ts";
import type {
  CaCertificateFields,
  Certificates,
  CertificateWithKey,
  SubjectAltNames,
  Validity,
} from "../../core/ports/certificates.ts";
import type { Crypto } from "../../core/ports/crypto.ts";
import { isDnsName, validityForDays } from "../../core/state/connect/connect.ts";
import { CommandError, orFail, printLine } from "./command.ts";
import type { CliContext } from "./context.ts";

const serialBytes = 16;

export const authorityDays = 1825;
export const secretMode = 0o600;
export const publicMode = 0o644;
const daysMax = 365_000;

export const certificateFlags = {
  days: { kind: "int", initial: 365, help: "Number of days that a certificate is valid." },
  dc: { kind: "string", initial: "dc1", placeholder: "name", help: "Datacenter of the agents." },
  domain: { kind: "string", initial: "consul", placeholder: "name", help: "Domain of the cluster." },
} as const;

export function requireCertificatesPort({ certificates }: CliContext): Certificates {
  if (certificates === undefined) throw new CommandError("This runtime cannot create certificates. Use Node, Bun or Deno.");
  return certificates;
}

export function validityOf({ clock }: CliContext, days: number): Validity {
  if (days < 1 || days > daysMax) throw new CommandError(`-days must be between 1 and ${daysMax}`);
  return validityForDays({ now: clock.wall(), days });
}

/** Throws unless all values are DNS names. The keys are the flags that gave them. */
export function requireDnsNames(given: Readonly<Record<string, readonly string[]>>): void {
  for (const [flag, names] of Object.entries(given))
    for (const name of names)
      if (!isDnsName(name.replace(/^\*?\.|\.$/g, "")))
        throw new CommandError(`-${flag}: "${name}" is not a DNS name. Use letters, digits, "-", "_" and dots.`);
}

/** Returns the first of `STEM.pem` and `STEM-key.pem` that exists. */
export async function findExistingFile({ host }: CliContext, stem: string): Promise<string | undefined> {
  for (const path of [`${stem}.pem`, `${stem}-key.pem`])
    if ((await host.isLink(path)) || (await host.stat(path)) !== undefined) return path;
  return undefined;
}

/** Writes `STEM.pem` and `STEM-key.pem`. */
export async function saveCredential(context: CliContext, stem: string, { cert, key }: CertificateWithKey): Promise<void> {
  await save(context, { path: `${stem}.pem`, content: cert, mode: publicMode });
  await save(context, { path: `${stem}-key.pem`, content: key, mode: secretMode });
}

export async function save(context: CliContext, file: { path: string; content: string; mode: number }): Promise<void> {
  await orFail(`Error saving ${file.path}`, context.host.createFile(file.path, utf8(file.content), file.mode));
  printLine(context, `==> Saved ${file.path}`);
}

/** The names are added to those that the role always has. */
export interface AgentCertificateFields extends Partial<Omit<SubjectAltNames, "uris">>, Validity {
  readonly role: keyof typeof usages;
  readonly datacenter: string;
  readonly domain: string;
}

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
  fields: Validity & Partial<Pick<CaCertificateFields, "permittedDomains" | "commonName" | "uris">>,
): Promise<CertificateWithKey> {
  const serial = crypto.randomBytes(serialBytes).toHex();
  return certificates.createAuthority({
    ...fields,
    serial,
    subject,
    commonName: fields.commonName || `Consul Agent CA ${BigInt(`0x${serial}`)}`,
  });
}

/** Makes a key, and a certificate for `ROLE.DATACENTER.DOMAIN`. */
export async function issueAgentCertificate(
  certificates: Certificates,
  authority: CertificateWithKey,
  fields: AgentCertificateFields,
): Promise<CertificateWithKey> {
  const { publicKey, privateKey } = await certificates.createKeys();
  return { cert: await signAgentKey(certificates, authority, publicKey, fields), key: privateKey };
}

/** Makes a certificate for `ROLE.DATACENTER.DOMAIN`, and for a key that exists. */
export function signAgentKey(
  certificates: Certificates,
  authority: CertificateWithKey,
  publicKey: string,
  fields: AgentCertificateFields,
): Promise<string> {
  const { role, notBefore, notAfter, dnsNames = [], ipAddresses = [] } = fields;
  const commonName = `${role}.${fields.datacenter}.${fields.domain}`;
  const names =
    role === "cli"
      ? { dnsNames: [commonName, "localhost"] }
      : { dnsNames: withDefaults(dnsNames, [commonName, "localhost"]), ipAddresses: withDefaults(ipAddresses, ["127.0.0.1"]) };
  return certificates.issue(authority, publicKey, { ...names, commonName, notBefore, notAfter, usages: usages[role] });
}

/** The names of a certificate that is renewed include the defaults already. */
function withDefaults(names: readonly string[], defaults: readonly string[]): readonly string[] {
  return [...new Set([...names, ...defaults])];
}
