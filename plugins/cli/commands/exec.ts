/**
 * `consul exec`: runs a command on many nodes at the same time, and shows what each of them prints.
 */

import { text, utf8 } from "../../../core/base/bytes.ts";
import { messageOf, unreachable } from "../../../core/base/errors/errors.ts";
import { isObject } from "../../../core/base/objects/json.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { type Lease, startLease } from "../../../core/client/lock/lease.ts";
import { isUncleanPath } from "../../../core/formats/go/url.ts";
import { pause } from "../../../core/ports/clock.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { joinKeyPath } from "../../shared/key-path.ts";
import { type Api, openApi } from "../api/api.ts";
import { type ExecResult, execResults } from "../api/exec-results.ts";
import { fieldsOf } from "../api/fields.ts";
import { deletePairs, writePair } from "../api/kv.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printError, printLine, withoutLeadingSlash } from "../command.ts";
import { checkFilters, filterFlags, fireEvent } from "../event-filters.ts";
import { switchFlag } from "../flags.ts";
import { createLockAgent } from "../lock/agent.ts";

const flags = {
  ...filterFlags,
  prefix: { kind: "string", initial: "_rexec", help: "Prefix of the KV store for the job and its results." },
  shell: { kind: "bool", initial: true, help: "Run the command in a shell ($SHELL, /bin/sh or cmd) on each node." },
  verbose: switchFlag("Print each step."),
  wait: {
    kind: "duration",
    initial: 2000,
    help: "Stop waiting after this long without a response, or twice as long while nodes are known to be running the command.",
  },
  "wait-repl": { kind: "duration", initial: 200, help: "Pause between writing the job and notifying the nodes." },
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul exec [options] COMMAND...",
  description: `
Runs a command, or a script from standard input (-), on every node whose agent allows it (disable_remote_exec = false; the
default is true), and shows what they print. Exits with 2 when it failed on any of them.`,
  examples: [
    { purpose: "Show the load of all machines", line: "consul exec uptime" },
    { purpose: "Run a script on the nodes of the web service", line: "consul exec -service=web - < restart.sh" },
  ],
  flags,
  run,
});

type ExecCall = Call<typeof flags>;

const hint = '\n\nRun "consul exec -h" for its options and examples.';
/** The script is stored as a single value in the KV store, which limits its size. */
const scriptBytesMax = 512 * 1024;
const someFailed = 2;

async function run(call: ExecCall): Promise<number> {
  const { context, flags } = call;
  const job = await jobOf(call);
  checkFilters(flags);
  if (isUncleanPath(`/${withoutLeadingSlash(flags.prefix)}`))
    throw new CommandError(
      `The prefix ${flags.prefix} has "//", "." or "..", and would resolve to a different prefix. Is a variable empty?`,
    );
  const api = await openApi(call);
  const self = await orFail("Error querying Consul agent", api.getJson("/v1/agent/self"));
  const stop = new CancelSource();
  const over = new CancelSource();
  for (const signal of ["SIGINT", "SIGTERM"] as const) context.host.onSignal(signal, () => stop.abort(), over);
  let session: Lease | undefined;
  try {
    session = await orFail("Failed to create session", createSession(call, api, self));
    log(call, `Created remote execution session: ${session.id}`);
    const folder = joinKeyPath(flags.prefix, session.id);
    try {
      return await carryOut(call, api, folder, session, job, stop);
    } finally {
      // The session is destroyed first, so that no agent can write further results while they are
      // being deleted.
      await session.destroy();
      await deletePairs(api, folder, { recurse: "" }).catch((error: unknown) =>
        printError(context, `Failed to cleanup session data: ${messageOf(error)}`),
      );
    }
  } finally {
    over.abort();
    await session?.destroy();
  }
}

/**
 * Encodes the job in the format that agents read: Go's field names, base64, and durations in
 * nanoseconds.
 */
async function jobOf({ context, flags, args }: ExecCall): Promise<string> {
  const wait = flags.wait * 1_000_000;
  const command = args.join(" ");
  if (command !== "-") return JSON.stringify(flags.shell ? { Command: command, Wait: wait } : { Args: args, Wait: wait });

  if (!flags.shell) throw new CommandError("Cannot configure -shell=false when reading from stdin");
  const script = await context.host.stdin(scriptBytesMax).catch((error: unknown) => {
    throw new CommandError(`Failed to read stdin: ${messageOf(error)}${hint}`);
  });
  if (script.length === 0) throw new CommandError(`Must specify a command to execute${hint}`);
  return JSON.stringify({ Script: script.toBase64(), Wait: wait });
}

/**
 * A session must belong to a node of its datacenter. In another datacenter, any server there serves
 * as that node.
 */
async function createSession(call: ExecCall, api: Api, self: ExactJson): Promise<Lease> {
  const { context, flags } = call;
  const config = fieldsOf(fieldsOf(self)["Config"]);
  const here = String(config["Datacenter"] ?? "");
  const agent = String(config["NodeName"] ?? "");
  const own = flags.datacenter === "" || flags.datacenter === here;
  if (own) return startLease(createLockAgent(api, context.clock), { name: "Remote Exec", behavior: "delete" });
  log(call, "Remote exec in foreign datacenter, using Session TTL");
  const missing = "Failed to find Consul server in remote datacenter";
  const servers = await api.getJson("/v1/health/service/consul", { passing: "1" }).catch((error: unknown) => {
    throw new Error(`${missing}: ${messageOf(error)}`, { cause: error });
  });
  const [entry] = Array.isArray(servers) ? (servers as readonly ExactJson[]) : [];
  const found = isObject(entry) && isObject(entry["Node"]) ? entry["Node"]["Node"] : undefined;
  if (typeof found !== "string") throw new Error(missing);
  log(call, `Binding session to remote node ${found}@${flags.datacenter}`);
  const name = `Remote Exec via ${agent}@${here}`;
  return startLease(createLockAgent(api, context.clock), { name, node: found, behavior: "delete" });
}

async function carryOut(call: ExecCall, api: Api, folder: string, session: Lease, job: string, stop: Cancel): Promise<number> {
  const { context, flags } = call;
  const written = await orFail(
    "Failed to create job file",
    writePair(api, `${folder}/job`, utf8(job), { acquire: session.id, flags: "0" }),
  );
  if (!written) throw new CommandError(`Failed to create job file: failed to acquire key ${folder}/job`);
  log(call, "Uploaded remote execution spec");
  await pause(context.clock, flags["wait-repl"], stop);
  if (stop.aborted) return 1;
  const payload = utf8(JSON.stringify({ Prefix: flags.prefix, Session: session.id }));
  const id = await orFail("Failed to fire event", fireEvent(api, "_rexec", payload, flags));
  log(call, `Fired remote execution event: ${id}`);
  return follow(call, api, folder, stop);
}

interface Tally {
  acknowledged: number;
  completed: number;
  failed: number;
}

/** Shows results until nothing new has arrived for long enough. */
async function follow(call: ExecCall, api: Api, folder: string, stop: Cancel): Promise<number> {
  const { context, flags } = call;
  const { clock } = context;
  const begun = clock.monotonic();
  const tally: Tally = { acknowledged: 0, completed: 0, failed: 0 };
  const reading = new CancelSource();
  const end = (): void => reading.abort();
  stop.addEventListener("abort", end);
  let quiet = clock.after(flags.wait, end);
  try {
    for await (const result of execResults(api, folder, flags.wait, reading)) {
      quiet.cancel();
      show(call, result, tally);
      // Nodes that are still running the command get more time.
      quiet = clock.after(tally.acknowledged > tally.completed ? 2 * flags.wait : flags.wait, end);
    }
  } catch (error) {
    if (!reading.aborted) throw new CommandError(`Failed to read results: ${messageOf(error)}`);
  } finally {
    quiet.cancel();
    stop.removeEventListener("abort", end);
  }
  if (stop.aborted) return 1;
  printLine(context, `${tally.completed} / ${tally.acknowledged} node(s) completed / acknowledged`);
  log(call, `Completed in ${((clock.monotonic() - begun) / 1000).toFixed(2)} seconds`);
  return tally.failed > 0 || tally.completed < tally.acknowledged ? someFailed : 0;
}

function show(call: ExecCall, result: ExecResult, tally: Tally): void {
  const { context } = call;
  switch (result.kind) {
    case "acknowledged":
      tally.acknowledged++;
      if (call.flags.verbose) printLine(context, `==> ${result.node}: acknowledged`);
      return;
    case "heartbeat":
      if (call.flags.verbose) printLine(context, `==> ${result.node}: heartbeat received`);
      return;
    case "output": {
      const lines = text(result.output).split("\n");
      printLine(
        context,
        lines
          .map((line) => `    ${result.node}: ${line}`)
          .join("\n")
          .trimEnd(),
      );
      return;
    }
    case "exit":
      tally.completed++;
      if (result.code !== 0) tally.failed++;
      printLine(context, `==> ${result.node}: finished with exit code ${result.code}`);
      return;
    case "odd":
      printError(context, result.complaint);
      return;
    default:
      unreachable(result);
  }
}

function log({ context, flags }: ExecCall, line: string): void {
  if (flags.verbose) printLine(context, line);
}
