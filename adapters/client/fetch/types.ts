/** The types that `proconsul/client` adds to those of the basic client. */
import type { Agent } from "node:https";
import type { Duration } from "../../../core/base/argument-rules.ts";
import type { StandardSchema } from "../../../core/base/standard-schema.ts";
import type { BasicClient, BasicClientOptions, Registration, RegistrationOptions, Watch } from "../types.ts";
import type { Outcome } from "./balancer.ts";
import type { LiveConfig, LiveConfigOptions } from "./live-config.ts";

export type { SchemaIssue, SchemaResult } from "../../../core/base/standard-schema.ts";
export type { AttemptEvent, EjectionEvent } from "./events.ts";
export type { LiveConfig, LiveConfigOptions, Outcome, StandardSchema };

/** The options of `createClient`. */
export interface ClientOptions extends BasicClientOptions {
  /**
   * The service that this program is. With it, every call uses mutual TLS, except those of the
   * services in `plaintext`, and `serve` has this name. Experimental, and only on Node, Bun and
   * Deno.
   */
  readonly as?: string;
  /** Services outside the mesh, which a client with `as` calls without TLS. Default: none. */
  readonly plaintext?: readonly string[];
  /** For instances that speak HTTPS outside the mesh. Only on Node, Bun and Deno. */
  readonly tls?: InstanceTlsOptions;
  /** The client stops watching a service that it has not called for this long. Default: 10 s. */
  readonly idleTimeout?: Duration;
  /**
   * The time limit for the headers of a response, over all attempts. The `RequestTimeout` of a
   * route replaces it. Default: 15 s.
   */
  readonly requestTimeout?: Duration;
  /**
   * Runs the graceful shutdown on SIGINT and SIGTERM while the client has a registration, a server
   * or a lock. Set it to false if the program calls `close` itself. Default: true.
   */
  readonly handleSignals?: boolean;
}

/** Certificates and keys are PEM text. */
export interface InstanceTlsOptions {
  /** Replaces the CAs that the machine trusts. */
  readonly ca?: string | readonly string[];
  /** The client certificate, for instances that demand one. It needs `key`. */
  readonly cert?: string;
  /** The private key of `cert`. */
  readonly key?: string;
  /** The name that certificates must have. Default: the instance's address, or its service. */
  readonly servername?: string;
}

/** The options of the standard `fetch`, and a time limit. */
export interface FetchInit extends RequestInit {
  /** Accepted because the standard demands it with a streamed body. It has no effect. */
  readonly duplex?: "half";
  /** Replaces the client's `requestTimeout` and the route's `RequestTimeout`. */
  readonly requestTimeout?: Duration;
}

/** An instance that was picked for a connection. */
export interface ServiceEndpoint {
  /** The service to which the discovery chain has led. */
  readonly service: string;
  /** The address of the instance, or else that of its node. */
  readonly address: string;
  /** The port of the instance. */
  readonly port: number;
  /** Address and port as a URL has them: "10.0.0.1:80", "[::1]:80". */
  readonly host: string;
  /** The metadata of the instance's registration. */
  readonly meta: Readonly<Record<string, string>>;
  /**
   * Tells the balancer how a connection or a request ended, so that it can eject the instance.
   *
   * @throws {ConsulError} `"bad-request"` for an unknown outcome.
   */
  report(outcome: Outcome): void;
}

/** The options of `pickEndpoint` and `watchEndpoint`. */
export interface EndpointOptions {
  /** Makes `pickEndpoint` reject with the signal's reason, and ends `watchEndpoint`. */
  readonly signal?: AbortSignal | undefined;
}

/** A server of Node, `Bun.serve` or `Deno.serve`, or an app of Fastify, Express or NestJS. */
export type HttpServer =
  | { address(): unknown; close(): unknown }
  | { readonly port: number | undefined; stop(): unknown }
  | { readonly addr: unknown; shutdown(): unknown }
  | { readonly server: unknown; close(): unknown }
  | { getHttpServer(): unknown }
  | { (...given: never[]): unknown; listen(): unknown };

/** Without `address` and `port`, those on which the server listens are registered. */
export interface ServerRegistrationOptions extends RegistrationOptions {
  /** False turns off `handleSignals` for the whole client. Default: the client's option stays. */
  readonly handleSignals?: boolean;
}

/** The names in the verified certificate of a calling service. */
export interface Peer {
  /** The name of the calling service. */
  readonly service: string;
  /** The datacenter of the calling service. */
  readonly datacenter: string;
}

/** The second argument of a {@link Handler}. */
export interface HandlerContext {
  /** The service that has sent the request. */
  readonly peer: Peer;
}

/** Handles an authorized request. If it throws, the caller gets 500 and `onError` the error. */
export type Handler = (request: Request, context: HandlerContext) => Response | Promise<Response>;

/** The options of `serve`. Without `port`, the server listens on a free port. */
export interface ServeOptions extends Omit<RegistrationOptions, "name"> {
  /** The IP address to listen on. Default: `address`, or else 0.0.0.0. */
  readonly bind?: string;
  /** A longer request gets the status 413. Default: 16 MiB. */
  readonly bodyBytesMax?: number;
}

/** A running server of `serve`. */
export interface Server {
  /** The ID of the registered instance. */
  readonly id: string;
  /** The port on which the server listens. */
  readonly port: number;
  /** Deregisters the instance, and shuts the server down gracefully. The client stays open. */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * The client of an application, of an embedded agent and of a plugin. It calls Consul's HTTP API,
 * calls services by name, and registers HTTP servers.
 */
export interface Client extends BasicClient {
  /**
   * Sends a request to a healthy instance of the service that the URL's host names.
   *
   * If the connection breaks, an idempotent request whose body is not a stream is retried, by
   * default up to 3 times. As with the global `fetch`, an error status is a normal response.
   * To call another datacenter, create a client with the option `datacenter`.
   *
   * @throws {ConsulError} `"unknown-service"` if the service is not registered, `"no-instance"` if
   *   no instance is healthy, `"permission-denied"` if the token may not read it, `"unavailable"`
   *   if the agent or the last attempt failed, and `"bad-request"` for a URL with a port or
   *   credentials, or for `init.datacenter`.
   * @throws {TypeError} For a request or a redirect that the global `fetch` refuses, too.
   * @example
   * const response = await consul.fetch("http://orders/orders/7", { requestTimeout: "2s" });
   * if (response.ok) console.log(await response.json());
   */
  readonly fetch: ((input: string | URL | Request, init?: FetchInit) => Promise<Response>) &
    Pick<typeof fetch, keyof typeof fetch>;

  /**
   * Picks an instance as `fetch` would, for a program that makes its own connections.
   *
   * @throws {ConsulError} As `fetch` does, and `"bad-request"` if the service needs mutual TLS.
   * @example
   * const { address, port } = await consul.pickEndpoint("redis");
   */
  pickEndpoint(service: string, options?: EndpointOptions): Promise<ServiceEndpoint>;

  /**
   * Yields one instance, and another whenever the program should reconnect. While there is none, it
   * calls `onError` and waits.
   *
   * @throws {ConsulError} `"bad-request"`, `"permission-denied"` or `"closed"`, as `pickEndpoint`
   *   does.
   * @example
   * for await (const { host } of consul.watchEndpoint("redis")) console.log(host);
   */
  watchEndpoint(service: string, options?: EndpointOptions): Watch<ServiceEndpoint>;

  /**
   * Returns a value that follows a key, and that keeps its last valid state. It waits for an agent.
   *
   * If `key` ends with "/", the schema gets an object with the keys below it, and for a missing key
   * `undefined`. A value that is valid JSON is parsed, unless its field takes a string and not that
   * JSON; every other value is text. After the start, an outage, a denial or an invalid value goes
   * to `onError`, and the updates resume by themselves.
   *
   * @throws {ConsulError} `"bad-request"` if the schema rejects the first value, and
   *   `"permission-denied"` if the token may not read all of it.
   * @example
   * import { z } from "zod";
   *
   * const schema = z.object({ items: z.int().default(20) });
   * const limits = await consul.liveConfig("shop/limits/", schema);
   * console.log(limits.value.items);
   */
  liveConfig<Config>(
    key: string,
    schema: StandardSchema<Config>,
    options?: LiveConfigOptions<Config>,
  ): Promise<LiveConfig<Config>>;

  /** Registers an instance without a server, as {@link BasicClient.register} describes. */
  register(options: RegistrationOptions): Promise<Registration>;

  /**
   * Registers a server, and makes it part of the graceful shutdown.
   *
   * @throws {ConsulError} `"bad-request"` if the server does not listen on a TCP port, and
   *   `"closed"` if it is already closing.
   * @example
   * import { createServer } from "node:http";
   *
   * const server = createServer((_request, response) => response.end("hello")).listen(8080);
   * await consul.register(server, { name: "web" });
   */
  register(server: HttpServer, options: ServerRegistrationOptions): Promise<Registration>;

  /**
   * Serves HTTP over mutual TLS as the service that the client's option `as` names, and registers
   * the instance. The handler gets only the requests that intentions allow. Experimental.
   *
   * @throws {ConsulError} `"bad-request"` if the client has no `as`, `"permission-denied"` if the
   *   agent denies the certificate or the registration, `"unavailable"` if no agent answers or the
   *   port cannot be bound, `"closed"` if the client is closed meanwhile, and `"not-supported"`
   *   except on Node, Bun and Deno.
   * @example
   * import { createClient } from "proconsul/client";
   *
   * const orders = createClient({ as: "orders" });
   * await orders.serve((_request, { peer }) => new Response(`Hello, ${peer.service}`));
   */
  serve(handler: Handler, options?: ServeOptions): Promise<Server>;

  /**
   * Returns an agent for axios, got, ws and `node:http` that treats each host as a service name. A
   * request fails with `"bad-request"` if it has its own TLS options, or if its route changes the
   * path or the headers.
   *
   * @throws {ConsulError} `"not-supported"` except on Node, Bun and Deno.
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
   * @throws {ConsulError} `"bad-request"` if `agent` is not a dispatcher of undici 7 or later, and
   *   `"not-supported"` except on Node, Bun and Deno.
   */
  dispatcher<Dispatcher extends { readonly compose: unknown }>(agent: Dispatcher): Dispatcher;

  /**
   * Takes the module `@grpc/grpc-js`, and lets its channels use targets like "consul:///web". It
   * does not support mutual TLS.
   *
   * @throws {ConsulError} `"bad-request"` if `grpc` is not that module in version 1.14 or later,
   *   and `"not-supported"` except on Node, Bun and Deno.
   */
  registerGrpcResolver(grpc: { readonly experimental: object }): void;

  /** Starts `close()`, and does not wait for it. */
  [Symbol.dispose](): void;
}
