/**
 * Operator.Autopilot… and Operator.ServerHealth: the settings of autopilot, and how healthy the
 * servers are.
 */

import type { AutopilotApi, ClusterHealth, ServerHealth } from "../api/autopilot.ts";
import type { AutopilotRecord, AutopilotSettings } from "../catalog/model/records.ts";
import { Fields } from "../codec/fields.ts";
import type { Encodable, Value } from "../codec/msgpack.ts";
import type { LogIndex } from "../types/ids.ts";
import { type Call, type NamedHandler, readCall, writeCall } from "./dispatch/method.ts";
import { decodeDiskField, encodeDiskField } from "./status.ts";
import { decodeQueryOptions, requestDatacenter } from "./wire/query-options.ts";
import { durationFieldAsMillis, encodeTime, nanoseconds, structsField, timeField } from "./wire/values.ts";

export function autopilotHandlers(autopilot: AutopilotApi): readonly NamedHandler[] {
  return [
    [
      "Operator.AutopilotGetConfiguration",
      async (args) => {
        const { consistency, token } = decodeQueryOptions(args);
        return encodeAutopilot(await autopilot.configuration({ consistency, token, datacenter: requestDatacenter(args) }));
      },
    ],
    [
      "Operator.AutopilotSetConfiguration",
      async (args, { audit }) => {
        const config = decodeAutopilot(args.fields("Config"));
        const where = { datacenter: requestDatacenter(args), token: args.text("Token") };
        const compares = args.flag("CAS");
        const { createIndex: _created, modifyIndex, ...settings } = config;
        const took = await autopilot.configure(settings, compares ? { ...where, index: modifyIndex } : where);
        if (compares && !took && audit !== undefined) audit.errorCode = "conflict";
        // Consul returns false unless the caller requested check-and-set.
        return compares && took;
      },
    ],
    [
      "Operator.ServerHealth",
      async (args) =>
        encodeClusterHealth(await autopilot.health({ datacenter: requestDatacenter(args), token: args.text("Token") })),
    ],
  ];
}

export const getAutopilotConfigCall: Call<AutopilotRecord> = readCall("Operator.AutopilotGetConfiguration", {}, (reply) =>
  decodeAutopilot(new Fields(reply)),
);

/**
 * If `index` is given, the server replaces the settings only if it is their current ModifyIndex.
 */
export function configureAutopilotCall(settings: AutopilotSettings, index: LogIndex | undefined): Call<boolean> {
  const config = { ...settings, createIndex: 0, modifyIndex: index ?? 0 };
  const args = { CAS: index !== undefined, Config: encodeAutopilot(config) };
  return writeCall("Operator.AutopilotSetConfiguration", args, (reply) => index === undefined || reply === true);
}

export const clusterHealthCall: Call<ClusterHealth> = readCall("Operator.ServerHealth", {}, decodeClusterHealth);

// ---- autopilot.Config

export function encodeAutopilot(settings: AutopilotSettings & Partial<AutopilotRecord>): Encodable {
  return {
    CleanupDeadServers: settings.cleanupDeadServers,
    CreateIndex: settings.createIndex ?? 0,
    DisableUpgradeMigration: settings.disableUpgradeMigration,
    LastContactThreshold: nanoseconds(settings.lastContactThreshold),
    MaxTrailingLogs: settings.maxTrailingLogs,
    MinQuorum: settings.minQuorum,
    ModifyIndex: settings.modifyIndex ?? 0,
    RedundancyZoneTag: settings.redundancyZoneTag,
    ServerStabilizationTime: nanoseconds(settings.serverStabilizationTime),
    UpgradeVersionTag: settings.upgradeVersionTag,
  };
}

/** Throws `Malformed`. */
export function decodeAutopilot(fields: Fields): AutopilotRecord {
  return {
    cleanupDeadServers: fields.flag("CleanupDeadServers"),
    lastContactThreshold: durationFieldAsMillis(fields, "LastContactThreshold"),
    maxTrailingLogs: fields.uint64("MaxTrailingLogs"),
    minQuorum: fields.uint64("MinQuorum"),
    serverStabilizationTime: durationFieldAsMillis(fields, "ServerStabilizationTime"),
    redundancyZoneTag: fields.text("RedundancyZoneTag"),
    disableUpgradeMigration: fields.flag("DisableUpgradeMigration"),
    upgradeVersionTag: fields.text("UpgradeVersionTag"),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

// ---- autopilot.OperatorHealthReply

/** Serf's states of a member. The position in the list is the number on the wire. */
const statuses: readonly ServerHealth["status"][] = ["none", "alive", "leaving", "left", "failed"];

export function encodeClusterHealth({ healthy, failureTolerance, servers }: ClusterHealth): Encodable {
  return { FailureTolerance: failureTolerance, Healthy: healthy, Servers: servers?.map(encodeServerHealth) ?? null };
}

function encodeServerHealth(health: ServerHealth): Encodable {
  return {
    Address: health.address,
    ...encodeDiskField(health.disk),
    Healthy: health.healthy,
    ID: health.id,
    LastContact: nanoseconds(health.lastContact),
    LastIndex: health.lastIndex,
    LastTerm: health.lastTerm,
    Leader: health.leader,
    Name: health.name,
    ...(health.readReplica && { ReadReplica: true }),
    ...(health.writeFailure && { WriteFailure: health.writeFailure }),
    SerfStatus: statuses.indexOf(health.status),
    StableSince: encodeTime(health.stableSince),
    Version: health.version,
    Voter: health.voter,
  };
}

/** Throws `Malformed`. */
export function decodeClusterHealth(value: Value): ClusterHealth {
  const fields = new Fields(value);
  return {
    healthy: fields.flag("Healthy"),
    failureTolerance: fields.unsigned("FailureTolerance"),
    servers: fields.value("Servers") === null ? undefined : structsField(fields, "Servers").map(decodeServerHealth),
  };
}

function decodeServerHealth(fields: Fields): ServerHealth {
  return {
    id: fields.text("ID"),
    name: fields.text("Name"),
    address: fields.text("Address"),
    status: statuses[fields.unsigned("SerfStatus")] ?? "none",
    version: fields.text("Version"),
    leader: fields.flag("Leader"),
    lastContact: durationFieldAsMillis(fields, "LastContact"),
    lastTerm: fields.unsigned("LastTerm"),
    lastIndex: fields.unsigned("LastIndex"),
    healthy: fields.flag("Healthy"),
    voter: fields.flag("Voter"),
    ...(fields.flag("ReadReplica") && { readReplica: true }),
    ...(fields.text("WriteFailure") && { writeFailure: fields.text("WriteFailure") }),
    ...decodeDiskField(fields),
    stableSince: timeField(fields, "StableSince"),
  };
}
