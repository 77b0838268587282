/** The types of `connect` and `serve`. */
import type { ClientOptions, RegistrationOptions } from "../client.ts";

export interface ConsulClientOption {
  /** The agent and the token, as for `createClient`. */
  readonly consul?: ClientOptions | string | undefined;
}

export interface ConnectOptions extends ConsulClientOption {
  /** The service that this program is. */
  readonly as: string;
  /** Default: that of the agent. */
  readonly datacenter?: string;
  /** The name is that of a prepared query. */
  readonly query?: boolean;
}

export interface Upstream {
  /**
   * Sends a request to a healthy instance, whatever host the URL names; a path is enough. Follows
   * no redirect. Rejects with "no-instance", "unavailable", "refused", or the signal's reason.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
  /** Ends all requests and the renewal of the certificate, so that the process can end. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The names in a verified certificate. */
export interface Caller {
  readonly service: string;
  readonly datacenter: string;
}

export type Handler = (request: Request, caller: Caller) => Response | Promise<Response>;

/** Without `port`, a free one is taken. */
export interface ServeOptions extends ConsulClientOption, Omit<RegistrationOptions, "name"> {
  /** The IP address to listen on. Default: `address`, or else 0.0.0.0. */
  readonly bind?: string;
  /** A longer request gets the status 413. Default: 16 MiB. */
  readonly bodyBytesMax?: number;
}

export interface Server {
  /** Of the registration. */
  readonly id: string;
  readonly port: number;
  /** Runs the graceful shutdown, as SIGINT and SIGTERM do. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
