/**
 * The typed client, connected to an agent in the same process. Its requests take the same path as
 * those from a socket, so they get the same validation and the same ACL checks.
 */

import { emptyBytes, utf8 } from "../../../core/base/bytes.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { InternalContext } from "../../../core/interfaces/plugin/plugin.ts";
import { runSoon } from "../../../core/ports/clock.ts";
import type { Address } from "../../../core/ports/mod.ts";
import { toResponse } from "../../../plugins/http/fetch-request.ts";
import { inProcessAddress, inProcessHttpApiPoint } from "../../../plugins/http/route.ts";
import { parseOptions } from "../../client/arguments.ts";
import { bufferedResponse, type Channel } from "../../client/channel.ts";
import { ConsulError } from "../../client/errors.ts";
import { type ClientFactory, clientRules } from "../../client/fetch/client.ts";
import type { Client, ClientOptions } from "../../client/fetch/types.ts";
import type { Interceptor } from "../../client/transport.ts";

/** The time that a client has to release its locks and to deregister its services. */
const clientCloseTimeout: Millis = 2000;

interface InProcessClientOptions extends Omit<ClientOptions, "address" | "fetch" | "handleSignals"> {
  readonly clientFactory: ClientFactory;
  /** With "", the agent uses its default token. */
  readonly token: NonNullable<ClientOptions["token"]>;
  /** The HTTP client or the plugin on whose behalf the requests are made, if there is one. */
  readonly from?: Address;
  readonly onError: (error: Error) => void;
  readonly intercept?: Interceptor;
  /** Sees the error of each call before its caller does, also that of an invalid argument. */
  readonly onFailure?: (error: unknown) => void;
  /** Tells whether the client now has a watch, a lock or a registration. */
  readonly onActiveChange?: (isActive: boolean) => void;
}

export interface InProcessClient {
  readonly client: Client;
  /**
   * Closes the client and its connections to services, and makes all later calls reject with
   * "closed".
   */
  disconnect(): Promise<void>;
}

export function createInProcessClient(
  agent: Pick<InternalContext<unknown>, "extensions" | "runtime">,
  {
    clientFactory,
    from = inProcessAddress,
    onFailure,
    onActiveChange,
    intercept = (send) => send(),
    ...given
  }: InProcessClientOptions,
): InProcessClient {
  let isConnected = true;

  const channel: Channel = async ({ method, url, token, body, cancel }) => {
    if (!isConnected) throw disconnectedError();
    const [api] = agent.extensions(inProcessHttpApiPoint);
    if (api === undefined) throw new ConsulError("bad-request", 'The client needs the plugin "http", which this agent lacks');

    // The bytes are copied, because the caller may change them.
    const bytes = typeof body === "string" ? utf8(body) : body && (await new Response(body).bytes());
    const reply = await api.call({ method, url, token, body: bytes ?? emptyBytes, cancel, from });
    return reply.stream ? toResponse(method, reply) : bufferedResponse(reply.status, reply.headers, reply.body);
  };

  // A request in process needs no I/O, so a loop of them would starve timers and sockets.
  const nextTurn = () => new Promise<void>((resolve) => runSoon(agent.runtime.clock, resolve));
  const interceptAndYield: Interceptor = async (send, signal) => {
    try {
      return await intercept(() => nextTurn().then(send), signal);
    } catch (error) {
      // The errors of a watch do not pass through `observeFailures`.
      onFailure?.(error);
      // The interceptor may have rejected without sending.
      await nextTurn();
      throw error;
    }
  };

  // With an address, the client ignores the CONSUL_HTTP_* variables of the agent's environment.
  const options = {
    shutdownDelay: 0,
    shutdownTimeout: clientCloseTimeout,
    ...parseOptions(clientRules, given),
    address: "http://agent",
    channel,
    intercept: interceptAndYield,
  };
  const parts = clientFactory(options, { onChange: ({ participants }) => onActiveChange?.(participants.size > 0) });
  const client = onFailure ? observeFailures(parts.client, onFailure) : parts.client;

  return {
    client: { ...client, lock: (key, work, options) => handledIfClosed(client.lock(key, work, options)) },
    async disconnect() {
      await client.close();
      isConnected = false;
      parts.sender.close?.();
    },
  };
}

function observeFailures(client: Client, onFailure: (error: unknown) => void): Client {
  function fail(error: unknown): never {
    onFailure(error);
    throw error;
  }

  function observeCall(call: () => unknown): unknown {
    try {
      const result = call();
      return result instanceof Promise ? result.catch(fail) : result;
    } catch (error) {
      return fail(error);
    }
  }

  function observeMethods<Methods extends object>(methods: Methods): Methods {
    const observed: Record<string, unknown> = {};
    for (const [name, method] of Object.entries(methods)) {
      if (typeof method === "function") observed[name] = (...args: unknown[]) => observeCall(() => method(...args));
    }
    return { ...methods, ...observed };
  }

  return observeMethods<Client>({
    ...client,
    kv: observeMethods(client.kv),
    health: observeMethods(client.health),
    service: (name, options) => observeMethods(client.service(name, options)),
  });
}

export function disconnectedError(): ConsulError {
  return new ConsulError("closed", "The client is closed, because its plugin, request or agent has ended");
}

/**
 * A lock that is held in the background rejects when the agent closes the client. That is no
 * mistake of its holder, so it must not exit the process as an unhandled rejection.
 */
function handledIfClosed<Result>(lock: Promise<Result>): Promise<Result> {
  const result: Promise<Result> = lock.catch((error: unknown) => {
    if (error instanceof ConsulError && error.code === "closed") result.catch(() => {});
    throw error;
  });
  return result;
}
