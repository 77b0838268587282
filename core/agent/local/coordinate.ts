/**
 * Sends this agent's network coordinate to the servers, so that `near` can sort by distance.
 *
 * A coordinate is sent every 15 to 30 s, at random. In a cluster where that would be more than 64
 * updates a second, all agents send less often (Consul 1.8, sync_coordinate_interval_min and
 * sync_coordinate_rate_target).
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AgentTokensApi } from "../../interfaces/api/acl.ts";
import type { ClusterApi } from "../../interfaces/api/cluster.ts";
import type { StoreApi } from "../../interfaces/api/store.ts";
import type { Clock, Logger, Random, Timer } from "../../ports/mod.ts";
import { randomBetween } from "../../ports/random.ts";
import { reportAgentTokenAccepted, reportAgentTokenDenied } from "./token-warnings.ts";

const intervalMin: Millis = 15_000;
/** The limit for the whole cluster. */
const updatesPerSecondMax = 64;

export interface CoordinateSenderOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly config: Pick<AgentConfig, "nodeName">;
  readonly cluster: Pick<ClusterApi, "members" | "coordinate">;
  readonly store: Pick<StoreApi, "write">;
  readonly tokens: Pick<AgentTokensApi, "get">;
  readonly warnings: WarningSink;
}

export class CoordinateSender {
  readonly #options: CoordinateSenderOptions;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(options: CoordinateSenderOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock, random, cluster } = this.#options;
    const interval = Math.max(intervalMin, (cluster.members("lan").length / updatesPerSecondMax) * 1000);
    this.#timer = clock.after(interval + randomBetween(random, 0, interval), () => void this.#send());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  async #send(): Promise<void> {
    const { config, cluster, store, logger, tokens, warnings } = this.#options;
    const update = { node: config.nodeName, segment: "", coordinate: cluster.coordinate() };
    const token = tokens.get("agent");
    try {
      await store.write({ kind: "coordinates", updates: [update] }, { token });
      reportAgentTokenAccepted(warnings);
    } catch (error) {
      if (error instanceof AgentError && error.code === "permission-denied") {
        logger.log("warn", "Coordinate update blocked by ACLs", { error: error.message });
        // The token may have been replaced during the call.
        if (token === tokens.get("agent")) reportAgentTokenDenied(warnings, { token, denial: error.message });
      } else if (!this.#stopped) logger.log("error", "Coordinate update error", { error: messageOf(error) });
    }
    if (!this.#stopped) this.start();
  }
}
