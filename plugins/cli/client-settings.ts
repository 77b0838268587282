/**
 * Determines how to reach the agent. Flags take precedence over environment variables, and these
 * over defaults. As in Consul's API client, an empty flag counts as not given.
 */
import { splitCertificates } from "../../core/codec/pem.ts";
import type { TlsOptions } from "../../core/ports/streams.ts";
import { fileText, toBase64, utf8 } from "../../core/types/bytes.ts";
import { messageOf } from "../../core/types/errors.ts";
import { printError, CommandError } from "./command.ts";
import type { CliContext } from "./context.ts";
import { parseBool } from "../../core/go/numbers.ts";

/** The values of the shared flags. Commands without the server flags lack the last three. */
export interface SharedFlagValues {
  readonly "http-addr": string;
  readonly token: string;
  readonly "token-file": string;
  readonly "ca-file": string;
  readonly "ca-path": string;
  readonly "client-cert": string;
  readonly "client-key": string;
  readonly "tls-server-name": string;
  readonly datacenter?: string;
  readonly stale?: boolean;
  readonly namespace?: string;
  readonly partition?: string;
}

export interface ClientSettings {
  readonly scheme: "http" | "https";
  /** As it was given: "127.0.0.1:8500", ":8500", or the path of a Unix socket. */
  readonly address: string;
  /**
   * Put before every path, for agents behind a reverse proxy: "/consul" for
   * "http://example.com/consul/". Empty for most.
   */
  readonly pathPrefix: string;
  /** Set if the address is a Unix socket. */
  readonly socketPath?: string;
  readonly token: string;
  /** The value of the Authorization header. */
  readonly authorization?: string;
  readonly tls?: Partial<TlsOptions> & { readonly skipVerify?: boolean };
  /** Parameters that are added to every request: dc, stale and ns. */
  readonly query: Readonly<Record<string, string>>;
}

const defaultAddress = "127.0.0.1:8500";

/** Reads the settings. Rejects with `CommandError`, whose text begins with `attempted`. */
export async function clientSettings(
  context: CliContext,
  given: ReadonlySet<string>,
  flags: SharedFlagValues,
  { attempted = "Error connecting to Consul agent", sendsToken = true } = {},
): Promise<ClientSettings> {
  const fail = (reason: string): never => {
    throw new CommandError(`${attempted}: ${reason}`);
  };
  const env = (name: string): string => context.host.env[name] ?? "";
  const flag = (name: keyof SharedFlagValues): string => (given.has(name) ? String(flags[name]) : "");
  const setting = (name: keyof SharedFlagValues, variable: string): string => flag(name) || env(variable);

  const whole = setting("http-addr", "CONSUL_HTTP_ADDR") || defaultAddress;
  const schemeEnd = whole.indexOf("://");
  const prefix = schemeEnd < 0 ? "" : whole.slice(0, schemeEnd);
  const target = schemeEnd < 0 ? whole : whole.slice(schemeEnd + 3);
  const slash = prefix === "unix" ? -1 : target.indexOf("/");
  const address = slash < 0 ? target : target.slice(0, slash);
  const pathPrefix = slash < 0 ? "" : target.slice(slash).replace(/\/+$/, "");
  if (!["", "http", "https", "unix"].includes(prefix)) fail(`Unknown protocol scheme: ${prefix}`);
  const scheme = prefix === "https" || booleanVariable(context, "CONSUL_HTTP_SSL", false) ? "https" : "http";

  // A token file takes precedence over a token, wherever each of them was given. So a file can
  // replace a wrong token in the environment.
  let token = sendsToken ? setting("token", "CONSUL_HTTP_TOKEN") : "";
  const tokenFile = setting("token-file", "CONSUL_HTTP_TOKEN_FILE");
  if (sendsToken && tokenFile !== "")
    token = (await readText(context, tokenFile, (reason) => fail(`Error loading token file: ${reason}`))).trim() || token;

  const credentials = env("CONSUL_HTTP_AUTH");
  const query: Record<string, string> = {};
  if (flags.datacenter) query["dc"] = flags.datacenter;
  if (flags.stale) query["stale"] = "";
  // Consul's client sends the namespace with every request, even for commands without the flag.
  const namespace = setting("namespace", "CONSUL_NAMESPACE");
  if (namespace !== "") query["ns"] = namespace;
  // Some routes ignore a partition, and the command would then act on the default one.
  const partition = setting("partition", "CONSUL_PARTITION");
  if (partition !== "" && partition.toLowerCase() !== "default")
    throw new CommandError(
      `Proconsul does not support the partition "${partition}": partitions are a Consul Enterprise feature. Leave out -partition and CONSUL_PARTITION.`,
    );

  const tls = await tlsSettings(context, setting, fail);
  return {
    scheme,
    address,
    pathPrefix,
    token,
    query,
    ...(prefix === "unix" && { socketPath: address }),
    // Credentials without a colon are a user name with an empty password.
    ...(credentials !== "" && {
      authorization: `Basic ${toBase64(utf8(credentials.includes(":") ? credentials : `${credentials}:`))}`,
    }),
    ...(scheme === "https" && { tls }),
  };
}

/**
 * Reads the certificate files. Like Consul, it does so even if the scheme is http, so that a wrong
 * path is noticed at once.
 */
async function tlsSettings(
  context: CliContext,
  setting: (name: keyof SharedFlagValues, variable: string) => string,
  fail: (reason: string) => never,
): Promise<NonNullable<ClientSettings["tls"]>> {
  const caFile = setting("ca-file", "CONSUL_CACERT");
  const caPath = setting("ca-path", "CONSUL_CAPATH");
  const certificate = setting("client-cert", "CONSUL_CLIENT_CERT");
  const key = setting("client-key", "CONSUL_CLIENT_KEY");
  const serverName = setting("tls-server-name", "CONSUL_TLS_SERVER_NAME");
  if ((certificate === "") !== (key === "")) fail("both client cert and client key must be provided");

  const caPem: string[] = [];
  const unusable = (reason: string): never => fail(`Error loading CA ${caFile === "" ? "Path" : "File"}: ${reason}`);
  let files: readonly string[] = caFile === "" ? [] : [caFile];
  if (caFile === "" && caPath !== "") {
    if ((await context.host.stat(caPath)) === undefined) fail(`lstat ${caPath}: no such file or directory`);
    const { listFilesRecursively } = await import("../../core/config/ca-path.ts");
    files = await listFilesRecursively(context.host, caPath).catch((error: unknown) => unusable(messageOf(error)));
  }
  for (const file of files) {
    const content = await readText(context, file, unusable);
    // An empty list would stand for the system's root CAs, which the user has not asked for.
    caPem.push(splitCertificates(content).length > 0 ? content : unusable(`Couldn't parse PEM in: ${file}`));
  }
  return {
    skipVerify: !booleanVariable(context, "CONSUL_HTTP_SSL_VERIFY", true),
    ...(caPem.length > 0 && { caPem }),
    ...(certificate !== "" && (await readPair(context, { certificate, key }, fail))),
    ...(serverName !== "" && { serverName }),
  };
}

/** In a handshake, each runtime would report a wrong pair in other words, and without the files. */
async function readPair(
  context: CliContext,
  { certificate, key }: { readonly certificate: string; readonly key: string },
  fail: (reason: string) => never,
): Promise<{ readonly certificatePem: string; readonly keyPem: string }> {
  const pair = { certificatePem: await readText(context, certificate, fail), keyPem: await readText(context, key, fail) };
  let reason: string | undefined = "tls: private key does not match public key";
  try {
    if (context.tls?.isPair(pair) !== false) reason = await context.tls?.validateKeyUsage(pair.certificatePem, [], ["client"]);
  } catch (error) {
    reason = messageOf(error);
  }
  return reason === undefined ? pair : fail(`Cannot use the certificate ${certificate} with the key ${key}: ${reason}`);
}

async function readText(context: CliContext, path: string, fail: (reason: string) => never): Promise<string> {
  try {
    return fileText(await context.host.readFile(path));
  } catch (error) {
    return fail(messageOf(error));
  }
}

function booleanVariable(context: CliContext, name: string, initial: boolean): boolean {
  const word = context.host.env[name];
  if (word === undefined || word === "") return initial;
  const parsed = parseBool(word);
  if ("value" in parsed) return parsed.value;
  printError(context, `[WARN]  consul-api: could not parse ${name}: error="${parsed.error}"`);
  return initial;
}
