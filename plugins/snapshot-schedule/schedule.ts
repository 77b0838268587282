/**
 * The leader saves one snapshot in each interval:
 *
 *   ask the servers ──► list ──► save and write ──► read back and verify ──► tell the servers ──► prune
 *
 * Intervals count from 1970 in UTC, and a snapshot is named after the start of its interval. So two
 * leaders that share a target cannot leave two files for one interval. The name also has the ID of
 * the cluster, and a leader reads, replaces and removes no file without that ID.
 */
import { limitArchiveSize, type ServerContext, type SnapshotTarget, verifySnapshotFile } from "../../core/agent/extension.ts";
import {
  AgentError,
  abortWith,
  type Bytes,
  type Cancel,
  CancelSource,
  cancelledError,
  type EpochMillis,
  formatDuration,
  hasErrorCode,
  type Logger,
  type Millis,
  messageOf,
  oneLine,
  pause,
  type Runtime,
  scheduledSnapshotsFailing,
  type WarningSink,
  withTimeout,
} from "../../core/interfaces/plugin/mod.ts";
import { clockSkewMax, type LastSnapshotTracker } from "./last-success.ts";
import type { Settings } from "./settings.ts";

/**
 * The longest sleep, because timers do not follow changes of the wall clock. It is also the delay
 * after a failure.
 */
const pauseMax: Millis = 60_000;
const attemptTimeMax: Millis = 30 * 60_000;
/** Shorter than the 10 s after which `/v1/agent/metrics` forgets a gauge. */
const gaugeInterval: Millis = 5000;
const errorLengthMax = 1000;
/** Pruning stops after so many files that it could not remove. Newer ones would fail as well. */
const removalFailuresMax = 16;

interface Options {
  readonly settings: Settings;
  readonly datacenter: string;
  readonly server: ServerContext;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly warnings: WarningSink;
  readonly last: LastSnapshotTracker;
  readonly open: () => Promise<SnapshotTarget>;
}

export class Schedule {
  readonly #options: Options;
  readonly #prefix: string;
  readonly #running = new CancelSource();
  #endTerm: (() => void) | undefined;
  /** A new leader may have missed the last snapshot. */
  #collected: Promise<void> | undefined;
  #error = "";

  constructor(options: Options) {
    this.#options = options;
    this.#prefix = `consul-${options.datacenter}-`;
  }

  start(): void {
    void this.#reportAge();
  }

  stop(): void {
    this.#running.abort();
  }

  lead(): void {
    this.follow();
    const term = new CancelSource();
    this.#endTerm = abortWith(this.#running, term);
    this.#collected = this.#options.last.collect();
    void this.#run(term);
  }

  follow(): void {
    this.#endTerm?.();
    this.#endTerm = undefined;
    this.#error = "";
    this.#options.warnings.clear(scheduledSnapshotsFailing);
  }

  /** The answer of `GET /v1/operator/snapshot-schedule`. */
  async status() {
    const { settings, last } = this.#options;
    await (this.#collected ?? last.collect());
    const success = await last.get();
    return {
      Enabled: true,
      IntervalSeconds: settings.interval / 1000,
      LastSuccess: success === undefined ? null : { Name: success.name, AgeSeconds: this.#secondsSince(success.at) },
      LastError: this.#error,
    };
  }

  /** Every server reports, so the age also grows while there is no leader. */
  async #reportAge(): Promise<void> {
    const { last, runtime, settings } = this.#options;
    const { clock, metrics } = runtime;
    while (!this.#running.aborted) {
      // Otherwise a rolling restart at new addresses could leave no server that knows the ID.
      if ((await last.cluster()) === undefined) await last.collect();
      const success = await last.get();
      if (success !== undefined) metrics.gauge("snapshot_schedule.age_seconds").set(this.#secondsSince(success.at));
      metrics.gauge("snapshot_schedule.interval_seconds").set(settings.interval / 1000);
      metrics.gauge("snapshot_schedule.failing").set(this.#error === "" ? 0 : 1);
      this.#updateWarning(success && this.#secondsSince(success.at));
      await pause(clock, gaugeInterval, this.#running);
    }
  }

  /** Only the leader warns, because only it knows why there is no snapshot. */
  #updateWarning(ageSeconds: number | undefined): void {
    const { settings, warnings } = this.#options;
    const isLeading = this.#endTerm !== undefined;
    const isOverdue = ageSeconds !== undefined && ageSeconds * 1000 > snapshotAgeMax(settings.interval);
    if (!isLeading || (this.#error === "" && !isOverdue)) {
      warnings.clear(scheduledSnapshotsFailing);
      return;
    }
    const last =
      ageSeconds === undefined ? "None has succeeded" : `The last good one is ${formatDuration(ageSeconds * 1000)} old`;
    const current = this.#error === "" ? "The next one is overdue" : `The last attempt failed: ${this.#error}`;
    warnings.raise(scheduledSnapshotsFailing, `${last}. ${current}`);
  }

  async #run(term: Cancel): Promise<void> {
    const { settings, runtime, logger, last } = this.#options;
    const { clock, metrics } = runtime;
    await this.#collected;
    while (!term.aborted) {
      const start = Math.floor(clock.wall() / settings.interval) * settings.interval;
      const attempt = new AbortController();
      const end = abortWith(term, attempt);
      try {
        if (((await last.get())?.at ?? -1) < start) {
          const message = `the snapshot was not stored within ${attemptTimeMax / 60_000} minutes`;
          await withTimeout(clock, attemptTimeMax, this.#attempt(start, attempt.signal), message);
        }
      } catch (error) {
        if (term.aborted) return;
        this.#error = oneLine(messageOf(error), errorLengthMax);
        metrics.counter("snapshot_schedule.failures").add(1);
        logger.log("error", "scheduled snapshot failed", { error: this.#error });
      } finally {
        end();
      }
      await pause(clock, Math.min(pauseMax, Math.max(1, start + settings.interval - clock.wall())), term);
    }
  }

  async #attempt(start: EpochMillis, cancel: AbortSignal): Promise<void> {
    const { runtime, logger, last, open } = this.#options;
    const target = await open();
    const names = [...new Set(await target.list(this.#prefix, { signal: cancel }))].sort();
    const cluster = await this.#clusterId(target, names, cancel);
    const name = this.#nameAt(start, cluster);
    // A leader that was killed while it wrote has left these, and they may fill the disk.
    for (const unfinished of this.#filesOf(cluster, names, /^\.[0-9a-f-]{36}\.tmp$/))
      await target.remove(unfinished, { signal: cancel }).catch(() => undefined);
    // An earlier leader may have stored this snapshot, and stopped before it told the other
    // servers.
    const isStored = names.includes(name) && (await this.#isCurrent(target.read(name, { signal: cancel }), start));
    const at = isStored ? start : Math.max(start, Math.floor(runtime.clock.wall()));
    if (!isStored) await this.#store(target, name, cancel);
    await this.#confirmLeadership(cancel);
    this.#error = "";
    await last.publish({ cluster, name, at });
    logger.log("info", isStored ? "the scheduled snapshot already exists" : "saved a scheduled snapshot", { name });
    await this.#prune(target, this.#filesOf(cluster, names), name, cancel);
  }

  /**
   * Generates a new ID if this cluster has none, or if a clone of the cluster uses the same one.
   */
  async #clusterId(target: SnapshotTarget, names: readonly string[], cancel: AbortSignal): Promise<string> {
    const { runtime, logger, last } = this.#options;
    const known = await last.cluster();
    const success = await last.get();
    if (known !== undefined) {
      const now = this.#nameAt(runtime.clock.wall(), known);
      const unknown = this.#filesOf(known, names).findLast((name) => name > (success?.name ?? "") && name <= now);
      if (unknown === undefined) return known;
      const { meta } = await verifySnapshotFile(this.#options.runtime, target.read(unknown, { signal: cancel }));
      if (!this.#isOtherCluster(meta?.servers)) return known;
      logger.log("warn", "other servers save snapshots with the ID of this cluster; taking a new ID", { name: unknown });
    }
    const cluster = runtime.crypto.randomBytes(4).toHex();
    await this.#confirmLeadership(cancel);
    await last.publish({ name: "", at: 0, ...success, cluster });
    return cluster;
  }

  #nameAt(time: EpochMillis, cluster: string): string {
    return `${this.#prefix}${new Date(time).toISOString().replace(/[-:]|\.\d+/g, "")}-${cluster}.snap`;
  }

  /** The names of a cluster's snapshots or, with `suffix`, those that begin with such a name. */
  #filesOf(cluster: string, names: readonly string[], suffix = /^$/): readonly string[] {
    return names.filter((name) => {
      const [, id, rest = ""] = /^\d{8}T\d{6}Z-(\w+)\.snap(.*)$/.exec(name.slice(this.#prefix.length)) ?? [];
      return name.startsWith(this.#prefix) && id === cluster && suffix.test(rest);
    });
  }

  /**
   * True if none of a snapshot's servers is in this cluster. A cloned server has the same node ID,
   * but another address.
   */
  #isOtherCluster(servers: readonly { readonly id: string; readonly address: string }[] | undefined): boolean {
    const ours = this.#options.server.raft.servers();
    return servers?.every((saved) => !ours.some(({ id, address }) => id === saved.id && address === saved.address)) ?? false;
  }

  /** Whether the file is good, and was saved in this interval. */
  async #isCurrent(file: AsyncIterable<Bytes>, start: EpochMillis): Promise<boolean> {
    const { meta, error: verifyError } = await verifySnapshotFile(this.#options.runtime, file);
    const savedAt = Number(meta?.id.split("-")[2]);
    return verifyError === undefined && savedAt >= start && savedAt <= this.#options.runtime.clock.wall() + clockSkewMax;
  }

  async #store(target: SnapshotTarget, name: string, cancel: AbortSignal): Promise<void> {
    const { snapshots } = this.#options.server;
    if (snapshots === undefined) throw new AgentError("not-supported", { message: "this runtime cannot compress a snapshot" });
    const saved = await snapshots.save({ stale: false, cancel });
    await target.write(name, this.#whileLeading(saved.content, cancel), { signal: cancel }).finally(() => saved.release());
    const { meta, error: verifyError } = await verifySnapshotFile(this.#options.runtime, target.read(name, { signal: cancel }));
    // This cluster and a clone both listed the target before either wrote. The next attempt takes a
    // new ID.
    if (this.#isOtherCluster(meta?.servers))
      throw new AgentError("storage-failed", { message: `a copy of this cluster has replaced ${name}` });
    if (verifyError === undefined) return;
    // A damaged file must not count among those that are retained.
    await this.#confirmLeadership(cancel);
    const kept = await target.remove(name, { signal: cancel }).then(
      () => "",
      (error: unknown) => `. It was not removed: ${messageOf(error)}`,
    );
    throw new AgentError("storage-failed", { message: `failed to verify the stored snapshot ${name}: ${verifyError}${kept}` });
  }

  /** Yields the pieces of a file, and throws at its end if this server is no longer the leader. */
  async *#whileLeading(file: AsyncIterable<Bytes>, cancel: AbortSignal): AsyncGenerator<Bytes> {
    for await (const piece of limitArchiveSize(file)) {
      if (cancel.aborted) throw cancelledError();
      yield piece;
    }
    await this.#confirmLeadership(cancel);
  }

  /** A leader that was paused or cut off does not know yet that it was deposed. */
  async #confirmLeadership(cancel: AbortSignal): Promise<void> {
    const { store, raft } = this.#options.server;
    await store.fresh("consistent", cancel);
    if (cancel.aborted) throw cancelledError();
    if (!raft.isLeader()) throw new AgentError("no-leader", { message: "this server has lost the leadership" });
  }

  /** Names after `verified` come from a wrong clock or a later leader, and must not displace it. */
  async #prune(target: SnapshotTarget, names: readonly string[], verified: string, cancel: AbortSignal): Promise<void> {
    const { settings, logger } = this.#options;
    const older = settings.retain === 0 ? [] : names.filter((name) => name < verified);
    const errors: unknown[] = [];
    for (const name of older.slice(0, Math.max(0, older.length - (settings.retain - 1)))) {
      if (cancel.aborted) throw cancelledError();
      await target.remove(name, { signal: cancel }).catch((error: unknown) => errors.push(error));
      if (errors.length >= removalFailuresMax) break;
    }
    const cause = errors.find((error) => !hasErrorCode(error, "rejected"));
    if (cause !== undefined)
      throw new AgentError("storage-failed", {
        message: `${verified} was saved, but pruning failed: ${messageOf(cause)}`,
        cause,
      });
    if (errors.length > 0)
      logger.log("info", "the storage's retention policy prevents pruning old snapshots", { reason: messageOf(errors[0]) });
  }

  #secondsSince(time: EpochMillis): number {
    return Math.max(0, Math.floor((this.#options.runtime.clock.wall() - time) / 1000));
  }
}

/** A snapshot is one interval old when the next begins, and that one needs time, too. */
function snapshotAgeMax(interval: Millis): Millis {
  return 2 * interval + 60_000;
}
