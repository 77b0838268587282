/**
 * Tells whether the process behind a registration lives. Each registration binds a UDP port on
 * loopback, which the system frees however the process ends, and keeps while it is busy or paused.
 * Processes that share a server's port also share their loopback interface. A PID would not do:
 * containers repeat and hide PIDs, and `bun --watch` keeps its PID.
 */
import type { Socket } from "node:dgram";
import { waitAtMost } from "./waiting.ts";

const loopback = "127.0.0.1";
/** The `node:dgram` of an edge runtime may be a stub that never calls back. */
const bindWaitMax = 1000;
const networkIdLength = 12;

interface DenoGlobal {
  readonly Deno?: { readonly permissions: { querySync(permission: object): { readonly state: string } } };
}

/** Deno would ask the user for a permission that it lacks. */
function isGranted(permission: object): boolean {
  const { Deno } = globalThis as DenoGlobal;
  return !Deno || Deno.permissions.querySync(permission).state === "granted";
}

/** Resolves to undefined if the port is taken, or if the runtime cannot bind one. */
export async function bindLoopbackPort(port: number): Promise<Socket | undefined> {
  let socket: Socket | undefined;
  const binding = new Promise<Socket | undefined>((resolve, reject) => {
    if (!isGranted({ name: "net", host: loopback })) return reject();
    socket = globalThis.process.getBuiltinModule("node:dgram").createSocket("udp4");
    // Without `exclusive`, the primary of node:cluster would own the port.
    socket.on("error", reject).bind({ address: loopback, port, exclusive: true }, () => resolve(socket?.unref()));
  });
  return waitAtMost(binding, bindWaitMax).catch(() => void socket?.close());
}

export async function isLoopbackPortFree(port: number): Promise<boolean> {
  const socket = await bindLoopbackPort(port);
  socket?.close();
  return socket !== undefined;
}

/** Differs between machines, and between containers with their own network. Empty if unknown. */
export function networkId(): string {
  try {
    if (!isGranted({ name: "sys" })) return "";
    const os = globalThis.process.getBuiltinModule("node:os");
    const addresses = Object.values(os.networkInterfaces()).flatMap((list) => list!.map(({ mac, address }) => mac + address));
    const hash = globalThis.process.getBuiltinModule("node:crypto").createHash("sha256");
    return hash.update(`${os.hostname()} ${addresses.sort()}`).digest("hex").slice(0, networkIdLength);
  } catch {
    return "";
  }
}
