/**
 * The instances of one service, shared by all who subscribe to it. Each instance is encoded once
 * for each change. Updates form a chain, in which each subscriber has its own position.
 *
 *   source ──publish──► instances                 for the snapshots of new subscribers
 *                   └─► update ─► update ─► …     kept only while a subscriber is behind
 */
import { encodeCheckedInstance, foldedKey } from "../../core/agent/extension.ts";
import {
  type Bytes,
  CancelSource,
  type CheckedInstance,
  equalBytes,
  type LogIndex,
  type QueryOf,
} from "../../core/plugin/mod.ts";
import { code, type Status } from "./grpc.ts";
import { healthOp, serviceHealth } from "./messages.ts";
import { encodeMessage } from "./protobuf.ts";

/** The subject of a subscription. */
export interface Subject {
  readonly service: string;
  /** Its proxies, native instances and terminating gateways, in place of its own instances. */
  readonly isMesh: boolean;
}

/** Ends the subscriptions of a feed whose index may have gone back. Clients then forget theirs. */
export const replaced: Status = { code: code.aborted, message: "The subscription was closed, because the state was replaced" };

/** The registration or the removal of an instance. */
export interface Change {
  readonly node: string;
  readonly id: string;
  readonly service: string;
  /** The message `serviceHealth`. */
  readonly payload: Bytes;
}

export interface Update {
  readonly index: LogIndex;
  readonly changes: readonly Change[];
  /** The bytes of all updates of the feed up to this one, and including it. */
  readonly offset: number;
  /** The events of all `changes`, once a subscriber who sees them all has needed them. */
  frames?: readonly Bytes[];
  next?: Update;
}

export class Feed {
  /** By {@link keyOf}. */
  readonly instances: Map<string, Change> = new Map();
  /** Each is called after each update, and when the feed ends. */
  readonly subscribers: Set<() => void> = new Set();
  /** Aborted when the last subscriber has left, or with the `Status` or the error that ends all. */
  readonly ended: CancelSource = new CancelSource();
  /** Its index is 0 until the instances are known. */
  latest: Update = { index: 0, changes: [], offset: 0 };
  readonly #staged = new Map<string, { readonly fresh: Change | undefined; readonly removal: Change | undefined }>();

  constructor() {
    this.ended.addEventListener("abort", () => this.#notify());
  }

  /** Prepares a change of one instance, unless the feed has it like that. Undefined removes it. */
  stage(key: string, instance: CheckedInstance | undefined): void {
    const [old, fresh] = [this.instances.get(key), instance && registration(instance)];
    const isSame = old === undefined || fresh === undefined ? old === fresh : equalBytes(old.payload, fresh.payload);
    if (isSame) this.#staged.delete(key);
    else this.#staged.set(key, { fresh, removal: old && !hasSameNames(old, fresh) ? removal(old) : undefined });
  }

  /** The instances that the feed has, or is about to have. */
  known(): Change[] {
    return [...this.instances.values(), ...[...this.#staged.values()].flatMap(({ fresh }) => fresh ?? [])];
  }

  /** Makes all staged changes one update. */
  publish(index: LogIndex): void {
    const isFirst = this.latest.index === 0;
    if (this.#staged.size === 0 && !isFirst) return;
    const changes: Change[] = [];
    for (const [key, { fresh, removal }] of this.#staged) {
      if (fresh === undefined) this.instances.delete(key);
      else this.instances.set(key, fresh);
      if (removal !== undefined) changes.push(removal);
      if (fresh !== undefined && !isFirst) changes.push(fresh);
    }
    this.#staged.clear();
    const update = { index, changes, offset: changes.reduce((sum, { payload }) => sum + payload.length, this.latest.offset) };
    this.latest.next = update;
    this.latest = update;
    this.#notify();
  }

  #notify(): void {
    for (const notify of this.subscribers) notify();
  }
}

export function queryOf({ service, isMesh }: Subject): QueryOf<"checkedInstances"> {
  return { kind: "checkedInstances", service, passingOnly: false, ...(isMesh && { through: "connect" }) };
}

export function keyOf({ node, id }: { readonly node: string; readonly id: string }): string {
  return foldedKey(node, id);
}

function registration(instance: CheckedInstance): Change {
  const payload = encodeMessage(serviceHealth, { Op: healthOp.register, CheckServiceNode: encodeCheckedInstance(instance) });
  return { node: instance.node.node, id: instance.service.id, service: instance.service.service, payload };
}

/** To Consul's agents, a name in another case is another instance. And a token may not see it. */
function hasSameNames(old: Change, fresh: Change | undefined): boolean {
  return fresh?.node === old.node && fresh.id === old.id && fresh.service === old.service;
}

function removal({ node, id, service }: Change): Change {
  const CheckServiceNode = { Node: { Node: node }, Service: { ID: id, Service: service } };
  return { node, id, service, payload: encodeMessage(serviceHealth, { Op: healthOp.deregister, CheckServiceNode }) };
}
