/**
 * Autopilot as operators see and change it. The settings are in the log, and the leader judges the
 * health.
 *
 *   configuration ──► the catalog, as fresh as asked for       configure ──► the log
 *   health ──► here, when this server leads ─ else ─► the leader
 *
 * The first leader of a group writes its own `autopilot` configuration to the log
 * (core/agent/leader/leader.ts). From then on, only the log's settings count.
 */
import type { AutopilotApi, GroupHealth } from "../../api/autopilot.ts";
import type { ReadOptions, WriteOptions } from "../../api/store.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import type { AutopilotRecord, AutopilotSettings } from "../../catalog/records.ts";
import type { AgentConfig } from "../../config/config.ts";
import { groupHealthCall } from "../../endpoints/autopilot.ts";
import { AgentError } from "../../types/errors.ts";
import type { LogIndex } from "../../types/ids.ts";
import type { ClientStore } from "../client/store.ts";
import type { HealthWatch } from "../leader/health.ts";
import type { Datacenters } from "./datacenters.ts";
import type { Group } from "./group.ts";
import type { GroupCalls } from "./group-calls.ts";
import type { ServerStore } from "./store.ts";

export interface AutopilotOperationsOptions {
  readonly config: Pick<AgentConfig, "datacenter">;
  readonly catalog: Pick<Catalog, "autopilot">;
  readonly store: Pick<ServerStore, "fresh" | "write">;
  readonly health: Pick<HealthWatch, "current">;
  readonly group: Pick<Group, "isLeader">;
  readonly calls: Pick<GroupCalls, "atLeader">;
  readonly datacenters: Pick<Datacenters, "store">;
}

export class AutopilotOperations implements AutopilotApi {
  readonly #options: AutopilotOperationsOptions;

  constructor(options: AutopilotOperationsOptions) {
    this.#options = options;
  }

  async configuration(options: ReadOptions): Promise<AutopilotRecord> {
    const { catalog, store } = this.#options;
    const elsewhere = this.#elsewhere(options.datacenter);
    if (elsewhere !== undefined) return elsewhere.autopilotConfiguration(options);
    await store.fresh(options.consistency);
    const record = catalog.autopilot;
    if (record === undefined) throw new AgentError("rejected", { message: "autopilot config not initialized yet" });
    return record;
  }

  async configure(settings: AutopilotSettings, options: WriteOptions & { readonly index?: LogIndex }): Promise<boolean> {
    const elsewhere = this.#elsewhere(options.datacenter);
    if (elsewhere !== undefined) return elsewhere.configureAutopilot(settings, options);
    const result = await this.#options.store.write({ kind: "autopilot", settings, index: options.index });
    if (result.kind === "rejected") throw new AgentError("rejected", { message: result.message });
    return result.kind === "took" && result.effect;
  }

  async health(options: WriteOptions = {}): Promise<GroupHealth> {
    const { store, health, group, calls } = this.#options;
    const elsewhere = this.#elsewhere(options.datacenter);
    if (elsewhere !== undefined) return elsewhere.groupHealth(options);
    if (group.isLeader()) return health.current;
    // Waits for a leader, like every other request.
    await store.fresh("default");
    return group.isLeader() ? health.current : calls.atLeader(groupHealthCall, options.token);
  }

  #elsewhere(datacenter: string | undefined): ClientStore | undefined {
    const { config, datacenters } = this.#options;
    if (datacenter === undefined || datacenter === "" || datacenter === config.datacenter) return undefined;
    return datacenters.store(datacenter);
  }
}
