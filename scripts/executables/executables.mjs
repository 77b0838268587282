// The program behind scripts/executable. Each runtime has a builder in this folder, which runs on
// that runtime and gets a target, a scratch folder and the path of the file to write.
import { spawnSync } from "node:child_process";
import { mkdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ownTarget, programName, targets } from "../../adapters/composition/build/targets.mjs";
import { withLock } from "../setup/lock.mjs";
import { installPackages } from "../setup/packages.mjs";
import { filesBelow, root, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { runScript, scriptCommand } from "../setup/runtimes.mjs";
import { buildWithBun } from "./bun.mjs";
import { buildWithDeno } from "./deno.mjs";
import { buildWithNode } from "./node.ts";

const usage = `usage: scripts/executable [bun|node|deno|all] [--target TARGET ...]

Builds \`consul\` as a single executable, unless that is up to date, and prints its path:
.build/executables/RUNTIME-TARGET/consul. The default runtime is the one that scripts/consul uses,
or Bun for another machine. "all" means Bun and Node. See docs/guides/executables.md.

targets: ${targets.join(", ")}, all`;

const builders = { bun: buildWithBun, node: buildWithNode, deno: buildWithDeno };

/** Returns the pairs of runtime and target that the arguments ask for. */
function wanted({ values, positionals }) {
  const requested = positionals[0] === undefined || targets.includes(positionals[0]) ? undefined : positionals.shift();
  if (requested !== undefined && requested !== "all" && !Object.hasOwn(builders, requested))
    throw new Error(`"${requested}" is no runtime; choose ${Object.keys(builders).join(", ")} or all`);
  const named = [...values.target, ...positionals].flatMap((target) => (target === "all" ? targets : target));
  const choice = requested ?? (named.every((target) => target === ownTarget()) ? thisRuntime : "bun");
  for (const target of named) {
    if (!targets.includes(target)) throw new Error(`"${target}" is no target; choose ${targets.join(", ")} or all`);
    if (target !== ownTarget() && choice !== "bun" && choice !== "all")
      throw new Error(`${choice} builds only for this machine (${ownTarget()}); use bun for ${target}`);
  }
  const pairs = (runtime) => (named.length > 0 ? named : [ownTarget()]).map((target) => [runtime, target]);
  return choice === "all" ? [...pairs("bun"), ["node", ownTarget()]] : pairs(choice);
}

function isCurrent(file) {
  const changed = (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const scripts = filesBelow("scripts/executables").map((name) => join("scripts/executables", name));
  return ["dist/.built", process.execPath, ...scripts].every((source) => changed(source) < changed(file));
}

async function build(target) {
  const file = resolve(".build/executables", `${thisRuntime}-${target}`, programName("consul", target));
  if (isCurrent(file)) return file;
  const scratch = `${dirname(file)}.new`;
  for (const folder of [scratch, dirname(file)]) mkdirSync(folder, { recursive: true });
  try {
    const output = join(scratch, basename(file));
    await builders[thisRuntime]({ target, scratch, output });
    renameSync(output, file);
    return file;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function buildOnOtherRuntime(runtime, target) {
  const env = { ...process.env, CONSUL_RUNTIME: runtime };
  const [program, ...args] = scriptCommand(process.argv[1], runtime, target);
  const { status } = spawnSync(program, args, { env, stdio: "inherit" });
  if (status !== 0) process.exit(1);
}

await runScript("executable", async () => {
  process.chdir(root);
  const options = { target: { type: "string", multiple: true, default: [] }, help: { type: "boolean", short: "h" } };
  const args = parseArgs({ options, allowPositionals: true });
  if (args.values.help) return console.log(usage);
  const pairs = wanted(args);
  await installPackages();
  for (const [runtime, target] of pairs) {
    if (runtime !== thisRuntime) {
      buildOnOtherRuntime(runtime, target);
      continue;
    }
    await prepareProgram(runtime);
    console.log(await withLock(`executable-${runtime}`, () => build(target)));
  }
});
