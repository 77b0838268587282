/**
 * `consul lock`: runs a program while holding a lock, or a slot of a semaphore, and stops the
 * program if it loses the lock.
 */

import { messageOf } from "../../../core/base/errors/errors.ts";
import { retry } from "../../../core/client/lock/agent.ts";
import { sessionTtlDefault } from "../../../core/client/lock/lease.ts";
import { acquireLock } from "../../../core/client/lock/lock.ts";
import { isUncleanPath } from "../../../core/formats/go/url.ts";
import { keyBelow, lockKeyName } from "../../../core/formats/http-api/lock-keys.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { withTimeout } from "../../../core/scheduling/time/with-timeout.ts";
import { openApi } from "../api/api.ts";
import { childArgv, exitErrorOf } from "../child.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, printError, printLine, withoutLeadingSlash } from "../command.ts";
import { switchFlag, textFlag } from "../flags.ts";
import { createLockAgent } from "../lock/agent.ts";
import { type Holding, runWithLock } from "../lock/holding.ts";

const flags = {
  "child-exit-code": {
    kind: "bool",
    initial: true,
    help: "Exit with 2 if the child fails. With false, a failure of the child is ignored, as in Consul.",
  },
  "monitor-retry": {
    kind: "int",
    initial: 3,
    help: "How many times to retry, one second apart, if the agent returns an error while the lock is monitored. With 0, the first error counts as a lost lock.",
  },
  n: { kind: "int", initial: 1, help: "The maximum number of concurrent holders. A value above 1 creates a semaphore." },
  name: textFlag("Name of the session. Default: derived from the child and the prefix."),
  "pass-stdin": switchFlag("Pass standard input to the child."),
  shell: {
    kind: "bool",
    initial: true,
    help: "Run the child in a shell ($SHELL, /bin/sh or cmd), so that it may be a pipeline.",
  },
  timeout: { kind: "duration", initial: 0, help: "Give up if the lock is not acquired within this time. Default: wait forever." },
  try: { kind: "duration", initial: 0, help: "The old name of -timeout. If both are set, -timeout takes precedence." },
  verbose: switchFlag("Print each step."),
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul lock [options] PREFIX COMMAND...",
  description: `
Waits for the lock at a prefix of the KV store, runs the child with CONSUL_LOCK_HELD=true, and releases the lock when the
child exits. CONSUL_LOCK_FENCE contains a fencing token, a number that increases with each new holder.

When the child exits by itself, programs that it has started in the background keep running. If the lock is lost, a signal
terminates the child, or this command is interrupted or killed, the child's process group receives SIGTERM, followed by
SIGKILL within 5 seconds. On Windows it is killed at once. The exit code is 2 if the child fails or cannot be started, and 1
after a lost lock. If SIGINT or SIGTERM stops the child, this command ends by the same signal, unless the child exits with 0.

With -n, up to that many processes can hold the lock at the same time. The number can change only while nobody holds the lock.`,
  examples: [
    { purpose: "Run a backup on one machine at a time", line: "consul lock backups/db ./backup.sh" },
    { purpose: "Restart at most three machines at a time", line: "consul lock -n=3 restarts 'systemctl restart web'" },
  ],
  flags,
  run,
});

type LockCall = Call<typeof flags>;

const childFailed = 2;
const exitCodesOfSignals = { SIGINT: 130, SIGTERM: 143 };

type StopSignal = keyof typeof exitCodesOfSignals;

async function run(call: LockCall): Promise<number> {
  const { context, flags, args } = call;
  if (flags.n <= 0) throw new CommandError("Lock holder limit must be positive");
  const [given = "", ...words] = args;
  if (flags["monitor-retry"] < 0) throw new CommandError("Number for 'monitor-retry' must be >= 0");
  if (flags.timeout < 0 || flags.try < 0) throw new CommandError("Timeout must be positive");
  const prefix = withoutLeadingSlash(given);
  // The keys of a lock are joined as in Consul, which would resolve these to another prefix.
  if (isUncleanPath(`/${prefix}`))
    throw new CommandError(`The prefix ${given} has "//", "." or "..", and would lock a different prefix. Is a variable empty?`);
  const { clock, processes } = context;
  if (processes === undefined) throw new CommandError("consul lock: this runtime cannot run other programs");
  // A stale read cannot tell who holds a lock.
  const api = await openApi({ ...call, flags: { ...flags, stale: false } });
  const deadline = clock.monotonic() + (flags.timeout || flags.try || Infinity);
  const stop = new CancelSource();
  const agent = createLockAgent(api, clock, (error) => log(call, `Retrying after an error: ${messageOf(error)}`));
  const queryAgent = () => withTimeout(clock, sessionTtlDefault, api.getJson("/v1/agent/self"));
  await orFail("Error querying Consul agent", retry(agent, queryAgent, { stop, deadline }));

  const over = new CancelSource();
  // SIGHUP has no handler, because that would undo `nohup`. The watchdog stops the child.
  for (const signal of ["SIGINT", "SIGTERM"] as const) context.host.onSignal(signal, () => stop.abort(signal), over);
  const key = keyBelow(prefix, lockKeyName);
  const subject = flags.n === 1 ? `lock at path: ${key}` : `semaphore (limit ${flags.n}) at prefix: ${prefix}`;
  const acquiring = acquireLock(agent, {
    key,
    limit: flags.n,
    sessionName: flags.name || `Consul lock for '${words.join(" ")}' at '${prefix}'`,
    stop,
    deadline,
    onSession() {
      log(call, `Setting up ${subject}`);
      log(call, "Attempting lock acquisition");
    },
  });

  try {
    const held = await orFail("Lock acquisition failed", acquiring);
    if (held === undefined) throw new CommandError("Shutdown triggered or timeout during lock acquisition");
    return await hold(call, { processes, held, stop }, words as [string, ...string[]]).finally(held.lease.destroy);
  } finally {
    over.abort();
  }
}

type Acquisition = Pick<Holding, "processes" | "held" | "stop">;

/** Runs the child, releases the lock, and returns the exit code. */
async function hold(call: LockCall, acquisition: Acquisition, words: readonly [string, ...string[]]): Promise<number> {
  const { held, stop } = acquisition;
  const { context, flags } = call;
  const { clock } = context;
  const { end, lost, isInterrupted } = await runWithLock(
    { ...acquisition, clock, monitorRetries: flags["monitor-retry"], log: (line) => log(call, line) },
    {
      argv: childArgv(flags.shell, words),
      env: { CONSUL_LOCK_HELD: "true", CONSUL_LOCK_FENCE: String(held.fence) },
      stdin: flags["pass-stdin"] ? "inherit" : "none",
    },
  );
  if (lost !== undefined) {
    await held.withdraw();
    throw new CommandError(`Lock lost, so the child and its process group were stopped and may not have finished: ${lost}`);
  }
  const error = exitErrorOf(end);
  if (error !== undefined) printError(context, `Error ${end.kind === "failed" ? "starting" : "running"} handler: ${error}`);
  if (isInterrupted)
    printError(context, "Interrupted, so the child and its process group were stopped and may not have finished");
  else if (end.kind === "signalled") printError(context, "A signal ended the child, so its process group was stopped, too");
  const released = await orFail("Lock release failed", held.release());
  log(call, released === "freed" ? "Cleanup succeeded" : "Cleanup aborted, lock in use");

  if (error === undefined) return 0;
  const wantsChildFailed = flags["child-exit-code"] && (!isInterrupted || call.given.has("child-exit-code"));
  if (wantsChildFailed) return childFailed;
  return isInterrupted ? endBy(context, stop.reason as StopSignal) : 0;
}

/** A shell then skips what follows `&&`, and systemd still counts a clean stop. */
function endBy({ host }: LockCall["context"], signal: StopSignal): number {
  host.endBy(signal);
  // The first process of a container cannot be ended by its own signal.
  return exitCodesOfSignals[signal];
}

function log({ context, flags }: LockCall, line: string): void {
  if (flags.verbose) printLine(context, line);
}
