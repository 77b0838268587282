/** Sizes in bytes. `total` is the heap and the buffers outside of it, without any code. */
export interface MemorySizes {
  readonly heap: number;
  readonly total: number;
}

/** The memory of the calling thread, and its limits. */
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
}
