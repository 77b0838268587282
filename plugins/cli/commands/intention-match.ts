/** `consul intention match`: lists the intentions that apply to a service. */
import { isObject } from "../../../core/types/json.ts";
import { openApi } from "../api/api.ts";
import { intentionLine, intentionsFrom, intentionsPath } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, say } from "../command.ts";

export const command = defineCommand({
  usage: "consul intention match [options] SRC|DST",
  description: 'Lists the intentions that apply to a service, also through "*", in the order in which they are tried.',
  examples: [
    { purpose: "List the rules for connections to db", line: "consul intention match db" },
    { purpose: "List the rules for connections from web", line: "consul intention match -source web" },
  ],
  flags: {
    destination: { kind: "bool", initial: false, help: "The service is the destination. This is the default." },
    source: { kind: "bool", initial: false, help: "The service is the source." },
    ...clientAndServerFlags,
  },
  async run(call) {
    const { context, flags, args } = call;
    const [name = ""] = args;
    if (args.length !== 1) throw new CommandError("Error: command requires exactly one argument: src or dst");
    if (flags.source && flags.destination) throw new CommandError("Error: only one of -source or -destination may be specified");
    const api = await openApi(call);
    const query = { by: flags.source ? "source" : "destination", name };
    const found = await orFail("Error matching the connection", api.getJson(`${intentionsPath}/match`, query));
    for (const intention of intentionsFrom(isObject(found) ? found[name] : undefined)) say(context, intentionLine(intention));
    return 0;
  },
});
