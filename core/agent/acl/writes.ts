/**
 * Checks the commands of a known caller against a fresh catalog, and passes them on with the
 * preconditions of that decision.
 */

import { messageOf } from "../../base/errors/errors.ts";
import { withFields } from "../../base/objects/with-fields.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AclApi } from "../../interfaces/api/acl.ts";
import type { StoreApi, WriteOptions } from "../../interfaces/api/store.ts";
import type { Caller } from "../../state/acl/acl.ts";
import type { Permission } from "../../state/acl/authorizer.ts";
import { PreconditionRecorder } from "../../state/catalog/apply/preconditions.ts";
import type { TxnError } from "../../state/catalog/apply/txn.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Command, CommandResult, RegisterCommand, TxnOp } from "../../state/catalog/model/commands.ts";
import type { SessionRecord } from "../../state/catalog/model/records.ts";
import { ResultFilter } from "../../state/catalog/model/result-filter.ts";
import type { RowLookup } from "../../state/catalog/model/rows.ts";
import {
  mayWriteNodeAndService,
  permissionsForCommand,
  permissionsForSession,
  permissionsForTxnOps,
  skipUnauthorizedNodeUpdate,
} from "./commands.ts";
import { markTxnGetIfHidden, permissionsForTxnGet } from "./gets.ts";
import type { FilteredCatalogs } from "./view.ts";

/** Each write carries its author through the log. */
const authorLengthMax = 128;

type Txn = Extract<Command, { readonly kind: "txn" }>;

export interface AclWritesOptions {
  readonly acl: Pick<AclApi, "demand">;
  readonly catalog: Catalog;
  readonly config: Pick<AgentConfig, "acl">;
  readonly store: Pick<StoreApi, "write" | "renewSession">;
  readonly views: FilteredCatalogs;
}

export class AclWrites {
  readonly #options: AclWritesOptions;

  constructor(options: AclWritesOptions) {
    this.#options = options;
  }

  /**
   * Throws `permission-denied`. A transaction has its denials among its errors instead.
   *
   * The first attempt at a registration of the caller's own names looks no row up, which would be
   * half of the cost of ACL enforcement. The state machine looks at these rows anyway, and refuses
   * the command as outdated if one is another's. The second attempt then reads the rows, and
   * decides.
   */
  write(caller: Caller, command: Command, options: WriteOptions, isFirst: boolean): CommandResult | Promise<CommandResult> {
    if (command.kind === "txn") return this.#transact(caller, command, options);
    const { store } = this.#options;
    if (command.kind === "kv") {
      const signed = { kind: command.kind, op: command.op, now: command.now, author: authorOf(caller) };
      return this.check(caller, command) ?? store.write(signed, options);
    }
    if (command.kind === "register" && isFirst && mayWriteNodeAndService(command, caller.authorizer))
      return store.write(withOwnPrecondition(command), options);
    const rows = this.#rowsFor(caller);
    const spared = command.kind === "register" ? skipUnauthorizedNodeUpdate(command, rows, caller.authorizer) : command;
    return this.check(caller, spared, rows) ?? store.write(withPreconditions(spared, rows), options);
  }

  /** Throws `permission-denied`. Returns a result if the command must not be written. */
  check(caller: Caller, command: Exclude<Command, Txn>, rows = this.#options.catalog.rows): CommandResult | undefined {
    const needs = permissionsForCommand(command, this.#options.catalog, rows, caller.authorizer);
    if ("kind" in needs) return needs;
    this.#demand(caller, needs);
    return undefined;
  }

  async renewSession(caller: Caller, id: string, options: WriteOptions): Promise<SessionRecord | undefined> {
    const needs = permissionsForSession(id, this.#options.catalog);
    if (needs === undefined) return undefined;
    this.#demand(caller, needs);
    return this.#options.store.renewSession(id, options);
  }

  /** `more` gives further needs of an operation. */
  denialsOf(
    caller: Caller,
    ops: readonly TxnOp[],
    rows: RowLookup,
    more?: (op: TxnOp) => readonly Permission[],
  ): readonly TxnError[] {
    return permissionsForTxnOps(ops, rows, this.#options.config.acl.demandsKeyList).flatMap((needs, opIndex) => {
      try {
        this.#demand(caller, more === undefined ? needs : [...needs, ...more(ops[opIndex] as TxnOp)]);
        return [];
      } catch (error) {
        return [{ opIndex, what: messageOf(error) }];
      }
    });
  }

  /** A get is a condition of the writes beside it, so a hidden one cannot just be left out. */
  async #transact(caller: Caller, command: Txn, options: WriteOptions): Promise<CommandResult> {
    const rows = this.#rowsFor(caller);
    const errors = this.denialsOf(caller, command.ops, rows, permissionsForTxnGet);
    if (errors.length > 0) return { kind: "txn", results: [], errors };
    const view = this.#options.views.of(caller);
    const ops = command.ops.map((op) => markTxnGetIfHidden(op, rows, view));
    const result = await this.#options.store.write(
      withPreconditions(withFields(command, { ops, author: authorOf(caller) }), rows),
      options,
    );
    const resultFilter = new ResultFilter(view);
    return result.kind === "txn" ? { ...result, results: result.results.filter((found) => resultFilter.result(found)) } : result;
  }

  #rowsFor(caller: Caller): RowLookup {
    const { rows } = this.#options.catalog;
    // A manager of ACLs could give itself any permission, so its commands need no preconditions.
    return caller.authorizer.allows("acl", "write") ? rows : new PreconditionRecorder(rows);
  }

  #demand(caller: Caller, needs: readonly Permission[]): void {
    for (const need of needs) this.#options.acl.demand(caller, need);
  }
}

/** Names each field, because a generic copy would dominate the cost of ACL enforcement. */
function withOwnPrecondition(command: RegisterCommand): Required<RegisterCommand> & Command {
  const { kind, node, id, address, datacenter, taggedAddresses, nodeMeta, locality, skipNodeUpdate, service, checks, now } =
    command;
  return {
    kind,
    node,
    id,
    address,
    datacenter,
    taggedAddresses,
    nodeMeta,
    locality,
    skipNodeUpdate,
    service,
    checks,
    now,
    preconditions: "own",
  };
}

function withPreconditions(command: Command, rows: RowLookup): Command {
  return rows instanceof PreconditionRecorder && rows.preconditions.length > 0
    ? withFields(command, { preconditions: rows.preconditions })
    : command;
}

function authorOf({ accessor, grants }: Caller): string {
  const author = grants?.token.description || accessor;
  // Half a surrogate pair would not survive the log, and the servers would differ.
  return author.length <= authorLengthMax ? author : author.slice(0, authorLengthMax).replace(/\p{Cs}$/u, "");
}
