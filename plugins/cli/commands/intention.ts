/** `consul intention`: which services may connect to which. */

import { utf8 } from "../../../core/base/bytes.ts";
import { type TimeZone, utc } from "../../../core/base/dates/time-zone.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { isObject } from "../../../core/base/objects/json.ts";
import type { EpochMillis } from "../../../core/base/types/ids.ts";
import { parseJsonFile } from "../../../core/formats/go/json.ts";
import { indentJson, jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { parseEnd, precedenceOf, type Side } from "../../../core/state/connect/intentions.ts";
import { openApi } from "../api/api.ts";
import { fieldsOf } from "../api/fields.ts";
import {
  type ApiIntention,
  createIntention,
  endFields,
  endpointFromArguments,
  findIntention,
  intentionEndpoint,
  intentionEndText,
  intentionFrom,
  intentionLine,
  intentionsFrom,
  intentionsPath,
  sourceAndDestinationText,
} from "../api/intentions.ts";
import { allSharedFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { fileArgument, parseTextArgument } from "../data-argument.ts";
import { switchFlag } from "../flags.ts";
import { formatTable } from "../table.ts";

const check = defineCommand({
  usage: "consul intention check [options] SRC DST",
  // The exit code 1 means "denied".
  usageExitCode: 2,
  description: `
Tells whether the service SRC may connect to the service DST. The exit code is 0 if it may, 1 if it may not, and 2 if the
check could not be performed.`,
  examples: [{ purpose: "Ask whether web may connect to db", line: "consul intention check web db" }],
  flags: allSharedFlags,
  async run(call) {
    const [source = "", destination = ""] = call.args;
    try {
      const api = await openApi(call);
      const response = await orFail(
        "Error checking the connection",
        api.getJson(`${intentionsPath}/check`, { source, destination }),
      );
      const isAllowed = isObject(response) && response["Allowed"] === true;
      printLine(call.context, isAllowed ? "Allowed" : "Denied");
      return isAllowed ? 0 : 1;
    } catch (error) {
      throw new CommandError(messageOf(error), 2);
    }
  },
});

const flags = {
  allow: switchFlag("Allow the connections. This is the default."),
  deny: switchFlag("Deny the connections."),
  file: switchFlag('The arguments are JSON files with one intention each; "-" is standard input.'),
  meta: { kind: "map", placeholder: "key=value", help: "Metadata. May be given several times." },
  replace: switchFlag("Replace an intention between the same services, with all its fields."),
  ...allSharedFlags,
} as const;

const create = defineCommand({
  usage: "consul intention create [options] SRC DST | FILE...",
  description: `
Allows or denies new connections from the service SRC to the service DST. Either may be "*". The most specific intention takes
precedence.`,
  examples: [
    { purpose: "Let web connect to db", line: "consul intention create web db" },
    { purpose: "Keep all others out", line: "consul intention create -deny '*' db" },
  ],
  flags,
  run,
});

type CreateCall = Call<typeof flags>;

async function run(call: CreateCall): Promise<number> {
  const { context, flags, given } = call;
  if (flags.allow && flags.deny) throw new CommandError("Only one of -allow or -deny may be specified.");
  // Consul allows the connections in this case.
  if (given.has("allow") && !flags.allow && !flags.deny)
    throw new CommandError("-allow=false does not choose an action. To deny the connections, write -deny.");
  if (flags.file && (flags.allow || flags.deny || given.has("meta")))
    throw new CommandError("-allow, -deny and -meta do not apply to -file. Set Action and Meta in the file.");

  const intentions = flags.file ? await fromFiles(call) : [fromArguments(call)];
  const api = await openApi(call);
  for (const intention of intentions) {
    const body = utf8(jsonInInsertionOrder(intention.fields));
    const line = intentionLine(intention);
    const ends = sourceAndDestinationText([intention.source, intention.destination].map(intentionEndText));
    const old =
      flags.replace && (await orFail(`Error looking up intention for replacement ${ends}`, findIntention(api, intention)));
    if (old) await orFail(`Error replacing intention ${ends}`, api.put(...intentionEndpoint(old), body));
    else {
      await orFail(`Error creating intention ${goQuote(line)}`, createIntention(api, intention, body));
      printLine(context, `Created: ${line}`);
    }
  }
  return 0;
}

function fromArguments({ flags, args }: CreateCall): ApiIntention {
  if (args.length !== 2) throw new CommandError("Error: Must specify two arguments: source and destination");
  const end = (side: Side, given = "") => {
    const parsed = parseEnd(given);
    if (parsed === undefined) throw new CommandError(`Error: Invalid intention ${side}: give NAME, or default/default/NAME`);
    return parsed;
  };
  const ends = endFields({ source: end("source", args[0]), destination: end("destination", args[1]) });
  return intentionFrom({ ...ends, Action: flags.deny ? "deny" : "allow", Meta: flags.meta });
}

async function fromFiles({ context, args }: CreateCall): Promise<readonly ApiIntention[]> {
  const intentions: ApiIntention[] = [];
  for (const path of args) {
    const json = await parseTextArgument(context, fileArgument(path), { failure: "Error", parse: parseJsonFile });
    intentions.push(intentionFrom(json));
  }
  return intentions;
}

const remove = defineCommand({
  usage: "consul intention delete [options] SRC DST | ID",
  description: "Deletes an intention. A less specific intention then applies, or the default policy if there is none.",
  examples: [{ purpose: "Delete the intention from web to db", line: "consul intention delete web db" }],
  flags: allSharedFlags,
  async run(call) {
    const api = await openApi(call);
    await orFail(
      "Error deleting the intention",
      api.delete(...(await endpointFromArguments(api, call.args, { mayBeMissing: true }))),
    );
    printLine(call.context, "Intention deleted.");
    return 0;
  },
});

const get = defineCommand({
  usage: "consul intention get [options] SRC DST | ID",
  description: "Shows the intention that has exactly these names, or this ID.",
  examples: [{ purpose: "Show the intention from web to db", line: "consul intention get web db" }],
  flags: allSharedFlags,
  async run(call) {
    const api = await openApi(call);
    const found = await orFail("Error reading the intention", api.getJson(...(await endpointFromArguments(api, call.args))));
    const { source, destination, action, id, fields } = intentionFrom(found);
    const { Description, Meta, CreatedAt, Permissions } = fields;
    const rows = [
      ["Source:", intentionEndText(source)],
      ["Destination:", intentionEndText(destination)],
      ...(Permissions ? [] : [["Action:", action]]),
      ...(id ? [["ID:", id]] : []),
      ...(Description ? [["Description:", String(Description)]] : []),
      ...Object.entries(fieldsOf(Meta)).map(([key, value]) => [`Meta[${key}]:`, String(value)]),
      ...(CreatedAt ? [["Created At:", rfc850(Date.parse(String(CreatedAt)), call.context.clock.zone ?? utc)]] : []),
    ];
    printLine(call.context, formatTable(rows));
    if (Permissions) printLine(call.context, `Permissions:\n${indentJson(jsonInInsertionOrder(Permissions), "  ")}`);
    return 0;
  },
});

const weekdays = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/** "Friday, 20-Nov-26 11:39:19 UTC" */
function rfc850(moment: EpochMillis, zone: TimeZone): string {
  const { seconds, name } = zone.at(moment);
  const local = new Date(moment + seconds * 1000);
  const [, day, month, year = "", time] = local.toUTCString().split(" ");
  return `${weekdays[local.getUTCDay()]}, ${day}-${month}-${year.slice(2)} ${time} ${name}`;
}

const list = defineCommand({
  usage: "consul intention list [options]",
  description: "Lists the intentions in order of precedence. The exit code is 2 if there are none.",
  examples: [{ purpose: "List all intentions", line: "consul intention list" }],
  flags: allSharedFlags,
  async run(call) {
    const api = await openApi(call);
    const all = intentionsFrom(await orFail("Failed to retrieve the intentions list", api.getJson(intentionsPath)));
    if (all.length === 0) throw new CommandError("There are no intentions.", 2);
    const rows = all.map((row) => [
      row.id,
      intentionEndText(row.source),
      row.action,
      intentionEndText(row.destination),
      String(precedenceOf(row)),
    ]);
    printLine(call.context, formatTable([["ID", "Source", "Action", "Destination", "Precedence"], ...rows]));
    return 0;
  },
});

const match = defineCommand({
  usage: "consul intention match [options] SRC|DST",
  description: 'Lists the intentions that apply to a service, including wildcard ("*") intentions, in order of precedence.',
  examples: [
    { purpose: "List the rules for connections to db", line: "consul intention match db" },
    { purpose: "List the rules for connections from web", line: "consul intention match -source web" },
  ],
  flags: {
    destination: switchFlag("The service is the destination. This is the default."),
    source: switchFlag("The service is the source."),
    ...allSharedFlags,
  },
  async run(call) {
    const { context, flags, given, args } = call;
    const [name = ""] = args;
    if (flags.source && flags.destination) throw new CommandError("Error: only one of -source or -destination may be specified");
    if (given.has("destination") && !flags.destination && !flags.source)
      throw new CommandError("-destination=false does not choose a side. To match the source, write -source.");

    const api = await openApi(call);
    const query = { by: flags.source ? "source" : "destination", name };
    const found = await orFail("Error matching the connection", api.getJson(`${intentionsPath}/match`, query));
    for (const intention of intentionsFrom(isObject(found) ? found[name] : undefined))
      printLine(context, intentionLine(intention));
    return 0;
  },
});

export const commands = { check, create, delete: remove, get, list, match };
