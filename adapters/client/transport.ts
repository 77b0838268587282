/** Chooses the agent for each request, and fails over to the next one. */
import type { Parsed } from "../../core/base/argument-rules.ts";
import { agentUrlsOf, environmentOf, refuseUnsupportedVariables } from "./addresses.ts";
import { type Channel, createFetchChannel } from "./channel.ts";
import { describeError, isTemporary, isUnknownToken, requestError } from "./errors.ts";
import { type ApiRequest, type ApiResponse, exchange } from "./exchange.ts";
import type { BasicClientOptions } from "./options.ts";
import { checkPath } from "./paths.ts";
import { backOff } from "./waiting.ts";

/** Longer than the 7 s for which an agent holds a request during an election. */
const timeoutDefault = 10_000;

/** Sends one request to one agent. */
export type SendTo = <Body>(address: string, path: string, options: ApiRequest) => Promise<ApiResponse<Body>>;

export interface Transport {
  readonly addresses: readonly string[];
  readonly timeout: number;
  report(error: unknown): void;
  /** Has the shutdown call `end`. Returns a function that cancels that. */
  trackWatch?(end: () => void): () => void;
  /** A running watch retries when its token is gone, because a new one may follow. */
  readonly renewsToken?: boolean;
  readonly sendTo: SendTo;
  /** Tries each agent at most once, beginning with the one that is in use. */
  failOver<Result>(attempt: (address: string) => Promise<Result>): Promise<Result>;
  /** Sends a request to an agent that answers. */
  send<Body>(path: string, options?: ApiRequest): Promise<Body>;
}

export const warnOnConsole = (error: unknown): void => console.warn(describeError(error));

/** Wraps each request. It may call `send` several times, and each call has its own timeout. */
export type Interceptor = <Result>(send: () => Promise<Result>, signal: AbortSignal | undefined) => Promise<Result>;

export type TransportOptions = Parsed<BasicClientOptions> & {
  /** Replaces the global `fetch`. The option `fetch` takes precedence. */
  readonly channel?: Channel;
  /** Only the clients inside an agent have an interceptor. */
  readonly intercept?: Interceptor;
  /** Only the clients with their own connections have it. See node-http/watch-queries.ts. */
  readonly limitWatchQueries?: (sendTo: SendTo) => SendTo;
};

export function createTransport(options: TransportOptions): Transport {
  const { timeout = timeoutDefault, onError = warnOnConsole } = options;
  const token = options.token ?? environmentOf(options).CONSUL_HTTP_TOKEN ?? "";
  const addresses = agentUrlsOf(options);
  refuseUnsupportedVariables(options, addresses[0]!.startsWith("https:"));
  const channel = channelOf(options);
  let current = 0;

  const sendNow: SendTo = (address, path, request) => {
    const sendOnce = () => exchange<never>(channel, new URL(address + path), token, { timeout, ...request });
    return options.intercept ? options.intercept(sendOnce, request.signal) : sendOnce();
  };
  const sendWithinLimits = options.limitWatchQueries?.(sendNow) ?? sendNow;

  const sendTo: SendTo = async (address, path, request) => {
    checkPath(address, path);
    const response = await sendWithinLimits<never>(address, path, request);
    if (response.hasAcls) await request.checkAccess?.(address, response);
    return response;
  };

  const failOver: Transport["failOver"] = async (attempt) => {
    let at = current;
    for (let attempts = 1; ; attempts++) {
      try {
        return await attempt(addresses[at]!);
      } catch (error) {
        if (!isTemporary(error)) throw error;

        const next = (at + 1) % addresses.length;
        // Requests that fail together move on by one agent, not by one each.
        if (current === at) current = next;
        at = next;
        if (attempts === addresses.length) throw error;
      }
    }
  };

  async function send<Body>(path: string, request: ApiRequest = {}): Promise<Body> {
    const { method = "GET", repeatable = method === "GET", signal } = request;

    const attempt = async (address: string): Promise<Body> => {
      const response = await sendTo<Body>(address, path, request);
      return response.body;
    };

    if (repeatable || addresses.length === 1) return failOver(attempt);

    // `fetch` does not say whether a failed write arrived, so a write cannot fail over. A read
    // finds a working agent first.
    const address = await findAgentWithLeader(signal);
    return attempt(address);
  }

  function findAgentWithLeader(signal: AbortSignal | undefined): Promise<string> {
    return failOver(async (address) => {
      const { body: leader } = await sendTo(address, "/v1/status/leader", { signal });
      if (!leader) throw requestError("unavailable", `${address} has no leader`);
      return address;
    });
  }

  return { addresses, timeout, report: onError, sendTo, failOver, send };
}

function channelOf(options: TransportOptions): Channel {
  if (options.fetch) return createFetchChannel(options.fetch);
  // Mocks and tracers replace the global `fetch`, also after the client has been created.
  return options.channel ?? createFetchChannel((url, init) => fetch(url, init));
}

/** Returns a transport that changes each request before `transport` sends it. */
export function mapRequests(transport: Transport, change: (path: string, request: ApiRequest) => ApiRequest): Transport {
  return {
    ...transport,
    send: (path, request = {}) => transport.send(path, change(path, request)),
    sendTo: (address, path, request) => transport.sendTo(address, path, change(path, request)),
  };
}

/** Repeats `attempt` while it fails for temporary reasons, until `signal` aborts. */
export async function retryUntilAborted<Result>(
  transport: Transport,
  signal: AbortSignal,
  attempt: () => Promise<Result>,
  awaitsNewToken?: boolean,
): Promise<Result> {
  for (let failures = 0; ; failures++) {
    signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      const mayPassLater = awaitsNewToken && isUnknownToken(error);
      if (!mayPassLater && !isTemporary(error)) throw error;
      transport.report(error);
      await backOff(failures, signal);
    }
  }
}
