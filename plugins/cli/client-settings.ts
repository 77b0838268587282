/**
 * Determines how to reach the agent. Flags take precedence over environment variables, and these
 * over defaults. As in Consul's API client, an empty flag counts as not given.
 */
import {
  authorizationOf,
  booleanVariable,
  type ClientTlsSettings,
  readTlsSettings,
  readToken,
  type SettingSource,
} from "../../core/config/client-credentials.ts";
import { CommandError, printError } from "./command.ts";
import type { CliContext } from "./context.ts";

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
  readonly tls?: ClientTlsSettings;
  /** Parameters that are added to every request: dc, stale and ns. */
  readonly query: Readonly<Record<string, string>>;
}

const defaultAddress = "127.0.0.1:8500";

const flagByVariable: Readonly<Record<string, keyof SharedFlagValues>> = {
  CONSUL_HTTP_ADDR: "http-addr",
  CONSUL_HTTP_TOKEN: "token",
  CONSUL_HTTP_TOKEN_FILE: "token-file",
  CONSUL_NAMESPACE: "namespace",
  CONSUL_PARTITION: "partition",
  CONSUL_CACERT: "ca-file",
  CONSUL_CAPATH: "ca-path",
  CONSUL_CLIENT_CERT: "client-cert",
  CONSUL_CLIENT_KEY: "client-key",
  CONSUL_TLS_SERVER_NAME: "tls-server-name",
};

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
  const flag = (name?: keyof SharedFlagValues): string => (name && given.has(name) ? String(flags[name]) : "");
  const env = (name: string): string =>
    name === "CONSUL_HTTP_TOKEN_FILE" && flag("token") ? "" : (context.host.env[name] ?? "");
  const setting = (variable: string): string => flag(flagByVariable[variable]) || env(variable);
  const warn = (message: string) => printError(context, `[WARN]  consul-api: ${message}`);
  const source: SettingSource = { host: context.host, tls: context.tls, setting, warn, fail };

  const whole = setting("CONSUL_HTTP_ADDR") || defaultAddress;
  const schemeEnd = whole.indexOf("://");
  const prefix = schemeEnd < 0 ? "" : whole.slice(0, schemeEnd);
  const target = schemeEnd < 0 ? whole : whole.slice(schemeEnd + 3);
  const slash = prefix === "unix" ? -1 : target.indexOf("/");
  const address = slash < 0 ? target : target.slice(0, slash);
  const pathPrefix = slash < 0 ? "" : target.slice(slash).replace(/\/+$/, "");
  if (!["", "http", "https", "unix"].includes(prefix)) fail(`Unknown protocol scheme: ${prefix}`);
  const scheme = prefix === "https" || booleanVariable(source, "CONSUL_HTTP_SSL", false) ? "https" : "http";

  const token = sendsToken ? await readToken(source) : "";
  const query: Record<string, string> = {};
  if (flags.datacenter) query["dc"] = flags.datacenter;
  if (flags.stale) query["stale"] = "";
  // Consul's client sends the namespace with every request, even for commands without the flag.
  const namespace = setting("CONSUL_NAMESPACE");
  if (namespace !== "") query["ns"] = namespace;
  // Some routes ignore a partition, and the command would then act on the default one.
  const partition = setting("CONSUL_PARTITION");
  if (partition !== "" && partition.toLowerCase() !== "default")
    throw new CommandError(
      `Proconsul does not support the partition "${partition}": partitions are a Consul Enterprise feature. Leave out -partition and CONSUL_PARTITION.`,
    );

  // Like Consul, this reads the files even for http, so that a wrong path is noticed at once.
  const tls = await readTlsSettings(source);
  return {
    scheme,
    address,
    pathPrefix,
    token,
    query,
    ...(prefix === "unix" && { socketPath: address }),
    ...authorizationOf(source),
    ...(scheme === "https" && { tls }),
  };
}
