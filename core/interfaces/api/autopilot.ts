/** Autopilot: how the leader manages the servers of its cluster. */

import type { LogIndex } from "../../base/types/ids.ts";
import type { ClusterHealth, ServerDisk, ServerHealth } from "../../state/catalog/model/operator-shapes.ts";
import type { AutopilotRecord, AutopilotSettings } from "../../state/catalog/model/records.ts";
import type { ReadOptions, WriteOptions } from "./store.ts";

export type { ClusterHealth, ServerDisk, ServerHealth };

/**
 * The settings of Consul 1.8's autopilot, and its health evaluation of the servers. `datacenter`
 * has the same meaning as in {@link ReadOptions}.
 */
export interface AutopilotApi {
  /** Rejects with `rejected` as long as no leader has written any settings. */
  configuration(options: ReadOptions): Promise<AutopilotRecord>;
  /** Returns false if `index` is given and is not the ModifyIndex of the current settings. */
  configure(settings: AutopilotSettings, options: WriteOptions & { readonly index?: LogIndex }): Promise<boolean>;
  /** Returns the leader's latest health evaluation. */
  health(options: WriteOptions): Promise<ClusterHealth>;
}
