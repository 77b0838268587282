/**
 * `consul event`: sends an event to every agent of the datacenter, or to those that match filters.
 */
import { utf8 } from "../../../core/types/bytes.ts";
import { openApi } from "../api/api.ts";
import { clientFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { checkFilters, filterFlags, fireEvent } from "../event-filters.ts";
import { textFlag } from "../flags.ts";

export const command = defineCommand({
  usage: "consul event [options] [payload]",
  description: `
Fires an event, which reaches every agent of the datacenter within seconds: those that are there, and no others later. An
agent keeps the last 256; consul watch -type=event runs a program for each.

The payload may be left out. Name, payload and filters together have to fit into some 400 bytes: point at larger things, say
by a key of the KV store.`,
  examples: [
    { purpose: "Tell everyone of a release", line: "consul event -name=deploy 1.2.3" },
    { purpose: "Tell only agents with a web service in production", line: "consul event -name=deploy -service=^web -tag=^prod$" },
  ],
  flags: {
    name: textFlag("The name of the event, by which watches select it."),
    ...filterFlags,
    ...clientFlags,
  },
  async run(call) {
    const { context, flags, args } = call;
    if (flags.name === "") throw new CommandError(`Event name must be specified${hint}`);
    checkFilters(flags);
    if (args.length > 1) throw new CommandError(`Too many command line arguments.${hint}`);
    const api = await openApi(call);
    await orFail("Error querying Consul agent", api.getJson("/v1/agent/self"));
    const id = await orFail("Error firing event", fireEvent(api, flags.name, utf8(args[0] ?? ""), flags));
    printLine(context, `Event ID: ${id}`);
    return 0;
  },
});

const hint = '\n\nRun "consul event -h" for its options and examples.';
