/** The end of a repair's way: the agent that owns the service or the check. */
import type { AclApi } from "../../api/acl.ts";
import type { LocalApi } from "../../api/local.ts";
import { checkPermission, nodePermission, permitFor, servicePermission } from "../../api/local-access.ts";
import { ownRequest, type Repair, type Repaired } from "../../api/repair.ts";
import { foldedKey } from "../../catalog/table.ts";
import type { AgentConfig } from "../../config/config.ts";
import { isBlocked, mayWrite } from "../../config/http-access.ts";
import { goQuote } from "../../go/text.ts";
import type { Logger } from "../../ports/mod.ts";
import { AgentError, unreachable } from "../../types/errors.ts";
import { keepFront } from "../checks/output.ts";

export interface Owner {
  /** The role knows no default token, so other agents cannot act with that of this one. */
  readonly role: { readonly acl: AclApi };
  readonly local: LocalApi;
  readonly config: () => AgentConfig;
  readonly logger: Logger;
}

/** Other agents get this many bytes of a run's output, so that the answer fits into a call. */
const outputBytesMax = 16 * 1024;

/** Carries out a repair that another agent has passed on, unless the configuration forbids it. */
export async function repairForOthers(owner: Owner, repair: Repair, token: string): Promise<Repaired> {
  const { method, path } = ownRequest(repair);
  const refusal = refusalOf(owner.config(), repair);
  if (refusal !== undefined)
    throw new AgentError("permission-denied", { message: `The agent ${goQuote(owner.config().nodeName)} refuses: ${refusal}.` });
  const { at, runs } = await repairHere(owner, repair, token);
  if (method !== "GET")
    owner.logger.log("info", "Carried out a request of another agent", { url: path, via: repair.via?.join(",") });
  if (runs === undefined) return { at };
  return { at, runs: runs.output === undefined ? runs : { ...runs, output: keepFront(runs.output, outputBytesMax) } };
}

function refusalOf(config: AgentConfig, repair: Repair): string | undefined {
  const { method, path } = ownRequest(repair);
  const { node, via = [] } = repair;
  // This agent may have taken over the address of a member that the caller still holds to be alive.
  if (foldedKey(node) !== foldedKey(config.nodeName)) return `the request is meant for ${goQuote(node)}`;
  if (config.disableRemoteRepair) return "disable_remote_repair is set, so only its own HTTP API can do this";
  if (isBlocked(config, path)) return `its block_endpoints cover ${path}`;
  const stranger = (via.length > 0 ? via : ["an unknown address"]).find((address) => !mayWrite(config, method, address));
  return stranger === undefined ? undefined : `its allow_write_http_from does not include ${stranger}`;
}

/** Demands of the token what the same request demands at the HTTP API of this agent. */
export async function repairHere({ role: { acl }, local, config }: Owner, repair: Repair, token: string): Promise<Repaired> {
  const { kind, id, enable = false, reason = "" } = repair;
  const caller = await acl.resolve(token);
  const holder = { acl, local, config: config() };
  switch (kind) {
    case "check/runs":
      acl.demand(caller, checkPermission(holder, "read", id));
      return { at: "agent", runs: local.checkRuns(id) };
    case "check/run":
      acl.demand(caller, checkPermission(holder, "write", id));
      return { at: "agent", runs: await local.runCheck(id) };
    case "maintenance":
      acl.demand(caller, nodePermission(holder, "write"));
      await local.setNodeMaintenance(enable, reason, token);
      return { at: "agent" };
    case "service/maintenance":
    case "service/deregister": {
      if (!local.services.has(id) && id === "consul" && config().server) throw serversOwn();
      const permit = permitFor(holder, caller, () => [servicePermission(holder, "write", id)]);
      await (kind === "service/deregister"
        ? local.deregisterService(id, permit)
        : local.setServiceMaintenance(id, enable, reason, token, permit));
      return { at: "agent" };
    }
    default:
      return unreachable(kind);
  }
}

function serversOwn(): AgentError {
  const message = 'The service "consul" stands for the server itself. Put the node into maintenance, or let the server leave.';
  return new AgentError("bad-request", { message });
}
