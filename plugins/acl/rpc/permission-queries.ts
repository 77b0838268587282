/**
 * Questions about a token's permissions. ACL.Authorize is Consul's; the others are ours.
 */

import { denialsPerTokenMax } from "../../../core/acl/denials.ts";
import { Fields } from "../../../core/codec/fields.ts";
import type { Value } from "../../../core/codec/msgpack.ts";
import { type Call, type NamedHandler, readCall } from "../../../core/endpoints/dispatch/method.ts";
import { type Permission, unreachable } from "../../../core/plugin/mod.ts";
import {
  type AclDecisionExplanation,
  type AuthorizationRequest,
  authorizationRequestOf,
  type PolicySuggestion,
  permissionOf,
  permissionsOf,
} from "../authorization.ts";
import type { AclAdminApi, PermissionQuery } from "../requests.ts";

export function permissionQueryCall(request: PermissionQuery): Call<unknown> {
  switch (request.kind) {
    case "authorize":
      return readCall("ACL.Authorize", { Requests: request.permissions.map(authorizationRequestOf) }, (reply) =>
        (Array.isArray(reply) ? reply : []).map((row) => new Fields(row).flag("Allow")),
      );
    case "explain":
      return readCall(
        "ACL.Explain",
        { AccessorID: request.accessor, ...authorizationRequestOf(request.permission) },
        decodeExplanation,
      );
    case "suggest":
      return readCall(
        "ACL.Suggest",
        { AccessorID: request.accessor, Denied: request.denied.map(authorizationRequestOf) },
        decodeSuggestion,
      );
    case "denials":
      return readCall("ACL.Denials", { AccessorID: request.accessor }, (reply) => decodeDenied(new Fields(reply)));
    default:
      return unreachable(request);
  }
}

export function permissionQueryHandlers(admin: AclAdminApi): readonly NamedHandler[] {
  const perform = <Request extends PermissionQuery>(args: Fields, request: Request) =>
    admin.perform(request, { token: args.text("Token") });
  const authorize = async (args: Fields) => {
    const requests = args.list("Requests").map(decodeAuthorizationRequest);
    const allowed = await perform(args, { kind: "authorize", permissions: permissionsOf(requests) });
    return requests.map((request, at) => ({ ...request, Allow: allowed[at] === true }));
  };
  const explain = (args: Fields) =>
    perform(args, {
      kind: "explain",
      accessor: args.text("AccessorID"),
      permission: permissionOf(decodeAuthorizationRequest(args.map)),
    });
  const suggest = (args: Fields) =>
    perform(args, { kind: "suggest", accessor: args.text("AccessorID"), denied: decodeDenied(args) });
  const denials = (args: Fields) => perform(args, { kind: "denials", accessor: args.text("AccessorID") });
  return [
    ["ACL.Authorize", authorize],
    ["ACL.Explain", async (args) => ({ ...(await explain(args)) })],
    ["ACL.Suggest", async (args) => ({ ...(await suggest(args)) })],
    ["ACL.Denials", async (args) => ({ Denied: (await denials(args)).map(authorizationRequestOf) })],
  ];
}

function decodeAuthorizationRequest(value: Value): AuthorizationRequest {
  const fields = new Fields(value);
  return { Resource: fields.text("Resource"), Access: fields.text("Access"), Segment: fields.text("Segment") };
}

/** The denials of one agent. */
function decodeDenied(fields: Fields): readonly Permission[] {
  return fields.list("Denied").slice(-denialsPerTokenMax).map(decodeAuthorizationRequest).map(permissionOf);
}

function decodeExplanation(reply: Value): AclDecisionExplanation {
  const fields = new Fields(reply);
  const sources = fields.list("Sources").map((source) => new Fields(source));
  return {
    AccessorID: fields.text("AccessorID"),
    ...decodeAuthorizationRequest(reply),
    Allow: fields.flag("Allow"),
    Reason: fields.text("Reason"),
    Rule: fields.text("Rule"),
    Sources: sources.map((source) => ({ Kind: source.text("Kind"), Name: source.text("Name"), Role: source.text("Role") })),
    WouldAllow: fields.text("WouldAllow"),
    Notes: fields.texts("Notes"),
  };
}

function decodeSuggestion(reply: Value): PolicySuggestion {
  const fields = new Fields(reply);
  const Denied = fields.list("Denied").map(decodeAuthorizationRequest);
  return { AccessorID: fields.text("AccessorID"), Rules: fields.text("Rules"), Denied, Notes: fields.texts("Notes") };
}
