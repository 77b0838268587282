/** Sizes in bytes. `total` is the heap and the buffers outside of it, without any code. */
export interface MemorySizes {
  readonly heap: number;
  readonly total: number;
}

/** The calling thread's memory and limits. Agents with the same one share a cache budget. */
export interface Memory {
  /**
   * `heap` is the size at which the engine ends the process, and `total` the memory of the
   * container or the machine. Infinity if no limit is known. Throws `config-invalid`.
   */
  limits(): MemorySizes;
  /** Includes garbage. Takes well under a millisecond. */
  used(): MemorySizes;
  /** Frees all garbage. Stops the thread for a time that grows with the heap. */
  collect(): void;
  /**
   * Frees only recent garbage, in a few milliseconds. Absent if the engine does that by itself even
   * when the memory is nearly full.
   */
  collectYoung?(): void;
}
