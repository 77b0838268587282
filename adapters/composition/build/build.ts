/**
 * Builds a single executable, for `consul build` and for our own releases. It writes a file that
 * calls `runConsul`, and lets Bun compile that together with the package's dist/.
 */

import { constants, existsSync } from "node:fs";
import { access, copyFile, mkdir, mkdtemp, open, readFile, rename, rm, stat, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { messageOf } from "../../../core/base/errors/errors.ts";
import type { BuildRequest } from "../../../plugins/cli/context.ts";
import { buildPathWarnings } from "./build-paths.ts";
import { type Bun, downloadBun, findBun } from "./bun.ts";
import { signAdHoc } from "./code-signature.ts";
import { ownTarget, programName, targets } from "./targets.mjs";

/** Bun would read these files in the user's working directory, and run the code that they name. */
const noAutoload = ["dotenv", "bunfig", "tsconfig"].map((kind) => `--no-compile-autoload-${kind}`);

/** Bun needs `main` and `exports` of the manifests to load the packages of plugin files. */
const readManifestsFlag = "--compile-autoload-package-json";

const validPackageName = /^(?:@[\w~-][\w.~-]*\/)?\w[\w.~-]*$/;

/**
 * Plugins loaded from files count as code from disk. Despite `noAutoload`, Bun would resolve them
 * with the tsconfig.json of the working directory or a parent, which can point to any other file.
 */
const machineCodeFlags = ["--aot", "--aot-allow-code-from-disk", "--compile-exec-argv=--tsconfig-override=/dev/null"];

/** The first bytes of ELF, Mach-O and PE files. */
const executableMagics = ["7f454c46", "cffaedfe", "cafebabe", "4d5a"];

interface BuildOptions extends BuildRequest {
  /** The checksum of Bun's npm package for another target, if it is pinned. */
  readonly bunIntegrity?: string | undefined;
  /** Holds the temporary files. Default: the working directory. */
  readonly workDirectory?: string;
}

interface Build extends BuildOptions {
  readonly target: string;
  readonly bun: Bun;
  /** The package's dist/ directory. */
  readonly dist: string;
  /** A temporary directory in the project. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** Resolves with the path of the executable. After a failure, an existing one is unchanged. */
export async function buildExecutable(options: BuildOptions): Promise<string> {
  const { target = ownTarget() } = options;
  if (!targets.includes(target)) throw new Error(`"${target}" is not a target. The targets are: ${targets.join(", ")}`);
  if (options.aot && (target !== "linux-x64" || target !== ownTarget())) throw new Error("-aot works only on and for linux-x64");
  requireValidExternals(options);

  const output = resolve(options.output ?? programName("consul", target));
  await requireReplaceable(output);

  const dist = findDist();
  const bun = await findBun(dirname(dist));

  await mkdir(dirname(output), { recursive: true });
  await access(dirname(output), constants.W_OK);

  // Bun obeys the settings files of parent directories, so this must not be below /tmp.
  const scratch = await mkdtemp(resolve(options.workDirectory ?? ".", ".consul-build-"));
  const interruption = new AbortController();
  const interrupt = () => interruption.abort();
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  try {
    await install(await compile({ ...options, target, bun, dist, scratch, signal: interruption.signal }), output);
    return output;
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    await rm(scratch, { recursive: true, force: true });
  }
}

function requireValidExternals({ externals, plugins }: BuildOptions): void {
  for (const name of externals) {
    if (!validPackageName.test(name)) throw new Error(`-external takes the name of a package, such as "pg", and not "${name}"`);
    if (name === "proconsul") throw new Error("proconsul cannot be external, because plugins must use the executable's own copy");
    if (plugins.length === 0) throw new Error("-external applies to the dependencies of plugins. Add a plugin with -with");
  }
}

/** Like `go build`, replaces only an executable, so that a typo cannot destroy a source file. */
async function requireReplaceable(output: string): Promise<void> {
  const existing = await stat(output).catch(() => undefined);
  if (existing === undefined) return;
  if (!existing.isFile()) throw new Error(`${output} is not a file. Name another one with -output`);
  if (existing.size === 0) return;

  const file = await open(output);
  const { buffer } = await file.read(new Uint8Array(4)).finally(() => file.close());
  if (executableMagics.some((magic) => buffer.toHex().startsWith(magic))) return;
  throw new Error(`${output} exists and is not an executable. Remove it, or name another file with -output`);
}

/** Replaces `output` atomically, even if it is on another file system. */
async function install(executable: string, output: string): Promise<void> {
  const staged = `${output}.${crypto.randomUUID()}`;
  try {
    await copyFile(executable, staged, constants.COPYFILE_EXCL);
    await rename(staged, output);
  } finally {
    await rm(staged, { force: true });
  }
}

/** This code is in dist/ or dist/chunks, unless it has been compiled or bundled. */
function findDist(): string {
  const folder = import.meta.url?.startsWith("file:") ? dirname(fileURLToPath(import.meta.url)) : undefined;
  const dist = folder !== undefined && basename(folder) === "chunks" ? dirname(folder) : folder;
  if (dist !== undefined && existsSync(join(dist, "build-check.mjs"))) return dist;
  throw new Error('this command needs the npm package. Install proconsul in your project, and run "npx consul build"');
}

async function compile(build: Build): Promise<string> {
  const { bun, dist, scratch, target, without, signal, onProgress } = build;
  const env = build.plugins.length > 0 ? { NODE_PATH: await linkPackage(build) } : {};
  const runOptions = { cwd: scratch, signal, env };
  // These files shadow any files of the same names in parent directories for the generated code.
  for (const name of ["package.json", "tsconfig.json"]) await writeFile(join(scratch, name), "{}");

  const files = await Promise.all(build.plugins.map((plugin) => resolvePlugin(build, plugin)));
  const loaders = files.map((file) => `() => import(${JSON.stringify(file)})`);
  const optionsCode = `{ plugins: [${loaders.join(", ")}], without: ${JSON.stringify(without)} }`;

  if (files.length > 0) {
    onProgress(`Checking ${build.plugins.join(", ")}`);
    const check = `import { checkBuild, createRuntime } from ${JSON.stringify(join(dist, "build-check.mjs"))};
await checkBuild(createRuntime(), ${optionsCode}, ${JSON.stringify(build.plugins)});`;
    await writeFile(join(scratch, "check.mjs"), check);
    const report = await bun.run(["--no-install", "check.mjs"], runOptions);
    // The plugins may have printed lines of their own before.
    onProgress(report.trim().split("\n").at(-1) ?? "");
  }

  const targetFlags: string[] = [];
  if (target !== ownTarget()) {
    onProgress(`Downloading Bun ${bun.version} for ${target}`);
    const runtime = await downloadBun(bun, target, runOptions, build.bunIntegrity);
    targetFlags.push(`--target=bun-${target}`, `--compile-executable-path=${runtime}`);
  }

  onProgress(`Compiling for ${target} with Bun ${bun.version}`);
  const main = `import { runConsul } from ${JSON.stringify(join(dist, "cli-bun.mjs"))};
import { confineImports } from ${JSON.stringify(join(dist, "externals.mjs"))};
await confineImports();
await runConsul(${optionsCode});`;
  await writeFile(join(scratch, "consul.mjs"), main);
  const executable = join(scratch, programName("consul", target));
  const flags = [`--outfile=${executable}`, ...compilerFlags(build), ...targetFlags];
  await bun.run(["build", "consul.mjs", ...flags], runOptions).catch(withExternalAdvice);

  const warnings = files.length > 0 ? buildPathWarnings(await readFile(executable, "latin1")) : [];
  for (const warning of warnings) onProgress(warning);

  // Bun signs only for Apple silicon. For Intel it leaves the signature of its own program.
  if (target === "darwin-x64") await writeFile(executable, signAdHoc(await readFile(executable)));
  return executable;
}

function withExternalAdvice(cause: unknown): never {
  const message = messageOf(cause);
  if (!message.includes("Could not resolve")) throw cause;
  throw new Error(`${message}\n\nIf your plugin does not need a missing package, leave it out with -external NAME`, { cause });
}

function compilerFlags({ aot, without, externals }: Build): readonly string[] {
  const buildFlags = without.map((feature) => `PROCONSUL_WITHOUT_${feature.toUpperCase().replaceAll("-", "_")}`);
  return [
    "--compile",
    ...(aot ? machineCodeFlags : ["--bytecode"]),
    "--format=esm",
    "--splitting",
    "--keep-names",
    // With a source map, stack traces distinguish plugin files from the files in dist/.
    "--sourcemap",
    ...noAutoload,
    readManifestsFlag,
    ...externals.map((name) => `--external=${name}`),
    ...buildFlags.map((name) => `--define=globalThis.${name}=true`),
  ];
}

/** Lets a plugin import "proconsul/plugin" even if the package is not installed beside it. */
async function linkPackage({ scratch, dist }: Build): Promise<string> {
  const folder = join(scratch, "packages");
  await mkdir(folder);
  await symlink(dirname(dist), join(folder, "proconsul"), "junction");
  return folder;
}

/** As in an agent's configuration, a name without "./" is a file or, failing that, a package. */
async function resolvePlugin({ bun, scratch, signal }: Build, plugin: string): Promise<string> {
  const found = await stat(plugin).catch(() => undefined);
  if (found?.isFile()) return resolve(plugin);

  const script = `Bun.resolveSync(${JSON.stringify(plugin)}, ${JSON.stringify(process.cwd())})`;
  try {
    return (await bun.run(["--no-install", "--print", script], { cwd: scratch, signal })).trim();
  } catch {
    throw new Error(`"${plugin}" is neither a file nor an installed package. Correct the path, or install it with npm`);
  }
}
