/** `proconsul/fetch` on Node, Bun and Deno: calls over node:http and with mutual TLS. */
import type { Agent } from "node:https";
import { createFetchClient } from "../fetch/client.ts";
import type { FetchClient, FetchClientOptions } from "../fetch/types.ts";
import { registerGrpcResolver } from "../integrations/grpc.ts";
import { ServiceAgent } from "../integrations/http-agent.ts";
import { composeDispatcher } from "../integrations/undici.ts";
import { withEnvironment } from "./environment.ts";
import { platform } from "./platform.ts";
import { createSocketSender } from "./sender.ts";

export type * from "../client.ts";
export { ConsulError } from "../errors.ts";
export type * from "../fetch/types.ts";
export type * from "./types.ts";

/** The client on Node, Bun and Deno, with the adapters for the clients of other packages. */
export interface NodeFetchClient extends FetchClient {
  /**
   * Returns an agent for axios, got, ws and `node:http` that treats each host as a service name. A
   * request fails with `"bad-request"` if it has its own TLS options, or if its route changes the
   * path or the headers.
   *
   * @example
   * import { get } from "node:http";
   *
   * get("http://orders/health", { agent: consul.httpAgent() }, (response) => response.resume());
   */
  httpAgent(): Agent;

  /**
   * Takes `new Agent()` of undici, and returns a dispatcher that treats each host as a service
   * name. It does not support mutual TLS.
   *
   * @throws {ConsulError} `"bad-request"` if `agent` is not a dispatcher of undici 7 or later.
   */
  dispatcher<Dispatcher extends { readonly compose: unknown }>(agent: Dispatcher): Dispatcher;

  /**
   * Takes the module `@grpc/grpc-js`, and lets its channels use targets like "consul:///web". It
   * does not support mutual TLS.
   *
   * @throws {ConsulError} `"bad-request"` if `grpc` is not that module in version 1.14 or later.
   */
  registerGrpcResolver(grpc: { readonly experimental: object }): void;
}

/**
 * Creates a client that calls services by name. It sends no request until it is used.
 *
 * @throws {ConsulError} `"bad-request"` if an option or a `CONSUL_*` variable is invalid.
 * @example
 * import { createClient } from "proconsul/fetch";
 *
 * const consul = createClient();
 * const response = await consul.fetch("http://orders/orders/7");
 * console.log(await response.json());
 */
export function createClient(options: FetchClientOptions | string = {}): NodeFetchClient {
  const { client, context, sender } = createFetchClient(options, createSocketSender, withEnvironment, platform);
  return {
    ...client,
    httpAgent: () => new ServiceAgent(context, sender) as never,
    dispatcher: (agent) => composeDispatcher(context, agent) as never,
    registerGrpcResolver: (grpc) => registerGrpcResolver(context, grpc),
  };
}
