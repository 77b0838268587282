/** Runs a file of cases that needs agents with flags of its own. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, it } from "../../support/harness.ts";
import { consulPath, RunningAgent, root, temporaryFolder } from "../../support/program.ts";
import { ResponseDiff } from "./response-diff.ts";
import { Side } from "./side.ts";
import { readSteps } from "./steps.ts";

interface Comparison {
  /** The path of the real program. */
  readonly consul: string;
  /** A file below tests/cases/differential. */
  readonly cases: string;
  readonly flags: readonly string[];
  /** Matches the parts of each answer that are not compared. */
  readonly ignored?: RegExp;
  /** Matches each run of lines that Consul prints in a random order. */
  readonly unordered?: RegExp;
}

/** Declares a test for each group of cases. The result gives later tests the two agents. */
export function compareAgents({
  consul,
  cases,
  flags,
  ignored = /^$/,
  unordered = /^$/,
}: Comparison): () => readonly RunningAgent[] {
  let theirs: Side;
  let ours: Side;
  let diff: ResponseDiff;
  const comparable = (answer: string) =>
    answer.replace(ignored, "").replace(unordered, (lines) => lines.split("\n").sort().join("\n"));

  before(async () => {
    const start = async (command: string) => {
      const args = ["-dev", "-node=n1", ...flags, "-grpc-port=-1", "-hcl=disable_update_check = true"];
      const agent = await RunningAgent.start({ command, args });
      await agent.said(/Synced node info/);
      return new Side(agent, command, temporaryFolder());
    };
    [theirs, ours] = await Promise.all([start(consul), start(consulPath)]);
    const party = async (side: Side) => ({ ports: { ...side.agent.ports }, startIndex: await side.started() });
    diff = new ResponseDiff(await party(theirs), await party(ours));
  });
  after(() => Promise.all([theirs?.agent.stop(), ours?.agent.stop()]));

  for (const { title, steps } of readSteps(cases, readFileSync(join(root, "tests/cases/differential", cases), "utf8")))
    it(`Proconsul matches Consul in ${cases}: ${title} (${steps.length} steps)`, async () => {
      const flaws: string[] = [];
      for (const step of steps) {
        const [left, right] = await Promise.all([theirs.runStep(step), ours.runStep(step)]);
        const flaw = diff.flaw(step, comparable(left), comparable(right));
        if (flaw !== undefined) flaws.push(flaw);
      }
      assert.ok(flaws.length === 0, `\n${flaws.join("\n")}`);
    });

  return () => [theirs.agent, ours.agent];
}
