/** The types of `proconsul/fetch`. */
import type { Duration } from "../../../core/values/rules.ts";
import type { Client, ClientOptions, Registration, RegistrationOptions, Watch } from "../client.ts";
import type { Outcome } from "./balancer.ts";

export type { AttemptEvent, EjectionEvent } from "./events.ts";
export type { Outcome };

export interface FetchClientOptions extends ClientOptions {
  /**
   * The service that this program is. With it, every call uses mutual TLS, except those of the
   * services in `plaintext`. Only on Node, Bun and Deno.
   */
  readonly as?: string;
  /** Services outside the mesh, which a client with `as` calls without TLS. */
  readonly plaintext?: readonly string[];
  /** For instances that speak HTTPS outside the mesh. Only on Node, Bun and Deno. */
  readonly tls?: InstanceTlsOptions;
  /** A watch ends when no call has used it for this long. Default: 10 s. */
  readonly idleTimeout?: Duration;
  /** The wait for the head of a response, unless its route says otherwise. Default: 15 s. */
  readonly requestTimeout?: Duration;
}

/** Certificates and keys are PEM text. */
export interface InstanceTlsOptions {
  /** Replaces the CAs that the machine trusts. */
  readonly ca?: string | readonly string[];
  /** With `key`, for instances that demand a client certificate. */
  readonly cert?: string;
  readonly key?: string;
  /** The name that certificates must have. Default: the instance's address, or its service. */
  readonly servername?: string;
}

export interface FetchInit extends RequestInit {
  /** The standard demands it with a stream. Both directions stream in any case. */
  readonly duplex?: "half";
  /** Replaces the client's `requestTimeout` and the route's `RequestTimeout`. */
  readonly requestTimeout?: Duration;
}

/** An instance that was picked for a connection. */
export interface ServiceEndpoint {
  /** The service to which the discovery chain has led. */
  readonly service: string;
  readonly address: string;
  readonly port: number;
  /** Address and port as a URL has them: "10.0.0.1:80", "[::1]:80". */
  readonly host: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Tells the balancer how a connection or a request ended, so that it can eject the instance. */
  report(outcome: Outcome): void;
}

export interface EndpointOptions {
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
  /** False sets the client's option of that name. */
  readonly signals?: boolean;
}

export interface FetchClient extends Client {
  /**
   * Sends a request to a healthy instance of the service that the URL's host names. Rejects with
   * "unknown-service", "no-instance", "refused", "unavailable", "invalid", the signal's reason, or
   * a `TypeError` for a request or a redirect that the global `fetch` refuses, too.
   */
  readonly fetch: (input: string | URL | Request, init?: FetchInit) => Promise<Response>;
  /** Picks an instance as `fetch` would, and rejects with the same errors. */
  pickEndpoint(service: string, options?: EndpointOptions): Promise<ServiceEndpoint>;
  /** Yields one instance, and another whenever the program should reconnect. */
  watchEndpoint(service: string, options?: EndpointOptions): Watch<ServiceEndpoint>;
  register(options: RegistrationOptions): Promise<Registration>;
  /** Registers a server, and makes it part of the graceful shutdown. */
  register(server: HttpServer, options: ServerRegistrationOptions): Promise<Registration>;
  /** Starts `close()`, and does not wait for it. */
  [Symbol.dispose](): void;
}
