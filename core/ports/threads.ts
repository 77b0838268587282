/** Further threads of this process. They all run the same program, which the runtime chooses. */
export interface Threads {
  /** How many threads of this process can run at the same time, including the main thread. */
  readonly cores: number;
  /** Zeroed memory. A message that has it shares it instead of copying it. */
  memory(bytes: number): SharedArrayBuffer;
  /**
   * Starts a thread. `slot` is from 1 to `cores - 1`, and is free again once its thread has ended.
   * A thread that cannot start ends with the reason.
   */
  start(slot: number): Thread;
}

export interface Thread extends Channel {
  /** Resolves with the reason, and never rejects. The thread's sockets are closed by then. */
  readonly ended: Promise<string>;
  /**
   * Ends the thread by force, and resolves after `ended`. Node and Bun also end an endless loop.
   * Deno ends a thread only between two of its turns.
   */
  end(): Promise<void>;
}

/** Carries messages between two threads, in order. It drops them once the thread has ended. */
export interface Channel {
  /**
   * Sends a structured clone, and throws if there can be none, as of a function. The clone of a
   * view has a copy of the view's whole buffer. Objects lose their class.
   */
  send(message: unknown): void;
  /** Must be called once, in the turn in which the channel was handed over. */
  onMessage(receive: (message: unknown) => void): void;
}

/** `lack` says why there are no threads here. The first one must start before HTTP is served. */
export type OpenThreads = () => Promise<Threads | { readonly lack: string }>;
