import { AgentError } from "../../base/errors/errors.ts";

/** Returns each certificate of a PEM text with its two marker lines. All other text is skipped. */
export function splitCertificates(pem: string): readonly string[] {
  return pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

interface PemBlock {
  readonly type: string;
  /** With its two marker lines. */
  readonly text: string;
  readonly base64: string;
}

/** Finds the first block of one of the `types`, such as "PUBLIC KEY", in linear time. */
export function findBlock(pem: string, types: readonly string[]): PemBlock | undefined {
  for (const [text, type = "", content = ""] of pem.matchAll(/-----BEGIN ([A-Z ]+)-----([^-]+)-----END \1-----/g))
    if (types.includes(type)) return { type, text, base64: content.replace(/\s/g, "") };
  return undefined;
}

/**
 * Returns the certificates of a user's file, each in the standard layout. A TLS library must get
 * these instead of the file, because each library skips or refuses other irregularities.
 *
 * @param name What errors call the file. They never quote it, because it may hold a key.
 * @throws {AgentError} With the code `"config-invalid"` if there is none, or if one is damaged.
 */
export function readCertificates(content: string, name: string): readonly string[] {
  // A file that is half written would drop a CA, or a link of the chain.
  const blocksOrStrayMarkers = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----|(?:BEGIN|END) CERTIFICATE-/g;
  const certificates = Array.from(content.matchAll(blocksOrStrayMarkers), ({ 1: body = "", index }) => {
    const block = formatBlock("CERTIFICATE", body);
    if (block !== undefined) return block;

    const line = content.slice(0, index).split("\n").length;
    throw pemError(`the certificate at line ${line} of ${name} is cut off or damaged`);
  });
  if (certificates.length === 0) throw pemError(`${name} holds no certificate`);
  return certificates;
}

/**
 * Returns the private key of a user's file, like {@link readCertificates}.
 *
 * @throws {AgentError} With the code `"config-invalid"` if there is none, or if it is encrypted.
 */
export function readPrivateKey(content: string, name: string): string {
  const found = findBlock(content, ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"]);
  const block = found && formatBlock(found.type, found.base64);
  if (block !== undefined) return block;

  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: *4,ENCRYPTED/.test(content))
    throw pemError(`the key in ${name} has a passphrase. Remove it with: openssl pkey -in FILE -out NEW_FILE`);
  throw pemError(`${name} holds no complete private key in PKCS #8, PKCS #1 or SEC 1 format`);
}

/** Undefined if `body` is not base64. */
function formatBlock(type: string, body: string): string | undefined {
  const base64 = body.replace(/\s/g, "");
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(base64)) return undefined;
  return `-----BEGIN ${type}-----\n${base64.replace(/.{1,64}/g, "$&\n")}-----END ${type}-----\n`;
}

function pemError(problem: string): AgentError {
  return new AgentError("config-invalid", { message: `Couldn't parse PEM: ${problem}` });
}
