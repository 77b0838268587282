/** A role's operations for plugins and embedding programs. Each one checks its token. */
import { permissionsTo } from "../acl/operations.ts";
import { type Admitter, admit } from "../api/admit.ts";
import type { Role } from "./role.ts";

type Operations = Pick<Role, "autopilot" | "snapshots" | "keyring">;

export function authorizedOperations(agent: Admitter, { autopilot, snapshots, keyring }: Operations): Operations {
  const { inspect, operate, archive, useKeyring } = permissionsTo;
  return {
    autopilot: {
      configuration: async (where) => autopilot.configuration(await admit(agent, where, inspect)),
      configure: async (settings, where) => autopilot.configure(settings, await admit(agent, where, operate)),
      health: async (where = {}) => autopilot.health(await admit(agent, where, inspect)),
    },
    snapshots: snapshots && {
      save: async (where) => snapshots.save(await admit(agent, where, archive)),
      restore: async (file, where = {}) => snapshots.restore(file, await admit(agent, where, archive)),
    },
    // These act in this datacenter, so `admit` gets the token alone, whatever else the caller gave.
    keyring: keyring && {
      run: async ({ token = "", ...request }) =>
        keyring.run({ ...request, ...(await admit(agent, { token }, useKeyring(request.operation))) }),
    },
  };
}
