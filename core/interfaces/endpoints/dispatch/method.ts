/** The common parts of all methods: a handler on the server, and a call on the client. */

import { rejected } from "../../../base/errors/errors.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import type { AgentConfig } from "../../../config/config.ts";
import type { Fields } from "../../../formats/codec/fields.ts";
import type { Value } from "../../../formats/codec/msgpack.ts";
import type { RpcCall, RpcHandler } from "../../../protocols/rpc/server.ts";
import type { Command, CommandResult } from "../../../state/catalog/model/commands.ts";
import type { AclApi } from "../../api/acl.ts";
import type { BlockingOptions, ReadOptions, StoreApi, WriteOptions } from "../../api/store.ts";
import { type AuditContext, auditCommand } from "../../operations/audit.ts";
import { encodeQueryOptions, requestDatacenter } from "../wire/query-options.ts";
import type { Struct } from "../wire/values.ts";

/** A handler with the method that it answers, as "Service.Method". */
export type NamedHandler = readonly [method: string, handler: RpcHandler];

/** The parts of a server that handlers use. */
export interface HandlerContext extends AuditContext {
  /** Here and in `store`, a call without a token is anonymous, whatever tokens the server has. */
  readonly acl: AclApi;
  readonly store: StoreApi;
  readonly config: () => AgentConfig;
  /** The index of the last restore, or 0. Only methods with `isReplicated` need it. */
  readonly restoreIndex?: () => LogIndex;
}

/** A request, and how to read its reply. */
export interface Call<Reply> {
  readonly method: string;
  /** The fields of this method alone. The agent adds the token and the datacenter. */
  readonly args: Struct;
  /** The fields that differ for a server of this version of Consul, or of a later one. */
  readonly since?: { readonly version: string; readonly args: Struct } | undefined;
  /**
   * "options" adds all options of a read (structs.QueryOptions). "token" adds only the token
   * (structs.WriteRequest).
   */
  readonly carries: "options" | "token";
  /** Whether the client may send the request again if the reply was lost. */
  readonly repeatable: boolean;
  /**
   * For a write that replaces a record: returns the call that names the fields of the stored record
   * that we do not know. The caller has never seen them, and the write would delete them.
   */
  readonly readUnknownFields?: (() => Call<readonly string[]>) | undefined;
  /** Set if the server should wait for a change. */
  readonly blocking?: Omit<BlockingOptions, "cancel"> | undefined;
  /** Throws `Malformed`. */
  readonly result: (reply: Value) => Reply;
}

/** A read whose reply has a list in `field` that may be long, and is decoded in turns. */
export interface ListCall<Item, Reply> extends Pick<Call<Reply>, "method" | "args"> {
  readonly field: string;
  readonly decodeItem: (item: Value) => Item;
  readonly result: (items: readonly Item[], others: Fields) => Reply;
}

/**
 * Describes a call of the RPC method "Service.Method" for `rpc.call`. It carries the query options,
 * and may be sent again after a failure. `result` decodes the reply, usually with {@link Fields}.
 */
export function readCall<Reply>(method: string, args: Struct, result: Call<Reply>["result"]): Call<Reply> {
  return { method, args, carries: "options", repeatable: true, result };
}

/**
 * Like {@link readCall}, for a method with an effect. It carries the token but no query options,
 * and is not repeated if a server may have carried it out.
 */
export function writeCall<Reply>(method: string, args: Struct, result: Call<Reply>["result"]): Call<Reply> {
  return { method, args, carries: "token", repeatable: false, result };
}

/** The complete arguments of a call. */
export function argsOf(
  { args, carries, blocking }: Pick<Call<unknown>, "args" | "carries" | "blocking">,
  { datacenter, token = "", consistency = "default" }: Partial<ReadOptions> & { readonly datacenter: string },
): Struct {
  const carried =
    carries === "token" ? { Token: token } : encodeQueryOptions({ consistency, token, minIndex: 0, wait: 0, ...blocking });
  return { Datacenter: datacenter, ...carried, ...args };
}

export const doneResult: CommandResult = { kind: "done" };

/**
 * Writes a command to the datacenter that `args` names. Rejects as `store.writeCommandForRpc` does,
 * and with `rejected` if the catalog refuses the command.
 */
export async function writeCommandForRpc(
  served: HandlerContext,
  command: Command,
  args: Fields,
  call: RpcCall,
): Promise<CommandResult> {
  const options = writeOptionsOf(args, call);
  const result = await auditCommand(served, command, call, served.store.write(command, options));
  if (result.kind === "rejected") throw rejected(result.message);
  return result;
}

export function writeOptionsOf(args: Fields, { cancel, from }: RpcCall): WriteOptions {
  return { datacenter: requestDatacenter(args), token: args.text("Token"), cancel, isCancelFinal: true, source: from.host };
}

export function rejectingHandler(message: string): RpcHandler {
  return () => Promise.reject(rejected(message));
}
