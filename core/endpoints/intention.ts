/** Intention.…: the methods Upsert, DeleteBetween and Replace are our own. */
import {
  checkSourceType,
  intentionDelete,
  intentionIdFault,
  intentionNotFound,
  intentionPut,
  intentionsReplace,
  notDeleted,
  type IdAndTimeSource,
} from "../api/intentions.ts";
import type { Command, CommandResult } from "../catalog/model/commands.ts";
import { checkMatchedNames } from "../catalog/query/intentions.ts";
import { type IntentionRecord, type ConnectCommandOf, unlessHidden } from "../catalog/model/connect-records.ts";
import { type Fields, textOf } from "../codec/fields.ts";
import { encodeList, type Value } from "../codec/msgpack.ts";
import { defaultIntentionAction } from "../config/acl.ts";
import { endFields } from "../connect/intentions.ts";
import { checkSourceCount } from "../connect/service-intentions.ts";
import type { RpcCall, RpcHandler } from "../rpc/server.ts";
import { rejected, unreachable } from "../types/errors.ts";
import { decodeDraft, decodeEnd, decodeEnds, decodeIntention, encodeEnd, encodeIntention } from "./wire/intention.ts";
import { type Call, type HandlerContext, type NamedHandler, write, writeCall } from "./dispatch/method.ts";
import { listAnswers, type ReadMethod, readHandlers } from "./dispatch/read-method.ts";
import { decodeFilter } from "./dispatch/selection.ts";
import { listOrNil, pointer, structList, structs } from "./wire/values.ts";

const intention: ReadMethod<"intention"> = {
  method: "Intention.Get",
  kind: "intention",
  encode: ({ id }) => ({ IntentionID: id }),
  decode(fields) {
    const id = fields.text("IntentionID");
    const fault = intentionIdFault(id);
    if (fault !== undefined) throw rejected(fault);
    return { kind: "intention", id };
  },
  encodeAnswer(answer) {
    const found = unlessHidden(answer);
    if (found === undefined) throw rejected(intentionNotFound);
    return { Intentions: [encodeIntention(found)] };
  },
  decodeAnswer: (fields) => structs(fields, "Intentions").map(decodeIntention)[0],
};

const intentions: ReadMethod<"intentions"> = {
  method: "Intention.List",
  kind: "intentions",
  encode: ({ between, isForEntries }) => ({
    ...(between && { Between: endFields(between) }),
    ...(isForEntries && { ForEntries: true }),
  }),
  decode(fields) {
    const between = pointer(fields, "Between");
    const isForEntries = fields.flag("ForEntries");
    return { kind: "intentions", ...decodeFilter(fields), ...(between && { between: decodeEnds(between) }), isForEntries };
  },
  ...listAnswers<IntentionRecord>("Intentions", encodeIntention, decodeIntention),
  // A real agent would show nil as null.
  encodeAnswer: (found) => ({ Intentions: found.map(encodeIntention) }),
};

const encodeMatched = (found: readonly IntentionRecord[]) => listOrNil(found.map(encodeIntention));
const decodeMatched = (list: Value) => structList(list).map(decodeIntention);

const intentionMatch: ReadMethod<"intentionMatch"> = {
  method: "Intention.Match",
  kind: "intentionMatch",
  encode: ({ side, ends }) => ({ Match: { Entries: ends.map(encodeEnd), Type: side } }),
  decode(fields) {
    const match = fields.fields("Match");
    const side = match.text("Type");
    if (side !== "source" && side !== "destination") throw rejected("Match.Type must be one of 'source' or 'destination'");
    checkMatchedNames(match.list("Entries").length);
    return { kind: "intentionMatch", side, ends: structs(match, "Entries").map(decodeEnd) };
  },
  encodeAnswer: (lists) => ({ Matches: lists.map(encodeMatched) }),
  decodeAnswer: (fields) => fields.list("Matches").map(decodeMatched),
  list: {
    field: "Matches",
    encodeItem: encodeMatched,
    decodeItem: decodeMatched,
    *encodeLongItem(found) {
      return found.length === 0 ? null : (yield* encodeList(found, { encodeItem: encodeIntention })).list;
    },
  },
};

/** The default action is not sent, because the server uses its own. */
const intentionCheck: ReadMethod<"intentionCheck"> = {
  method: "Intention.Check",
  kind: "intentionCheck",
  encode: (query) => ({ Check: endFields(query) }),
  decode(fields) {
    const check = pointer(fields, "Check");
    if (check === undefined) throw rejected("Check must be specified on args");
    checkSourceType(check.text("SourceType"));
    return { kind: "intentionCheck", ...decodeEnds(check), defaultAction: "deny" };
  },
  encodeAnswer: (isAllowed) => ({ Allowed: isAllowed }),
  decodeAnswer: (fields) => fields.flag("Allowed"),
};

export const intentionReadMethods = { intention, intentions, intentionMatch, intentionCheck };

export function intentionHandlers(served: HandlerContext & IdAndTimeSource): readonly NamedHandler[] {
  const check: typeof intentionCheck = {
    ...intentionCheck,
    decode: (...given) => ({ ...intentionCheck.decode(...given), defaultAction: defaultIntentionAction(served.config().acl) }),
  };
  const writing =
    (commandOf: (args: Fields) => Command | Promise<Command>): RpcHandler =>
    async (args, call) =>
      replyOf(await write(served, await commandOf(args), args, call));
  return [
    ...readHandlers(served, check),
    ["Intention.Apply", (args, call) => apply(served, args, call)],
    ["Intention.Upsert", writing((args) => intentionPut(served, "upsert", decodeDraft(args.fields("Intention"))))],
    ["Intention.DeleteBetween", writing((args) => ({ kind: "intentionDeleteBetween", ...decodeEnds(args) }))],
    ["Intention.Replace", writing((args) => decodeReplace(served, args))],
  ];
}

type IntentionCommand = ConnectCommandOf<"intentionPut" | "intentionDelete" | "intentionDeleteBetween" | "intentionsReplace">;

export function intentionCall(command: IntentionCommand): Call<CommandResult> {
  const stored = (reply: Value): CommandResult => ({ kind: "stored", id: textOf(reply, "ID") });
  const took = (reply: Value): CommandResult => ({ kind: "took", effect: reply === true });
  switch (command.kind) {
    case "intentionPut": {
      const { mode, intention } = command;
      const args = { Op: mode, Intention: encodeIntention(mode === "update" ? intention : { ...intention, id: "" }) };
      return writeCall(mode === "upsert" ? "Intention.Upsert" : "Intention.Apply", args, stored);
    }
    case "intentionDelete":
      return writeCall("Intention.Apply", { Op: "delete", Intention: { ID: command.id } }, () => took(true));
    case "intentionDeleteBetween":
      return writeCall("Intention.DeleteBetween", endFields(command), took);
    case "intentionsReplace": {
      const { destination, intentions, index = null } = command;
      const args = { Destination: encodeEnd(destination), Intentions: intentions.map(encodeIntention), Index: index };
      return writeCall("Intention.Replace", args, took);
    }
    default:
      return unreachable(command);
  }
}

/** Returns the ID. */
async function apply(served: HandlerContext & IdAndTimeSource, args: Fields, call: RpcCall): Promise<string | boolean> {
  const [op, draft] = [args.text("Op"), decodeDraft(args.fields("Intention"))];
  if (op === "create" || op === "update") return replyOf(await write(served, intentionPut(served, op, draft), args, call));
  if (op !== "delete") throw rejected(`Invalid Intention operation: ${op}`);
  if (!replyOf(await write(served, intentionDelete(draft.id), args, call))) throw notDeleted(draft.id);
  return draft.id;
}

function decodeReplace(stamping: IdAndTimeSource, args: Fields): Promise<Command> {
  checkSourceCount(args.list("Intentions").length);
  const given = { destination: decodeEnd(args.fields("Destination")), drafts: structs(args, "Intentions").map(decodeDraft) };
  return intentionsReplace(stamping, given, args.value("Index") === null ? undefined : args.unsigned("Index"));
}

/** The stored ID, or whether the command took effect. */
function replyOf(result: CommandResult): string | boolean {
  return result.kind === "stored" ? result.id : result.kind === "took" && result.effect;
}
