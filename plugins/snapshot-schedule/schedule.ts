/**
 * The leader saves one snapshot in each interval:
 *
 *   ask the servers ──► list ──► save ──► write ──► read back and verify ──► tell the servers ──► prune
 *
 * Intervals count from 1970 in UTC, and a snapshot is named after the start of its interval. So two
 * leaders that share a target cannot leave two files for one interval.
 */
import {
  archiveBytesMax,
  archiveIn,
  type ServerContext,
  type SnapshotTarget,
  verifyArchive,
} from "../../core/agent/extension.ts";
import {
  AgentError,
  abortWith,
  type Bytes,
  type Cancel,
  CancelSource,
  clientGone,
  concat,
  type EpochMillis,
  type Logger,
  type Millis,
  messageOf,
  oneLine,
  pause,
  type Runtime,
  withTimeout,
} from "../../core/plugin/mod.ts";
import { clockSkewMax, type LastSuccess } from "./last-success.ts";
import type { Settings } from "./settings.ts";

/** Also the delay after a failure. Timers do not follow a wall clock that is set. */
const pauseMax: Millis = 60_000;
const attemptTimeMax: Millis = 30 * 60_000;
/** Shorter than the 10 s after which `/v1/agent/metrics` forgets a gauge. */
const gaugeInterval: Millis = 5000;
const errorLengthMax = 1000;

interface Options {
  readonly settings: Settings;
  readonly datacenter: string;
  readonly server: ServerContext;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly last: LastSuccess;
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
    this.#error = "";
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
    const { clock, metrics } = this.#options.runtime;
    while (!this.#running.aborted) {
      const success = await this.#options.last.get();
      if (success !== undefined) metrics.gauge("snapshot_schedule.age_seconds").set(this.#secondsSince(success.at));
      await pause(clock, gaugeInterval, this.#running);
    }
  }

  async #run(term: Cancel): Promise<void> {
    const { settings, runtime, logger, last } = this.#options;
    const { clock, metrics } = runtime;
    await this.#collected;
    while (!term.aborted) {
      const start = Math.floor(clock.wall() / settings.interval) * settings.interval;
      const attempt = new CancelSource();
      const end = abortWith(term, attempt);
      try {
        if (((await last.get())?.at ?? -1) < start) {
          const message = `the snapshot was not stored within ${attemptTimeMax / 60_000} minutes`;
          await withTimeout(clock, attemptTimeMax, this.#attempt(start, attempt), message);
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

  async #attempt(start: EpochMillis, cancel: Cancel): Promise<void> {
    const { runtime, logger, last, open } = this.#options;
    const name = this.#nameAt(start);
    const target = await open();
    const names = await target.list(this.#prefix, cancel);
    // An earlier leader may have stored this snapshot, and ended before it told anybody.
    const isStored = names.includes(name) && (await this.#isCurrent(await target.read(name, cancel), start));
    // A cluster that was started empty by mistake must not prune the backups of the lost one.
    const [before, now] = [this.#nameAt(start - 1000), this.#nameAt(runtime.clock.wall())];
    const inherited = (await last.inherited()) ?? names.reduce((max, each) => (each > max && each <= now ? each : max), before);
    const at = isStored ? start : Math.max(start, Math.floor(runtime.clock.wall()));
    if (!isStored) await this.#store(target, name, cancel);
    await this.#confirmLeadership(cancel);
    this.#error = "";
    await last.publish({ name, at, inherited });
    logger.log("info", isStored ? "found the scheduled snapshot" : "saved a scheduled snapshot", { name });
    for (const old of this.#expired(names, inherited, name)) {
      if (cancel.aborted) throw clientGone();
      await target.remove(old, cancel).catch((cause: unknown) => {
        throw new AgentError("storage-failed", { message: `${name} is good, but pruning failed: ${messageOf(cause)}`, cause });
      });
    }
  }

  #nameAt(time: EpochMillis): string {
    return `${this.#prefix}${new Date(time).toISOString().replace(/[-:]|\.\d+/g, "")}.snap`;
  }

  /** Whether this cluster saved the file in this interval. Throws if it must not be replaced. */
  async #isCurrent(file: Bytes, start: EpochMillis): Promise<boolean> {
    const { server, runtime } = this.#options;
    const { meta, fault } = await this.#verify(file);
    if (meta === undefined) return false;
    if (!server.raft.servers().some((ours) => meta.servers.some(({ id }) => id === ours.id))) {
      const message = `${this.#nameAt(start)} is of another cluster. Give each cluster its own path. After a recovery, move the file or wait for the next interval`;
      throw new AgentError("storage-failed", { message });
    }
    const savedAt = Number(meta.id.split("-")[2]);
    return fault === undefined && savedAt >= start && savedAt <= runtime.clock.wall() + clockSkewMax;
  }

  async #store(target: SnapshotTarget, name: string, cancel: Cancel): Promise<void> {
    await target.write(name, await this.#save(cancel), cancel);
    const { fault } = await this.#verify(await target.read(name, cancel));
    if (fault === undefined) return;
    // A damaged file must not count among those that are retained.
    await this.#confirmLeadership(cancel);
    await target.remove(name, cancel);
    throw new AgentError("storage-failed", { message: `the target has damaged ${name}: ${fault}` });
  }

  async #save(cancel: Cancel): Promise<Bytes> {
    const { snapshots } = this.#options.server;
    if (snapshots === undefined) throw new AgentError("not-supported", { message: "this runtime cannot compress a snapshot" });
    const saved = await snapshots.save({ stale: false, cancel });
    const parts: Bytes[] = [];
    let length = 0;
    try {
      for await (const part of saved.content) {
        if (cancel.aborted) throw clientGone();
        length += part.length;
        if (length > archiveBytesMax)
          throw new AgentError("too-large", { message: `the snapshot exceeds ${archiveBytesMax} bytes` });
        parts.push(part);
      }
    } finally {
      saved.release();
    }
    await this.#confirmLeadership(cancel);
    return concat(parts);
  }

  /** `fault` says why a restore would refuse the file, and is undefined if it is good. */
  async #verify(file: Bytes) {
    const { crypto, compression } = this.#options.runtime;
    if (compression === undefined) return { meta: undefined, fault: "this runtime cannot decompress it" };
    const { meta, refusal } = await verifyArchive(crypto, archiveIn(file, compression)).catch((refusal: unknown) => ({
      meta: undefined,
      refusal,
    }));
    return { meta, fault: refusal === undefined ? undefined : messageOf(refusal) };
  }

  /** A leader that was paused or cut off does not know yet that it was deposed. */
  async #confirmLeadership(cancel: Cancel): Promise<void> {
    const { store, raft } = this.#options.server;
    await store.fresh("consistent", cancel);
    if (cancel.aborted) throw clientGone();
    if (!raft.isLeader()) throw new AgentError("no-leader", { message: "this server has lost the leadership" });
  }

  /** Names after `verified` come from a wrong clock or a later leader, and must not displace it. */
  #expired(names: readonly string[], inherited: string, verified: string): readonly string[] {
    const { retain } = this.#options.settings;
    const isOurs = (name: string) =>
      name.startsWith(this.#prefix) && /^\d{8}T\d{6}Z\.snap$/.test(name.slice(this.#prefix.length));
    const older = [...new Set(names)].filter((name) => isOurs(name) && name > inherited && name < verified).sort();
    return retain === 0 ? [] : older.slice(0, Math.max(0, older.length - (retain - 1)));
  }

  #secondsSince(time: EpochMillis): number {
    return Math.max(0, Math.floor((this.#options.runtime.clock.wall() - time) / 1000));
  }
}
