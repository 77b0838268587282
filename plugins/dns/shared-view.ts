import type { NodeRecord } from "../../core/catalog/records.ts";

/**
 * Identifies one result of a shared read. A newer result is another object, so compare by identity.
 */
export interface Share {
  readonly key: string;
  /** Set if the name does not exist. The store keeps no such result, so this reads it again. */
  readonly isStillMissing?: () => boolean;
}

/**
 * The data from which questions are answered. `share` is undefined if it was read for a single
 * question.
 */
export interface SharedView {
  readonly share: Share | undefined;
}

/** `node` is undefined if no node has the name. */
export interface NodeView extends SharedView {
  readonly node: NodeRecord | undefined;
}

/** `prefix` is "NAME.node" or "NAME.service". Undefined if nothing has the address. */
export interface AddressView extends SharedView {
  readonly prefix: string | undefined;
}
