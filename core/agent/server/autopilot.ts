/**
 * Autopilot as operators see and change it. The settings are in the log, and the leader judges the
 * health.
 *
 *   configuration ──► the catalog, as fresh as asked for       configure ──► the log
 *   health ──► here, when this server leads ─ else ─► the leader
 *
 * The first leader of a cluster writes its own `autopilot` configuration to the log
 * (core/agent/leader/leader.ts). From then on, only the log's settings count.
 */

import { rejected } from "../../base/errors/errors.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AutopilotApi, ClusterHealth } from "../../interfaces/api/autopilot.ts";
import type { ReadOptions, WriteOptions } from "../../interfaces/api/store.ts";
import { clusterHealthCall, configureAutopilotCall, getAutopilotConfigCall } from "../../interfaces/endpoints/autopilot.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { AutopilotRecord, AutopilotSettings } from "../../state/catalog/model/records.ts";
import type { ClientStore } from "../client/client-store.ts";
import type { ClusterHealthMonitor } from "../leader/health.ts";
import type { DatacenterRouter } from "./datacenters.ts";
import { isLeaderInDoubt, type PeerCalls } from "./peer-calls.ts";
import type { RaftNode } from "./raft/raft-node.ts";
import type { ServerStore } from "./server-store.ts";

export interface AutopilotOperationsOptions {
  readonly config: Pick<AgentConfig, "datacenter">;
  readonly catalog: Pick<Catalog, "autopilot">;
  readonly store: Pick<ServerStore, "fresh" | "write">;
  readonly health: Pick<ClusterHealthMonitor, "current" | "withoutLeader">;
  readonly raft: Pick<RaftNode, "isLeader" | "leader" | "lastContact" | "writeFailure">;
  readonly calls: Pick<PeerCalls, "atLeader">;
  readonly datacenters: Pick<DatacenterRouter, "store">;
}

export class AutopilotOperations implements AutopilotApi {
  readonly #options: AutopilotOperationsOptions;

  constructor(options: AutopilotOperationsOptions) {
    this.#options = options;
  }

  async configuration(options: ReadOptions): Promise<AutopilotRecord> {
    const { catalog, store } = this.#options;
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.call(getAutopilotConfigCall, options);
    await store.fresh(options.consistency);
    const record = catalog.autopilot;
    if (record === undefined) throw rejected("autopilot config not initialized yet");
    return record;
  }

  async configure(settings: AutopilotSettings, options: WriteOptions & { readonly index?: LogIndex }): Promise<boolean> {
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.call(configureAutopilotCall(settings, options.index), options);
    const result = await this.#options.store.write({ kind: "autopilot", settings, index: options.index });
    if (result.kind === "rejected") throw rejected(result.message);
    return result.kind === "conditional" && result.isApplied;
  }

  async health(options: WriteOptions = {}): Promise<ClusterHealth> {
    const { store, health, raft, calls } = this.#options;
    const remote = this.#remote(options.datacenter);
    if (remote !== undefined) return remote.call(clusterHealthCall, options);
    if (raft.isLeader()) return health.current;
    if (raft.writeFailure !== undefined && raft.leader() === undefined) return health.withoutLeader();
    // Waits for a leader, like every other request. A server that is behind can ask it, too.
    if (isLeaderInDoubt(raft)) await store.fresh("default");
    return raft.isLeader() ? health.current : calls.atLeader(clusterHealthCall, options.token);
  }

  #remote(datacenter: string | undefined): ClientStore | undefined {
    const { config, datacenters } = this.#options;
    if (datacenter === undefined || datacenter === "" || datacenter === config.datacenter) return undefined;
    return datacenters.store(datacenter);
  }
}
