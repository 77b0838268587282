/**
 * The requests that this server has forwarded to the leader, and that are still pending.
 *
 * If a leader hangs or is cut off, its answers never come, and all readers here would wait for
 * them. When it no longer leads, idempotent requests fail with `no-leader` at once,
 * and go to its successor. The outcome of a write stays unknown, because the old leader may still
 * answer. When another server has led for `rpc_hold_timeout`, the write fails, too.
 */
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import { AgentError, leadershipLost } from "../../types/errors.ts";
import type { NodeId } from "../../types/ids.ts";
import type { RaftNode } from "./raft/raft-node.ts";

export interface PendingForwardsOptions {
  readonly clock: Clock;
  readonly currentConfig: () => AgentConfig;
  readonly raft: Pick<RaftNode, "leader">;
}

interface Question {
  readonly leader: NodeId;
  readonly repeatable: boolean;
  readonly reject: (error: unknown) => void;
  /** Runs while another server leads. */
  timer: Timer | undefined;
}

export class PendingForwards {
  readonly #options: PendingForwardsOptions;
  /** The transport limits how many there are. */
  readonly #open = new Set<Question>();

  constructor(options: PendingForwardsOptions) {
    this.#options = options;
  }

  /**
   * Asks with `send`, which must settle some day. `repeatable` means that the request is
   * idempotent.
   */
  ask<Answer>(leader: NodeId, repeatable: boolean, send: () => Promise<Answer>): Promise<Answer> {
    if (this.#options.raft.leader() !== leader)
      return Promise.reject(new AgentError("no-leader", { message: "No cluster leader" }));
    return new Promise((resolve, reject) => {
      const question: Question = { leader, repeatable, reject, timer: undefined };
      this.#open.add(question);
      send().then(
        (answer) => {
          this.#close(question);
          resolve(answer);
        },
        (error: unknown) => {
          this.#close(question);
          reject(error);
        },
      );
    });
  }

  /** Called when another server leads, or none. */
  onLeader(): void {
    const { clock, currentConfig, raft } = this.#options;
    const leader = raft.leader();
    for (const question of [...this.#open]) {
      if (question.leader === leader) continue;
      if (question.repeatable) this.#fail(question, "no-leader", "No cluster leader");
      else if (leader !== undefined)
        question.timer ??= clock.after(currentConfig().rpcHoldTimeout, () =>
          this.#fail(question, "leadership-lost", leadershipLost),
        );
    }
  }

  #fail(question: Question, code: "no-leader" | "leadership-lost", message: string): void {
    this.#close(question);
    question.reject(new AgentError(code, { message }));
  }

  #close(question: Question): void {
    question.timer?.cancel();
    this.#open.delete(question);
  }
}
