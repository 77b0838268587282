/**
 * Joins entries that may name providers. retry-join.ts decides when.
 *
 *   announced attempt ──► ask the provider ──► join some of its addresses
 *   quiet attempt ──────► its last answer, unless that is older than 1, 2, 4 … s
 *   the provider reports a change ──► ask ──► join those that are no members; for the agent's whole lifetime
 *
 * Quiet attempts come four times a second, and no cloud likes to be asked that often.
 */

import { messageOf, rejected } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import type { Millis } from "../../base/types/ids.ts";
import { isAutoJoinEntry, parseAutoJoinEntry } from "../../config/discovery-text.ts";
import type { InternalClusterApi } from "../../interfaces/api/cluster.ts";
import type { AutoJoinResult, AutoJoinSource, AutoJoinSourceFactory } from "../../interfaces/api/discovery.ts";
import { pause } from "../../ports/clock.ts";
import { type Clock, formatAddress, type Logger, type Random, shuffle } from "../../ports/mod.ts";
import { Backoff } from "../../scheduling/limits/backoff.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";

type PoolKind = "lan" | "wan";

/** One address that answers is enough, and each costs an exchange of the whole pool's state. */
const joinedMax = 16;
const restMin: Millis = 1000;
const restMax: Millis = 30_000;
/** A provider that is slower than this no longer holds up the other entries. */
export const discoveryTimeout: Millis = 1000;

export interface AddressDiscoveryOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly cluster: Pick<InternalClusterApi, "join" | "joinQuietly" | "members">;
  readonly open: AutoJoinSourceFactory;
}

interface Followed {
  readonly pool: PoolKind;
  readonly provider: string;
  readonly source: AutoJoinSource;
  latest: AutoJoinResult | undefined;
  pending: Promise<AutoJoinResult> | undefined;
  /** Quiet attempts use `latest` until then. */
  freshUntil: Millis;
  readonly rest: Backoff;
}

export class AddressDiscovery {
  readonly #options: AddressDiscoveryOptions;
  readonly #followed = new Map<string, Followed>();
  readonly #stopping = new CancelSource();

  constructor(options: AddressDiscoveryOptions) {
    this.#options = options;
  }

  get latest(): readonly AutoJoinResult[] {
    return [...this.#followed.values()].flatMap(({ latest }) => latest ?? []);
  }

  /**
   * Resolves with the number of members that answered, as soon as the plain addresses or those of
   * any provider have led to one. So a provider that hangs holds up no other way in.
   */
  join(entries: readonly string[], pool: PoolKind, how: "join" | "joinQuietly"): Promise<number> {
    const { cluster } = this.#options;
    const plain = entries.filter((entry) => !isAutoJoinEntry(entry));
    if (plain.length === entries.length) return cluster[how](plain, pool);
    const ways = entries.filter(isAutoJoinEntry).map((entry) => this.#joinFound(this.#follow(entry, pool), how));
    if (plain.length > 0) ways.push(cluster[how](plain, pool));
    return Promise.any(ways).catch(({ errors }: AggregateError) => {
      throw rejected(errors.map(messageOf).join("; "));
    });
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #joinFound(followed: Followed, how: "join" | "joinQuietly"): Promise<number> {
    const { cluster } = this.#options;
    const { addresses, error } = await (how === "join" ? this.#discover(followed) : this.#recentResult(followed));
    if (error !== "") throw rejected(error);
    return cluster[how](this.#someOf(addresses), followed.pool);
  }

  /** The late answer of a slow provider serves the next attempt. */
  async #recentResult(followed: Followed): Promise<Pick<AutoJoinResult, "addresses" | "error">> {
    const { clock } = this.#options;
    if (clock.monotonic() >= followed.freshUntil) {
      const received = new CancelSource();
      void this.#discover(followed).then(() => received.abort());
      await pause(clock, discoveryTimeout, received);
    }
    return followed.latest ?? { addresses: [], error: `provider=${followed.provider}: no answer yet` };
  }

  #someOf(addresses: readonly string[]): readonly string[] {
    return addresses.length <= joinedMax ? addresses : shuffle(this.#options.random, [...addresses]).slice(0, joinedMax);
  }

  #follow(entry: string, pool: PoolKind): Followed {
    const known = this.#followed.get(pool + entry);
    if (known !== undefined) return known;
    const source = this.#options.open(entry, pool);
    const { provider } = parseAutoJoinEntry(entry);
    const rest = new Backoff({ min: restMin, max: restMax });
    const followed: Followed = { pool, provider, source, latest: undefined, pending: undefined, freshUntil: 0, rest };
    this.#followed.set(pool + entry, followed);
    this.#watch(followed);
    return followed;
  }

  /** However often a provider reports changes, it is asked at most once a second for them. */
  #watch(followed: Followed): void {
    let changed = false;
    let working = false;
    const work = async (): Promise<void> => {
      working = true;
      while (changed && !this.#stopping.aborted) {
        await followed.pending; // that answer may be older than the change
        changed = false;
        await this.#joinUnknown(await this.#discover(followed));
        await pause(this.#options.clock, restMin, this.#stopping);
      }
      working = false;
    };
    followed.source.watch(() => {
      changed = true;
      if (!working) void work(); // never rejects
    }, this.#stopping);
  }

  async #joinUnknown({ pool, addresses, error }: Pick<AutoJoinResult, "pool" | "addresses" | "error">): Promise<void> {
    if (error !== "" || this.#stopping.aborted) return;
    const { cluster } = this.#options;
    const alive = cluster.members(pool).filter(({ status }) => status === "alive");
    const known = new Set(alive.map(({ address, port }) => formatAddress({ host: address, port })));
    const unknown = addresses.filter((address) => !known.has(address));
    // An agent that does not listen yet will join this one by itself.
    if (unknown.length > 0) await cluster.joinQuietly(this.#someOf(unknown), pool).catch(() => 0);
  }

  /** Never rejects. */
  #discover(followed: Followed): Promise<AutoJoinResult> {
    const joinPartial = (addresses: readonly string[]): void =>
      void this.#joinUnknown({ pool: followed.pool, addresses, error: "" });
    followed.pending ??= followed.source.find(this.#stopping, joinPartial).then(
      (addresses) => this.#note(followed, [...addresses].sort(), ""),
      (error: unknown) => this.#note(followed, followed.latest?.addresses ?? [], messageOf(error)),
    );
    return followed.pending;
  }

  #note(followed: Followed, addresses: readonly string[], error: string): AutoJoinResult {
    const { clock, logger } = this.#options;
    const { pool, provider, latest } = followed;
    if (!this.#stopping.aborted && !deepEqual([latest?.addresses, latest?.error], [addresses, error])) {
      const fields = { cluster: pool.toUpperCase(), provider };
      if (error === "") logger.log("info", "Discovered servers", { ...fields, servers: listed(addresses) });
      else logger.log("error", "Cannot discover address", { ...fields, error });
    }
    followed.pending = undefined;
    followed.freshUntil = clock.monotonic() + followed.rest.next();
    followed.latest = { pool, provider, at: clock.wall(), addresses, error };
    return followed.latest;
  }
}

function listed(addresses: readonly string[]): string {
  const more = addresses.length - joinedMax;
  return addresses.slice(0, joinedMax).join(" ") + (more > 0 ? ` and ${more} more` : "");
}

/** The group "discovery" of `consul info`. Absent if no provider was asked. */
export function discoveryStats(all: readonly AutoJoinResult[]): Readonly<Record<string, Record<string, string>>> {
  const discovery: Record<string, string> = {};
  for (const { pool, provider, addresses, error } of all) {
    const name = `${pool}_${provider}`;
    discovery[name] = [discovery[name], listed(addresses), error].filter(Boolean).join("; ");
  }
  return all.length === 0 ? {} : { discovery };
}
