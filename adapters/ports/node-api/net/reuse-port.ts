/**
 * SO_REUSEPORT for the UDP sockets of Deno, whose node:dgram offers only SO_REUSEADDR. On Linux,
 * the first option shares a port with sockets of the same user. The second shares it with every
 * user, who can then receive the agent's packets and answer them.
 */
import { equalBytes } from "../../../../core/base/bytes.ts";
import { parseIp } from "../../../../core/formats/go/ip.ts";
import type { Address } from "../../../../core/ports/net.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { cLibrary } from "../system/c-library.ts";
import type { CLibrary } from "../system/c-signatures.ts";
import { isGranted } from "../system/permissions.ts";

const os = lazyBuiltin<typeof import("node:os")>("node:os");
const util = lazyBuiltin<typeof import("node:util")>("node:util");

/** The values of these names on Linux. */
const inetFamily = 2;
const inet6Family = 10;
const datagramSocket = 2;
const socketLevel = 1;
const socketType = 3;
const reusePort = 15;
/** The most descriptors that Linux gives a process by default. */
const descriptorsMax = 2 ** 20;

/**
 * The C library, if it is needed for SO_REUSEPORT and can be called. Without it, node:dgram either
 * has the option `reusePort`, or ignores it, and the port then belongs to one socket alone.
 */
export function libraryForReusePort(): CLibrary | undefined {
  const hasOption = !("Deno" in globalThis);
  if (hasOption || !isGranted({ name: "ffi" }) || !isGranted({ name: "net" })) return undefined;
  try {
    return cLibrary();
  } catch {
    return undefined;
  }
}

/**
 * Binds a socket anew, to `at` and with SO_REUSEPORT. The runtimes create and bind a socket in one
 * step, and Deno takes no descriptor from outside. But Linux releases a port that it has chosen
 * itself when the socket is disconnected. So the runtime must have bound the socket to all
 * addresses and port 0, and `chosenPort` is the result. Throws an error with the system's `code`.
 */
export function rebindWithReusePort(library: CLibrary, chosenPort: number, at: Address): void {
  const check = (result: number): void => {
    if (result !== -1) return;
    const code = util().getSystemErrorName(-library.errno());
    throw Object.assign(new Error(code), { code });
  };
  const family = at.host.includes(":") ? inet6Family : inetFamily;
  const descriptor = descriptorOf(library, socketAddress(family, { host: "::", port: chosenPort }));
  const unspecified = new Uint8Array(16);
  check(library.connect(descriptor, unspecified, unspecified.length));
  check(library.setsockopt(descriptor, socketLevel, reusePort, Int32Array.of(1), 4));
  const address = socketAddress(family, at);
  check(library.bind(descriptor, address, address.length));
}

/** Returns this process's UDP socket that is bound to `address`, or -1. node:dgram hides it. */
function descriptorOf(library: CLibrary, address: Uint8Array): number {
  const found = new Uint8Array(address.length);
  const type = new Int32Array(1);
  for (let descriptor = 0; descriptor < descriptorsMax; descriptor++) {
    if (library.getsockname(descriptor, found, Int32Array.of(found.length)) === -1 || !equalBytes(found, address)) continue;
    library.getsockopt(descriptor, socketLevel, socketType, type, Int32Array.of(4));
    if (type[0] === datagramSocket) return descriptor;
  }
  return -1;
}

/** A `sockaddr_in` or `sockaddr_in6`. Only the port and the IP address are in network order. */
function socketAddress(family: number, { host, port }: Address): Uint8Array {
  const [ip = "", zone] = host.split("%");
  const address = new Uint8Array(family === inet6Family ? 28 : 16);
  new Uint16Array(address.buffer)[0] = family;
  new DataView(address.buffer).setUint16(2, port);
  const bytes = parseIp(ip) ?? new Uint8Array(0);
  if (family === inetFamily) address.set(bytes.subarray(-4), 4);
  else address.set(bytes, 8);
  if (zone !== undefined)
    new Uint32Array(address.buffer)[6] =
      os()
        .networkInterfaces()
        [zone]?.find((one) => one.scopeid)?.scopeid ?? 0;
  return address;
}
