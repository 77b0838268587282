/** An `http.Agent` that sends each request to an instance of the service that its host names. */
import { errorMonitor } from "node:events";
import type { Agent, ClientRequest } from "node:http";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import { Agent as AgentBase, type AgentConnectOpts } from "agent-base";
import { ConsulError } from "../errors.ts";
import { type Call, startCall } from "../fetch/call.ts";
import type { PickContext } from "../fetch/picker.ts";
import type { Destination } from "../fetch/sending.ts";
import { serviceUrlOf } from "../fetch/service-url.ts";
import type { Http1Connection } from "../node-http/http1.ts";
import { createPassthroughSocket, type RequestHead } from "./passthrough-socket.ts";

/** Such as ECONNRESET, or a code of the parser. Clients cancel with errors of their own. */
const networkErrorCode = /^E[A-Z]+$|^HPE_/;

interface Connections {
  acquireHttp1(destination: Destination): Promise<Http1Connection>;
  closeIdle(): void;
}

export class ServiceAgent extends AgentBase {
  readonly #context: PickContext;
  readonly #connections: Connections;

  constructor(context: PickContext, connections: Connections) {
    super({ keepAlive: true });
    this.#context = context;
    this.#connections = connections;
  }

  /**
   * Each connection has an agent of its own. One agent for all would connect by itself, and fail
   * the request where another instance could take it.
   */
  async connect(request: ClientRequest, options: AgentConnectOpts): Promise<Agent> {
    const headers = Object.entries(request.getHeaders()).map(([name, value]): [string, string] => [name, `${value}`]);
    const { call, connection } = await this.#start({ method: request.method, path: request.path, headers }, options);
    reportEnd(request, call, connection);
    return connection.agent;
  }

  /** Only msw and nock call this, instead of `connect`, for a request that they let through. */
  override createConnection(options?: AgentConnectOpts): Duplex {
    const secureEndpoint = this.isSecureEndpoint(options);
    return createPassthroughSocket((head) => this.#start(head, { ...options, secureEndpoint } as AgentConnectOpts));
  }

  override destroy(): void {
    this.#connections.closeIdle();
  }

  async #start({ method, path, headers }: RequestHead, options: AgentConnectOpts) {
    const { secureEndpoint, host, port } = options;
    const { ca, cert, pfx, checkServerIdentity: check = checkServerIdentity } = options as ConnectionOptions;
    const hasTlsOptions = ca || cert || pfx || check !== checkServerIdentity;
    if (hasTlsOptions) {
      throw new ConsulError("bad-request", 'A request by service name takes no TLS options. Give createClient the option "tls"');
    }

    const scheme = secureEndpoint ? "https" : "http";
    const url = serviceUrlOf(`${scheme}://${host}:${port}`, path);
    const call = await startCall(this.#context, { url, method, headers });
    const connection = await call.attempt((destination) => this.#connections.acquireHttp1(destination));
    connection.socket.ref();
    return { call, connection };
  }
}

/** Node treats "response", "upgrade" and "error" differently if nobody listens. */
function reportEnd(request: ClientRequest, call: Call, connection: Http1Connection): void {
  if (request.destroyed) call.report("cancelled");
  request.prependOnceListener("response", (response) => {
    connection.updateExpiry(response);
    call.reportStatus(response.statusCode!);
    if (request.listenerCount("response") === 0) response.resume();
  });

  if (request.listenerCount("upgrade") > 0) request.once("upgrade", () => call.reportStatus(101));
  request.once(errorMonitor, ({ code }: { code?: string }) => {
    const isNetworkError = networkErrorCode.test(`${code}`);
    call.report(isNetworkError ? "reset" : "cancelled");
  });

  request.once("close", () => call.report("cancelled"));
}
