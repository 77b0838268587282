/**
 * Consul's service Intention. A request from Consul 1.8 lacks the fields `Exact` and `Legacy`, and
 * receives the intentions in a form that this version can enforce.
 */

import { rejected } from "../../base/errors/errors.ts";
import { defaultIntentionAction } from "../../config/acl.ts";
import { type Fields, textOf } from "../../formats/codec/fields.ts";
import { encodeListInSteps, type Value } from "../../formats/codec/msgpack.ts";
import type { RpcCall } from "../../protocols/rpc/server.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import { type ConnectCommandOf, type IntentionRecord, requireVisible } from "../../state/catalog/model/connect-records.ts";
import { checkMatchNameLimit } from "../../state/catalog/query/intentions.ts";
import type { IntentionDraft } from "../../state/connect/intention-rules.ts";
import {
  checkSourceType,
  deleteNotFoundError,
  type IdAndTimeSource,
  intentionDelete,
  intentionNotFoundText,
  intentionPut,
  validateIntentionId,
} from "../operations/intentions.ts";
import { constantReplyReadMethod } from "./config-entry.ts";
import { type Call, type HandlerContext, type NamedHandler, writeCall, writeCommandForRpc } from "./dispatch/method.ts";
import { listResultCodec, type ReadMethod, readHandler, readHandlers } from "./dispatch/read-method.ts";
import { decodeFilter } from "./dispatch/selection.ts";
import {
  decodeDraft,
  decodeEnds,
  decodeIntention,
  decodeServiceName,
  encodeEnds,
  encodeIntention,
  encodeServiceName,
} from "./wire/intention.ts";
import { recordKinds, requireKnownFields } from "./wire/unknown-fields.ts";
import { decodeStructList, listOrNil, optionalStructField, structsField } from "./wire/values.ts";

const intention: ReadMethod<"intention"> = {
  method: "Intention.Get",
  kind: "intention",
  encode: ({ id, between }) => ({ IntentionID: id, Exact: between ? encodeEnds(between) : null }),
  decode(fields) {
    const exact = optionalStructField(fields, "Exact");
    if (exact !== undefined) return { kind: "intention", id: "", between: decodeEnds(exact) };
    const id = fields.text("IntentionID");
    const error = validateIntentionId(id);
    if (error !== undefined) throw rejected(error);
    return { kind: "intention", id, isLegacy: !fields.map.has("Exact") };
  },
  encodeResult(result) {
    const found = requireVisible(result);
    if (found === undefined) throw rejected(intentionNotFoundText);
    return { Intentions: [encodeIntention(found)] };
  },
  decodeResult: (fields) => structsField(fields, "Intentions").map(decodeIntention)[0],
};

const intentions: ReadMethod<"intentions"> = {
  method: "Intention.List",
  kind: "intentions",
  encode: () => ({ Legacy: false }),
  decode: (fields) => ({ kind: "intentions", ...decodeFilter(fields), isLegacy: !fields.map.has("Legacy") }),
  pack: (fields, meta) => ({ ...meta, ...fields, DataOrigin: "config" }),
  ...listResultCodec<IntentionRecord>("Intentions", encodeIntention, decodeIntention),
  // A Consul agent would show nil as null.
  encodeResult: (found) => ({ Intentions: found.map(encodeIntention) }),
};

/** A secondary datacenter waits until no intention is left outside the config entries. */
const unmigrated = constantReplyReadMethod("Intention.List", { Intentions: [], DataOrigin: "legacy" });

const encodeMatched = (found: readonly IntentionRecord[]) => listOrNil(found.map(encodeIntention));
const decodeMatched = (list: Value) => decodeStructList(list).map(decodeIntention);

const intentionMatch: ReadMethod<"intentionMatch"> = {
  method: "Intention.Match",
  kind: "intentionMatch",
  encode: ({ side, ends }) => ({ Match: { Entries: ends.map(encodeServiceName), Type: side }, Exact: null }),
  decode(fields) {
    const match = fields.fields("Match");
    const side = match.text("Type");
    if (side !== "source" && side !== "destination") throw rejected("Match.Type must be one of 'source' or 'destination'");
    checkMatchNameLimit(match.list("Entries").length);
    return {
      kind: "intentionMatch",
      side,
      ends: structsField(match, "Entries").map(decodeServiceName),
      isLegacy: !fields.map.has("Exact"),
    };
  },
  encodeResult: (lists) => ({ Matches: lists.map(encodeMatched) }),
  decodeResult: (fields) => fields.list("Matches").map(decodeMatched),
  list: {
    field: "Matches",
    encodeItem: encodeMatched,
    decodeItem: decodeMatched,
    *encodeLongItem(found) {
      return found.length === 0 ? null : (yield* encodeListInSteps(found, { encodeItem: encodeIntention })).list;
    },
  },
};

/** The default action is not sent, because the server uses its own. */
const intentionCheck: ReadMethod<"intentionCheck"> = {
  method: "Intention.Check",
  kind: "intentionCheck",
  encode: (query) => ({ Check: encodeEnds(query) }),
  decode(fields) {
    const check = optionalStructField(fields, "Check");
    if (check === undefined) throw rejected("Check must be specified on args");
    checkSourceType(check.text("SourceType"));
    return { kind: "intentionCheck", ...decodeEnds(check), defaultAction: "deny" };
  },
  encodeResult: (isAllowed) => ({ Allowed: isAllowed }),
  decodeResult: (fields) => fields.flag("Allowed"),
};

export const intentionReadMethods = { intention, intentions, intentionMatch, intentionCheck };

export function intentionHandlers(served: HandlerContext): readonly NamedHandler[] {
  const check: typeof intentionCheck = {
    ...intentionCheck,
    decode: (...given) => ({ ...intentionCheck.decode(...given), defaultAction: defaultIntentionAction(served.config().acl) }),
  };
  return [
    ...readHandlers(served, check),
    ["Intention.List", (args, call) => readHandler(served, args.flag("Legacy") ? unmigrated : intentions)(args, call)],
  ];
}

/** Returns the handler that the Connect plugin serves. */
export function intentionApplyHandler(served: HandlerContext & IdAndTimeSource): NamedHandler {
  return ["Intention.Apply", (args, call) => apply(served, args, call)];
}

type IntentionCommand = ConnectCommandOf<"intentionPut" | "intentionDelete" | "intentionDeleteBetween">;

export function intentionApplyCall(command: IntentionCommand): Call<CommandResult> {
  if (command.kind !== "intentionPut") {
    const Intention = command.kind === "intentionDelete" ? { ID: command.id } : encodeEnds(command);
    return writeCall("Intention.Apply", { Op: "delete", Intention }, () => ({ kind: "conditional", isApplied: true }));
  }
  const { mode, intention } = command;
  const args = { Op: mode, Intention: encodeIntention(mode === "update" ? intention : { ...intention, id: "" }) };
  return writeCall("Intention.Apply", args, (reply) => ({ kind: "stored", id: textOf(reply, "ID") }));
}

/** Returns the ID of the intention, if it has one. */
async function apply(served: HandlerContext & IdAndTimeSource, args: Fields, call: RpcCall): Promise<string> {
  const draft = decodeDraft(requireKnownFields(recordKinds.intentions, args.fields("Intention")));
  const result = await writeCommandForRpc(served, commandOf(served, args.text("Op"), draft), args, call);
  if (result.kind === "conditional" && !result.isApplied && draft.id !== "") throw deleteNotFoundError(draft.id);
  return result.kind === "stored" ? result.id : draft.id;
}

function commandOf(stamping: IdAndTimeSource, op: string, draft: IntentionDraft): Command {
  if (op === "create" || op === "update" || op === "upsert") return intentionPut(stamping, op, draft);
  if (op !== "delete") throw rejected(`Invalid Intention operation: ${op}`);
  const { id, source, destination } = draft;
  return id === "" && destination.name !== "" ? { kind: "intentionDeleteBetween", source, destination } : intentionDelete(id);
}
