/** An `http.Agent` that sends each request to an instance of the service that its host names. */
import { errorMonitor } from "node:events";
import type { Agent, ClientRequest } from "node:http";
import type { Duplex } from "node:stream";
import { checkServerIdentity, type ConnectionOptions } from "node:tls";
import { Agent as AgentBase, type AgentConnectOpts } from "agent-base";
import { ConsulError } from "../errors.ts";
import { type Call, startCall } from "../fetch/call.ts";
import type { PickContext } from "../fetch/picker.ts";
import type { Destination } from "../fetch/sending.ts";
import { serviceUrlOf } from "../fetch/service-url.ts";
import { createSocketAgent } from "../node-http/socket-agent.ts";

/** Shorter than the keep-alive timeouts of servers, so that no request races with a close. */
const idleTimeout = 1000;
/** Such as ECONNRESET, or a code of the parser. Clients cancel with errors of their own. */
const networkErrorCode = /^E[A-Z]+$|^HPE_/;

type Connect = (destination: Destination) => Promise<Duplex>;

export class ServiceAgent extends AgentBase {
  readonly #context: PickContext;
  readonly #connect: Connect;
  /**
   * Each connection has an agent of its own. One agent for all would connect by itself, and fail
   * the request where another instance could take it.
   */
  readonly #idle = new Map<Duplex, { readonly key: string; readonly agent: Agent }>();

  constructor(context: PickContext, connect: Connect) {
    super({ keepAlive: true });
    this.#context = context;
    this.#connect = connect;
  }

  async connect(request: ClientRequest, options: AgentConnectOpts): Promise<Agent> {
    const { secureEndpoint, host, port } = options;
    const { ca, cert, pfx, checkServerIdentity: check = checkServerIdentity } = options as ConnectionOptions;
    if (ca || cert || pfx || check !== checkServerIdentity)
      throw new ConsulError("invalid", 'A request by service name takes no TLS options. Give createClient the option "tls"');
    const url = serviceUrlOf(`${secureEndpoint ? "https" : "http"}://${host}:${port}`, request.path);
    const headers = Object.entries(request.getHeaders()).map(([name, value]): [string, string] => [name, `${value}`]);
    const call = await startCall(this.#context, { url, method: request.method, headers });
    const agent = await call.attempt((destination) => this.#agentFor(destination));
    reportEnd(request, call);
    return agent;
  }

  override destroy(): void {
    for (const socket of this.#idle.keys()) socket.destroy();
  }

  async #agentFor(destination: Destination): Promise<Agent> {
    const { service, security, endpoint } = destination;
    // A connection proves only the name for which it was verified.
    const key = `${security} ${service} ${endpoint.datacenter} ${endpoint.host}`;
    for (const [socket, idle] of this.#idle) {
      if (idle.key !== key || !socket.writable) continue;
      this.#idle.delete(socket);
      return idle.agent;
    }
    const socket = await this.#connect(destination);
    const expiry = setTimeout(() => this.#idle.has(socket) && socket.destroy(), idleTimeout).unref();
    socket.once("close", () => this.#idle.delete(socket));
    const agent = createSocketAgent(socket, () => {
      this.#idle.set(socket, { key, agent });
      expiry.refresh();
    });
    return agent;
  }
}

/** Node treats "response", "upgrade" and "error" differently if nobody listens. */
function reportEnd(request: ClientRequest, call: Call): void {
  if (request.destroyed) call.report("cancelled");
  request.prependOnceListener("response", (response) => {
    call.reportStatus(response.statusCode!);
    if (request.listenerCount("response") === 0) response.resume();
  });
  if (request.listenerCount("upgrade") > 0) request.once("upgrade", () => call.reportStatus(101));
  request.once(errorMonitor, ({ code }: { code?: string }) =>
    call.report(networkErrorCode.test(`${code}`) ? "reset" : "cancelled"),
  );
  request.once("close", () => call.report("cancelled"));
}
