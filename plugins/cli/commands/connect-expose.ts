/** `consul connect expose`: adds a service to an ingress gateway, and lets the gateway call it. */

import { text, utf8 } from "../../../core/base/bytes.ts";
import { jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { ConfigEntry, IngressListener } from "../../../core/state/connect/config-entries.ts";
import { type IntentionEnd, type IntentionEnds, parseEnd } from "../../../core/state/connect/intentions.ts";
import { type Api, ApiError, openOperatorApi, parseJsonBody } from "../api/api.ts";
import { createIntention, endFields, findIntention, intentionEndpoint } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { textFlag } from "../flags.ts";

const flags = {
  "ingress-gateway": textFlag("The name of the gateway. Required."),
  service: textFlag("The name of the service. Required."),
  port: { kind: "int", initial: 0, help: "The port at which the gateway listens for the service. Required." },
  protocol: { kind: "string", initial: "tcp", help: "The protocol of the service: tcp, http, http2 or grpc." },
  host: { kind: "list", help: "A host name whose requests go to the service. May be given several times." },
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul connect expose [options]",
  description: `
Adds a service to a listener in the config entry of an ingress gateway, and writes the intention that allows the gateway to
call it. This program carries no ingress traffic itself: the gateway is another program, which reads these records.`,
  examples: [
    { purpose: "Offer a service at port 8080", line: "consul connect expose -ingress-gateway=edge -service=web -port=8080" },
  ],
  flags,
  run,
});

type Gateway = ConfigEntry<"ingress-gateway"> & { readonly ModifyIndex: number };

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags } = call;
  const api = await openOperatorApi(call);
  if (flags.service === "") throw new CommandError("A service name must be given via the -service flag.");
  if (flags["ingress-gateway"] === "")
    throw new CommandError("An ingress gateway service must be given via the -ingress-gateway flag.");
  if (flags.port === 0) throw new CommandError("A port must be provided via the -port flag.");
  const ends = { destination: named("service", flags.service), source: named("ingress gateway", flags["ingress-gateway"]) };

  const { ModifyIndex, ...gateway } = await orFail(
    "Error fetching existing ingress gateway configuration",
    readGateway(api, ends.source.name),
  );
  const entry = utf8(
    jsonInInsertionOrder({ ...gateway, Listeners: withService(call, gateway.Listeners ?? [], ends.destination.name) }),
  );
  const written = await orFail("Error writing ingress config entry", api.put("/v1/config", { cas: String(ModifyIndex) }, entry));
  if (parseJsonBody(written) !== true)
    throw new CommandError("Ingress config entry was changed while attempting to update, please try again.");
  printLine(context, `Successfully updated config entry for ingress service ${goQuote(ends.source.name)}`);

  const outcome = (await allow(api, ends)) ? "Successfully set up intention" : "Intention already exists";
  printLine(context, `${outcome} for ${goQuote(flags["ingress-gateway"])} -> ${goQuote(flags.service)}`);
  return 0;
}

function named(noun: string, given: string): IntentionEnd {
  const end = parseEnd(given);
  if (end?.namespace === "default") return end;
  throw new CommandError(`Invalid ${noun} name: ${goQuote(given)} is neither NAME nor default/NAME`);
}

async function readGateway(api: Api, name: string): Promise<Gateway> {
  try {
    return JSON.parse(text((await api.request({ method: "GET", path: `/v1/config/ingress-gateway/${name}` })).body));
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return { Kind: "ingress-gateway", Name: name, ModifyIndex: 0 };
    throw error;
  }
}

function withService(call: Call<typeof flags>, listeners: readonly IngressListener[], name: string): readonly IngressListener[] {
  const { context, flags } = call;
  const listener = listeners.find(({ Port }) => Port === flags.port);
  const { Protocol = flags.protocol, Services = [] } = listener ?? {};
  if (Protocol !== flags.protocol)
    throw new CommandError(`Listener on port ${flags.port} already configured with conflicting protocol ${goQuote(Protocol)}`);
  const known = Services.find(({ Name }) => Name === name);
  if (known !== undefined)
    printLine(context, `Updating service definition for ${goQuote(flags.service)} on listener with port ${flags.port}`);
  const services = replaced(Services, known, { Name: name, Hosts: flags.host });
  return replaced(listeners, listener, { ...listener, Port: flags.port, Protocol, Services: services });
}

/** Appends `after` if there is no `before`. */
function replaced<Item>(items: readonly Item[], before: Item | undefined, after: Item): readonly Item[] {
  return before === undefined ? [...items, after] : items.map((item) => (item === before ? after : item));
}

/** False if an intention between exactly these ends allows the calls already. */
async function allow(api: Api, ends: IntentionEnds): Promise<boolean> {
  const known = await orFail("Error looking up existing intention", findIntention(api, ends));
  if (known?.action === "allow") return false;
  const body = utf8(jsonInInsertionOrder({ ...endFields(ends), Action: "allow" }));
  if (known === undefined) await orFail("Error creating intention", createIntention(api, ends, body));
  else await orFail("Error updating intention", api.put(...intentionEndpoint(known), body));
  return true;
}
