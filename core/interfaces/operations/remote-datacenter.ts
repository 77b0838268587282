/** The requests that go to another datacenter, and their token. */

import type { AgentConfig } from "../../config/config.ts";
import type { Caller } from "../../state/acl/acl.ts";
import { isUnknownTokenError } from "../../state/acl/denial.ts";
import { type Command, isPrimaryDatacenterCommand } from "../../state/catalog/model/commands.ts";
import type { WriteOptions } from "../api/store.ts";

/** An `AclApi`, or the resolver of a server, which takes a consistency. */
interface Resolving {
  resolve(secret: string, cancel: undefined, consistency: "stale"): Promise<Caller>;
  resolveNow(secret: string, consistency: "stale"): Caller | undefined;
}

/**
 * Returns "" for a local token, whose secret must not leave its datacenter (CVE-2020-13170). A
 * secret that is unknown here is passed on: it may be local there. Rejects if the token cannot be
 * checked.
 */
export async function tokenForRemote(resolver: Resolving, secret = ""): Promise<string> {
  if (secret === "") return "";
  try {
    const { grants } = resolver.resolveNow(secret, "stale") ?? (await resolver.resolve(secret, undefined, "stale"));
    return grants?.token.isLocal === true ? "" : secret;
  } catch (error) {
    if (isUnknownTokenError(error)) return secret;
    throw error;
  }
}

/** Redirects a global command from this datacenter to the primary datacenter. */
export function routeGlobalWrite(
  command: Command,
  options: WriteOptions,
  { acl, datacenter }: Pick<AgentConfig, "acl" | "datacenter">,
): WriteOptions {
  const isForHere = !options.datacenter || options.datacenter === datacenter;
  return isForHere && isPrimaryDatacenterCommand(command) ? { ...options, datacenter: acl.primaryDatacenter } : options;
}
