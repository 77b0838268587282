/**
 * Ports that no other process takes. They come from this process's own range (port-range.ts), below
 * the ports that the system assigns to connections.
 */
import { createSocket } from "node:dgram";
import { createServer } from "node:net";
import { claimPortRange, ownPortRange, type PortRange } from "./port-range.ts";

let ground: PortRange | undefined;
let nextPort = 0;

/**
 * Finds ports that are free for TCP and UDP on 127.0.0.1. Each port is given out only once, so that
 * a server that is down for a while finds its own port free.
 */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  while (found.length < count) {
    if (ground === undefined || nextPort === ground.portEnd) {
      const next = ground === undefined ? await ownPortRange() : await claimPortRange();
      // Another call may have claimed it meanwhile.
      if (next !== ground) nextPort = next.portFirst;
      ground = next;
      continue;
    }
    const port = nextPort++;
    if ((await tcpFree(port)) && (await udpFree(port))) found.push(port);
  }
  return found;
}

function tcpFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

function udpFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4");
    socket.once("error", () => resolve(false));
    socket.bind(port, "127.0.0.1", () => socket.close(() => resolve(true)));
  });
}
