/**
 * Invite.*, methods of our own: a newcomer redeems its join code, and a client agent
 * manages codes through a server.
 */
import type { InvitesApi, Sender } from "../api/invites.ts";
import { Fields } from "../codec/fields.ts";
import type { RedeemAnswer, RedeemRequest } from "../acl/join-code-exchange.ts";
import { defaultTerms, type ListedJoinCode, termsFault } from "../catalog/join-code-records.ts";
import type { Address } from "../ports/net.ts";
import { AgentError } from "../types/errors.ts";
import type { JsonObject } from "../types/json.ts";
import { type Call, type NamedHandler, readCall, writeCall } from "./method.ts";

const methods = { redeem: "Invite.Redeem", create: "Invite.Create", list: "Invite.List", revoke: "Invite.Revoke" };

export interface Redeemer {
  redeem(request: RedeemRequest, from: Address): Promise<RedeemAnswer>;
}

export function inviteHandlers(invites: InvitesApi & Redeemer): readonly NamedHandler[] {
  return [
    [methods.redeem, (args, call) => invites.redeem({ ID: args.text("ID"), Sealed: args.text("Sealed") }, call.from)],
    [
      methods.create,
      async (args) => {
        const terms = { ttl: args.float("TTLMillis"), usesMax: args.unsigned("Uses") };
        const { id, code, isEncrypted } = await invites.create(terms, { token: args.text("Token") });
        return { ID: id, Code: code, Encrypted: isEncrypted };
      },
    ],
    [methods.list, async () => ({ Invites: await invites.list() })],
    [methods.revoke, (args) => invites.revoke(args.text("ID")).then(() => ({}))],
  ];
}

/** The join codes of the servers that `ask` reaches. */
export function remoteInvites(ask: <Reply>(call: Call<Reply>, sender?: Sender) => Promise<Reply>): InvitesApi {
  return {
    async create({ ttl = defaultTerms.ttl, usesMax = defaultTerms.usesMax } = {}, sender = {}) {
      // The server checks too, but its error would arrive without a code.
      const fault = termsFault({ ttl, usesMax });
      if (fault !== undefined) throw new AgentError("bad-request", { message: fault });
      const made = await ask(
        writeCall(methods.create, { TTLMillis: ttl, Uses: usesMax }, (reply) => new Fields(reply)),
        sender,
      );
      return { id: made.text("ID"), code: made.text("Code"), isEncrypted: made.flag("Encrypted") };
    },
    async list(sender) {
      const invites = await ask(
        readCall(methods.list, {}, (reply) => new Fields(reply).list("Invites")),
        sender,
      );
      return invites.map((invite) => decodeListed(new Fields(invite)));
    },
    revoke: (id, sender) =>
      ask(
        writeCall(methods.revoke, { ID: id }, () => undefined),
        sender,
      ),
  };
}

function decodeListed(fields: Fields): ListedJoinCode {
  return {
    ID: fields.text("ID"),
    Status: fields.text("Status") as ListedJoinCode["Status"],
    SecondsLeft: fields.unsigned("SecondsLeft"),
    Uses: fields.unsigned("Uses"),
    UsedBy: fields.texts("UsedBy"),
  };
}

export function redeemCall(request: RedeemRequest): Call<JsonObject> {
  return writeCall(methods.redeem, request, (reply) => {
    const fields = new Fields(reply);
    return { Denied: fields.text("Denied"), PublicKey: fields.text("PublicKey"), Sealed: fields.text("Sealed") };
  });
}
