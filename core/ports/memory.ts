/** Sizes in bytes. `total` is the heap and the buffers outside of it, without any code. */
export interface MemorySizes {
  readonly heap: number;
  readonly total: number;
}

/** The calling thread's memory and limits. Agents that share this object share a cache budget. */
export interface Memory {
  /**
   * Returns the memory limits. `heap` is the size at which the JavaScript engine aborts the
   * process, and `total` is the memory of the container or machine. An unknown limit is Infinity.
   * Throws `config-invalid`.
   */
  limits(): MemorySizes;
  /** Returns the memory in use, including uncollected garbage. Takes well under a millisecond. */
  used(): MemorySizes;
  /** Runs a full garbage collection. Blocks the thread for a time that grows with the heap. */
  collect(): void;
  /**
   * Collects only the young generation, which takes a few milliseconds. Undefined if the engine
   * does so by itself even when memory is nearly full.
   */
  collectYoung?(): void;
}
