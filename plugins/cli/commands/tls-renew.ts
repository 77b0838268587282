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
import { replaceFile } from "../output-path.ts";
import { hclOf, parseServers, type Server } from "./tls-init.ts";

const flags = {
  days: certificateFlags.days,
  dir: { kind: "string", initial: "consul-tls", placeholder: "path", help: "Directory that consul tls init has created." },
} as const;

export const command = defineCommand({
  usage: "consul tls renew [options] [NAME=ADDRESS...]",
  description: `
Renews all certificates in the directory that "consul tls init" has created. They keep their names and their private keys, so
you copy only one file to each machine, and its agent loads it within seconds. A missing private key is created.

With NAME=ADDRESS, it instead creates the directory of a new server, with a certificate and the configuration of the others.

You can interrupt the command, and run it again.`,
  examples: [
    { purpose: "Renew all certificates", line: "consul tls renew" },
    { purpose: "Create the files of a new server", line: "consul tls renew s4=10.0.0.4" },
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

/** The directory of one machine, and the names in its certificate. */
interface Holder extends Omit<AgentCertificateFields, keyof Validity> {
  readonly folder: string;
}

interface Signer {
  readonly authority: CertificateWithKey;
  readonly validity: Validity;
}

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  const servers = parseServers(args);
  const signer = await readSigner(context, flags);
  const holders = await orFail("Error reading the certificates", findHolders(context, flags.dir));
  const model = holders.find(({ role }) => role === "server");
  if (model === undefined) throw new CommandError(`${flags.dir} contains no directory with a server.pem.`);
  for (const holder of holders) await requireTrust(context, holder, signer.authority);

  if (servers.length === 0) {
    for (const holder of holders) await issue(context, holder, signer);
    printLine(
      context,
      `\nThe certificates are valid until ${dateOf(signer.validity.notAfter)}. Copy each saved file to its machine.`,
    );
    return 0;
  }

  for (const server of servers) {
    const folder = `${flags.dir}/${server.folder}`;
    const existing = holders.find((holder) => holder.folder === folder);
    if (existing !== undefined) requireAddress(existing, server);
    // The certificate is written last, because it marks a directory as complete.
    await issue(context, existing ?? (await configureServer(context, { server, folder, model })), signer);
  }
  printLine(context, '\nBefore you copy the files to the server, check that "encrypt" in tls.hcl is the key that');
  printLine(context, '"consul keyring -list" shows. It is out of date if you have rotated the gossip key.');
  return 0;
}

async function readSigner(context: CliContext, { dir, days }: Call<typeof flags>["flags"]): Promise<Signer> {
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

async function findHolders(context: CliContext, dir: string): Promise<readonly Holder[]> {
  const { host } = context;
  const holders: Holder[] = [];
  for (const name of await host.readDirectory(dir)) {
    const folder = `${dir}/${name}`;
    if ((await host.stat(folder))?.kind !== "directory") continue;

    const files = await host.readDirectory(folder);
    const role = roles.find((role) => files.includes(`${role}.pem`));
    if (role !== undefined) holders.push(await readHolder(context, folder, role));
  }
  return holders;
}

async function readHolder(context: CliContext, folder: string, role: Holder["role"]): Promise<Holder> {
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
async function requireTrust(context: CliContext, { folder }: Holder, authority: CertificateWithKey): Promise<void> {
  const path = `${folder}/ca.pem`;
  const trusted = readCertificates(await read(context, path), path);
  if (trusted.some((cert) => authority.cert.includes(cert))) return;
  throw new CommandError(`${path} does not contain the CA that would sign the certificates. See ${procedures.replaceCa}`);
}

/** Repeating the command for a server must not pass for a change of its address. */
function requireAddress({ folder, dnsNames = [], ipAddresses = [] }: Holder, { address }: Server): void {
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
  readonly model: Holder;
}

async function configureServer(context: CliContext, { server, folder, model }: NewServer): Promise<Holder> {
  const { name, address, isIp } = server;
  const own = hclOf({ node_name: name, advertise_addr: isIp ? address : undefined });
  const common = (await read(context, `${model.folder}/tls.hcl`)).replace(ownSettingPattern, "");

  await orFail(`Error creating ${folder}`, context.host.makeDirectory(folder));
  await save(context, `${folder}/ca.pem`, await read(context, `${model.folder}/ca.pem`), publicMode);
  await save(context, `${folder}/tls.hcl`, own + common, secretMode);
  if ((await context.host.stat(`${model.folder}/acl.hcl`)) !== undefined)
    await save(context, `${folder}/acl.hcl`, await read(context, `${model.folder}/acl.hcl`), secretMode);

  return { ...model, folder, dnsNames: isIp ? [] : [address], ipAddresses: isIp ? [address] : [] };
}

async function issue(context: CliContext, holder: Holder, { authority, validity }: Signer): Promise<void> {
  const certificates = requireCertificatesPort(context);
  const stem = `${holder.folder}/${holder.role}`;
  const keyPath = `${stem}-key.pem`;
  if ((await context.host.stat(keyPath)) === undefined) {
    const { privateKey } = await certificates.createKeys();
    await save(context, keyPath, privateKey, secretMode);
  }

  const { publicKey } = await orFail(`Error reading ${keyPath}`, certificates.readKey(await read(context, keyPath)));
  const cert = await orFail("Error using the CA", signAgentKey(certificates, authority, publicKey, { ...holder, ...validity }));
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
