/** Passes the events of one sink to its file, and keeps a flood of refused requests in bounds. */
import type { AuditEvent, LocalNode } from "../../adapters/plugin/mod.ts";
import type { AuditFile } from "./file.ts";
import { formatLine } from "./line.ts";

/**
 * Anybody can cause refused requests. Without a limit, they could fill the disk or rotate the
 * record of a write away. This allows about 8,000 lines at once, and then 130 each second.
 */
export const refusalBurstCharacters = 4 * 1024 * 1024;
const refusalCharactersPerSecond = 64 * 1024;

export class FileSink {
  readonly #file: Pick<AuditFile, "append">;
  readonly #node: Pick<LocalNode, "name" | "datacenter">;
  readonly #now: () => number;
  /** The next line reports how many are missing before it. */
  #dropped = 0;
  /** A token bucket, in characters. */
  #refusalBudget = refusalBurstCharacters;
  #refilledAt: number;

  /** `now` returns monotonic milliseconds. */
  constructor(file: Pick<AuditFile, "append">, node: Pick<LocalNode, "name" | "datacenter">, now = () => performance.now()) {
    this.#file = file;
    this.#node = node;
    this.#now = now;
    this.#refilledAt = now();
  }

  /** Resolves when the line is written. Rejects if it is dropped. */
  async record(event: AuditEvent): Promise<void> {
    const droppedBefore = this.#dropped;
    this.#dropped = 0;
    try {
      const isLimited = wasRefused(event) || (event.isAnonymous && succeedsWithoutPermission(event));
      if (isLimited && this.#refill() <= 0) throw new Error("too many requests are denied or invalid");

      const line = formatLine(event, this.#node, droppedBefore);
      if (isLimited) this.#refusalBudget -= line.length;
      await this.#file.append(line);
    } catch (error) {
      this.#dropped += droppedBefore + 1;
      throw error;
    }
  }

  #refill(): number {
    const now = this.#now();
    const earned = ((now - this.#refilledAt) / 1000) * refusalCharactersPerSecond;
    this.#refusalBudget = Math.min(refusalBurstCharacters, this.#refusalBudget + earned);
    this.#refilledAt = now;
    return this.#refusalBudget;
  }
}

/** Other failures are not limited, because such a write may have taken effect. */
function wasRefused({ outcome, token, isAnonymous, status = 0 }: AuditEvent): boolean {
  if (outcome !== "failure") return outcome === "denied";
  return isAnonymous || token === undefined || (status >= 400 && status < 500);
}

/**
 * Anybody may destroy a session that does not exist, as in Consul. And a server does not decode a
 * call that it forwards to another datacenter, or the reply. Such an event has no targets, and even
 * a denied transaction is a success. The other datacenter records what has happened.
 */
function succeedsWithoutPermission({ operation, targets: [target] }: AuditEvent): boolean {
  if (target === undefined) return operation === "Session.Apply" || operation === "Txn.Apply";
  return target.kind === "session" && target.action === "delete";
}
