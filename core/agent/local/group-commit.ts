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
 * A change that has failed stays in memory unless it is undone, so its caller's next attempt may
 * find nothing left to do. Therefore the next group begins with the writes of the failed changes.
 */
import type { CheckRecord } from "../../catalog/model/records.ts";
import type { CheckDefinition, ServiceDefinition } from "../../definitions/definitions.ts";
import { mapConcurrently } from "../../time/map-concurrently.ts";
import { checkKey, serviceKey } from "./local.ts";
import type { Persisted } from "./persisted.ts";

/** The changes of a group are made in one turn. */
const groupSizeMax = 32;
const openFilesMax = 32;
/** Older failed changes are given up, so that a broken disk does not fill the memory. */
const failedChangesMax = 256;

/** Makes a change in memory, and returns the function that answers its caller after the commit. */
type Member = (files: FileChanges) => () => void;

export class GroupCommit {
  readonly #persisted: Persisted | undefined;
  /** The last group, until it begins. */
  #waiting: Member[] | undefined;
  /** Settles when the last group has ended. */
  #last: Promise<unknown> = Promise.resolve();
  #failed: readonly Change[] = [];

  constructor(persisted: Persisted | undefined) {
    this.#persisted = persisted;
  }

  /** Resolves when the change is durable. If `change` throws, it must have changed nothing. */
  add<Value>(change: (files: FileChanges) => Value): Promise<Value> {
    if (this.#waiting === undefined || this.#waiting.length === groupSizeMax) {
      const group: Member[] = [];
      void this.#inTurn(() => this.#commit(group));
      this.#waiting = group;
    }
    const group = this.#waiting;
    return new Promise((resolve, reject) =>
      group.push((files) => {
        try {
          const outcome = files.begin();
          const value = change(files);
          return () => (outcome.failure === undefined ? resolve(value) : reject(outcome.failure));
        } catch (error) {
          return () => reject(error);
        }
      }),
    );
  }

  /** For a change that has to wait in its middle. It is a group by itself. */
  alone(change: (files: FileChanges) => Promise<void>): Promise<void> {
    this.#waiting = undefined;
    return this.#inTurn(async () => {
      const files = new FileChanges(this.#failed);
      const outcome = files.begin();
      await change(files);
      this.#failed = await files.commit(this.#persisted);
      if (outcome.failure !== undefined) throw outcome.failure;
    });
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const turn = this.#last.then(act);
    this.#last = turn.catch(() => undefined); // reported to whoever began it
    return turn;
  }

  async #commit(group: readonly Member[]): Promise<void> {
    if (this.#waiting === group) this.#waiting = undefined;
    const files = new FileChanges(this.#failed);
    const answers = group.map((member) => member(files));
    this.#failed = await files.commit(this.#persisted);
    for (const answer of answers) answer();
  }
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
] as const;

type Write = (persisted: Persisted) => Promise<void>;

/** One change of a group. */
interface Change {
  /** The services and checks that it is about. */
  readonly keys: Set<string>;
  /** Each adds one of its writes to a group. */
  readonly steps: ((files: FileChanges) => void)[];
  readonly undos: ((files: FileChanges) => void)[];
  /** The error that has kept it from the disk. */
  failure: unknown;
}

/** The files that one group writes and deletes. */
export class FileChanges {
  /** By stage, and then by the key of the service or check. */
  readonly #writes: Partial<Record<(typeof stages)[number], Map<string, Write>>> = {};
  /** The latest comes first. */
  readonly #changes: Change[] = [];

  /** Begins with the writes of changes that have failed before. */
  constructor(failed: readonly Change[]) {
    for (const { steps } of failed) {
      this.begin();
      for (const step of steps) step(this);
    }
  }

  /** Begins the change to which the next calls belong. Its failure is known after the commit. */
  begin(): { readonly failure: unknown } {
    const change: Change = { keys: new Set(), steps: [], undos: [], failure: undefined };
    this.#changes.unshift(change);
    return change;
  }

  saveService(definition: ServiceDefinition, id: string): void {
    this.#changes[0]?.steps.push((files) => files.saveService(definition, id));
    this.#dropService(id);
    this.#add(definition.isSidecar ? "saveSidecar" : "saveService", serviceKey(id), (persisted) =>
      persisted.saveService(definition, id),
    );
  }

  forgetService(id: string, isSidecar = false): void {
    this.#changes[0]?.steps.push((files) => files.forgetService(id, isSidecar));
    this.#dropService(id);
    this.#add(isSidecar ? "forgetSidecar" : "forgetService", serviceKey(id), (persisted) => persisted.forgetService(id));
  }

  saveCheck(definition: CheckDefinition, record: CheckRecord): void {
    this.#changes[0]?.steps.push((files) => files.saveCheck(definition, record));
    const key = checkKey(definition.id);
    // The new check must not inherit the TTL state of one that this group has removed.
    if (this.#writes.forgetCheck?.delete(key))
      this.#add("forgetTtlState", key, (persisted) => persisted.forgetTtlState(definition.id));
    this.#add("saveCheck", key, (persisted) => persisted.saveCheck(definition, record));
    if (record.serviceId !== "") this.#changes[0]?.keys.add(serviceKey(record.serviceId));
  }

  forgetCheck(id: string): void {
    this.#changes[0]?.steps.push((files) => files.forgetCheck(id));
    this.#writes.saveCheck?.delete(checkKey(id));
    this.#add("forgetCheck", checkKey(id), (persisted) => persisted.forgetCheck(id));
  }

  /** The change finds the check as it should be, but an earlier change may not have written it. */
  awaitCheck(id: string): void {
    this.#changes[0]?.keys.add(checkKey(id));
  }

  /** `undo` takes the change back if it fails. The latest change is taken back first. */
  onFailure(undo: (files: FileChanges) => void): void {
    this.#changes[0]?.undos.unshift(undo);
  }

  /**
   * Does not reject if a write fails. The changes that need it get its error. Resolves with those
   * whose writes are still to be made, in their order.
   */
  async commit(persisted: Persisted | undefined): Promise<readonly Change[]> {
    if (persisted === undefined) return [];
    const failed = new Set<string>();
    const attempt = async ([key, write]: readonly [string, Write]): Promise<void> => {
      if (!failed.has(key)) await write(persisted).catch((error: unknown) => this.#fail(key, error, failed));
    };
    for (const stage of stages) {
      const writes = this.#writes[stage];
      if (writes !== undefined) await mapConcurrently([...writes], openFilesMax, attempt);
    }
    const unwritten = this.#changes.filter(({ failure, steps }) => failure !== undefined && steps.length > 0);
    const undos = unwritten.flatMap((change) => change.undos);
    const kept = unwritten.slice(0, failedChangesMax).reverse();
    if (undos.length === 0) return kept;
    const undone = new FileChanges(kept);
    undone.begin();
    for (const undo of undos) undo(undone);
    return undone.commit(persisted);
  }

  /** Fails the changes about `key`, and so those about anything else that they are about. */
  #fail(key: string, error: unknown, failed: Set<string>): void {
    failed.add(key);
    for (const change of this.#changes) {
      if (change.failure !== undefined || !change.keys.has(key)) continue;
      change.failure = error;
      for (const other of change.keys) if (!failed.has(other)) this.#fail(other, error, failed);
    }
  }

  #add(stage: (typeof stages)[number], key: string, write: Write): void {
    this.#writes[stage] = (this.#writes[stage] ?? new Map<string, Write>()).set(key, write);
    this.#changes[0]?.keys.add(key);
  }

  #dropService(id: string): void {
    this.#writes.saveService?.delete(serviceKey(id));
    this.#writes.saveSidecar?.delete(serviceKey(id));
  }
}
