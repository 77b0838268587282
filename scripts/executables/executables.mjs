// The program behind scripts/executable. Each runtime has a builder in this folder, which gets a
// target, a scratch folder and the path of the file to write.
import { mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { buildWithBun } from "./bun.mjs";
import { buildWithDeno } from "./deno.mjs";
import { buildWithNode } from "./node.mjs";
import { run } from "./run.mjs";
import { ownTarget, programName, targets } from "./targets.mjs";

const builders = { bun: buildWithBun, node: buildWithNode, deno: buildWithDeno };

/** Returns the pairs of runtime and target that the arguments ask for. */
function wanted() {
  const options = { target: { type: "string", multiple: true, default: [] } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const choice = positionals[0] === undefined || targets.includes(positionals[0]) ? "bun" : positionals.shift();
  if (choice !== "all" && !Object.hasOwn(builders, choice))
    throw new Error(`"${choice}" is no runtime; choose ${Object.keys(builders).join(", ")} or all`);
  const named = [...values.target, ...positionals].flatMap((target) => (target === "all" ? targets : target));
  for (const target of named) {
    if (!targets.includes(target)) throw new Error(`"${target}" is no target; choose ${targets.join(", ")} or all`);
    if (target !== ownTarget && choice !== "bun" && choice !== "all")
      throw new Error(`${choice} builds only for this machine (${ownTarget}); use bun for ${target}`);
  }
  const pairs = (runtime) => (named.length > 0 ? named : [ownTarget]).map((target) => [runtime, target]);
  return choice === "all" ? [...pairs("bun"), ["node", ownTarget]] : pairs(choice);
}

function isCurrent(file, runtime) {
  const changed = (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const scripts = readdirSync("scripts/executables").map((name) => join("scripts/executables", name));
  const tool = runtime === "node" ? process.execPath : `.toolchain/${runtime}/.installed`;
  return ["dist/.built", tool, ...scripts].every((source) => changed(source) < changed(file));
}

async function build(runtime, target) {
  const file = resolve(".build/executables", `${runtime}-${target}`, programName("consul", target));
  run("scripts/prepare", [runtime, runtime === "node" ? "dev" : "run"]);
  if (isCurrent(file, runtime)) return file;
  const scratch = `${dirname(file)}.new`;
  for (const folder of [scratch, dirname(file)]) mkdirSync(folder, { recursive: true });
  try {
    const output = join(scratch, basename(file));
    await builders[runtime]({ target, scratch, output });
    renameSync(output, file);
    return file;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

try {
  for (const [runtime, target] of wanted()) console.log(await build(runtime, target));
} catch (error) {
  console.error(`executable: ${error.message}`);
  process.exitCode = 1;
}
