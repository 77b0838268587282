/** Invite.Redeem, a method of our own: a newcomer redeems its join code (core/invites). */
import { Fields } from "../codec/fields.ts";
import type { RedeemAnswer, RedeemRequest } from "../invites/exchange.ts";
import type { Address } from "../ports/net.ts";
import type { JsonObject } from "../types/json.ts";
import { type Call, type NamedHandler, writeCall } from "./method.ts";

const method = "Invite.Redeem";

export interface Redeemer {
  redeem(request: RedeemRequest, from: Address): Promise<RedeemAnswer>;
}

export function redeemHandler(invites: Redeemer): NamedHandler {
  return [method, (args, call) => invites.redeem({ ID: args.text("ID"), Sealed: args.text("Sealed") }, call.from)];
}

export function redeemCall(request: RedeemRequest): Call<JsonObject> {
  return writeCall(method, request, (reply) => {
    const fields = new Fields(reply);
    return { Denied: fields.text("Denied"), PublicKey: fields.text("PublicKey"), Sealed: fields.text("Sealed") };
  });
}
