/** Turns the variables of the command line into options of the client. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { authorizationOf, readTlsSettings, readToken, type SettingSource } from "../../../core/config/client-credentials.ts";
import { proxyFromEnvironment } from "../../../core/formats/go/http-proxy.ts";
import { grantedEnvironment } from "../../ports/node-api/system/permissions.ts";
import { agentUrlsOf, certificateVariables } from "../addresses.ts";
import type { Channel } from "../channel.ts";
import { ConsulError } from "../errors.ts";
import { createAgentChannel } from "../node-http/agent-channel.ts";
import { tls } from "../node-http/dial.ts";
import type { BasicClientOptions } from "../options.ts";
import { warnOnConsole } from "../transport.ts";

/** These variables are meant for the agent of CONSUL_HTTP_ADDR, and apply to no other. */
const agentVariables = ["CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_HTTP_AUTH", "CONSUL_HTTP_SSL_VERIFY"];
const pairVariables = ["CONSUL_CLIENT_CERT", "CONSUL_CLIENT_KEY"];
const tlsVariables = [...certificateVariables, "CONSUL_HTTP_SSL_VERIFY"];

/** An asynchronous read waits for the thread pool, which may be busy for longer than a TTL. */
const host: SettingSource["host"] = {
  readFile: async (path) => readFileSync(path),
  readDirectory: async (path) => readdirSync(path),
  async stat(path) {
    const found = statSync(path);
    return { kind: found.isDirectory() ? "directory" : "file", size: found.size };
  },
};

/** Fills `address`, `token` and `channel`. Reads the variables now, and their files when needed. */
export function withEnvironment<Options extends BasicClientOptions>(options: Options): Options & { readonly channel: Channel } {
  const env = grantedEnvironment();
  if (!options.address) refuseEnterpriseVariables(env);

  const variables = options.address ? certificateVariables : [...certificateVariables, ...agentVariables];
  const values = new Map(variables.map((name) => [name, env[name]]));
  const setting = (name: string): string => values.get(name) ?? "";

  const fail = (reason: string): never => {
    throw new Error(reason);
  };

  const source: SettingSource = { host, tls, setting, warn: fail, fail };
  const { onError = warnOnConsole } = options;

  const isInUse = (name: string): boolean => {
    // An error about a key pair names both variables, even if one is unset.
    const related = pairVariables.includes(name) ? pairVariables : [name];
    return related.some(setting);
  };

  const socketPaths = new Map<string, string>();

  const urlOfSocket = (scheme: string, path: string): string => {
    const origin = `${scheme}://unix-socket-${socketPaths.size + 1}.localhost`;
    socketPaths.set(origin, path);
    return origin;
  };

  return {
    token: setting("CONSUL_HTTP_TOKEN_FILE") ? createTokenReloader(source, onError) : setting("CONSUL_HTTP_TOKEN"),
    channel: createAgentChannel({
      proxies: proxyFromEnvironment(env),
      socketPaths,
      headers: authorizationOf(source),
      tlsKey: JSON.stringify(tlsVariables.map(setting)),
      readTls: createReloader(tlsVariables.filter(isInUse), () => readTlsSettings(source), onError),
    }),
    ...options,
    address: agentUrlsOf(options, options.fetch ? undefined : urlOfSocket),
  };
}

function refuseEnterpriseVariables(env: Readonly<Record<string, string | undefined>>): void {
  for (const name of ["CONSUL_NAMESPACE", "CONSUL_PARTITION"]) {
    const value = env[name];
    if (!value || value.toLowerCase() === "default") continue;

    throw new ConsulError(
      "bad-request",
      `${name} is "${value}", but the client does not support this feature of Consul Enterprise. Unset it`,
    );
  }
}

/** Reports a file that is empty at first. If it becomes empty later, the last token applies. */
function createTokenReloader(source: SettingSource, report: (error: Error) => void): () => Promise<string> {
  let hasRead = false;

  function warn(message: string): void {
    if (!hasRead) report(new ConsulError("bad-request", `${message}. Check CONSUL_HTTP_TOKEN_FILE`));
  }

  async function read(): Promise<string> {
    const token = await readToken({ ...source, warn });
    hasRead = true;
    return token;
  }

  return createReloader(["CONSUL_HTTP_TOKEN_FILE"], read, report);
}

/**
 * Reads at each call, because tokens and certificates are renewed in place. Meanwhile a file can be
 * missing or empty, which must not end watches and locks, so the last good value then applies.
 */
function createReloader<Value>(
  variables: readonly string[],
  read: () => Promise<Value>,
  report: (error: Error) => void,
): () => Promise<Value> {
  let last: Value | undefined;
  let isFailing = false;
  let reading: Promise<Value> | undefined;

  async function reload(): Promise<Value> {
    try {
      const value = await read();
      // An empty value counts only if there has never been another.
      if (value || last === undefined) last = value;
      isFailing = false;
    } catch (cause) {
      const error = new ConsulError("bad-request", `${messageOf(cause)}. Check ${variables.join(", ")}`);
      if (last === undefined) throw error;
      if (!isFailing) report(error);
      isFailing = true;
    }

    return last;
  }

  // A burst of requests must not open the file once for each.
  return () => {
    reading ??= reload().finally(() => {
      reading = undefined;
    });
    return reading;
  };
}
