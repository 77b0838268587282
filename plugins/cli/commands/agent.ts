/**
 * `consul agent`: parses the flags and starts an agent with the function that the runtime provides.
 */

import { AgentError, unreachable } from "../../../core/base/errors/errors.ts";
import { AGENT_FLAGS, type AgentFlag } from "../../../core/config/flags.ts";
import { type Call, CommandError, defineCommand } from "../command.ts";
import type { Flag, Flags } from "../flags.ts";

const flags: Flags = Object.fromEntries(AGENT_FLAGS.map((flag) => [flag.name, lexed(flag)]));

export const command = defineCommand({
  usage: "consul agent [options]",
  surplusHint: "Put a value with spaces in quotes: -retry-join 'provider=NAME key=value'",
  description: `
Runs an agent until it is interrupted. Every node of a cluster runs one. A few of them are servers, which hold the state and
elect a leader: three or five in production. The others are clients, which forward requests to the servers and run health
checks.

Configuration comes from files (HCL or JSON) and from command-line options. Options take precedence, and lists are
concatenated. SIGHUP or \`consul reload\` reloads the files.

Exits with 0 after a graceful leave and with 1 otherwise.`,
  examples: [
    { purpose: "Try it: one server, everything in memory", line: "consul agent -dev" },
    {
      purpose: "Run a server of a cluster of three",
      line: "consul agent -server -bootstrap-expect=3 -data-dir=/var/lib/consul -retry-join=10.0.0.5",
    },
    { purpose: "Run a client with its configuration in files", line: "consul agent -config-dir=/etc/consul.d" },
  ],
  flags,
  logModule: "agent",
  allowsOverrides: true,
  run,
});

async function run({ context, occurrences }: Call<Flags>): Promise<number> {
  try {
    return await context.runAgent({ flags: occurrences });
  } catch (error) {
    // Any other error is a failure of the program itself, and is reported as such.
    if (!(error instanceof AgentError && error.code === "config-invalid")) throw error;
    throw new CommandError(`==> ${error.message}${error.message.startsWith("data_dir cannot be empty") ? withoutDataDir : ""}`);
  }
}

const withoutDataDir = `
    To try an agent that keeps everything in memory: consul agent -dev
    To keep its data, name a directory with -data-dir or data_dir. For examples: consul agent -help`;

/**
 * Durations and metadata are parsed later, together with the rest of the configuration. Errors can
 * then name the configuration key.
 */
function lexed({ kind, help }: AgentFlag): Flag {
  switch (kind) {
    case "bool":
      return { kind, initial: false, help, errorStyle: "strconv" };
    case "int":
      return { kind, initial: 0, help, errorStyle: "strconv" };
    case "string":
      return { kind, initial: "", help };
    case "duration":
      return { kind: "string", initial: "", placeholder: "duration, as 30s or 1h30m", help };
    case "list":
      return { kind, help };
    case "map":
      return { kind: "list", placeholder: "key:value", help };
    default:
      return unreachable(kind);
  }
}
