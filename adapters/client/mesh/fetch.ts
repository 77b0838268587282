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
  /** An agent for axios, got, ws and `node:http` that takes each host for the name of a service. */
  httpAgent(): Agent;
  /** Takes `new Agent()` of undici, and returns one that calls by service name. */
  dispatcher<Dispatcher extends { readonly compose: unknown }>(agent: Dispatcher): Dispatcher;
  /** Takes the module `@grpc/grpc-js`, and lets its channels use targets like "consul:///web". */
  registerGrpcResolver(grpc: { readonly experimental: object }): void;
}

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: FetchClientOptions | string = {}): NodeFetchClient {
  const { client, context, sender } = createFetchClient(options, createSocketSender, withEnvironment, platform);
  return {
    ...client,
    httpAgent: () => new ServiceAgent(context, sender) as never,
    dispatcher: (agent) => composeDispatcher(context, agent) as never,
    registerGrpcResolver: (grpc) => registerGrpcResolver(context, grpc),
  };
}
