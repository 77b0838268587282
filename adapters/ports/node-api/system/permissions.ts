/**
 * Deno's permissions (docs/guides/embedding.md). Node and Bun grant everything.
 *
 * Code that can do without something asks `isGranted` first. Catching the refusal is not enough,
 * because at a terminal Deno stops the program to ask its user.
 */

import { AgentError } from "../../../../core/base/errors/errors.ts";
import { type Address, formatAddress } from "../../../../core/ports/net.ts";
import { lazyBuiltin } from "./builtin.ts";

const fs = lazyBuiltin<typeof import("node:fs")>("node:fs");

type Permission =
  | { readonly name: "read" | "write"; readonly path: string }
  | { readonly name: "env"; readonly variable?: string }
  | { readonly name: "net"; readonly host?: string }
  | { readonly name: "sys"; readonly kind: string }
  | { readonly name: "run" | "ffi" };

/** The part of Deno's own API that is used here. No installed package declares it. */
type Permissions = Record<"querySync" | "requestSync", (permission: Permission) => { readonly state: string }>;

const permissions = (globalThis as { readonly Deno?: { readonly permissions: Permissions } }).Deno?.permissions;

/** Never prompts the user. */
export function isGranted(permission: Permission): boolean {
  return permissions === undefined || permissions.querySync(permission).state === "granted";
}

/** Prompts the user, if Deno is allowed to. */
export function requestPermission(permission: Permission): boolean {
  return permissions === undefined || permissions.requestSync(permission).state === "granted";
}

/** Checked once, because every datagram passes through here. */
const hasWholeNetwork = isGranted({ name: "net" });

/**
 * Throws `permission-denied` unless this process may use the address. Deno's node:net and
 * node:dgram throw their own permission error in a later turn, where it exits the process.
 */
export function requireNetPermission(address: Address): void {
  if (hasWholeNetwork || requestPermission({ name: "net", host: formatAddress(address) })) return;
  throw new AgentError("permission-denied", {
    message: `Requires net access to "${formatAddress(address)}", run again with the --allow-net flag`,
  });
}

/** `process.env`, in which a variable that this process may not read is unset. */
export function grantedEnvironment(): Readonly<Record<string, string | undefined>> {
  if (isGranted({ name: "env" })) return process.env;
  const get = (_: object, variable: string | symbol): string | undefined =>
    typeof variable === "string" && isGranted({ name: "env", variable }) ? process.env[variable] : undefined;
  return new Proxy({}, { get });
}

/**
 * The result of `read`, or undefined if the file is missing or may not be read. Deno opens /proc
 * and /sys only to a process that has all permissions.
 */
export function ifReadable<Result>(path: string, read: (path: string) => Result): Result | undefined {
  try {
    return isGranted({ name: "read", path }) ? read(path) : undefined;
  } catch {
    return undefined;
  }
}

/** The text of a file that the caller can do without. */
export function readOptionalText(path: string): string | undefined {
  return ifReadable(path, () => fs().readFileSync(path, "utf8"));
}
