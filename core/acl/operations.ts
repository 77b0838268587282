/**
 * The permissions for everything that a server does outside its store. The agent's API and the
 * server port both demand them.
 */
import type { Permission } from "./authorizer.ts";

const operatorWrite: Permission = { resource: "operator", action: "write" };
const keyringRead: Permission = { resource: "keyring", action: "read" };

export const permissionsTo = {
  /** Covers Raft, autopilot and join codes. */
  inspect: [{ resource: "operator", action: "read" }],
  operate: [operatorWrite],
  /** An archive holds the secrets of all tokens. */
  archive: [{ resource: "acl", action: "write" }],
  fire: (name: string): readonly Permission[] => [{ resource: "event", action: "write", name }],
  useKeyring: (operation: string): readonly Permission[] => [
    operation === "list" ? keyringRead : { resource: "keyring", action: "write" },
  ],
} as const;
