/** The programs that control the agents. The cluster itself reports their effects. */
import { type AgentStatus, roleOf } from "../cluster/status.ts";
import type { Program } from "./program.ts";
import { tool } from "./tools.ts";

function required(program: string, names: readonly string[]): readonly string[] {
  if (names.length === 0) throw new Error(`usage: ${program} AGENT…, such as "${program} server-1" or "${program} leader"`);
  return names;
}

const namesOf = (agents: readonly AgentStatus[]): readonly string[] => agents.map(({ name }) => name);

function table(agents: readonly AgentStatus[]): string {
  const rows = agents.map((agent) => {
    const { name, address, raft, partition } = agent;
    return [name, address, roleOf(agent), `${raft?.term ?? "-"}`, `${raft?.commitIndex ?? "-"}`, partition ? "yes" : "no"];
  });
  const all = [["Agent", "Address", "State", "Term", "Commit", "Partitioned"], ...rows];
  const widthOf = (column: number): number => Math.max(...all.map((row) => row[column]?.length ?? 0)) + 2;
  return all
    .map(
      (row) =>
        `${row
          .map((cell, column) => cell.padEnd(widthOf(column)))
          .join("")
          .trimEnd()}\n`,
    )
    .join("");
}

export const agentPrograms: Readonly<Record<string, Program>> = {
  agents: tool((_, { machine, stdout }) => stdout(table(machine.cluster.agents.value))),
  use: tool(([name, ...more], { machine }) => {
    if (name === undefined || more.length > 0) throw new Error('usage: use AGENT, such as "use server-1"');
    machine.cluster.use(name);
  }),
  kill: tool((names, { machine }) => machine.cluster.kill(required("kill", names))),
  restart: tool((names, { machine: { cluster } }) => {
    const chosen = names.length > 0 ? names : namesOf(cluster.agents.value.filter(({ state }) => state === "stopped"));
    if (chosen.length === 0) throw new Error('no agent is stopped. To restart one that runs, name it: "restart server-1"');
    return cluster.restart(chosen);
  }),
  partition: tool((names, { machine }) => machine.cluster.partition(required("partition", names))),
  heal: tool((names, { machine: { cluster } }) => cluster.heal(names.length > 0 ? names : namesOf(cluster.agents.value))),
};
