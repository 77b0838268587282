// Builds the launcher and the script of the short commands (see adapters/node/launcher).
import { createHash } from "node:crypto";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

/** Options of esbuild for one script that Node runs without its loader of ES modules. */
export const asScript = {
  bundle: true,
  format: "cjs",
  platform: "node",
  target: "es2023",
  logLevel: "warning",
  supported: { "dynamic-import": false },
  define: { "import.meta.url": "__filename" },
};

const asShortCommands = {
  ...asScript,
  // launcher.sh sends the commands that need these files to the whole program.
  external: [
    ...["compose/run-agent", "compose/plugins", "compose/discover", "shared/x509"].map((name) => `./adapters/${name}.ts`),
    "reflect-metadata",
    // Only Deno loads this one.
    "./adapters/shared/x509-form.ts",
  ],
  minify: true,
  legalComments: "none",
};

/** The first words of the commands with a heap image of their own, and of their files' names. */
const frequent = ["members", "kv", "catalog", "info", "version"];

/** Leaves out all other commands, and the storage that only they open. */
const onlyFrequent = {
  name: "only-frequent",
  setup({ onResolve }) {
    const isFrequent = (path) => frequent.some((word) => path.startsWith(`./commands/${word}`));
    onResolve({ filter: /^\.\/commands\/|\/storage\.ts$/ }, ({ kind, path }) =>
      kind === "dynamic-import" && !isFrequent(path) ? { external: true } : undefined,
    );
  },
};

export async function buildLauncher(folder) {
  const hash = await buildCommands(`${folder}/commands.cjs`, []);
  await buildCommands(`${folder}/frequent-commands.cjs`, [onlyFrequent]);
  const shell = readFileSync("adapters/node/launcher/launcher.sh", "utf8")
    .replace("@BUILD@", hash.slice(-16))
    .replace("@FREQUENT@", frequent.join(" | "));
  await build({
    ...asScript,
    entryPoints: ["adapters/node/launcher/launcher.ts"],
    outfile: `${folder}/consul.cjs`,
    supported: {},
    // The shell takes ":" for a command that does nothing, and JavaScript for a string.
    banner: { js: `#!/usr/bin/env sh\n":" /*\n_script=$0\n${shell}*/;` },
  });
  chmodSync(`${folder}/consul.cjs`, 0o755);
  writeFileSync(`${folder}/.launcher.sh`, shell);
  for (const name of ["image-builder", "stand-in"])
    await build({ ...asScript, entryPoints: [`adapters/node/launcher/${name}.ts`], outfile: `${folder}/${name}.cjs` });
  // scripts/prepare compiles this script. The result fits one system, so no package has it.
  await build({ ...asShortCommands, entryPoints: ["adapters/bun/main.ts"], outfile: `${folder}/.bun/commands.cjs` });
}

/** Resolves with the hash of the script. */
async function buildCommands(file, plugins) {
  const { outputFiles } = await build({
    ...asShortCommands,
    entryPoints: ["adapters/node/commands.ts"],
    plugins,
    write: false,
  });
  // esbuild escapes all characters beyond ASCII, except those in regular expressions.
  const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const code = outputFiles[0].text.replace(/[\u0080-\uffff]/g, escaped);
  const hash = createHash("sha256").update(code).digest("hex");
  writeFileSync(file, `(function (require, __filename) {const module = {};${code};return module.exports}) // ${hash}`);
  return hash;
}
