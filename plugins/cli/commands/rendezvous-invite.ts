/** `consul rendezvous invite`: makes, lists and revokes the join codes of a rendezvous server. */

import { text } from "../../../core/base/bytes.ts";
import { detectAdvertiseAddress } from "../../../core/config/addresses/addresses.ts";
import { parseRendezvousUrl } from "../../../core/config/atlas-names.ts";
import type { JoinCodeLimits, ListedJoinCode } from "../../../core/state/catalog/model/join-code-records.ts";
import { urlCharactersMax } from "../../shared/join-code.ts";
import { createCode, sealGrantForRendezvous } from "../../shared/join-code-exchange.ts";
import { type Call, CommandError, defineCommand } from "../command.ts";
import { textFlag } from "../flags.ts";
import { inviteFlags, type JoinCodeIssuer, runInvite } from "../join-codes.ts";
import { adminFlags, sendAdminRequest } from "../rendezvous/admin.ts";
import { adminFile, dataDirectoryOf } from "../rendezvous/rendezvous.ts";
import { isGossipKey } from "./keygen.ts";

const flags = {
  datacenter: { kind: "string", initial: "dc1", help: "The datacenter that the agents join." },
  encrypt: textFlag("The cluster's gossip key. The rendezvous server cannot read it.", "key"),
  url: textFlag(
    "The URL at which the agents reach the rendezvous server. Default: -endpoint, or the address of the running host.",
    "url",
  ),
  ...inviteFlags,
  ...adminFlags,
} as const;
const path = "/v1/admin/invites";

export const command = defineCommand({
  usage: "consul rendezvous invite [options] [INFRASTRUCTURE]",
  description: `
Prints a join code. A new machine needs nothing else: \`consul agent -join-code=CODE\` exchanges the code for the datacenter,
the gossip key and a token of its own, and finds the others at the rendezvous server. A code is shown only once.`,
  examples: [
    { purpose: "Admit three agents within an hour", line: "consul rendezvous invite -uses=3 -encrypt=$KEY me/infrastructure" },
    { purpose: "See who has used the codes", line: "consul rendezvous invite -list" },
  ],
  flags,
  flagsAnywhere: true,
  run(call) {
    if ((call.flags.list || call.given.has("revoke")) && call.args.length > 0)
      throw new CommandError("-list and -revoke take no INFRASTRUCTURE");
    return runInvite(call, {
      create: (limits) => create(call, limits),
      list: async () => (await sendAdminRequest(call, { method: "GET", path }))["invites"] as readonly ListedJoinCode[],
      revoke: (id) => sendAdminRequest(call, { method: "DELETE", path: `${path}/${id}` }),
      remedies: { loopback: "Name its address for them with -url.", unencrypted: "Give the cluster's key with -encrypt." },
    });
  },
});

async function create(call: Call<typeof flags>, limits: JoinCodeLimits): ReturnType<JoinCodeIssuer["create"]> {
  const [infrastructure] = call.args;
  if (infrastructure === undefined) throw new CommandError("Name one infrastructure, such as me/infrastructure.");
  const datacenter = call.flags.datacenter.toLowerCase();
  const gossipKey = call.flags.encrypt;
  if (!/^[\w-]{1,64}$/.test(datacenter))
    throw new CommandError("-datacenter takes up to 64 letters, digits, dashes and underscores.");
  if (call.given.has("encrypt") && !isGossipKey(gossipKey))
    throw new CommandError('-encrypt must be a gossip key, as "consul keygen" makes it.');
  const url = parseRendezvousUrl(call.flags.url || call.flags.endpoint || (await urlOfHost(call)));
  if (url === undefined || url.length > urlCharactersMax)
    throw new CommandError(`-url must be a URL such as https://meet.example.com, of at most ${urlCharactersMax} characters.`);
  const web = call.context.crypto.web();
  const { code, secret, keys } = await createCode(web, { kind: "rendezvous", url });
  const deposit = await sealGrantForRendezvous(web, secret, { datacenter, gossipKey });
  await sendAdminRequest(call, { method: "POST", path, body: { ...keys, ...limits, infrastructure, deposit } });
  return { ID: keys.id, Code: code, Encrypted: gossipKey !== "" };
}

/** Throws if no host runs, if it has several addresses, or if HTTPS asks for its name. */
async function urlOfHost({ context, flags: given }: Call<typeof flags>): Promise<string> {
  const file = await context.host.readFile(`${dataDirectoryOf(context, given["data-dir"])}/${adminFile}`).catch(() => undefined);
  const url = file === undefined ? "" : String(JSON.parse(text(file)).listensAt);
  const everywhere = /(?<=\/)(?:0\.0\.0\.0|\[::\])/;
  if (url.startsWith("http:")) {
    if (!everywhere.test(url)) return url;
    // Others must reach the address now, so an interface without a carrier does not count.
    const own = detectAdvertiseAddress(4, { interfaces: () => context.host.interfaces() });
    if (own.kind !== "error") return url.replace(everywhere, own.address);
  }
  throw new CommandError("Cannot determine the rendezvous server's address for agents. Name it: -url=https://meet.example.com");
}
