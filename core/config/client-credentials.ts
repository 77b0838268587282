/** The token and the certificates for an agent's API, for commands and the JavaScript client. */

import { fileText, utf8 } from "../base/bytes.ts";
import { messageOf } from "../base/errors/errors.ts";
import { readCertificates, readPrivateKey } from "../formats/codec/pem.ts";
import { parseBool } from "../formats/go/numbers.ts";
import type { Files } from "../ports/files.ts";
import type { Tls, TlsOptions } from "../ports/streams.ts";

export interface SettingSource {
  readonly host: Pick<Files, "readFile" | "readDirectory" | "stat">;
  readonly tls: Pick<Tls, "isPair" | "validateKeyUsage"> | undefined;
  /** The value of a variable, or of the flag that replaces it. Empty if neither is set. */
  setting(variable: string): string;
  warn(message: string): void;
  fail(reason: string): never;
}

export type ClientTlsSettings = Partial<TlsOptions> & { readonly skipVerify?: boolean };

/** A token file that is not empty takes precedence, so that it can replace a wrong token. */
export async function readToken(source: SettingSource): Promise<string> {
  const file = source.setting("CONSUL_HTTP_TOKEN_FILE");
  const content =
    file &&
    (await readText(source, file).catch((error: unknown) => source.fail(`Error loading token file: ${messageOf(error)}`)));
  const token = content.trim() || source.setting("CONSUL_HTTP_TOKEN");
  // This is no error, because a login may write the file later, and some requests need no token.
  if (file !== "" && token === "") source.warn(`the token file ${file} is empty, so requests are sent without a token`);
  return token;
}

/** Credentials without a colon are a user name with an empty password. */
export function authorizationOf(source: SettingSource): { readonly authorization?: string } {
  const credentials = source.setting("CONSUL_HTTP_AUTH");
  if (credentials === "") return {};
  return { authorization: `Basic ${utf8(credentials.includes(":") ? credentials : `${credentials}:`).toBase64()}` };
}

export async function readTlsSettings(source: SettingSource): Promise<ClientTlsSettings> {
  const { setting, fail } = source;
  const caFile = setting("CONSUL_CACERT");
  const caPath = setting("CONSUL_CAPATH");
  const certificate = setting("CONSUL_CLIENT_CERT");
  const key = setting("CONSUL_CLIENT_KEY");
  const serverName = setting("CONSUL_TLS_SERVER_NAME");
  if ((certificate === "") !== (key === "")) fail("both client cert and client key must be provided");

  const caPem: string[] = [];
  const unusable = (reason: string): never => fail(`Error loading CA ${caFile === "" ? "Path" : "File"}: ${reason}`);
  let files: readonly string[] = caFile === "" ? [] : [caFile];
  if (caFile === "" && caPath !== "") {
    if ((await source.host.stat(caPath)) === undefined) fail(`lstat ${caPath}: no such file or directory`);
    const { listFilesRecursively } = await import("./ca-path.ts");
    files = await listFilesRecursively(source.host, caPath).catch((error: unknown) => unusable(messageOf(error)));
    // Without a CA of its own, the client would trust every public one.
    if (files.length === 0) unusable(`no CAs found in ${caPath}`);
  }
  for (const file of files) {
    const certificates = readText(source, file).then((content) => readCertificates(content, file));
    caPem.push((await certificates.catch((error: unknown) => unusable(messageOf(error)))).join(""));
  }
  return {
    skipVerify: !booleanVariable(source, "CONSUL_HTTP_SSL_VERIFY", true),
    ...(caPem.length > 0 && { caPem }),
    ...(certificate !== "" && (await readPair(source, { certificate, key }))),
    ...(serverName !== "" && { serverName }),
  };
}

/**
 * Validates the pair here, because in a handshake each runtime would report a mismatch in different
 * words, and without the file names.
 */
async function readPair(
  source: SettingSource,
  { certificate, key }: { readonly certificate: string; readonly key: string },
): Promise<{ readonly certificatePem: string; readonly keyPem: string }> {
  try {
    const pair = {
      certificatePem: readCertificates(await readText(source, certificate), certificate).join(""),
      keyPem: readPrivateKey(await readText(source, key), key),
    };
    if (source.tls?.isPair(pair) === false) throw new Error("tls: private key does not match public key");

    const reason = await source.tls?.validateKeyUsage(pair.certificatePem, [], ["client"]);
    if (reason !== undefined) throw new Error(reason);
    return pair;
  } catch (error) {
    return source.fail(`Cannot use the certificate ${certificate} with the key ${key}: ${messageOf(error)}`);
  }
}

async function readText(source: SettingSource, path: string): Promise<string> {
  return fileText(await source.host.readFile(path, { checksLinks: false }), path);
}

/**
 * A value that cannot be parsed leaves a protection on if it is on by default, and fails if not.
 */
export function booleanVariable(source: SettingSource, name: string, initial: boolean): boolean {
  const word = source.setting(name);
  if (word === "") return initial;
  const parsed = parseBool(word);
  if ("value" in parsed) return parsed.value;
  if (!initial) source.fail(`${name} must be "true" or "false"`);
  source.warn(`could not parse ${name}: error="${parsed.error}"`);
  return initial;
}
