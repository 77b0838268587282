/**
 * The instances of one service, as the events of a subscription have left them.
 *
 * An instance stays encoded until a reader needs it. Most watched services do not change for hours,
 * and their records would fill the heap.
 */
import type { ReadMeta } from "../../api/store.ts";
import type { CheckedInstance } from "../../catalog/model/records.ts";
import { shareCheckFields, shareServiceFields } from "../../catalog/model/shared-fields.ts";
import { foldedKey } from "../../catalog/tables/table.ts";
import { decodeRegistration, type Events, type Subject } from "../../endpoints/subscribe.ts";
import { OrderedMap } from "../../structures/ordered-map.ts";
import { type Bytes, equalBytes } from "../../types/bytes.ts";
import type { LogIndex } from "../../types/ids.ts";
import type { Steps } from "../../types/steps.ts";

/** With its record and its JSON, an instance takes about this many times its bytes on the wire. */
const weight = 5;

interface Row {
  readonly encoded: Bytes;
  instance: CheckedInstance | undefined;
}

export class MaterializedView {
  /** Has the index 0 until the snapshot is complete. */
  meta: ReadMeta = { index: 0, knownLeader: true, lastContact: 0 };
  /** Identifies the permissions with which the server filters the instances. */
  permissions = "";
  /** The approximate memory of the instances, once they have been read. */
  bytes = 0;
  readonly #subject: Subject;
  /** The state at `meta.index`. */
  #shown = new OrderedMap<Row>();
  /** The state after the changes that have no index yet, which no reader may see. */
  #staged: OrderedMap<Row> | undefined;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  get index(): LogIndex {
    return this.meta.index;
  }

  get isEmpty(): boolean {
    return this.#shown.size === 0;
  }

  /**
   * The work depends on the changes, and not on the size of the service. If `sibling` holds an
   * equal instance, both views share it.
   */
  apply({ changes, index, isFiltered, permissions }: Events, sibling: MaterializedView = this): void {
    const rows = this.#staged ?? (index === 0 ? this.#shown.clone() : this.#shown);
    for (const { node, id, encoded } of changes) {
      const key = foldedKey(node, id);
      this.bytes += weight * ((encoded?.length ?? 0) - (rows.get(key)?.encoded.length ?? 0));
      if (encoded === undefined) rows.delete(key);
      else rows.set(key, rowOf(encoded, sibling.#shown.get(key)));
    }
    this.#staged = index === 0 ? rows : undefined;
    if (index === 0) return;
    this.#shown = rows;
    this.permissions = permissions;
    this.meta = { index, knownLeader: true, lastContact: 0, isStreamed: true, ...(isFiltered && { isFiltered }) };
  }

  /**
   * Returns the instances that the view has now, in the catalog's order. They are frozen, and an
   * unchanged one stays the same object. The steps throw `Malformed`.
   */
  instances(): Steps<readonly CheckedInstance[]> {
    return decoded(this.#shown.valuesOf(""), this.#subject);
  }
}

/** Copies the bytes, which would keep their whole reply in memory. */
function rowOf(encoded: Bytes, known: Row | undefined): Row {
  return known !== undefined && equalBytes(known.encoded, encoded) ? known : { encoded: encoded.slice(), instance: undefined };
}

function* decoded(rows: readonly Row[], { isMesh }: Subject): Steps<readonly CheckedInstance[]> {
  const all: CheckedInstance[] = [];
  for (const row of rows) {
    if (row.instance === undefined) {
      row.instance = compact(decodeRegistration(row.encoded));
      yield;
    }
    all.push(row.instance);
  }
  // The catalog lists terminating gateways last, by their names.
  return isMesh ? all.sort((left, right) => compare(gatewayOf(left), gatewayOf(right))) : all;
}

function compact(instance: CheckedInstance): CheckedInstance {
  shareServiceFields(instance.service, instance.node);
  for (const check of instance.checks) shareCheckFields(check, instance.service);
  return Object.freeze(instance);
}

function gatewayOf({ service }: CheckedInstance): string {
  return service.kind === "terminating-gateway" ? foldedKey(service.service) : "";
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
