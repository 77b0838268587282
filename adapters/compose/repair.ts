/** Repairs as an embedding application asks for them: `agent.on("web-3").runCheck("disk")`. */
import type { CheckRunReport } from "../../core/api/local.ts";
import type { Repair, RepairApi, RepairResult } from "../../core/api/repair.ts";
import type { WriteOptions } from "../../core/api/store.ts";
import { parseArgument, parseOptions } from "../../core/config/arguments.ts";
import { AgentError } from "../../core/types/errors.ts";
import { boolean, defined, nonEmpty, type Rules, string } from "../../core/values/rules.ts";

/** By default the agent's own datacenter, and its default token. */
export type Where = Pick<WriteOptions, "datacenter" | "token">;
export const whereRules: Rules<Where> = { datacenter: string, token: string };

/** An agent anywhere in the cluster. Each method rejects as {@link RepairApi.carryOut} does. */
export interface NodeHandle {
  /** Says since when a check has had its status, how often it has failed, and when it runs next. */
  checkRuns(checkId: string): Promise<CheckRunReport>;
  /** Runs a check now, and resolves with its result. */
  runCheck(checkId: string): Promise<CheckRunReport>;
  /** Begins or ends the maintenance of one service or, without `serviceId`, of the whole node. */
  setMaintenance(enable: boolean, options?: { readonly serviceId?: string; readonly reason?: string }): Promise<void>;
  /** Resolves with the place from which the service was removed. */
  deregisterService(serviceId: string): Promise<RepairResult["at"]>;
}

export function createNodeRepairHandle(repair: RepairApi | undefined, node: string, given?: Where): NodeHandle {
  if (repair === undefined) throw new AgentError("not-supported", { message: 'agent.on needs the plugin "repair"' });
  parseArgument(nonEmpty, node, "node");
  const where = parseOptions(whereRules, given, "on");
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
