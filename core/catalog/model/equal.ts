/**
 * Decides when a registration changes nothing. Agents repeat their registrations, and a repetition
 * must move no index and wake nobody.
 */
import { deepEqual } from "../../types/same.ts";
import type { CheckRecord, NodeRecord, ServiceFields } from "./records.ts";

type NodeFields = Omit<NodeRecord, "createIndex" | "modifyIndex">;

export function sameNode(left: NodeFields, right: NodeFields): boolean {
  return (
    left.id === right.id &&
    left.node === right.node &&
    left.address === right.address &&
    left.datacenter === right.datacenter &&
    deepEqual(left.taggedAddresses, right.taggedAddresses) &&
    deepEqual(left.meta, right.meta) &&
    deepEqual(left.locality, right.locality)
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
    deepEqual(left.tags, right.tags) &&
    deepEqual(left.meta, right.meta) &&
    deepEqual(left.taggedAddresses, right.taggedAddresses) &&
    deepEqual(left.ports, right.ports) &&
    left.socketPath === right.socketPath &&
    deepEqual(left.locality, right.locality) &&
    deepEqual(left.proxy, right.proxy)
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
    deepEqual(left.serviceTags, right.serviceTags) &&
    deepEqual(left.definition, right.definition)
  );
}
