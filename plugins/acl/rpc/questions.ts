/**
 * Questions about a token's permissions. ACL.Authorize is Consul's; the others are ours.
 */
import { type Call, denialsPerTokenMax, Fields, type NamedHandler, readCall, type Value } from "../../../core/agent/internal.ts";
import { type Permission, unreachable } from "../../../core/plugin/mod.ts";
import { type Explanation, permissionOf, permissionsOf, type Question, questionOf, type Suggestion } from "../questions.ts";
import type { AclAdminApi, AclQuestion } from "../requests.ts";

export function questionCall(request: AclQuestion): Call<unknown> {
  switch (request.kind) {
    case "authorize":
      return readCall("ACL.Authorize", { Requests: request.permissions.map(questionOf) }, (reply) =>
        (Array.isArray(reply) ? reply : []).map((row) => new Fields(row).flag("Allow")),
      );
    case "explain":
      return readCall("ACL.Explain", { AccessorID: request.accessor, ...questionOf(request.permission) }, decodeExplanation);
    case "suggest":
      return readCall("ACL.Suggest", { AccessorID: request.accessor, Denied: request.denied.map(questionOf) }, decodeSuggestion);
    case "denials":
      return readCall("ACL.Denials", { AccessorID: request.accessor }, (reply) => decodeDenied(new Fields(reply)));
    default:
      return unreachable(request);
  }
}

export function questionHandlers(admin: AclAdminApi): readonly NamedHandler[] {
  const ask = <Request extends AclQuestion>(args: Fields, request: Request) =>
    admin.perform(request, { token: args.text("Token") });
  const authorize = async (args: Fields) => {
    const questions = args.list("Requests").map(decodeQuestion);
    const allowed = await ask(args, { kind: "authorize", permissions: permissionsOf(questions) });
    return questions.map((question, at) => ({ ...question, Allow: allowed[at] === true }));
  };
  const explain = (args: Fields) =>
    ask(args, { kind: "explain", accessor: args.text("AccessorID"), permission: permissionOf(decodeQuestion(args.map)) });
  const suggest = (args: Fields) => ask(args, { kind: "suggest", accessor: args.text("AccessorID"), denied: decodeDenied(args) });
  const denials = (args: Fields) => ask(args, { kind: "denials", accessor: args.text("AccessorID") });
  return [
    ["ACL.Authorize", authorize],
    ["ACL.Explain", async (args) => ({ ...(await explain(args)) })],
    ["ACL.Suggest", async (args) => ({ ...(await suggest(args)) })],
    ["ACL.Denials", async (args) => ({ Denied: (await denials(args)).map(questionOf) })],
  ];
}

function decodeQuestion(value: Value): Question {
  const fields = new Fields(value);
  return { Resource: fields.text("Resource"), Access: fields.text("Access"), Segment: fields.text("Segment") };
}

/** The denials of one agent. */
function decodeDenied(fields: Fields): readonly Permission[] {
  return fields.list("Denied").slice(-denialsPerTokenMax).map(decodeQuestion).map(permissionOf);
}

function decodeExplanation(reply: Value): Explanation {
  const fields = new Fields(reply);
  const sources = fields.list("Sources").map((source) => new Fields(source));
  return {
    AccessorID: fields.text("AccessorID"),
    ...decodeQuestion(reply),
    Allow: fields.flag("Allow"),
    Reason: fields.text("Reason"),
    Rule: fields.text("Rule"),
    Sources: sources.map((source) => ({ Kind: source.text("Kind"), Name: source.text("Name"), Role: source.text("Role") })),
    WouldAllow: fields.text("WouldAllow"),
    Notes: fields.texts("Notes"),
  };
}

function decodeSuggestion(reply: Value): Suggestion {
  const fields = new Fields(reply);
  const Denied = fields.list("Denied").map(decodeQuestion);
  return { AccessorID: fields.text("AccessorID"), Rules: fields.text("Rules"), Denied, Notes: fields.texts("Notes") };
}
