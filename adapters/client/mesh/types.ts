/** The types of `connect` and `serve`. */
import type { ClientOptions, RegistrationOptions } from "../client.ts";

/** The option that `connect` and `serve` share. */
export interface ConsulClientOption {
  /** The agent and the token, as for `createClient`. Default: those of the environment. */
  readonly consul?: ClientOptions | string | undefined;
}

/** The options of `connect`. */
export interface ConnectOptions extends ConsulClientOption {
  /** The name of this program's own service, whose certificate it presents. */
  readonly as: string;
  /** The datacenter of the called service. Default: that of the agent. */
  readonly datacenter?: string;
  /** Treats the name as that of a prepared query. Default: false. */
  readonly query?: boolean;
}

/** A service in the mesh that this program can call. */
export interface Upstream {
  /**
   * Sends a request to a healthy instance. The URL's host does not select the service, so a path is
   * enough. Redirects are not followed.
   *
   * @throws {ConsulError} `"no-instance"`, `"unavailable"` or `"permission-denied"`.
   * @throws {TypeError} If the global `fetch` would refuse the request, too.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
  /** Ends all requests and the renewal of the certificate, so that the process can end. */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The names in a verified certificate. */
export interface Caller {
  /** The name of the calling service. */
  readonly service: string;
  /** The datacenter of the calling service. */
  readonly datacenter: string;
}

/** Handles an authorized request. If it throws, the caller gets 500 and `onError` the error. */
export type Handler = (request: Request, caller: Caller) => Response | Promise<Response>;

/** The options of `serve`. Without `port`, the server listens on a free port. */
export interface ServeOptions extends ConsulClientOption, Omit<RegistrationOptions, "name"> {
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
  /** Runs the graceful shutdown, as SIGINT and SIGTERM do. */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
