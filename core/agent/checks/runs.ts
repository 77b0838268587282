/** Runs a check once through a port. The result has Consul's output text. A run never rejects. */

import { text, utf8 } from "../../base/bytes.ts";
import { AgentError, badRequest, messageOf, unreachable } from "../../base/errors/errors.ts";
import { redactUrl, redactUrls } from "../../base/text/redact-url.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import { splitHostPort } from "../../formats/go/ip.ts";
import type { CheckOutcome, RunLimits } from "../../interfaces/plugin/check-types.ts";
import type { Http2 } from "../../ports/http2.ts";
import type { Clock, Datagrams, Host, HttpClient, ProcessRunner, Streams, Tls, TlsOptions } from "../../ports/mod.ts";
import type { Address } from "../../ports/net.ts";
import type { ProcessCommand } from "../../ports/process-runner.ts";
import type { CheckStatus } from "../../state/catalog/model/records.ts";
import { scriptOutput, tailOutput, timedOutOutput } from "./output.ts";

export interface RunDependencies {
  readonly clock: Clock;
  readonly httpClient?: HttpClient;
  readonly streams?: Streams;
  readonly tls?: Pick<Tls, "wrap">;
  readonly http2?: Pick<Http2, "connect">;
  /**
   * The agent's own certificate and CAs, if checks use them. A check's settings take precedence.
   */
  readonly agentTls?: () => Partial<TlsOptions>;
  readonly datagrams?: Datagrams;
  readonly processes?: ProcessRunner;
  readonly host?: Pick<Host, "env" | "dockerHost" | "serviceQuery">;
}

export interface RunOptions extends RunLimits {
  /** Reports the outcome of a run that has timed out, but goes on. */
  readonly onOverdue: (outcome: CheckOutcome) => void;
}

/** How much of a response's body is read, to keep its last few kilobytes. */
const bodyBytesMax = 1024 * 1024;
/** The limit of Go's HTTP client. */
const redirectsMax = 10;

export async function runHttp(ports: RunDependencies, definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
  const { httpClient } = ports;
  if (httpClient === undefined) return unsupportedOutcome("HTTP");
  const method = definition.method === "" ? "GET" : definition.method;
  try {
    const response = await httpClient.request({
      method,
      url: definition.http,
      headers: checkHeaders(definition.header),
      ...(definition.body === "" ? {} : { body: utf8(definition.body) }),
      timeout: limits.timeout,
      tls: {
        ...ports.agentTls?.(),
        ...(definition.tlsSkipVerify ? { skipVerify: true } : {}),
        ...(definition.tlsServerName === "" ? {} : { serverName: definition.tlsServerName }),
      },
      redirectsMax: definition.disableRedirects ? 0 : redirectsMax,
      offersHttp2: true,
      closeAfter: true,
      cancel: limits.cancel,
      onResourceWait: limits.onResourceWait,
      responseBytesMax: bodyBytesMax,
      bodyMayBreakOff: true,
    });
    // Error pages often repeat the request.
    const query = /\?[^#]+/.exec(definition.http)?.[0] ?? "";
    const body = text(tailOutput(response.body, limits.outputBytesMax)).replaceAll(query, "");
    const output = `HTTP ${method} ${redactUrl(definition.http)}: ${response.status} ${response.statusText} Output: ${body}`;
    return { status: httpStatus(response.status), output, certain: false };
  } catch (error) {
    return failureOutcome(error, false);
  }
}

/**
 * Returns the definition's headers, and Consul's own headers if the definition does not set them.
 */
function checkHeaders(given: CheckDefinition["header"]): Readonly<Record<string, readonly string[]>> {
  const names = new Set(Object.keys(given).map((name) => name.toLowerCase()));
  return {
    ...given,
    ...(names.has("user-agent") ? {} : { "User-Agent": ["Consul Health Check"] }),
    ...(names.has("accept") ? {} : { Accept: ["text/plain, text/*, */*"] }),
  };
}

function httpStatus(code: number): CheckStatus {
  if (code >= 200 && code <= 299) return "passing";
  return code === 429 ? "warning" : "critical";
}

export async function runTcp(ports: RunDependencies, definition: CheckDefinition, limits: RunLimits): Promise<CheckOutcome> {
  const { streams } = ports;
  if (streams === undefined) return unsupportedOutcome("TCP");
  try {
    const to = await parseDialAddress(definition.tcp, "tcp", streams);
    const { timeout, cancel, onResourceWait } = limits;
    const stream = await streams.connect(to, { timeout, cancel, onResourceWait });
    stream.abort(new AgentError("closed", { message: "Connection closed because the TCP check has finished" }));
    return { status: "passing", output: `TCP connect ${definition.tcp}: Success`, certain: false };
  } catch (error) {
    return failureOutcome(error, false);
  }
}

/**
 * Parses "host:port" or "[host]:port". The port may be a name, such as "http". Rejects with Go's
 * error text.
 */
export async function parseDialAddress(
  target: string,
  network: "tcp" | "udp",
  streams: Pick<Streams, "portOf"> | undefined,
): Promise<Address> {
  const split = splitHostPort(target);
  if ("error" in split) throw badRequest(`dial ${network}: ${split.error}`);
  const given = split.port;
  const isNumber = /^\+?\d+$/.test(given);
  const port = isNumber ? Number(given) : await streams?.portOf?.(given, network);
  if (port === undefined || port > 65535) {
    const error = isNumber
      ? `address ${given}: invalid port`
      : `lookup ${network}/${given}: Servname not supported for ai_socktype`;
    throw badRequest(`dial ${network}: ${error}`);
  }
  // An empty host means this machine, as in Go.
  return { host: split.host || "127.0.0.1", port };
}

export async function runScript(ports: RunDependencies, definition: CheckDefinition, options: RunOptions): Promise<CheckOutcome> {
  const { processes } = ports;
  const [file, ...rest] = definition.args;
  if (processes === undefined || file === undefined) return unsupportedOutcome("Script");
  const { timeout, outputBytesMax, cancel, onResourceWait } = options;
  const onOverdue: ProcessCommand["onOverdue"] = (output, bytesTotal) =>
    options.onOverdue(timedOutOutcome(timeout, scriptOutput(output, bytesTotal)));
  const result = await processes.run(
    { argv: [file, ...rest], env: {}, timeout, outputBytesMax, onOverdue, onResourceWait },
    cancel,
  );
  switch (result.kind) {
    case "exited":
      return {
        status: statusOfExitCode(result.code),
        output: scriptOutput(result.output, result.outputBytesTotal),
        certain: false,
      };
    case "signalled":
      return { status: "critical", output: scriptOutput(result.output, result.outputBytesTotal), certain: false };
    case "timeout":
      return timedOutOutcome(timeout, scriptOutput(result.output, result.outputBytesTotal));
    case "failed":
      return failureOutcome(result.error, true);
    default:
      return unreachable(result);
  }
}

export function timedOutOutcome(timeout: Millis, written: string): CheckOutcome {
  return { status: "critical", output: timedOutOutput(timeout, written), certain: true };
}

export function failureOutcome(error: unknown, certain: boolean, output: string = redactUrls(messageOf(error))): CheckOutcome {
  const isExcused = error instanceof AgentError && error.code === "exhausted";
  return { status: "critical", output, certain: certain || isExcused, isExcused };
}

export function statusOfExitCode(code: number): CheckStatus {
  return code === 0 ? "passing" : code === 1 ? "warning" : "critical";
}

export function unsupportedOutcome(kind: string): CheckOutcome {
  return { status: "critical", output: `${kind} checks are not possible on this runtime`, certain: true };
}
