/**
 * The section `tls`, the flat keys of Consul 1.8, and `auto_encrypt`. A key of one listener's
 * section wins over `tls.defaults`, which wins over the flat key.
 */
import { parseIp } from "../formats/go/ip.ts";
import { goQuote } from "../formats/go/text.ts";
import type { TlsVersion } from "../ports/streams.ts";
import type { Values } from "./schema/values.ts";

export interface TlsConfig {
  /** The server port in both directions, and health checks. */
  readonly rpc: ProtocolTls;
  /** HTTPS, and DNS over TLS. */
  readonly https: ProtocolTls;
  /** Connections to servers use TLS. `verifyServerHostname` and `auto_encrypt.tls` imply it. */
  readonly verifyOutgoing: boolean;
  /** Only a certificate for `server.DATACENTER.DOMAIN` is a server's. */
  readonly verifyServerHostname: boolean;
  /** Health checks use the files of `rpc`. */
  readonly isForChecks: boolean;
  /** The name that such checks expect; "" for the node's name. */
  readonly serverName: string;
}

/** Paths are "" if there is no file. */
export interface ProtocolTls {
  readonly caFile: string;
  /** A directory. `caFile` wins over it. */
  readonly caPath: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly verifyIncoming: boolean;
  readonly versionMin: TlsVersion;
  /** IANA's names. Empty: the runtime's choice. */
  readonly cipherSuites: readonly string[];
}

export interface AutoEncryptConfig {
  /** This client gets its certificate from the servers. */
  readonly tls: boolean;
  /** This server signs such certificates. */
  readonly allowTls: boolean;
  readonly dnsSan: readonly string[];
  readonly ipSan: readonly string[];
}

const versions: ReadonlyMap<string, TlsVersion | "retired"> = new Map([
  ...["tls10", "tls11", "TLSv1_0", "TLSv1_1"].map((name) => [name, "retired"] as const),
  ...["", "tls12", "TLSv1_2", "TLS_AUTO"].map((name) => [name, "TLSv1.2"] as const),
  ...["tls13", "TLSv1_3"].map((name) => [name, "TLSv1.3"] as const),
]);

const cipherSuite =
  /^TLS_ECDHE_(ECDSA|RSA)_WITH_(AES_128_(CBC_SHA|CBC_SHA256|GCM_SHA256)|AES_256_(CBC_SHA|GCM_SHA384)|CHACHA20_POLY1305_SHA256)$/;

export function buildTlsAndAutoEncrypt(
  values: Values,
  warnings: string[],
): { readonly tls: TlsConfig; readonly autoEncrypt: AutoEncryptConfig } {
  const flag = (name: string): boolean => values.flag(`tls.internal_rpc.${name}`, commonFlag(values, name));
  const autoEncrypt = autoEncryptOf(values, warnings);
  const tls = {
    rpc: protocolOf(values, "internal_rpc", warnings),
    https: protocolOf(values, "https", warnings),
    verifyOutgoing: flag("verify_outgoing") || flag("verify_server_hostname") || autoEncrypt.tls,
    verifyServerHostname: flag("verify_server_hostname"),
    isForChecks: values.flag("enable_agent_tls_for_checks"),
    serverName: values.text("server_name"),
  };
  for (const key of ["tls.https.verify_server_hostname", "tls.grpc.verify_server_hostname"])
    if (values.flag(key)) values.errors.push(`${key}: has no effect there. Move it to tls.internal_rpc`);
  if (autoEncrypt.allowTls && !tls.rpc.verifyIncoming)
    warnings.push(
      "if auto_encrypt.allow_tls is turned on, either verify_incoming or verify_incoming_rpc should be enabled. " +
        "It is necessary to turn it off during a migration to TLS, but it should definitely be turned on afterwards.",
    );
  return { tls, autoEncrypt };
}

function commonFlag(values: Values, name: string): boolean {
  return values.flag(`tls.defaults.${name}`, values.flag(name));
}

function protocolOf(values: Values, protocol: "internal_rpc" | "https", warnings: string[]): ProtocolTls {
  /** The prefix of the most specific section that sets one of these keys. */
  const sectionOf = (...names: readonly string[]): string =>
    [`tls.${protocol}.`, "tls.defaults."].find((section) => names.some((name) => values.text(section + name) !== "")) ?? "";
  const keyOf = (name: string): string => sectionOf(name) + name;
  // Both come from one section, or a common `ca_file` would win over this section's `ca_path`.
  const trust = sectionOf("ca_file", "ca_path");
  const flat = values.flag(protocol === "https" ? "verify_incoming_https" : "verify_incoming_rpc");
  return {
    caFile: values.text(`${trust}ca_file`),
    caPath: values.text(`${trust}ca_path`),
    certFile: values.text(keyOf("cert_file")),
    keyFile: values.text(keyOf("key_file")),
    verifyIncoming: values.flag(`tls.${protocol}.verify_incoming`, flat || commonFlag(values, "verify_incoming")),
    versionMin: versionOf(values, keyOf("tls_min_version"), warnings),
    cipherSuites: cipherSuitesOf(values, keyOf("tls_cipher_suites")),
  };
}

function versionOf(values: Values, key: string, warnings: string[]): TlsVersion {
  const given = values.text(key);
  const version = versions.get(given);
  if (version === undefined)
    addOnce(values.errors, `${key}: value ${given} not supported, please specify one of [tls12, tls13, TLSv1_2, TLSv1_3]`);
  else if (version === "retired") addOnce(warnings, `${key}: this agent does not support versions older than TLS 1.2 (RFC 8996)`);
  else return version;
  return "TLSv1.2";
}

function cipherSuitesOf(values: Values, key: string): readonly string[] {
  const suites = values.text(key).match(/[^\s,]+/g) ?? [];
  const unknown = suites.find((suite) => !cipherSuite.test(suite));
  if (unknown !== undefined) addOnce(values.errors, `${key}: invalid tls cipher suites: unsupported cipher ${goQuote(unknown)}`);
  return suites;
}

/** Both sections may read the same key. */
function addOnce(lines: string[], line: string): void {
  if (!lines.includes(line)) lines.push(line);
}

function autoEncryptOf(values: Values, warnings: string[]): AutoEncryptConfig {
  const ipSan: string[] = [];
  for (const address of values.list("auto_encrypt.ip_san")) {
    if (parseIp(address) === undefined) warnings.push(`Cannot parse ip ${goQuote(address)} from AutoEncrypt.IPSAN`);
    else ipSan.push(address);
  }
  return {
    tls: values.flag("auto_encrypt.tls"),
    allowTls: values.flag("auto_encrypt.allow_tls"),
    dnsSan: values.list("auto_encrypt.dns_san"),
    ipSan,
  };
}
