/**
 * `consul tls renew`: renews the certificates in the directory of `tls init`, or adds a server.
 *
 * A renewal keeps the private key. So only one file changes on each machine, and no agent can
 * reload or restart at a moment when its certificate and its key do not match.
 */

import { fileText } from "../../../core/base/bytes.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { procedures } from "../../../core/base/warnings/procedures.ts";
import { readCertificates, readPrivateKey } from "../../../core/formats/codec/pem.ts";
import type { CertificateWithKey, Validity } from "../../../core/ports/certificates.ts";
import {
  type AgentCertificateFields,
  certificateFlags,
  publicMode,
  requireCertificatesPort,
  secretMode,
  signAgentKey,
  validityOf,
} from "../certificate-files.ts";
import { type Call, CommandError, defineCommand, orFail, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { textFlag } from "../flags.ts";
import { replaceFile } from "../output-path.ts";
import { isGossipKey } from "./keygen.ts";
import { hclOf, parseServers, type Server } from "./tls-init.ts";

const flags = {
  days: certificateFlags.days,
  dir: { kind: "string", initial: "consul-tls", placeholder: "path", help: "Directory that consul tls init has created." },
  encrypt: textFlag("The cluster's current gossip key. Required for a new server.", "key"),
} as const;

export const command = defineCommand({
  usage: "consul tls renew [options] [NAME=ADDRESS...]",
  description: `
Renews all certificates in the directory that "consul tls init" has created. They keep their names and their private keys, so
you copy only one file to each machine, and its agent loads it within seconds. A missing private key is created.

With NAME=ADDRESS, it instead creates the directory of a new server, with a certificate and the configuration of the others.
Give it the gossip key that "consul keyring -list-primary" shows, because the one from "consul tls init" may have been rotated.

You can interrupt the command, and run it again.`,
  examples: [
    { purpose: "Renew all certificates", line: "consul tls renew" },
    { purpose: "Create the files of a new server", line: "consul tls renew -encrypt=KEY s4=10.0.0.4" },
  ],
  flags,
  flagsAnywhere: true,
  run,
});

const roles = ["server", "client", "cli"] as const;
const authorityKeySuffix = "-agent-ca-key.pem";
/** Peers must accept a new certificate at once, even if this machine's clock is ahead of theirs. */
const clockSkewMax: Millis = 3_600_000;
/** The settings in tls.hcl that differ between servers, or would start a second cluster. */
const ownSettingPattern = /^(?:(?:node_name|advertise_addr) *=.*|bootstrap_expect *= *1 *)\r?\n/gm;
const encryptSettingPattern = /^encrypt *=.*\r?\n?/gm;

/** The directory of one machine, and the names in its certificate. */
interface MachineDirectory extends Omit<AgentCertificateFields, keyof Validity> {
  readonly folder: string;
}

interface Issuer {
  readonly authority: CertificateWithKey;
  readonly validity: Validity;
}

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  const servers = parseServers(args);
  if (servers.length > 0) requireGossipKey(flags.encrypt);
  else if (flags.encrypt !== "") throw new CommandError("-encrypt is only for a new server. Also give NAME=ADDRESS.");

  const issuer = await readIssuer(context, flags);
  const machines = await orFail("Error reading the certificates", findMachineDirectories(context, flags.dir));
  const template = machines.find(({ role }) => role === "server");
  if (template === undefined) throw new CommandError(`${flags.dir} contains no directory with a server.pem.`);
  for (const machine of machines) await requireTrust(context, machine, issuer.authority);

  if (servers.length === 0) {
    for (const machine of machines) await issue(context, machine, issuer);
    printLine(
      context,
      `\nThe certificates are valid until ${dateOf(issuer.validity.notAfter)}. Copy each saved file to its machine.`,
    );
    return 0;
  }

  for (const server of servers) {
    const folder = `${flags.dir}/${server.folder}`;
    const existing = machines.find((machine) => machine.folder === folder);
    if (existing !== undefined) requireAddress(existing, server);

    const machine = existing ?? (await createServerDirectory(context, { server, folder, template }));
    const settings = existing ? await read(context, `${folder}/tls.hcl`) : await settingsFor(context, server, template);
    await save(context, `${folder}/tls.hcl`, withGossipKey(settings, flags.encrypt), secretMode);
    // The certificate is written last, because it marks a directory as complete.
    await issue(context, machine, issuer);
  }
  return 0;
}

/** The key in the other directories may have been rotated, and the cluster may be out of reach. */
function requireGossipKey(encoded: string): void {
  if (isGossipKey(encoded)) return;

  const problem = encoded === "" ? "A new server needs the current gossip key" : "-encrypt is not a gossip key";
  throw new CommandError(`${problem}. Run "consul keyring -list-primary" on a server, and give that key with -encrypt=KEY.`);
}

async function readIssuer(context: CliContext, { dir, days }: Call<typeof flags>["flags"]): Promise<Issuer> {
  const wanted = validityOf(context, days);
  const advice = 'Name the directory of "consul tls init" with -dir';
  const names = await orFail(`${advice}. Error reading ${dir}`, context.host.readDirectory(dir));
  const [keyName, second] = names.filter((name) => name.endsWith(authorityKeySuffix));
  if (keyName === undefined || second !== undefined)
    throw new CommandError(`${dir} must contain one CA key, such as consul${authorityKeySuffix}. ${advice}.`);

  const keyPath = `${dir}/${keyName}`;
  const certPath = keyPath.replace(/-key\.pem$/, ".pem");
  const key = readPrivateKey(await read(context, keyPath), keyPath);
  const cert = readCertificates(await read(context, certPath), certPath).join("");
  const { notAfter } = await requireCertificatesPort(context).describe(cert);
  const remedy = `Replace it: ${procedures.replaceCa}`;
  if (notAfter <= context.clock.wall()) throw new CommandError(`The CA expired on ${dateOf(notAfter)}. ${remedy}`);
  if (notAfter < wanted.notAfter) printError(context, `Warning: the CA expires on ${dateOf(notAfter)}. ${remedy}`);

  const validity = { notBefore: wanted.notBefore - clockSkewMax, notAfter: Math.min(wanted.notAfter, notAfter) };
  return { authority: { cert, key }, validity };
}

async function findMachineDirectories(context: CliContext, dir: string): Promise<readonly MachineDirectory[]> {
  const { host } = context;
  const machines: MachineDirectory[] = [];
  for (const name of await host.readDirectory(dir)) {
    const folder = `${dir}/${name}`;
    if ((await host.stat(folder))?.kind !== "directory") continue;

    const files = await host.readDirectory(folder);
    const role = roles.find((role) => files.includes(`${role}.pem`));
    if (role !== undefined) machines.push(await readMachineDirectory(context, folder, role));
  }
  return machines;
}

async function readMachineDirectory(
  context: CliContext,
  folder: string,
  role: MachineDirectory["role"],
): Promise<MachineDirectory> {
  const path = `${folder}/${role}.pem`;
  const describing = requireCertificatesPort(context).describe(await read(context, path));
  const { dnsNames, ipAddresses } = await orFail(`Error reading ${path}`, describing);
  // The server's host name comes first, and may also begin with "server.".
  const roleName = dnsNames.findLast((name) => name.startsWith(`${role}.`)) ?? "";
  const [, datacenter, ...domain] = roleName.split(".");
  if (datacenter === undefined || domain.length === 0)
    throw new CommandError(`${path} lacks the name ${role}.DATACENTER.DOMAIN, so "consul tls init" has not created it.`);
  return { folder, role, datacenter, domain: domain.join("."), dnsNames, ipAddresses };
}

/** An agent with a certificate from a CA that the others do not trust would be cut off. */
async function requireTrust(context: CliContext, { folder }: MachineDirectory, authority: CertificateWithKey): Promise<void> {
  const path = `${folder}/ca.pem`;
  const trusted = readCertificates(await read(context, path), path);
  if (trusted.some((cert) => authority.cert.includes(cert))) return;
  throw new CommandError(`${path} does not contain the CA that would sign the certificates. See ${procedures.replaceCa}`);
}

/** Repeating the command for a server must not pass for a change of its address. */
function requireAddress({ folder, dnsNames = [], ipAddresses = [] }: MachineDirectory, { address }: Server): void {
  if ([...dnsNames, ...ipAddresses].includes(address)) return;
  throw new CommandError(
    `${folder} is for a server at another address than ${address}. To reuse its name, move it elsewhere first.\n` +
      "To renew the existing certificates, give no arguments.",
  );
}

interface NewServer {
  readonly server: Server;
  readonly folder: string;
  /** The server whose configuration is copied. */
  readonly template: MachineDirectory;
}

async function createServerDirectory(context: CliContext, { server, folder, template }: NewServer): Promise<MachineDirectory> {
  const { address, isIp } = server;
  await orFail(`Error creating ${folder}`, context.host.makeDirectory(folder));
  await save(context, `${folder}/ca.pem`, await read(context, `${template.folder}/ca.pem`), publicMode);
  if ((await context.host.stat(`${template.folder}/acl.hcl`)) !== undefined)
    await save(context, `${folder}/acl.hcl`, await read(context, `${template.folder}/acl.hcl`), secretMode);

  return { ...template, folder, dnsNames: isIp ? [] : [address], ipAddresses: isIp ? [address] : [] };
}

async function settingsFor(context: CliContext, { name, address, isIp }: Server, template: MachineDirectory): Promise<string> {
  const own = hclOf({ node_name: name, advertise_addr: isIp ? address : undefined });
  const common = (await read(context, `${template.folder}/tls.hcl`)).replace(ownSettingPattern, "");
  return own + common;
}

function withGossipKey(settings: string, encrypt: string): string {
  return hclOf({ encrypt }) + settings.replace(encryptSettingPattern, "");
}

async function issue(context: CliContext, machine: MachineDirectory, { authority, validity }: Issuer): Promise<void> {
  const certificates = requireCertificatesPort(context);
  const stem = `${machine.folder}/${machine.role}`;
  const keyPath = `${stem}-key.pem`;
  if ((await context.host.stat(keyPath)) === undefined) {
    const { privateKey } = await certificates.createKeys();
    await save(context, keyPath, privateKey, secretMode);
  }

  const { publicKey } = await orFail(`Error reading ${keyPath}`, certificates.readKey(await read(context, keyPath)));
  const cert = await orFail("Error using the CA", signAgentKey(certificates, authority, publicKey, { ...machine, ...validity }));
  await save(context, `${stem}.pem`, cert, publicMode);
}

async function read({ host }: CliContext, path: string): Promise<string> {
  return fileText(await orFail(`Error reading ${path}`, host.readFile(path)), path);
}

async function save(context: CliContext, path: string, content: string, mode: number): Promise<void> {
  await orFail(`Error saving ${path}`, replaceFile(context, { path, content, mode }));
  printLine(context, `==> Saved ${path}`);
}

function dateOf(time: number): string {
  return new Date(time).toISOString().slice(0, "YYYY-MM-DD".length);
}
