/**
 * Requests that repair. They go to the agent that owns a node, since it would undo a change of the
 * catalog. A node without an agent is changed in the catalog.
 */
import { features, self } from "../base/agent.ts";
import { call, leadsAstray, request } from "../base/api.ts";
import { atHome, datacenter } from "../base/router.ts";
import type { Check, Instance, Node } from "./model.ts";

export type Target = Instance | Node;

const encode = encodeURIComponent;
const nodeOf = (target: Target): Node => (target.kind === "node" ? target : target.node);

/** The path of the node's agent. Undefined if it is out of reach: Consul passes nothing on. */
function ownerPath({ name, agent }: Node): string | undefined {
  // The name has to stay one segment of the path, or the request would reach another agent.
  if (agent !== "alive" || /^\.\.?$|\//.test(name)) return undefined;
  if (features.value.repair) return `agent/on/${encode(name)}`;
  return atHome.value && name === self.value?.Config.NodeName ? "agent" : undefined;
}

/** The leader keeps the service "consul", and no agent owns it. */
const isOwned = (target: Target): boolean => target.kind === "node" || target.record.ID !== "consul";

export function canMaintain(target: Target): boolean {
  return isOwned(target) && (nodeOf(target).agent === "none" || ownerPath(nodeOf(target)) !== undefined);
}

/** A live agent registers its node again, and only its own datacenter can forget a lost one. */
export function canRemove(target: Target): boolean {
  if (target.kind === "node") return target.agent === "none" || (target.agent === "lost" && atHome.value);
  return canMaintain(target) || (isOwned(target) && target.node.agent === "lost");
}

/** Undefined if no agent can be asked about the check. */
export function checkPath(verb: "run" | "runs", node: Node, { Type, CheckID }: Check): string | undefined {
  const idle = verb === "run" ? ["maintenance", "alias", "ttl"] : ["maintenance", "alias"];
  const owner = features.value.repair && Type && !idle.includes(Type) ? ownerPath(node) : undefined;
  return owner && `${owner}/check/${verb}/${encode(CheckID)}`;
}

const maintenanceId = (target: Target) =>
  target.kind === "node" ? "_node_maintenance" : `_service_maintenance:${target.record.ID}`;

export const inMaintenance = (target: Target): boolean => target.checks.some(({ CheckID }) => CheckID === maintenanceId(target));

const register = ({ record: { Node, Address } }: Node, fields: object, dc = datacenter.value) =>
  call("PUT", "catalog/register", { query: { dc }, body: { Node, Address, SkipNodeUpdate: true, ...fields } });
const deregister = (node: Node, fields = {}, dc = datacenter.value) =>
  call("PUT", "catalog/deregister", { query: { dc }, body: { Node: node.name, ...fields } });

export function setMaintenance(target: Target, enable: boolean, reason = ""): Promise<unknown> {
  const node = nodeOf(target);
  const ServiceID = target.kind === "node" ? "" : target.record.ID;
  if (node.agent !== "none") {
    const path = ServiceID === "" ? "maintenance" : `service/maintenance/${encode(ServiceID)}`;
    return call("PUT", `${ownerPath(node)}/${path}`, { query: { enable: String(enable), reason } });
  }
  const CheckID = maintenanceId(target);
  if (!enable) return deregister(node, { CheckID });
  return register(node, { Check: { CheckID, ServiceID, Name: "Maintenance Mode", Status: "critical", Notes: reason } });
}

export async function remove(target: Target): Promise<unknown> {
  if (target.kind === "node") {
    const dc = datacenter.value;
    const forceLeave = `agent/force-leave/${encode(target.name)}`;
    // The leader would register a failed member again.
    if (target.agent === "lost" && !leadsAstray(forceLeave)) await request("PUT", forceLeave, { query: { prune: true } });
    return deregister(target, {}, dc);
  }
  const owner = ownerPath(target.node);
  const { ID } = target.record;
  return owner ? call("PUT", `${owner}/service/deregister/${encode(ID)}`) : deregister(target.node, { ServiceID: ID });
}

/** An agent holds definitions that the catalog lacks, so its entries cannot be brought back. */
export const canRestore = (target: Target): boolean => nodeOf(target).agent === "none";

export const ownChecks = (target: Target) => target.checks.filter((check) => target.kind === "node" || check.ServiceID !== "");

export async function restore(target: Target, dc = datacenter.value): Promise<void> {
  if (target.kind === "instance")
    return void (await register(target.node, { Service: target.record, Checks: ownChecks(target) }, dc));
  const { Services: _, Meta, ...fields } = target.record;
  await register(target, { ...fields, NodeMeta: Meta, Checks: target.machineChecks }, dc);
  for (const instance of target.instances) await restore(instance, dc);
}
