/**
 * `consul services deregister`: removes services from an agent. They are given by ID, or by
 * the files that they were registered with.
 */
import { goQuote } from "../../../core/go/text.ts";
import { openApi, readBody } from "../api/api.ts";
import { agentPath, field, nodeFlag, orExplain } from "../api/repair.ts";
import { allSharedFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, say } from "../command.ts";
import { readServiceFiles } from "../service-files.ts";

const flags = {
  id: { kind: "string", initial: "", help: "The service's ID on the agent." },
  ...nodeFlag,
  ...allSharedFlags,
} as const;

export const command = defineCommand({
  usage: "consul services deregister [options] [FILE...]",
  description: `
Removes services from the agent, and so from the catalog. Either -id names one, or each FILE is one that \`consul services
register\` was given. A service that is not there is no error. One that the agent's configuration defines comes back with
the next reload.`,
  examples: [
    { purpose: "Remove a service", line: "consul services deregister -id=web" },
    { purpose: "Remove what a file describes", line: "consul services deregister web.hcl" },
    { purpose: "Remove a service of another node", line: "consul services deregister -node=api-03 -id=web" },
  ],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  if (args.length === 0 && flags.id === "")
    throw new CommandError("Service deregistration requires at least one argument or -id.");
  if (args.length > 0 && flags.id !== "") throw new CommandError("Service deregistration requires arguments or -id, not both.");
  const services = args.length > 0 ? await readServiceFiles(context, args) : [{ id: flags.id, name: "" }];

  const api = await openApi(call);
  for (const { id, name } of services) {
    const known = id !== "" ? id : name;
    // The word "registering" is a mistake in Consul's own command, and is kept.
    const what =
      flags.node === "" ? `Error registering service ${goQuote(name)}` : `Error deregistering service ${goQuote(known)}`;
    const answer = await orExplain(what, api.put(agentPath(flags.node, `service/deregister/${known}`)));
    say(context, `Deregistered service: ${known}`);
    if (flags.node !== "" && field(readBody(answer), "At") === "catalog")
      say(context, "No live agent had it, so only the catalog has changed. An agent that returns with it registers it again.");
  }
  return 0;
}
