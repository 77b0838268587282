/** Sends requests of `node:http` on a given socket, through the documented methods of `Agent`. */
import { Agent } from "node:http";
import type { Duplex } from "node:stream";

/** The agent takes one request at a time, and calls `onIdle` when it can take the next. */
export function createSocketAgent(socket: Duplex, onIdle: () => void): Agent {
  // Without `proxyEnv`, Deno would add the credentials of HTTP_PROXY to each request.
  const agent = new Agent({ keepAlive: true, proxyEnv: {} });
  agent.getName = () => "socket";
  agent.createConnection = () => {
    // msw and nock take the socket for a new one, and wait for this event.
    queueMicrotask(() => socket.emit("connect"));
    return socket;
  };

  agent.keepSocketAlive = () => {
    onIdle();
    return Agent.prototype.keepSocketAlive.call(agent, socket);
  };

  return agent;
}
