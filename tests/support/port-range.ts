/**
 * Resources that belong to one test process, so that several can run at once: a range of ports on
 * 127.0.0.1, and a loopback network 127.N.0.0/16. A listener on the first port of the range
 * reserves them. The system closes it when the process ends, for whatever reason.
 *
 *   14000 ├─ hold ─┬───── ports ─────┤├─ hold ─┬───── ports ─────┤ … 31000        below the ports that the system assigns itself
 *          process A, 127.20.0.0/16     process B, 127.21.0.0/16
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:net";

const portsEach = 170;
const plots = 100;
const networkFirst = 20;
const portFirst = outsideEphemeral(14_000);

/**
 * The first port of all ranges. It is `usual`, unless this Linux assigns ports from there to
 * outgoing connections: one of them could take a port that a server has left for a moment. Then the
 * ranges begin above the system's ports, or end below them.
 */
function outsideEphemeral(usual: number): number {
  const span = plots * portsEach;
  const [low, high] = ephemeralRange();
  const isFree = (first: number): boolean => first >= 1024 && first + span <= 65_536 && (first > high || first + span <= low);
  return [usual, high + 1, low - span].find(isFree) ?? usual;
}

function ephemeralRange(): readonly [low: number, high: number] {
  try {
    const [low, high] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8").trim().split(/\s+/).map(Number);
    return [low as number, high as number];
  } catch {
    // Not Linux. Other systems use 49152 to 65535.
    return [49_152, 65_535];
  }
}

export interface PortRange {
  /** A number from 0 to 99 that no other running process has. */
  readonly number: number;
  /** For example "127.20": all addresses that begin with it belong to this process. */
  readonly network: string;
  readonly portFirst: number;
  /** The port after the last one. */
  readonly portEnd: number;
}

/** Reserves further resources at each call, until there are none left. */
export async function claimPortRange(): Promise<PortRange> {
  for (let tried = 0; tried < plots; tried++) {
    const number = (process.pid + tried) % plots;
    const hold = portFirst + number * portsEach;
    if (!(await claimed(hold))) continue;
    return { number, network: `127.${networkFirst + number}`, portFirst: hold + 1, portEnd: hold + portsEach };
  }
  throw new Error(`all ${plots} ranges of test ports are taken`);
}

function claimed(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(false));
    // The listener must not keep the process running.
    server.listen(port, "127.0.0.1", () => resolve(true)).unref();
  });
}

let first: Promise<PortRange> | undefined;

/** The resources of this process, the same at each call. */
export function ownPortRange(): Promise<PortRange> {
  first ??= claimPortRange();
  return first;
}
