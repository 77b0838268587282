/** Lets an embedding application operate on other agents: `node("web-3").runCheck("disk")`. */

import { boolean, defined, nonEmpty, type Rules, string } from "../../../core/base/argument-rules.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import { parseArgument, parseOptions } from "../../../core/config/arguments.ts";
import type { CheckRunReport } from "../../../core/interfaces/api/local.ts";
import type { Repair, RepairApi, RepairResult } from "../../../core/interfaces/api/repair.ts";
import type { WriteOptions } from "../../../core/interfaces/api/store.ts";

/** The datacenter and ACL token of a request. Default: the agent's datacenter and default token. */
export type Where = Pick<WriteOptions, "datacenter" | "token">;
export const whereRules: Rules<Where> = { datacenter: string, token: string };

/**
 * A handle to an agent anywhere in the cluster. Its methods reject with an `AgentError` that has
 * one of these codes:
 *
 * - `"not-found"`: the node, service or check does not exist.
 * - `"permission-denied"`: that agent refuses the request.
 * - `"not-supported"`: that agent runs HashiCorp's Consul.
 * - `"rejected"`: that agent is not alive.
 * - `"timeout"`: that agent does not respond.
 */
export interface NodeHandle {
  /** Returns a check's status, when it last changed, its consecutive failures and its next run. */
  checkRuns(checkId: string): Promise<CheckRunReport>;
  /**
   * Runs a check now, and resolves with its result.
   *
   * @throws {AgentError} With the code `"bad-request"` if there is nothing to run, as in a TTL
   *   check.
   */
  runCheck(checkId: string): Promise<CheckRunReport>;
  /**
   * Enables or disables maintenance mode for a service or, without `serviceId`, for the whole node.
   * An explicit `serviceId: undefined` is rejected. `reason` defaults to "".
   */
  setMaintenance(enable: boolean, options?: { readonly serviceId?: string; readonly reason?: string }): Promise<void>;
  /**
   * Deregisters a service.
   *
   * @returns "agent" if the node's agent removed it, or "catalog" if no live agent had it and it
   *   was removed from the catalog directly.
   */
  deregisterService(serviceId: string): Promise<RepairResult["at"]>;
}

export function createNodeRepairHandle(repair: RepairApi | undefined, node: string, given?: Where): NodeHandle {
  if (repair === undefined) throw new AgentError("not-supported", { message: 'node() needs the feature "repair"' });
  parseArgument(nonEmpty, node, "node");
  const where = parseOptions(whereRules, given, "node");
  const carryOut = (kind: Repair["kind"], id: string) =>
    repair.carryOut({ kind, node, id: parseArgument(nonEmpty, id, "id") }, where);
  const runsOf = async (kind: Repair["kind"], id: string): Promise<CheckRunReport> => {
    const { runs } = await carryOut(kind, id);
    if (runs === undefined) throw new AgentError("rejected", { message: `The response from ${node} contains no check result` });
    return runs;
  };
  return {
    checkRuns: (id) => runsOf("check/runs", id),
    runCheck: (id) => runsOf("check/run", id),
    async setMaintenance(enable, options = {}) {
      parseArgument(boolean, enable, "enable");
      // A misspelt or undefined `serviceId` would take the whole node out of service.
      const rules: Rules<typeof options> = { serviceId: defined(nonEmpty), reason: string };
      const { serviceId, reason = "" } = parseOptions(rules, options, "setMaintenance");
      const kind = serviceId === undefined ? "maintenance" : "service/maintenance";
      await repair.carryOut({ kind, node, id: serviceId ?? "", enable, reason }, where);
    },
    deregisterService: async (id) => (await carryOut("service/deregister", id)).at,
  };
}
