/**
 * Decides when a registration changes nothing. Agents repeat their registrations, and a repetition
 * must move no index and wake nobody.
 */
import { sameData } from "../../types/same.ts";
import type { CheckRecord, NodeRecord, ServiceFields } from "./records.ts";

type NodeFields = Omit<NodeRecord, "createIndex" | "modifyIndex">;

export function sameNode(left: NodeFields, right: NodeFields): boolean {
  return (
    left.id === right.id &&
    left.node === right.node &&
    left.address === right.address &&
    left.datacenter === right.datacenter &&
    sameData(left.taggedAddresses, right.taggedAddresses) &&
    sameData(left.meta, right.meta) &&
    sameData(left.locality, right.locality)
  );
}

export function sameService(left: ServiceFields, right: ServiceFields): boolean {
  return (
    left.id === right.id &&
    left.service === right.service &&
    left.kind === right.kind &&
    left.address === right.address &&
    left.port === right.port &&
    left.enableTagOverride === right.enableTagOverride &&
    left.connectNative === right.connectNative &&
    left.weights.passing === right.weights.passing &&
    left.weights.warning === right.weights.warning &&
    sameData(left.tags, right.tags) &&
    sameData(left.meta, right.meta) &&
    sameData(left.taggedAddresses, right.taggedAddresses) &&
    sameData(left.ports, right.ports) &&
    left.socketPath === right.socketPath &&
    sameData(left.locality, right.locality) &&
    sameData(left.proxy, right.proxy)
  );
}

type CheckContent = Omit<CheckRecord, "createIndex" | "modifyIndex">;

export function sameCheck(left: CheckContent, right: CheckContent): boolean {
  return (
    left.node === right.node &&
    left.checkId === right.checkId &&
    left.name === right.name &&
    left.status === right.status &&
    left.notes === right.notes &&
    left.output === right.output &&
    left.serviceId === right.serviceId &&
    left.serviceName === right.serviceName &&
    left.interval === right.interval &&
    left.timeout === right.timeout &&
    left.exposedPort === right.exposedPort &&
    sameData(left.serviceTags, right.serviceTags) &&
    sameData(left.definition, right.definition)
  );
}
