/**
 * Notes about what an agent has told its clients, so that each of its threads tells the same. A
 * memo has at most five numbers. It may be forgotten at any time, or be replaced by another thread.
 */
export interface Memos {
  get(key: string): readonly number[] | undefined;
  set(key: string, numbers: readonly number[]): void;
}
