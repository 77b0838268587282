/**
 * `consul agent -restore FILE`: a new cluster begins with the state of a snapshot. A data
 * directory that `consul migrate in` has prepared has such a file, and needs no flag.
 *
 * No server answers from the catalog while it is new (`Catalog.isNew`), because every answer needs
 * the leader's word first. The first leader restores the file before it begins its other work. If
 * it fails, the catalog is still new, and the next leader starts again. A cluster that has state
 * never restores, so the flag may stay in a unit file.
 *
 * A server with a file announces its digest in a tag. A leader without one hands over to such a
 * server. Tags do not survive a restart, but an unfinished restore in the log does, and has the
 * same effect.
 *
 * A prepared server does not bootstrap with others. It writes the servers of the snapshot as the
 * first entry of its log, so any majority of them elects a leader. That leader restores only a file
 * that a majority announces: a server that lagged behind may have accepted an outdated one.
 */

import type { Bytes } from "../../base/bytes.ts";
import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { StringMap } from "../../base/types/json.ts";
import type { AgentConfig } from "../../config/config.ts";
import { forcedMigrationPath, migrationSnapshotPath, termAfterMove } from "../../config/migration.ts";
import type { Archiver } from "../../interfaces/archive/archive.ts";
import { type ArchiveMeta, archiveBytesMax, readArchive } from "../../interfaces/archive/format.ts";
import { dryRunRestore, openArchive, requireRestorable, verifyArchive } from "../../interfaces/archive/verify.ts";
import type { FileStore, Logger, Runtime } from "../../ports/mod.ts";
import { majority } from "../../protocols/raft/quorum.ts";
import { unlimitedMemory } from "../../scheduling/limits/memory-shares.ts";
import { describeMemoryShortage, requirementsOf } from "../../state/capacity/requirements.ts";
import { StateSize } from "../../state/capacity/state-size.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import { serverKey } from "../members/index-keys.ts";
import type { Members } from "../members/members.ts";
import { serverOf } from "../members/servers.ts";
import type { QueryCache } from "./blocking-queries.ts";
import { isFirstStart, markAsProconsul } from "./raft/foreign-log.ts";
import type { InitialRaftState, RaftNode } from "./raft/raft-node.ts";
import { readTimeout } from "./read-barrier.ts";

/** How long the agents in the snapshot have to find the new servers. They try every 30 seconds. */
const rejoinTimeout: Millis = 300_000;
/** The tag has this many hexadecimal digits of the file's SHA-256. */
const digestLength = 12;

export interface InitialRestoreOptions {
  readonly runtime: Pick<Runtime, "clock" | "crypto" | "compression" | "host" | "memory" | "name">;
  readonly config: Pick<AgentConfig, "restore" | "restorePartial" | "datacenter" | "dataDir">;
  readonly files: FileStore;
  readonly logger: Logger;
  readonly catalog: Pick<Catalog, "isNew" | "restoringId">;
  readonly members: Pick<Members, "members">;
  readonly raft: Pick<RaftNode, "readIndex" | "whenApplied" | "transferLeadership" | "servers">;
  readonly queryCache: Pick<QueryCache, "limitFutureIndexWaits">;
  readonly archives: Pick<Archiver, "restore">;
}

export class InitialRestore {
  readonly #options: InitialRestoreOptions;
  /** The snapshot file, or "" for none. */
  #file: string;
  /** True if the file is that of `consul migrate in`. */
  #isPrepared = false;
  #digest: string | undefined;
  /** Set by `prepare` at the first start, which verifies the whole file. */
  #verifiedMeta: ArchiveMeta | undefined;
  #isRestoring = false;
  #rejoinDeadline: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: InitialRestoreOptions) {
    this.#options = options;
    this.#file = options.config.restore;
  }

  /** False if {@link run} has certainly nothing to do. */
  get mayBeNeeded(): boolean {
    return this.#options.config.restore !== "" || this.#options.catalog.isNew;
  }

  /**
   * Called before the server joins or writes anything. Returns its tags for gossip. Rejects with
   * `config-invalid` if it would begin with a file that it cannot restore, or by mistake without
   * one.
   */
  async prepare(): Promise<StringMap> {
    const { config, runtime, files, logger } = this.#options;
    const prepared = `${config.dataDir}/${migrationSnapshotPath}`;
    // That file was compared with Consul's log, so it takes precedence over the flag. The command
    // has also asked for -partial if that is needed.
    const preparedFile = config.dataDir === undefined ? undefined : await runtime.host?.stat(prepared).catch(() => undefined);
    if (preparedFile !== undefined) {
      this.#file = prepared;
      this.#isPrepared = true;
    }
    const isFirst = await isFirstStart(files, this.#file !== "");
    if (this.#file === "") return {};
    if (!isFirst && config.restore !== "")
      logger.log(
        "warn",
        "-restore has no effect once the cluster has state. To begin again, stop all servers, and move their data directories aside",
      );
    try {
      const [archive, content] = await this.#read();
      if (isFirst) {
        const verified = await verifyArchive(runtime.crypto, archive);
        requireRestorable(verified, this.#isPrepared || config.restorePartial, "-restore-partial");
        const size = new StateSize();
        await dryRunRestore(runtime.crypto, archive, verified, undefined, size);
        // This may be the recovery from a disaster, and a cluster that is full still serves reads.
        const shortage = describeMemoryShortage(requirementsOf(size), runtime.memory?.limits() ?? unlimitedMemory);
        if (shortage !== undefined) logger.log("warn", shortage, { file: this.#file });
        await markAsProconsul(files);
        this.#verifiedMeta = verified.meta;
      }
      this.#digest = runtime.crypto.sha256().update(content).digest().toHex().slice(0, digestLength);
      return { restore: this.#digest };
    } catch (cause) {
      // The operator may delete the file once it is restored.
      if (!isFirst) return {};
      throw new AgentError("config-invalid", { message: `-restore ${this.#file}: ${messageOf(cause)}`, cause });
    }
  }

  /** Identifies the snapshot file. Undefined if there is none. */
  get digest(): string | undefined {
    return this.#digest;
  }

  /** Undefined unless `consul migrate in` left a snapshot. */
  get readInitialState(): (() => Promise<InitialRaftState>) | undefined {
    if (!this.#isPrepared) return undefined;
    return async () => {
      const meta = this.#verifiedMeta ?? (await this.#readMeta());
      return { servers: meta.servers, term: termAfterMove(meta) };
    };
  }

  async #readMeta(): Promise<ArchiveMeta> {
    const [archive] = await this.#read();
    return readArchive(this.#options.runtime.crypto, archive(), { onState: () => {} });
  }

  /**
   * The first step of a leader. Rejects if the cluster must have a snapshot, and still lacks it.
   */
  async run(): Promise<void> {
    const { config, logger, catalog, members, raft, archives } = this.#options;
    const holders = members
      .members("lan", serverKey)
      .filter((member) => "restore" in member.tags && member.status !== "left" && serverOf(member, config.datacenter));
    // After a restart, the catalog looks new until the log is applied.
    await raft.whenApplied(await raft.readIndex(), readTimeout);
    const voters = raft.servers().filter(({ voter }) => voter);
    const missing = voters.filter(({ id }) => !holders.some(({ tags }) => tags["id"] === id && tags["restore"] === this.#digest));
    // A majority suffices: a server that missed this move announces the file of an earlier one.
    const hasMajority = this.#isPrepared && voters.length - missing.length >= majority(voters.length);
    if (!catalog.isNew) {
      if (config.restore !== "") logger.log("info", "the cluster has state already; not restoring", { file: config.restore });
    } else if (!hasMajority && new Set(holders.map(({ tags }) => tags["restore"])).size > 1) {
      const files = holders.map(({ name, tags }) => `${name} has ${tags["restore"]}`).join(", ");
      const remedy = this.#isPrepared ? 'Stop them, and run "consul migrate undo" and "consul migrate in"' : "Restart them";
      throw new Error(`the servers have different files for -restore (by SHA-256, ${files}). ${remedy} with the same one`);
    } else if (this.#file !== "") {
      if (this.#isPrepared && !hasMajority)
        throw new Error(
          `waiting for a majority of the voters to have the snapshot. Prepare these with "consul migrate in", and let them join: ${missing.map(({ address }) => address).join(", ")}`,
        );
      const [archive] = await this.#read();
      const isComplete = this.#isPrepared && (await this.#options.files.get(forcedMigrationPath)) === undefined;
      // This server may lose its leadership meanwhile, and its successor may finish first.
      await archives.restore(archive, { partial: this.#isPrepared || config.restorePartial, onlyIfNew: true, isComplete });
    } else if (holders.length > 0 || catalog.restoringId !== undefined) {
      const holder = holders.find(({ status }) => status === "alive");
      if (holder !== undefined) await raft.transferLeadership(holder.tags["id"]);
      const names =
        holders.map(({ name }) => name).join(", ") || "the server that began the restore is gone. Start a server with that flag";
      throw new Error(`waiting for a server with -restore to restore its snapshot: ${names}`);
    }
  }

  /** Called at every server for each command that it has applied. */
  onApplied(command: Command): void {
    const { catalog, queryCache, runtime } = this.#options;
    if (command.kind === "restoreBegin") this.#isRestoring = catalog.isNew;
    const isInitial = command.kind === "restoreEnd" && this.#isRestoring;
    // The watch of a single key gets that key's own index, which stays below those of lost writes.
    if (!isInitial && !("fenceMin" in command) && !("indexMin" in command)) return;

    const deadline = runtime.clock.monotonic() + rejoinTimeout;
    queryCache.limitFutureIndexWaits(deadline);
    if (isInitial) this.#rejoinDeadline = deadline;
  }

  /**
   * True while gossip may not have met all nodes of the snapshot. Removing those would end their
   * sessions, and free locks whose holders still run.
   */
  get awaitsMembers(): boolean {
    return this.#options.runtime.clock.monotonic() < this.#rejoinDeadline;
  }

  async #read(): Promise<readonly [archive: ReturnType<typeof openArchive>, content: Bytes]> {
    const { runtime } = this.#options;
    const { host, compression } = runtime;
    if (host === undefined || compression === undefined) throw new Error(`the runtime "${runtime.name}" cannot read files`);
    if (((await host.stat(this.#file))?.size ?? 0) > archiveBytesMax) throw new Error(`it exceeds ${archiveBytesMax} bytes`);
    const content = await host.readFile(this.#file);
    return [openArchive(content, compression), content];
  }
}
