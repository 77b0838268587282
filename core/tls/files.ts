/** Reads and checks the files that the configuration names. Errors begin with Consul's texts. */

import { fileText } from "../base/bytes.ts";
import { messageOf } from "../base/errors/errors.ts";
import type { EpochMillis } from "../base/types/ids.ts";
import { listFilesRecursively } from "../config/ca-path.ts";
import type { AgentConfig } from "../config/config.ts";
import { configError } from "../config/schema/values.ts";
import type { ProtocolTls, TlsConfig } from "../config/tls.ts";
import { readCertificates, readPrivateKey } from "../formats/codec/pem.ts";
import type { Host, Runtime, Tls } from "../ports/mod.ts";
import type { TlsSide } from "../ports/streams.ts";

export interface PemWithExpiry {
  readonly pem: string;
  readonly startsAt: EpochMillis;
  readonly expiresAt: EpochMillis;
}

/** A chain, the agent's own certificate first. It expires with the first of its links. */
export interface CertificateChainWithKey extends PemWithExpiry {
  readonly keyPem: string;
}

export interface LoadedCertificates {
  readonly authorities: readonly PemWithExpiry[];
  readonly identity: CertificateChainWithKey | undefined;
}

/** A configuration with the content of its files. */
export interface LoadedTlsConfig {
  readonly config: TlsConfig;
  readonly rpc: LoadedCertificates;
  readonly https: LoadedCertificates;
}

export const noLoadedCertificates: LoadedCertificates = { authorities: [], identity: undefined };

/** The settings that decide where an agent shows its certificates. */
type Uses = Pick<AgentConfig, "server" | "autoEncrypt" | "httpsAddrs" | "dnsTlsAddrs">;

const fileBytesMax = 1024 * 1024;

type Ports = Pick<Runtime, "name" | "host" | "tls">;

/** Reads the files that `config` names. Rejects with `config-invalid` if one is unusable. */
export async function loadCertificates(runtime: Ports, config: TlsConfig, agent: Uses): Promise<LoadedTlsConfig> {
  // An agent that demands certificates is taken to be among agents that demand its own.
  const dialing: readonly TlsSide[] = config.rpc.verifyIncoming || config.https.verifyIncoming ? ["client"] : [];
  const rpc = await loadProtocol(runtime, config.rpc, agent.server ? ["server", ...dialing] : dialing);
  const isServing = agent.httpsAddrs.length + agent.dnsTlsAddrs.length > 0;
  return { config, rpc, https: await loadProtocol(runtime, config.https, isServing ? ["server"] : []) };
}

/** Like {@link loadCertificates}, but also rejects if a `verify_*` key lacks its files. */
export async function loadFiles(runtime: Ports, config: TlsConfig, agent: Uses): Promise<LoadedTlsConfig> {
  const isAutoEncrypted = agent.autoEncrypt.tls;
  const loaded = await loadCertificates(runtime, config, agent);
  if (config.verifyOutgoing && loaded.rpc.authorities.length === 0)
    throw configError("VerifyOutgoing set, and no CA certificate provided! Set ca_file or ca_path");
  for (const protocol of ["rpc", "https"] as const) {
    if (!config[protocol].verifyIncoming) continue;
    if (loaded[protocol].authorities.length === 0)
      throw configError("VerifyIncoming set but no CA certificates were provided. Set ca_file or ca_path");
    if (loaded[protocol].identity === undefined && !isAutoEncrypted)
      throw configError(
        "VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt be enabled",
      );
  }
  return loaded;
}

/** Throws `config-invalid` if an expired certificate would replace one that peers still accept. */
export function rejectExpiredReplacement(next: LoadedTlsConfig, current: LoadedTlsConfig, now: EpochMillis): void {
  for (const protocol of ["rpc", "https"] as const) {
    const before = current[protocol].identity;
    const after = next[protocol].identity;
    if (before !== undefined && after !== undefined && before.expiresAt > now && after.expiresAt <= now)
      throw configError(
        `A certificate in ${next.config[protocol].certFile} has expired, and the one in use has not. Make a new one`,
      );
  }
}

export function pathsOf({ caFile, caPath, certFile, keyFile }: ProtocolTls): readonly string[] {
  return [caFile || caPath, certFile, keyFile].filter((path) => path !== "");
}

/** Throws if the chain cannot be read, or if the key is not that of its first certificate. */
export function parseChainWithKey(
  tls: Tls,
  pair: { readonly certificatePem: string; readonly keyPem: string },
  names: Pick<ProtocolTls, "certFile" | "keyFile"> = { certFile: "the certificate", keyFile: "the key" },
): CertificateChainWithKey {
  const chain = certificatesIn(tls, pair.certificatePem, names.certFile);
  const certificatePem = chain.map(({ pem }) => pem).join("");
  const keyPem = readPrivateKey(pair.keyPem, names.keyFile);
  if (!tls.isPair({ certificatePem, keyPem })) throw configError("tls: private key does not match public key");

  const startsAt = Math.max(...chain.map((link) => link.startsAt));
  const expiresAt = Math.min(...chain.map((link) => link.expiresAt));
  return { pem: certificatePem, keyPem, startsAt, expiresAt };
}

async function loadProtocol(
  { name, host, tls }: Ports,
  config: ProtocolTls,
  sides: readonly TlsSide[],
): Promise<LoadedCertificates> {
  if (pathsOf(config).length === 0) return noLoadedCertificates;
  if (host === undefined || tls === undefined)
    throw configError(`The runtime "${name}" has no TLS of its own: remove the certificates from the configuration`);
  const { caFile, caPath, certFile, keyFile } = config;
  const authorities: PemWithExpiry[] = [];
  const caFiles = caFile
    ? [caFile]
    : caPath
      ? await doing("Error loading from CAPath", () => listFilesRecursively(host, caPath))
      : [];
  for (const path of caFiles)
    authorities.push(
      ...(await doing(`Error loading from ${path}`, async () => certificatesIn(tls, await read(host, path), "the file"))),
    );
  if (certFile === "" || keyFile === "") return { authorities, identity: undefined };
  const identity = await doing(`Failed to load cert/key pair ${certFile} and ${keyFile}`, async () =>
    parseChainWithKey(tls, { certificatePem: await read(host, certFile), keyPem: await read(host, keyFile) }, config),
  );
  const trusted = authorities.map(({ pem }) => pem);
  const error = await doing(`Error loading from ${certFile}`, () => tls.validateKeyUsage(identity.pem, trusted, sides));
  if (error !== undefined) throw configError(`Peers would refuse the certificate in ${certFile}: ${error}`);
  return { authorities, identity };
}

function certificatesIn(tls: Tls, content: string, name: string): readonly PemWithExpiry[] {
  return readCertificates(content, name).map((pem) => ({ pem, startsAt: tls.startOf(pem), expiresAt: tls.expiryOf(pem) }));
}

async function read(host: Host, path: string): Promise<string> {
  const file = await host.stat(path);
  if (file !== undefined && (file.kind !== "file" || file.size > fileBytesMax))
    throw configError(`${path} is not a plain file of at most ${fileBytesMax} bytes`);
  return fileText(await host.readFile(path, { checksLinks: false }), path);
}

function doing<Value>(failure: string, work: () => Promise<Value>): Promise<Value> {
  return work().catch((error: unknown) => Promise.reject(configError(`${failure}: ${messageOf(error)}`)));
}
