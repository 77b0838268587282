/**
 * A client agent's problems with its servers. This sends nothing while they respond: even an idle
 * agent asks a server for the leader now and then (cluster.ts), and each call's outcome counts.
 */

import type { Millis } from "../../base/types/ids.ts";
import { type Problem, WarningGroup } from "../../base/warnings/group.ts";
import { noKnownServers, noLeader, serversUnreachable } from "../../base/warnings/network.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { Clock } from "../../ports/clock.ts";
import { Backoff, type BackoffRange } from "../../scheduling/limits/backoff.ts";
import { tlsWarningFor } from "../../tls/failures.ts";
import type { AgentTls } from "../../tls/tls.ts";
import type { ClientCluster } from "./cluster.ts";
import type { ClientRpcStack, ConnectionFailure } from "./servers.ts";

/** When all agents of a large cluster are refused, their probes must not overload the servers. */
const probeDelays: BackoffRange = { min: 2000, max: 30_000 };

export interface ServerWarningsOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly warnings: WarningSink;
  readonly datacenter: string;
  readonly tls: Pick<AgentTls, "isUsedOutgoing" | "usesAutoEncrypt">;
  readonly servers: Pick<ClientRpcStack, "checkServers" | "connectionFailures" | "size">;
  readonly cluster: Pick<ClientCluster, "isLeaderless">;
  /** Called when a server responds after none could be reached. */
  readonly onReconnected: () => void;
}

export class ServerWarnings {
  readonly #options: ServerWarningsOptions;
  readonly #group: WarningGroup;
  readonly #probeBackoff = new Backoff(probeDelays);
  #nextProbeAt: Millis = 0;
  #wasUnreachable = false;

  constructor(options: ServerWarningsOptions) {
    this.#options = options;
    this.#group = new WarningGroup(options.warnings);
  }

  /** Called once a second. */
  update(): void {
    const { servers, onReconnected } = this.#options;
    const failures = servers.connectionFailures();
    this.#group.set(this.#problems(failures));
    if (failures.length > 0) this.#probeIfDue();
    else this.#resetProbes();

    if (this.#wasUnreachable && failures.length === 0 && servers.size > 0) onReconnected();
    this.#wasUnreachable = failures.length > 0;
  }

  /** The next call of an idle agent in a large cluster may be minutes away. */
  #probeIfDue(): void {
    const { clock, servers } = this.#options;
    const now = clock.monotonic();
    if (now < this.#nextProbeAt) return;
    this.#nextProbeAt = now + this.#probeBackoff.next();
    servers.checkServers();
  }

  #resetProbes(): void {
    this.#probeBackoff.reset();
    this.#nextProbeAt = 0;
  }

  #problems(failures: readonly ConnectionFailure[]): readonly Problem[] {
    const { servers, cluster, tls, datacenter } = this.#options;
    if (servers.size === 0) {
      const cause = `Gossip knows no live server of the datacenter "${datacenter}"`;
      return [noKnownServers, serversUnreachable].map((type) => ({ type, cause }));
    }
    if (failures.length === 0)
      return cluster.isLeaderless ? [{ type: noLeader, cause: "The servers answer that they know no leader" }] : [];

    const cause = failures.map(({ description }) => description).join("; ");
    const problems: Problem[] = [{ type: serversUnreachable, cause }];
    const ownTls = { usesTls: tls.isUsedOutgoing, usesAutoEncrypt: tls.usesAutoEncrypt };
    for (const failure of failures) {
      const type = tlsWarningFor(failure.error, { ...ownTls, serverOffersTls: failure.serverOffersTls });
      if (type !== undefined && !problems.some((known) => known.type === type))
        problems.push({ type, cause: failure.description });
    }
    return problems;
  }
}
