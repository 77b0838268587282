/**
 * Commits changes of registrations in groups. All changes that have waited for the disk are made in
 * memory, in their order. Then their files are written together, and share the syncs.
 *
 *   change, change, … ──► memory ──► FileChanges ──► disk ──► answers ──► the next group
 *
 * A change never waits in its middle, so it sees the whole effect of those before it. If the disk
 * fails, all changes of the group fail, because a later one may build on an earlier one.
 */
import type { CheckRecord } from "../../catalog/model/records.ts";
import type { CheckDefinition, ServiceDefinition } from "../../definitions/definitions.ts";
import { mapConcurrently } from "../../time/map-concurrently.ts";
import type { Persisted } from "./persisted.ts";

/** The changes of a group are made in one turn. */
const groupSizeMax = 32;
const openFilesMax = 32;

/** Makes a change in memory, and returns the function that answers its caller. */
type Member = (files: FileChanges) => (committed: Promise<void>) => void;

export class GroupCommit {
  readonly #persisted: Persisted | undefined;
  /** The last group, until it begins. */
  #waiting: Member[] | undefined;
  /** Settles when the last group has ended. */
  #last: Promise<unknown> = Promise.resolve();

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
          const value = change(files);
          return (committed) => void committed.then(() => resolve(value), reject);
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
      const files = new FileChanges();
      await change(files);
      await files.commit(this.#persisted);
    });
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const turn = this.#last.then(act);
    this.#last = turn.catch(() => undefined); // reported to whoever began it
    return turn;
  }

  #commit(group: readonly Member[]): Promise<void> {
    if (this.#waiting === group) this.#waiting = undefined;
    const files = new FileChanges();
    const answers = group.map((member) => member(files));
    const committed = files.commit(this.#persisted);
    for (const answer of answers) answer(committed);
    return committed;
  }
}

/**
 * Each stage is durable before the next begins. So a crash leaves no service without its checks,
 * which would count as healthy, and no sidecar without its service. The next start drops a check
 * whose service is missing.
 */
const stages = ["forgetSidecar", "forgetService", "forgetCheck", "saveCheck", "saveService", "saveSidecar"] as const;

type Write = (persisted: Persisted) => Promise<void>;

/** The files that one group writes and deletes. */
export class FileChanges {
  /** By stage, and then by the ID of the service or check. */
  readonly #writes: Partial<Record<(typeof stages)[number], Map<string, Write>>> = {};
  readonly #undos: ((files: FileChanges) => void)[] = [];

  saveService(definition: ServiceDefinition, id: string): void {
    this.#dropService(id);
    this.#add(definition.isSidecar ? "saveSidecar" : "saveService", id, (persisted) => persisted.saveService(definition, id));
  }

  forgetService(id: string, isSidecar = false): void {
    this.#dropService(id);
    this.#add(isSidecar ? "forgetSidecar" : "forgetService", id, (persisted) => persisted.forgetService(id));
  }

  saveCheck(definition: CheckDefinition, record: CheckRecord): void {
    this.#add("saveCheck", definition.id, (persisted) => persisted.saveCheck(definition, record));
  }

  forgetCheck(id: string): void {
    this.#writes.saveCheck?.delete(id);
    this.#add("forgetCheck", id, (persisted) => persisted.forgetCheck(id));
  }

  /** `undo` takes a change back if the disk fails. The latest change is taken back first. */
  onFailure(undo: (files: FileChanges) => void): void {
    this.#undos.unshift(undo);
  }

  async commit(persisted: Persisted | undefined): Promise<void> {
    if (persisted === undefined) return;
    const failures: unknown[] = [];
    const attempt = (write: Write) => write(persisted).catch((error: unknown) => void failures.push(error));
    for (const stage of stages) {
      const writes = this.#writes[stage];
      if (writes !== undefined && failures.length === 0) await mapConcurrently([...writes.values()], openFilesMax, attempt);
    }
    if (failures.length === 0) return;
    if (this.#undos.length > 0) {
      const undone = new FileChanges();
      for (const undo of this.#undos) undo(undone);
      await undone.commit(persisted).catch(() => undefined); // the first error is the one to report
    }
    throw failures[0];
  }

  #add(stage: (typeof stages)[number], id: string, write: Write): void {
    this.#writes[stage] = (this.#writes[stage] ?? new Map<string, Write>()).set(id, write);
  }

  #dropService(id: string): void {
    this.#writes.saveService?.delete(id);
    this.#writes.saveSidecar?.delete(id);
  }
}
