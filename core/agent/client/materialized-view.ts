/** The instances of one service, as the events of a subscription have left them. */
import type { ReadMeta } from "../../api/store.ts";
import type { CheckedInstance } from "../../catalog/model/records.ts";
import { sizeOf } from "../../catalog/model/size.ts";
import { foldedKey } from "../../catalog/tables/table.ts";
import type { Events, Subject } from "../../endpoints/subscribe.ts";
import { OrderedMap } from "../../structures/ordered-map.ts";
import type { LogIndex } from "../../types/ids.ts";
import { shareCheckFields, shareServiceFields } from "../../catalog/model/shared-fields.ts";
import { sameData } from "../../types/same.ts";

export class MaterializedView {
  /** Has the index 0 until the snapshot is complete. */
  meta: ReadMeta = { index: 0, knownLeader: true, lastContact: 0 };
  /** Identifies the permissions with which the server filters the instances. */
  permissions = "";
  /** The approximate memory of the instances. */
  bytes = 0;
  readonly #subject: Subject;
  /** The state at `meta.index`. */
  #shown = new OrderedMap<CheckedInstance>();
  /** The state after the changes that have no index yet, which no reader may see. */
  #staged: OrderedMap<CheckedInstance> | undefined;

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
   * equal instance, both views share that object.
   */
  apply({ changes, index, isFiltered, permissions }: Events, sibling?: MaterializedView): void {
    const rows = this.#staged ?? (index === 0 ? this.#shown.clone() : this.#shown);
    for (const change of changes) {
      const isRemoval = "id" in change;
      const { node, id } = isRemoval ? change : change.service;
      const key = foldedKey(node, id);
      const old = rows.get(key);
      this.bytes += (isRemoval ? 0 : sizeOf(change)) - (old === undefined ? 0 : sizeOf(old));
      if (isRemoval) rows.delete(key);
      else rows.set(key, compact(change, sibling === undefined ? undefined : sibling.#shown.get(key)));
    }
    this.#staged = index === 0 ? rows : undefined;
    if (index === 0) return;
    this.#shown = rows;
    this.permissions = permissions;
    this.meta = { index, knownLeader: true, lastContact: 0, isStreamed: true, ...(isFiltered && { isFiltered }) };
  }

  /** Returns the instances in the catalog's order. An unchanged one stays the same object. */
  instances(): readonly CheckedInstance[] {
    const all = this.#shown.valuesOf("");
    // The catalog lists terminating gateways last, by their names.
    return this.#subject.isMesh ? all.sort((left, right) => compare(gatewayOf(left), gatewayOf(right))) : all;
  }
}

/** Returns an instance equal to `fresh` that takes little further memory. */
function compact(fresh: CheckedInstance, known: CheckedInstance | undefined): CheckedInstance {
  if (known !== undefined && sameData(known, fresh)) return known;
  shareServiceFields(fresh.service, fresh.node);
  for (const check of fresh.checks) shareCheckFields(check, fresh.service);
  return fresh;
}

function gatewayOf({ service }: CheckedInstance): string {
  return service.kind === "terminating-gateway" ? foldedKey(service.service) : "";
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
