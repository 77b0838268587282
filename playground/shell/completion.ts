/** The Tab key: programs, commands and flags of `consul`, agents, keys, names, paths and files. */

import { text } from "../../core/base/bytes.ts";
import { commonPrefix } from "../../core/base/text/common-prefix.ts";
import { completions } from "../../plugins/cli/completion.ts";
import { agentPrograms } from "./agents.ts";
import { Pipe } from "./pipe.ts";
import type { Process } from "./program.ts";
import { programs, runScript } from "./shell.ts";

const paths = [
  "agent/checks",
  "agent/self",
  "catalog/nodes",
  "catalog/services",
  "health/service/",
  "kv/",
  "session/list",
  "status/leader",
];

/** `line` ends at the cursor. All `choices` agree on `addition`, which goes there. */
export async function complete(line: string, process: Process): Promise<{ addition: string; choices: readonly string[] }> {
  const words = (line.split(/[|;&\n]/).at(-1) ?? "").trimStart().split(/\s+/);
  const begun = (words.at(-1) ?? "").replace(/^@/, "");
  const choices = (await candidates(words, process)).filter((word) => word !== "" && word.startsWith(begun));
  const prefix = commonPrefix(choices);
  const addition = prefix.slice(begun.length).replace(/[\s'"\\|&;<>()`$#]/g, "\\$&");
  return { addition: choices.length === 1 && !prefix.endsWith("/") ? `${addition} ` : addition, choices };
}

async function candidates(words: readonly string[], process: Process): Promise<readonly string[]> {
  const begun = words.at(-1) ?? "";
  const linesOf = async (script: string): Promise<readonly string[]> => {
    const pipe = new Pipe();
    await runScript(script, { ...process, env: { ...process.env, begun }, stdout: pipe.write, stderr() {} });
    return text(pipe.read()).split("\n").filter(Boolean);
  };
  if (words.length === 1) return [...programs.keys()].sort();
  const agents = process.machine.cluster.agents.value.map(({ name }) => name);
  if (Object.hasOwn(agentPrograms, words[0] ?? "")) return [...agents, "leader"];
  if (begun.startsWith("@")) return words[0] === "dig" ? agents : linesOf("ls");
  if (words[0] === "curl") return paths.map((path) => `localhost:8500/v1/${path}`);
  if (words[0] === "dig") return (await linesOf("consul catalog services")).map((name) => `${name}.service.consul`);
  if (words[0] !== "consul") return linesOf("ls");
  const own = await completions(words.join(" "));
  if (own !== "") return own.split("\n");
  return linesOf(words[1] === "kv" ? "consul kv get -keys -- $begun" : "ls");
}
