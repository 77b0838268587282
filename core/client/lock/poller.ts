/** Follows many keys without a blocking query. One transaction checks the indexes of 64 keys. */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pause } from "../../ports/clock.ts";
import { abortWith, CancelSource } from "../../scheduling/time/cancel-source.ts";
import { type LockAgent, type LockEntry, type Operation, operationsMax } from "./agent.ts";
import { responseTimeout } from "./lockable.ts";

export const pollInterval: Millis = 2_000;

interface Follower {
  readonly entries: readonly LockEntry[];
  readonly over: CancelSource;
}

export class KeyPoller {
  readonly #agent: LockAgent;
  readonly #followers = new Set<Follower>();
  /** Aborts when the last follower has left. */
  #idle = new CancelSource();

  constructor(agent: LockAgent) {
    this.#agent = agent;
  }

  /**
   * Resolves when one of the keys has changed or cannot be read, after `wait`, or after `cancel`.
   */
  async waitForChange(entries: readonly LockEntry[], wait: Millis, cancel: Cancel): Promise<void> {
    const follower = { entries, over: new CancelSource() };
    const detach = abortWith(cancel, follower.over);
    this.#followers.add(follower);
    if (this.#followers.size === 1) {
      this.#idle = new CancelSource();
      void this.#poll(this.#idle);
    }

    await pause(this.#agent.clock, wait, follower.over);
    detach();
    this.#followers.delete(follower);
    if (this.#followers.size === 0) this.#idle.abort();
  }

  async #poll(idle: Cancel): Promise<void> {
    for (;;) {
      await pause(this.#agent.clock, pollInterval, idle);
      if (idle.aborted) return;

      const keys = [...this.#followers].flatMap(({ entries, over }) => entries.map(({ key, index }) => ({ key, index, over })));
      for (let start = 0; start < keys.length; start += operationsMax) {
        await this.#check(keys.slice(start, start + operationsMax), idle);
      }
    }
  }

  async #check(keys: readonly { key: string; index: number; over: CancelSource }[], idle: Cancel): Promise<void> {
    const agent = this.#agent;
    const checks = keys.map(({ key, index }): Operation => ({ verb: "check-index", key, index }));
    const request = { query: { consistent: "" }, timeout: responseTimeout, isBackground: true, cancel: idle };
    try {
      const { errors } = await agent.transact(checks, request);
      for (const position of errors.keys()) keys[position]?.over.abort();
    } catch (error) {
      if (idle.aborted) return;
      if (agent.isTemporary(error)) agent.report?.(error);
      // Each follower then gets the error from its own read.
      else for (const { over } of keys) over.abort();
    }
  }
}
