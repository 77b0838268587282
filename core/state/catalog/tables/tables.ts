/**
 * The tables of the catalog, and the index at which each topic last changed.
 *
 * An index belongs to a topic (core/state/catalog/tables/watch.ts): a table ("nodes", "kv"…), a
 * service ("service:web"), or "extinctions". Whenever a topic's index is raised, its watchers are
 * woken.
 */

import { OrderedMap } from "../../../base/structures/ordered-map.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import { itemizedTreeDeleteMax, type KvTreeLimits } from "../../../scheduling/limits/work-limits.ts";
import type { CaRecord } from "../model/ca-records.ts";
import type { RecordChange } from "../model/changes.ts";
import type { JoinCodeRecord } from "../model/join-code-records.ts";
import type { ClusterIdentity } from "../model/lineage.ts";
import type { CoordinateEntry, OutageRecord, Topic } from "../model/queries.ts";
import {
  type AutopilotRecord,
  type CheckRecord,
  connectDestinationName,
  type LeaderTime,
  type NodeRecord,
  type ServiceRecord,
  type SessionRecord,
} from "../model/records.ts";
import { idKey } from "../model/uuid.ts";
import { copyAclTables, createAclTables } from "./acl-tables.ts";
import { ChangeLog } from "./change-log.ts";
import { configEntryTable, intentionTable, preparedQueryTable } from "./connect-tables.ts";
import { Journal } from "./journal.ts";
import { type DeletedTree, KvHistory } from "./kv-history.ts";
import { KvTable } from "./kv-table.ts";
import { LockDelays } from "./lock-delays.ts";
import { ServiceNames } from "./service-names.ts";
import { UnfilteredListCache } from "./shared-rows.ts";
import { caseInsensitiveKey, Table } from "./table.ts";
import { type DeletedKeys, topics, type Watches } from "./watch.ts";

interface SessionCheck {
  readonly node: string;
  readonly checkId: string;
  readonly session: string;
}

export class Tables {
  readonly journal: Journal = new Journal();
  readonly nodes: Table<NodeRecord, "id" | "address"> = new Table(this.journal, (node) => caseInsensitiveKey(node.node), {
    id: (node) => (node.id === "" ? undefined : idKey(node.id)),
    address: (node) => node.address,
  });
  readonly serviceNames: ServiceNames = new ServiceNames();
  readonly services: Table<ServiceRecord, "name" | "connect" | "address"> = new Table(
    this.journal,
    (service) => caseInsensitiveKey(service.node, service.id),
    {
      name: (service) => caseInsensitiveKey(service.service),
      connect: (service) => {
        const name = connectDestinationName(service);
        return name === undefined ? undefined : caseInsensitiveKey(name);
      },
      address: (service) => (service.address === "" ? undefined : service.address),
    },
    (before, after) => this.serviceNames.update(before, after),
  );
  readonly checks: Table<CheckRecord, "service" | "status" | "instance" | "sessionName"> = new Table(
    this.journal,
    (check) => caseInsensitiveKey(check.node, check.checkId),
    {
      service: (check) => (check.serviceName === "" ? undefined : caseInsensitiveKey(check.serviceName)),
      status: (check) => caseInsensitiveKey(check.status),
      instance: (check) => caseInsensitiveKey(check.node, check.serviceId),
      sessionName: ({ type, node, definition }) => {
        const name = type === "session" ? definition["SessionName"] : undefined;
        return typeof name === "string" ? caseInsensitiveKey(node, name) : undefined;
      },
    },
  );
  readonly sessions: Table<SessionRecord, "node"> = new Table(this.journal, (session) => idKey(session.id), {
    node: (session) => caseInsensitiveKey(session.node),
  });
  /** The sessions that each check can end: one row per session and check. */
  readonly sessionChecks: Table<SessionCheck> = new Table(
    this.journal,
    (row) => caseInsensitiveKey(row.node, row.checkId, row.session),
    {},
  );
  readonly coordinates: Table<CoordinateEntry> = new Table(
    this.journal,
    (entry) => caseInsensitiveKey(entry.node, entry.segment),
    {},
  );
  /** At most one row. */
  readonly autopilot: Table<AutopilotRecord> = new Table(this.journal, () => "", {});
  /** At most one row. */
  readonly ca: Table<CaRecord> = new Table(this.journal, () => "", {});
  readonly joinCodes: Table<JoinCodeRecord> = new Table(this.journal, (record) => record.id, {});
  readonly outages: Table<OutageRecord> = new Table(this.journal, (outage) => caseInsensitiveKey(outage.service), {});
  readonly acl: ReturnType<typeof createAclTables> = createAclTables(this.journal);
  readonly preparedQueries: ReturnType<typeof preparedQueryTable> = preparedQueryTable(this.journal);
  readonly configEntries: ReturnType<typeof configEntryTable> = configEntryTable(this.journal);
  readonly intentions: ReturnType<typeof intentionTable> = intentionTable(this.journal);
  readonly kv: KvTable;
  readonly lockDelays: LockDelays = new LockDelays(this.journal);
  readonly history: KvHistory = new KvHistory();
  readonly changes: ChangeLog;
  /** Undefined until a leader has chosen one (lineage.ts). */
  cluster: ClusterIdentity | undefined;
  /** A fencing token is an index plus this (lineage.ts). */
  fenceOffset = 0;
  /** The index of the command that is applied, or was applied last. */
  lastIndex: LogIndex = 0;
  /** The time of that command. */
  now: LeaderTime = 0;
  /** The author of the keys that it writes. */
  author: string | undefined;
  /** The records that the command has changed so far. */
  effects: RecordChange[] = [];
  /** How many more keys of deleted trees the command may list among its effects. */
  treeReadBudget: KvTreeLimits = itemizedTreeDeleteMax;
  /** The deleted trees that were too large for that, if the history may keep some of their keys. */
  deletedTrees: DeletedTree[] = [];
  /** The data format whose rules apply to the command (see `Command.format`). */
  format = 1;
  #indexes = new OrderedMap<LogIndex>();
  /**
   * Index of the topic "kv". It is kept apart from the others because every write of a key raises
   * it.
   */
  #kvIndex: LogIndex = 0;
  readonly #watches: Watches;
  #isFrozen = false;
  #sharedRows = new UnfilteredListCache();

  constructor(watches: Watches, onSweepable?: () => void) {
    this.#watches = watches;
    this.kv = new KvTable(this.journal, onSweepable);
    this.changes = new ChangeLog(watches);
  }

  /** Called before each command. */
  advance(index: LogIndex, now: LeaderTime, format: number): void {
    this.format = format;
    this.lastIndex = index;
    this.now = now;
    this.author = undefined;
    this.treeReadBudget = itemizedTreeDeleteMax;
    this.#watches.touch(topics.applied);
  }

  /** Notes that a record has changed. It is remembered if the command takes effect. */
  note(effect: RecordChange): void {
    this.effects.push(effect);
    if (this.journal.open) this.journal.record(() => void this.effects.pop());
  }

  /** The index at which `topic` last changed; undefined if never. */
  indexOf(topic: Topic): LogIndex | undefined {
    return this.#indexes.get(topic);
  }

  topicsWithPrefix(prefix: string): readonly Topic[] {
    return Array.from(this.#indexes.entriesOf(prefix), ([topic]) => topic);
  }

  /** The highest index of several topics; 0 when none has one. */
  maxIndex(...names: readonly Topic[]): LogIndex {
    let latest = 0;
    for (const name of names) latest = Math.max(latest, this.#indexes.get(name) ?? 0);
    return latest;
  }

  /** Notes that `topic` changed at `index`, and wakes its watchers. */
  bump(topic: Topic, index: LogIndex): void {
    const before = this.#indexes.get(topic);
    this.#indexes.set(topic, index);
    if (this.journal.open) this.journal.record(() => this.#resetIndex(topic, before));
    this.touch(topic);
  }

  /**
   * Forgets the index of `topic`, for example when the last instance of a service is gone. Wakes
   * its watchers.
   */
  forget(topic: Topic): void {
    const before = this.#indexes.get(topic);
    this.#indexes.delete(topic);
    if (this.journal.open) this.journal.record(() => this.#resetIndex(topic, before));
    this.touch(topic);
  }

  touch(topic: Topic): void {
    if (this.journal.open) this.journal.touch(topic);
    else this.#watches.touch(topic);
  }

  /** The index at which any key was last set or deleted; 0 if never. */
  get kvIndex(): LogIndex {
    return this.#kvIndex;
  }

  /** Notes that a key was set or deleted at `index`. */
  keyChanged(key: string, index: LogIndex): void {
    this.#moveKvIndex(index);
    if (this.journal.open) this.journal.touch(topics.kvKey(key));
    else this.#watches.touchKey(key);
  }

  /**
   * Notes that all keys with `prefix` were deleted at `index`. `deleted` contains them, and perhaps
   * others.
   */
  treeDeleted(prefix: string, deleted: DeletedKeys, index: LogIndex): void {
    this.#moveKvIndex(index);
    if (this.journal.open) this.journal.touch(() => this.#watches.touchTree(prefix, deleted));
    else this.#watches.touchTree(prefix, deleted);
  }

  #moveKvIndex(index: LogIndex): void {
    const before = this.#kvIndex;
    this.#kvIndex = index;
    if (!this.journal.open) return;
    this.journal.record(() => {
      this.#kvIndex = before;
    });
  }

  /** Ends a command that took effect. */
  commit(): void {
    for (const touched of this.journal.commit()) {
      if (typeof touched === "function") touched();
      else this.#watches.touch(touched);
    }
  }

  /**
   * The nodes, services, checks, coordinates, routing and ACLs as they are now, for a read that
   * takes several turns. O(1). Must not be written to.
   */
  frozen(): Tables {
    const copy = new Tables(this.#watches);
    copy.nodes.copy(this.nodes);
    copy.services.copy(this.services);
    copy.serviceNames.copy(this.serviceNames);
    copy.checks.copy(this.checks);
    copy.coordinates.copy(this.coordinates);
    copy.preparedQueries.copy(this.preparedQueries);
    copy.configEntries.copy(this.configEntries);
    copy.intentions.copy(this.intentions);
    copyAclTables(this.acl, copy.acl);
    copy.#indexes = this.#indexes.clone();
    copy.#kvIndex = this.#kvIndex;
    copy.#sharedRows = this.#sharedRows;
    copy.#isFrozen = true;
    return copy;
  }

  /** The same for these tables and all their frozen copies. */
  get sharedRows(): UnfilteredListCache {
    return this.#sharedRows;
  }

  /** True for a copy that {@link frozen} made. */
  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /**
   * A copy of all indexes, for a snapshot. The outages and the lineage are among them, because
   * every earlier release accepts an unknown topic, but refuses an unknown table.
   */
  freezeIndexes(): { readonly kvIndex: LogIndex; readonly indexes: OrderedMap<LogIndex> } {
    const indexes = this.#indexes.clone();
    for (const { service, since, modifyIndex } of this.outages.rows()) indexes.set(`outage:${since}:${service}`, modifyIndex);
    if (this.cluster !== undefined) indexes.set(`cluster:${this.cluster.id}`, this.cluster.since);
    if (this.fenceOffset > 0) indexes.set(`fence-offset:${this.fenceOffset}`, 0);
    return { kvIndex: this.#kvIndex, indexes };
  }

  /** Puts the indexes of a snapshot into empty tables. */
  restoreIndexes(kvIndex: LogIndex, indexes: Iterable<readonly [Topic, LogIndex]>): void {
    this.#kvIndex = kvIndex;
    for (const [topic, index] of indexes) {
      const [, since, service] = /^outage:(\d{1,15}):(.+)$/s.exec(topic) ?? [];
      const [, fenceOffset] = /^fence-offset:(\d{1,15})$/.exec(topic) ?? [];
      if (service !== undefined) this.outages.put({ service, since: Number(since), modifyIndex: index });
      else if (fenceOffset !== undefined) this.fenceOffset = Number(fenceOffset);
      else if (topic.startsWith("cluster:")) this.cluster = { id: topic.slice("cluster:".length), since: index };
      else this.#indexes.set(topic, index);
    }
  }

  #resetIndex(topic: Topic, index: LogIndex | undefined): void {
    if (index === undefined) this.#indexes.delete(topic);
    else this.#indexes.set(topic, index);
  }
}
