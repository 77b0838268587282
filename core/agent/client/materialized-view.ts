/**
 * The instances of one service, as the events of a subscription have left them.
 *
 * An instance stays encoded until a reader needs it. Most watched services do not change for hours,
 * and their records would fill the heap. For the same reason, the records of a small service are
 * not kept, but decoded again for each response.
 */

import { type Bytes, equalBytes } from "../../base/bytes.ts";
import { OrderedMap } from "../../base/structures/ordered-map.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import type { ReadMeta } from "../../interfaces/api/store.ts";
import { decodeRegistration, type SubscriptionEvents, type SubscriptionKey } from "../../interfaces/endpoints/subscribe.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { markMemoizable } from "../../state/catalog/model/memoize-by-row.ts";
import type { CheckServiceNode } from "../../state/catalog/model/records.ts";
import { internCheckFields, internServiceFields } from "../../state/catalog/model/shared-fields.ts";
import { sizeOf } from "../../state/catalog/model/size.ts";
import { caseInsensitiveKey } from "../../state/catalog/tables/table.ts";

/** The record and the JSON of an instance take about this many times its bytes on the wire. */
const decodedWeight = 4;
/** Records are kept if a change would otherwise make all views decode more than this many. */
const decodedAgainMax = 32;
const rowOverheadBytes = 256;
/** For an encoded response that does not tell its size, such as DNS records. */
export const estimatedBytesPerInstance = 1024;
/** The size of a list is estimated from so many of its instances. */
const samplesMax = 32;
const noBytes: Bytes = new Uint8Array(0);

/** The approximate memory of all views. An instance that several of them share counts once. */
export interface ViewMemory {
  bytes: number;
}

interface Row {
  readonly encoded: Bytes;
  instance: CheckServiceNode | undefined;
  /** Its approximate memory. */
  bytes: number;
  /** The number of views that hold it. */
  holders: number;
}

export class MaterializedView {
  /** Has the index 0 until the snapshot is complete. */
  meta: ReadMeta = { index: 0, knownLeader: true, lastContact: 0 };
  /** Identifies the permissions with which the server filters the instances. */
  permissions = "";
  readonly #memory: ViewMemory;
  readonly #subject: SubscriptionKey;
  /** The state at `meta.index`. */
  #shown = new OrderedMap<Row>();
  /** The state after the changes that have no index yet, which no reader may see. */
  #staged: OrderedMap<Row> | undefined;

  constructor(subject: SubscriptionKey, memory: ViewMemory) {
    this.#memory = memory;
    this.#subject = subject;
  }

  get index(): LogIndex {
    return this.meta.index;
  }

  get size(): number {
    return this.#shown.size;
  }

  /** The approximate memory of the instances, including those that other views share. */
  get bytes(): number {
    return this.#shown.valuesOf("").reduce((sum, row) => sum + row.bytes, 0);
  }

  hasNode(node: string): boolean {
    return this.#shown.hasPrefix(caseInsensitiveKey(node, ""));
  }

  /** Fills a new view with a list that a server has sent, in place of a subscription's events. */
  fill(instances: readonly CheckServiceNode[], index: LogIndex): void {
    const samples = instances.filter((_, at) => at % Math.ceil(instances.length / samplesMax) === 0);
    const bytes = rowOverheadBytes + Math.ceil(sizeOf(samples) / samples.length);
    for (const instance of instances)
      this.#shown.set(caseInsensitiveKey(instance.node.node, instance.service.id), {
        encoded: noBytes,
        instance,
        bytes,
        holders: 1,
      });
    if (this.size > 0) this.#memory.bytes += bytes * this.size;
    this.meta = { ...this.meta, index };
  }

  /**
   * The work depends on the changes, and not on the size of the service. If `peerView` holds an
   * equal instance, both views share it.
   */
  apply({ changes, index, isFiltered, permissions }: SubscriptionEvents, peerView: MaterializedView = this): void {
    const rows = this.#staged ?? (index === 0 ? this.#shown.clone() : this.#shown);
    for (const { node, id, encoded } of changes) {
      const key = caseInsensitiveKey(node, id);
      const old = rows.get(key);
      const row = encoded && rowOf(encoded, peerView.#shown.get(key));
      if (old !== undefined) this.#letGo(old);
      if (row === undefined) rows.delete(key);
      else rows.set(key, row);
      if (row !== undefined && row.holders++ === 0) this.#memory.bytes += row.bytes;
    }
    this.#staged = index === 0 ? rows : undefined;
    if (index === 0) return;
    this.#shown = rows;
    this.permissions = permissions;
    this.meta = { index, knownLeader: true, lastContact: 0, isStreamed: true, ...(isFiltered && { isFiltered }) };
  }

  /**
   * Returns the instances that the view has now, or those on `node`, in the catalog's order. If
   * they are kept, they are frozen, and an unchanged one stays the same object. The steps throw
   * `Malformed`.
   */
  instances(node?: string): Steps<readonly CheckServiceNode[]> {
    return decoded(this.#shown.clone(), node === undefined ? "" : caseInsensitiveKey(node, ""), this.#subject, this.#memory);
  }

  /** Stops counting the memory of the instances. Call it once, and apply nothing afterwards. */
  release(): void {
    for (const row of (this.#staged ?? this.#shown).values()) this.#letGo(row);
  }

  #letGo(row: Row): void {
    if (--row.holders === 0) this.#memory.bytes -= row.bytes;
  }
}

/** Copies the bytes, which would keep their whole reply in memory. */
function rowOf(encoded: Bytes, known: Row | undefined): Row {
  return known !== undefined && equalBytes(known.encoded, encoded)
    ? known
    : { encoded: encoded.slice(), instance: undefined, bytes: rowOverheadBytes + encoded.length, holders: 0 };
}

function* decoded(
  frozen: OrderedMap<Row>,
  prefix: string,
  { isMesh }: SubscriptionKey,
  memory: ViewMemory,
): Steps<readonly CheckServiceNode[]> {
  const rows = frozen.valuesOf(prefix);
  const all: CheckServiceNode[] = [];
  for (const row of rows) {
    if (row.instance !== undefined) {
      all.push(row.instance);
      continue;
    }
    const instance = compact(decodeRegistration(row.encoded));
    all.push(instance);
    if (rows.length * row.holders > decodedAgainMax) {
      row.instance = markMemoizable(instance);
      row.bytes += decodedWeight * row.encoded.length;
      memory.bytes += decodedWeight * row.encoded.length;
    }
    yield;
  }
  // The catalog lists terminating gateways last, by their names.
  return isMesh ? all.sort((left, right) => compare(gatewayOf(left), gatewayOf(right))) : all;
}

function compact(instance: CheckServiceNode): CheckServiceNode {
  internServiceFields(instance.service, instance.node);
  for (const check of instance.checks) internCheckFields(check, instance.service);
  return instance;
}

function gatewayOf({ service }: CheckServiceNode): string {
  return service.kind === "terminating-gateway" ? caseInsensitiveKey(service.service) : "";
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
