/** The leader routines over a catalog, with nobody to manage but the members. */
import { Leader } from "../../core/agent/leader/leader.ts";
import { SessionExpiry } from "../../core/agent/leader/sessions.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { Member } from "../../core/interfaces/api/cluster.ts";
import type { Clock } from "../../core/ports/clock.ts";
import { noMetrics } from "../../core/ports/telemetry.ts";
import type { Catalog } from "../../core/state/catalog/catalog.ts";
import { defaultRetention } from "../../core/state/catalog/model/changes.ts";
import type { Command, CommandResult } from "../../core/state/catalog/model/commands.ts";
import { silent } from "./raft-driver.ts";

export interface Surroundings {
  readonly clock: Clock;
  readonly catalog: Catalog;
  /** Applies it, and tells the leader routines of it. */
  readonly write: (command: Command) => Promise<CommandResult>;
  readonly members?: () => readonly Member[];
  readonly announceLeader?: () => void;
}

export const autopilotSettings: AgentConfig["autopilot"] = {
  cleanupDeadServers: true,
  lastContactThreshold: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: 10_000,
  redundancyZoneTag: "",
  disableUpgradeMigration: false,
  upgradeVersionTag: "",
};

export function createLeader({ clock, catalog, write, members = () => [], announceLeader = () => {} }: Surroundings): {
  readonly leader: Leader;
  readonly sessions: SessionExpiry;
} {
  const idle = { start() {}, poll() {}, stop() {}, onLeaving() {} };
  const given = {
    metrics: noMetrics,
    clock,
    catalog,
    logger: silent,
    config: { datacenter: "dc1", nodeName: "s1", acl: { isEnabled: false } },
    currentConfig: () => ({ autopilot: autopilotSettings, retention: defaultRetention }),
    raft: { write, lastTerm: 1 },
    members: { members, lan: undefined, announceLeader, announceRestore: () => {} },
    identities: { memberRejectReason: () => undefined, isServer: () => true },
  };
  const sessions = new SessionExpiry(given);
  return {
    leader: new Leader({
      routines: () => [],
      initialRestore: { mayBeNeeded: false, run: async () => {}, awaitsMembers: false },
      ...given,
      sessions,
      autopilot: idle,
      health: idle,
    }),
    sessions,
  };
}
