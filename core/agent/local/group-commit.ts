/**
 * Commits changes of registrations in groups. All changes that have waited for the disk are made in
 * memory, in their order. Then their files are written together, and share the syncs.
 *
 *   change, change, … ──► memory ──► FileChanges ──► disk ──► answers ──► the next group
 *
 * A change never waits in its middle, so it sees the whole effect of those before it. If the disk
 * fails, all changes fail that are about the same service or check, because a later one may build
 * on an earlier one. The others go on.
 *
 * A new registration that has failed is undone, unless it replaces a damaged file. Any other change
 * stays in effect, because an agent with a full disk must still report a failing service, and its
 * error says so. Its writes are kept. They are tried again every second, and by each change of the
 * same service or check. So no later answer is a success while a restart could undo what that
 * answer implies.
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { EpochMillis, Millis } from "../../base/types/ids.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import type { Clock, Logger, Timer } from "../../ports/mod.ts";
import { mapConcurrently } from "../../scheduling/time/map-concurrently.ts";
import type { CheckRecord } from "../../state/catalog/model/records.ts";
import { checkKey, serviceKey } from "./local.ts";
import type { LocalPersistence } from "./persisted.ts";

/** The changes of a group are made in one turn. */
const groupSizeMax = 32;
const openFilesMax = 32;
const retryInterval: Millis = 1000;
/** With this many unwritten services and checks, new ones are refused without asking the disk. */
const unwrittenMax = 4096;

const inEffect = "The change is in effect, but a restart may undo it. The agent writes it as soon as it can";
const undone = "Nothing was registered";

/** Makes a change in memory, and returns the function that answers its caller after the commit. */
type Member = (files: FileChanges) => () => void;

export interface GroupCommitOptions {
  readonly persisted: LocalPersistence | undefined;
  readonly clock: Pick<Clock, "after">;
  readonly logger: Logger;
}

export class GroupCommit {
  readonly #options: GroupCommitOptions;
  /** The last group, until it begins. */
  #waiting: Member[] | undefined;
  /** Settles when the last group has ended. */
  #last: Promise<unknown> = Promise.resolve();
  /** By the key of each service and check. The one that was tried last comes last. */
  readonly #unwritten = new Map<string, Unwritten>();
  #failure: string | undefined;
  #retry: Timer | undefined;
  #stopped = false;

  constructor(options: GroupCommitOptions) {
    this.#options = options;
  }

  /** The error of the disk, as long as it lacks a change that is in effect. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /**
   * Resolves when the change is durable, or rejects with `storage-failed`. If `change` throws, it
   * must have changed nothing.
   */
  add<Value>(change: (files: FileChanges) => Value): Promise<Value> {
    if (this.#waiting === undefined || this.#waiting.length === groupSizeMax) {
      const group: Member[] = [];
      void this.#inTurn(() => this.#commitGroup(group));
      this.#waiting = group;
    }
    const group = this.#waiting;
    return new Promise((resolve, reject) =>
      group.push((files) => {
        try {
          const outcome = files.begin();
          const value = change(files);
          return () => (outcome.failure === undefined ? resolve(value) : reject(explained(outcome)));
        } catch (error) {
          return () => reject(error);
        }
      }),
    );
  }

  /**
   * For loading, which has to wait in its middle, and so is a group by itself. A failed write is no
   * error here, because loading only deletes files that the next start would ignore again.
   */
  alone(change: (files: FileChanges) => Promise<void>): Promise<void> {
    this.#waiting = undefined;
    return this.#inTurn(async () => {
      const files = new FileChanges(this.#unwritten);
      files.begin();
      await change(files);
      await this.#commit(files);
    });
  }

  /** Throws `storage-failed` if a broken disk has left too much in memory to add to it. */
  admit(): void {
    if (this.#unwritten.size >= unwrittenMax) throw explained({ failure: this.#failure, isUndone: true });
  }

  /** Resolves when all changes so far are written, or have failed once more. Never rejects. */
  stop(): Promise<void> {
    this.#stopped = true;
    this.#retry?.cancel();
    return this.#writeAgain(Number.POSITIVE_INFINITY);
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const turn = this.#last.then(act);
    this.#last = turn.catch(() => undefined); // reported to whoever began it
    return turn;
  }

  async #commitGroup(group: readonly Member[]): Promise<void> {
    if (this.#waiting === group) this.#waiting = undefined;
    const files = new FileChanges(this.#unwritten);
    const callbacks = group.map((member) => member(files));
    await this.#commit(files);
    for (const callback of callbacks) callback();
  }

  async #commit(files: FileChanges): Promise<void> {
    const { persisted, logger } = this.#options;
    if (persisted === undefined) return;
    await files.commit(persisted);
    const [oldest] = this.#unwritten.values();
    const failure = oldest && messageOf(oldest.failure);
    if (failure !== undefined && this.#failure === undefined)
      logger.log("error", "Failed to persist services and checks; the changes are in effect, will retry", {
        error: failure,
      });
    if (failure === undefined && this.#failure !== undefined)
      logger.log("info", "Persisted all pending changes to services and checks");
    this.#failure = failure;
    this.#retryAfter(retryInterval);
  }

  #retryAfter(delay: Millis): void {
    if (this.#stopped || this.#unwritten.size === 0) return;
    this.#retry ??= this.#options.clock.after(delay, async () => {
      const before = this.#unwritten.size;
      await this.#writeAgain(openFilesMax);
      this.#retry = undefined;
      this.#retryAfter(this.#unwritten.size < before ? 0 : retryInterval);
    });
  }

  #writeAgain(keysMax: number): Promise<void> {
    return this.add((files) => {
      for (const key of [...this.#unwritten.keys()].slice(0, keysMax)) files.resume(key);
    });
  }
}

function explained({ failure, isUndone }: Outcome): AgentError {
  return new AgentError("storage-failed", { message: `${messageOf(failure)}. ${isUndone ? undone : inEffect}`, cause: failure });
}

/**
 * Each stage is durable before the next begins. So a crash leaves no service without its checks,
 * which would count as healthy, and no sidecar without its service. The next start drops a check
 * whose service is missing.
 */
const stages = [
  "forgetTtlState",
  "forgetSidecar",
  "forgetService",
  "saveCheck",
  "forgetCheck",
  "saveService",
  "saveSidecar",
  "saveTtlState",
] as const;

type Stage = (typeof stages)[number];
type Write = (persisted: LocalPersistence) => Promise<void>;

interface Outcome {
  /** The error that has kept the change from the disk. */
  failure: unknown;
  isUndone: boolean;
}

/** One change of a group. */
interface Change extends Outcome {
  /** The services and checks that it is about. */
  readonly keys: Set<string>;
  readonly undos: ((files: FileChanges) => void)[];
}

/** The remaining writes of changes that have failed together, one for each stage and key. */
interface Unwritten {
  readonly keys: Set<string>;
  readonly writes: (readonly [Stage, key: string, Write])[];
  readonly failure: unknown;
}

/** The files that one group writes and deletes. */
export class FileChanges {
  /** By stage, and then by the key of the service or check. */
  readonly #writes: Partial<Record<Stage, Map<string, Write>>> = {};
  /** The latest comes first. */
  readonly #changes: Change[] = [];
  readonly #unwritten: Map<string, Unwritten>;

  /** Takes from `unwritten` what it tries again, and adds what fails. */
  constructor(unwritten: Map<string, Unwritten>) {
    this.#unwritten = unwritten;
  }

  /** Begins the change to which the next calls belong. Its outcome is known after the commit. */
  begin(): Readonly<Outcome> {
    const change: Change = { keys: new Set(), undos: [], failure: undefined, isUndone: false };
    this.#changes.unshift(change);
    return change;
  }

  saveService(definition: ServiceDefinition, id: string): void {
    const key = this.dependOn(serviceKey(id));
    this.#drop(key, "saveService", "saveSidecar");
    this.#add(definition.isSidecar ? "saveSidecar" : "saveService", key, (persisted) => persisted.saveService(definition, id));
  }

  forgetService(id: string, isSidecar = false): void {
    const key = this.dependOn(serviceKey(id));
    this.#drop(key, "saveService", "saveSidecar");
    this.#add(isSidecar ? "forgetSidecar" : "forgetService", key, (persisted) => persisted.forgetService(id));
  }

  saveCheck(definition: CheckDefinition, record: CheckRecord): void {
    const key = this.dependOn(checkKey(definition.id));
    if (record.serviceId !== "") this.dependOn(serviceKey(record.serviceId));
    // The new check must not inherit the TTL state of one that this group has removed.
    if (this.#writes.forgetCheck?.delete(key))
      this.#add("forgetTtlState", key, (persisted) => persisted.forgetTtlState(definition.id));
    this.#add("saveCheck", key, (persisted) => persisted.saveCheck(definition, record));
  }

  forgetCheck(id: string): void {
    const key = this.dependOn(checkKey(id));
    this.#drop(key, "saveCheck", "saveTtlState");
    this.#add("forgetCheck", key, (persisted) => persisted.forgetCheck(id));
  }

  saveTtlState(id: string, status: string, output: string, expires: EpochMillis): void {
    this.#add("saveTtlState", this.dependOn(checkKey(id)), (persisted) => persisted.saveTtlState(id, status, output, expires));
  }

  /** The change fails unless all earlier changes of this service or check are written. */
  dependOn(key: string): string {
    this.resume(key);
    this.#changes[0]?.keys.add(key);
    return key;
  }

  /** Takes over the writes that have failed together with one of this service or check. */
  resume(key: string): void {
    const { keys, writes = [] } = this.#unwritten.get(key) ?? {};
    if (keys === undefined) return;
    for (const other of keys) this.#unwritten.delete(other);
    for (const write of writes) this.#add(...write);
    this.#changes.push({ keys, undos: [], failure: undefined, isUndone: false });
  }

  /** `undo` takes the change back if it fails. The latest change is taken back first. */
  onFailure(undo: (files: FileChanges) => void): void {
    this.#changes[0]?.undos.unshift(undo);
  }

  /** Does not reject if a write fails. The changes that need it get its error. */
  async commit(persisted: LocalPersistence): Promise<void> {
    const failed = new Map<string, Unwritten>();
    for (const stage of stages) {
      const writes = this.#writes[stage];
      if (writes === undefined) continue;
      await mapConcurrently([...writes], openFilesMax, async ([key, write]) => {
        if (failed.has(key)) return;
        await write(persisted).then(
          () => writes.delete(key),
          (failure: unknown) => this.#fail(key, { keys: new Set(), writes: [], failure }, failed),
        );
      });
    }
    if (failed.size === 0) return;
    for (const stage of stages)
      for (const [key, write] of this.#writes[stage] ?? []) failed.get(key)?.writes.push([stage, key, write]);
    for (const [key, unwritten] of failed) this.#unwritten.set(key, unwritten);
    await this.#undo(persisted);
  }

  async #undo(persisted: LocalPersistence): Promise<void> {
    const failed = this.#changes.filter(({ failure }) => failure !== undefined);
    const files = new FileChanges(this.#unwritten);
    const removed = new Set<string>();
    for (const undo of failed.flatMap((change) => change.undos)) {
      files.begin();
      undo(files);
      for (const key of files.#changes[0]?.keys ?? []) removed.add(key);
    }
    // This includes the changes that have built on an undone one.
    for (const change of failed) change.isUndone = [...change.keys].some((key) => removed.has(key));
    await files.commit(persisted);
  }

  /** Fails the changes about `first`, and so those about anything else that they are about. */
  #fail(first: string, unwritten: Unwritten, failed: Map<string, Unwritten>): void {
    if (failed.has(first)) return;
    // A set's iterator also visits what is added meanwhile.
    for (const key of unwritten.keys.add(first)) {
      failed.set(key, unwritten);
      for (const change of this.#changes) {
        if (change.failure !== undefined || !change.keys.has(key)) continue;
        change.failure = unwritten.failure;
        for (const other of change.keys) unwritten.keys.add(other);
      }
    }
  }

  #add(stage: Stage, key: string, write: Write): void {
    this.#writes[stage] = (this.#writes[stage] ?? new Map<string, Write>()).set(key, write);
  }

  #drop(key: string, ...dropped: readonly Stage[]): void {
    for (const stage of dropped) this.#writes[stage]?.delete(key);
  }
}
