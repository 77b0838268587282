/** `consul intention create`: allows or denies connections from one service to another. */
import { endFields, parseEnd, type Side } from "../../../core/connect/intentions.ts";
import { parseJson } from "../../../core/go/json.ts";
import { jsonInOrder } from "../../../core/go/json-write.ts";
import { goQuote } from "../../../core/go/text.ts";
import { text, utf8 } from "../../../core/types/bytes.ts";
import { openApi } from "../api/api.ts";
import {
  type ApiIntention,
  endText,
  findIntention,
  intentionFrom,
  intentionLine,
  intentionsPath,
  withEnds,
} from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, say } from "../command.ts";
import { readDataArgument } from "../data-argument.ts";

const flags = {
  allow: { kind: "bool", initial: false, help: "Allow the connections. This is the default." },
  deny: { kind: "bool", initial: false, help: "Deny the connections." },
  file: { kind: "bool", initial: false, help: 'The arguments are JSON files with one intention each; "-" is standard input.' },
  meta: { kind: "map", placeholder: "key=value", help: "Metadata. May be given several times." },
  replace: { kind: "bool", initial: false, help: "Replace an intention between the same services, with all its fields." },
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul intention create [options] SRC DST | -file FILE...",
  description: `
Allows or denies new connections from the service SRC to the service DST. Either may be "*". The intention with the most
exact names decides.`,
  examples: [
    { purpose: "Let web connect to db", line: "consul intention create web db" },
    { purpose: "Keep all others out", line: "consul intention create -deny '*' db" },
  ],
  flags,
  run,
});

type CreateCall = Call<typeof flags>;

async function run(call: CreateCall): Promise<number> {
  const { context, flags } = call;
  if (flags.allow && flags.deny) throw new CommandError("Only one of -allow or -deny may be specified.");
  const intentions = flags.file ? await orFail("Error", fromFiles(call)) : [fromArguments(call)];
  const api = await openApi(call);
  for (const intention of intentions) {
    const body = utf8(jsonInOrder(intention.fields));
    const [line, ends] = [intentionLine(intention), withEnds([intention.source, intention.destination].map(endText))];
    const old =
      flags.replace && (await orFail(`Error looking up intention for replacement ${ends}`, findIntention(api, intention)));
    if (old) await orFail(`Error replacing intention ${ends}`, api.put(`${intentionsPath}/${old.id}`, {}, body));
    else {
      await orFail(`Error creating intention ${goQuote(line)}`, api.post(intentionsPath, {}, body));
      say(context, `Created: ${line}`);
    }
  }
  return 0;
}

function fromArguments({ flags, args }: CreateCall): ApiIntention {
  if (args.length !== 2) throw new CommandError("Error: Must specify two arguments: source and destination");
  const end = (side: Side, given = "") => {
    const parsed = parseEnd(given);
    if (parsed === undefined) throw new CommandError(`Error: Invalid intention ${side}: target can contain at most one '/'`);
    return parsed;
  };
  const ends = endFields({ source: end("source", args[0]), destination: end("destination", args[1]) });
  return intentionFrom({ ...ends, Action: flags.deny ? "deny" : "allow", Meta: flags.meta });
}

async function fromFiles({ context, args }: CreateCall): Promise<readonly ApiIntention[]> {
  const intentions: ApiIntention[] = [];
  for (const path of args) {
    const content = await (path === "-" ? readDataArgument(context, path) : context.host.readFile(path));
    intentions.push(intentionFrom(parseJson(text(content), { extent: "first" })));
  }
  return intentions;
}
