/**
 * Ends the sessions that were created before this machine rebooted. Gossip does not notice a reboot
 * that is quick, or that happens while the servers are down. The node would stay healthy, and the
 * locks of programs that are gone would be held for ever.
 *
 * The file `boot-id` names the boot during which the node's sessions were created. If the machine
 * has another boot ID now, or the data directory is new, the agent deletes its check `serfHealth`
 * and sets it again, in one transaction. That ends exactly the sessions that a failure of the node
 * would end, needs only the agent's own `node:write`, and works with servers of Consul, too.
 * Requests for new sessions wait until it is done.
 */

import type { StoreApi } from "../../api/store.ts";
import { dependsOnNodeHealth, serfHealth } from "../../catalog/model/check-ids.ts";
import type { Command, NewSession, TxnOp } from "../../catalog/model/commands.ts";
import type { CheckRecord } from "../../catalog/model/records.ts";
import { backoffDelay } from "../../limits/backoff.ts";
import { pause } from "../../ports/clock.ts";
import type { Clock, FileStore, Logger, Timer } from "../../ports/mod.ts";
import { omit } from "../../schema/table.ts";
import { withTimeout } from "../../time/with-timeout.ts";
import { text, utf8 } from "../../types/bytes.ts";
import { hasErrorCode, messageOf, rejected } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { sameName } from "../../types/names.ts";

const fileName = "boot-id";
/** The contents of the file for a new data directory, and for a system that has no boot ID. */
const noBoot = "none";
const unknownBoot = "unknown";

const retryDelayMin: Millis = 250;
const retryDelayMax: Millis = 5000;
/** An agent may never get a token that allows the transaction. */
const deniedDelayMax: Millis = 60_000;
/** How long a request for a session begins new attempts. */
const holdMax: Millis = 5000;
/** A disk that hangs must not keep sessions from being created. */
const writeTimeout: Millis = 2000;
/** The refusal of a transaction that would release too many locks. */
const tooManyLocks = /a transaction may delete or release/;

export interface RebootOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly files: FileStore;
  readonly node: () => { readonly id: string; readonly node: string; readonly address: string; readonly datacenter: string };
  readonly store: Pick<StoreApi, "read" | "write">;
  readonly token: () => string;
  /** True if ACLs may hide sessions from `token`. */
  readonly mayHideSessions: boolean;
}

export class Reboot {
  readonly #options: RebootOptions;
  /** This boot, while sessions of an earlier one may exist. */
  #pendingBoot: string | undefined;
  #attempt: Promise<"done" | "denied"> | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: RebootOptions) {
    this.#options = options;
  }

  /** Must come before gossip writes its files, by which a directory is known to have been used. */
  async load(bootId: string = unknownBoot): Promise<void> {
    const { files } = this.#options;
    const content = await files.get(fileName);
    const kept = content && text(content).trim();
    // Consul and release 1.0.0-rc.1 have no such file, and an upgrade keeps the sessions.
    const before = kept ?? ((await files.list("serf/local.snapshot")).length > 0 ? unknownBoot : noBoot);
    const isNew = before === noBoot || (before !== bootId && before !== unknownBoot && bootId !== unknownBoot);
    if (isNew) this.#pendingBoot = bootId;
    if (kept !== (isNew ? before : bootId)) await this.#saveBootId(isNew ? before : bootId);
  }

  start(): void {
    this.#repeat(retryDelayMin);
  }

  /**
   * Call this when servers have become reachable. Other agents can now create sessions for this
   * node, and a late attempt would end those, too.
   */
  retryNow(): void {
    if (this.#timer !== undefined) this.#schedule(0, retryDelayMin);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Undefined if the session can be created at once. Otherwise resolves when it can, and rejects if
   * the earlier sessions could not be ended.
   */
  admit(session: NewSession, datacenter: string | undefined): Promise<void> | undefined {
    if (this.#pendingBoot === undefined) return undefined;
    const own = this.#options.node();
    const isOwn = sameName(session.node, own.node) && (datacenter || own.datacenter) === own.datacenter;
    return isOwn && dependsOnNodeHealth(session) ? this.#finish() : undefined;
  }

  async #finish(): Promise<void> {
    const { clock, logger } = this.#options;
    const deadline = clock.monotonic() + holdMax;
    for (;;) {
      try {
        if ((await this.#sharedAttempt()) === "done") return;
        // A later attempt would end the new session, too.
        logger.log("warn", "cannot end sessions from before this machine's boot: the agent token needs node:write for this node");
        return await this.#settle();
      } catch (error) {
        if (this.#isStopped || clock.monotonic() >= deadline) throw error;
        await pause(clock, retryDelayMin);
      }
    }
  }

  #repeat(delay: Millis): void {
    if (this.#pendingBoot === undefined || this.#isStopped) return;
    const { logger } = this.#options;
    const again = (max: Millis): void => {
      const range = { min: delay, max };
      this.#schedule(backoffDelay(range, 0), backoffDelay(range, 1));
    };
    this.#sharedAttempt().then(
      () => again(deniedDelayMax),
      (error: unknown) => {
        logger.log("debug", "cannot end sessions from before this machine's boot yet", { error: messageOf(error) });
        again(retryDelayMax);
      },
    );
  }

  #schedule(delay: Millis, nextDelay: Millis): void {
    if (this.#pendingBoot === undefined || this.#isStopped) return;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(delay, () => this.#repeat(nextDelay));
  }

  #sharedAttempt(): Promise<"done" | "denied"> {
    this.#attempt ??= this.#attemptOnce().finally(() => {
      this.#attempt = undefined;
    });
    return this.#attempt;
  }

  async #attemptOnce(): Promise<"done" | "denied"> {
    try {
      if (this.#pendingBoot !== undefined && !(await this.#endSessions())) return "denied";
    } catch (error) {
      if (hasErrorCode(error, "permission-denied")) return "denied";
      throw error;
    }
    await this.#settle();
    return "done";
  }

  /** False if the token is not allowed to. */
  async #endSessions(): Promise<boolean> {
    const { store, token, logger, mayHideSessions } = this.#options;
    const { id, node, address } = this.#options.node();
    const options = { consistency: "default", token: token() } as const;
    const sessions = await store.read<"nodeSessions">({ kind: "nodeSessions", node }, options);
    if (!mayHideSessions && sessions.meta.isFiltered !== true && !sessions.result.some(dependsOnNodeHealth)) return true;
    const { result: known } = await store.read<"nodeInfo">({ kind: "nodeInfo", node }, options);
    if (known === undefined) return !mayHideSessions;
    const check = known.checks.find(({ checkId }) => checkId === serfHealth);
    if (check === undefined || check.status === "critical") return true;
    // This may be a clone, or have the name by mistake, and the other agent may be alive.
    if (known.node.id !== id || known.node.address !== address)
      throw rejected(
        `The node ${node} still belongs to the agent ${known.node.id} at ${known.node.address}. Try again, or give this agent a name of its own`,
      );
    const rejectReason = await this.#replace(check);
    if (rejectReason?.startsWith("Permission denied")) return false;
    if (rejectReason !== undefined) throw rejected(rejectReason);
    if (sessions.result.some(dependsOnNodeHealth) || mayHideSessions)
      logger.log("info", "ended any sessions of this node from before its machine's boot");
    return true;
  }

  /** Returns the reason if the servers refuse. */
  async #replace(record: CheckRecord): Promise<string | undefined> {
    const { store, token, clock } = this.#options;
    const write = (command: Command) => store.write(command, { token: token() });
    const { node } = record;
    const check = omit(record, "node", "serviceName", "serviceTags", "since", "createIndex");
    const now = clock.wall();
    // The index keeps a delayed copy of this request from ending newer sessions.
    const ops = (["delete-cas", "set"] as const).map((verb): TxnOp => ({ on: "check", verb, node, check }));
    let result = await write({ kind: "txn", ops, now });
    if (result.kind === "txn" && tooManyLocks.test(result.errors[0]?.what ?? "")) {
      await write({ kind: "deregister", node, serviceId: undefined, checkId: serfHealth, now });
      result = await write({ kind: "txn", ops: ops.slice(1), now });
    }
    return result.kind === "txn" ? result.errors[0]?.what : result.kind === "rejected" ? result.message : undefined;
  }

  async #settle(): Promise<void> {
    if (this.#pendingBoot === undefined) return;
    await this.#saveBootId(this.#pendingBoot);
    this.#pendingBoot = undefined;
    this.#timer?.cancel();
  }

  async #saveBootId(boot: string): Promise<void> {
    const { clock, files, logger } = this.#options;
    if (this.#isStopped) return;
    await withTimeout(clock, writeTimeout, files.put(fileName, utf8(boot))).catch((error: unknown) =>
      logger.log("warn", "cannot save the boot ID, so the next start may end this node's sessions", { error: messageOf(error) }),
    );
  }
}
