/**
 * The steps of `consul migrate save` that need a running cluster.
 *
 * A leader that has lost its majority still appends the writes that reach it, and never commits
 * them. Its log does not show where they begin, and a follower does not know it. So the command
 * watches one server lead and step down, and notes its final commit index in the snapshot.
 */
import type { ArchiveMeta } from "../../../core/archive/format.ts";
import type { Millis } from "../../../core/types/ids.ts";
import type { Api } from "../api/api.ts";
import { field, fieldsOf } from "../api/fields.ts";
import { CommandError, orFail } from "../command.ts";
import type { CliContext } from "../context.ts";

type LastCommit = NonNullable<ArchiveMeta["lastCommit"]>;

const pollInterval: Millis = 100;
const stepDownTimeout: Millis = 15 * 60_000;

/** Returns the term in which the agent leads. Throws if it does not. */
export async function leaderTerm(api: Api): Promise<number> {
  const { isLeader, term, leader } = await raftStatus(api);
  if (isLeader) return term;
  const where = leader === "" ? '"consul operator raft list-peers" names it' : `its server address is ${leader}`;
  throw new CommandError(`This agent is not the leader. Give the leader's HTTP address with -http-addr; ${where}`);
}

/** Resolves when the leader of `ledTerm` has stepped down, and has applied all it committed. */
export async function awaitStepDown({ clock }: CliContext, api: Api, ledTerm: number): Promise<LastCommit> {
  for (const deadline = clock.monotonic() + stepDownTimeout; clock.monotonic() < deadline; ) {
    const { isLeader, lastLogTerm, commitIndex, isApplied } = await raftStatus(api);
    if (lastLogTerm > ledTerm)
      throw new CommandError("There was an election meanwhile. Start any server that you have stopped, and begin again");
    if (!isLeader && isApplied) return { term: ledTerm, index: commitIndex };
    await new Promise<void>((resolve) => void clock.after(pollInterval, resolve));
  }
  throw new CommandError(`The server still leads after ${stepDownTimeout / 60_000} minutes. Begin again, and stop the others`);
}

async function raftStatus(api: Api) {
  const stats = fieldsOf(fieldsOf(await orFail("Error reading the server's state", api.getJson("/v1/agent/self")))["Stats"]);
  const number = (name: string): number => Number(field(stats["raft"], name));
  return {
    isLeader: field(stats["raft"], "state") === "Leader",
    leader: field(stats["consul"], "leader_addr"),
    term: number("term"),
    lastLogTerm: number("last_log_term"),
    commitIndex: number("commit_index"),
    isApplied: number("applied_index") >= number("commit_index") && number("fsm_pending") === 0,
  };
}
