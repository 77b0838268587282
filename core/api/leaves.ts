/** The certificates with which services prove their names to each other. */
import type { Issued } from "./ca.ts";
import type { Freshness } from "./cache.ts";
import type { Blocking, WriteOptions } from "./store.ts";

export interface LeavesApi {
  /**
   * Returns the same certificate for a service and token until its renewal is due. Each call needs
   * write on the service, for as long as it waits. Rejects like `CaApi.sign`, unless an earlier
   * certificate is still valid.
   */
  read(service: string, where?: WriteOptions, blocking?: Omit<Blocking, "cancel">): Promise<FoundLeaf>;
}

export interface Leaf extends Issued {
  /** PEM. The agent keeps it in memory, and the servers never see it. */
  readonly key: string;
}

/** The age counts from the signing. */
export interface FoundLeaf extends Freshness {
  readonly leaf: Leaf;
}
