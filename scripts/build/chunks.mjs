// Keeps the number of chunks, and of imports between them, low. Finding and linking modules would
// otherwise take Node longer than running a short command.
//
// esbuild puts two files into one chunk only if exactly the same entries import them, and each
// `import()` counts as an entry. It does not know which files are already loaded when an `import()`
// runs. So we add imports of those files, which costs nothing, and lets their chunks merge.
import { readFileSync } from "node:fs";
import { posix, resolve } from "node:path";
import { analyze } from "./bundle.mjs";

const runtime = "adapters/ports/node-api/runtime.ts";

/**
 * Maps a file to small or widely used files that are loaded with it, although it does not import
 * them. Do not add an optional plugin, which `consul build` must be able to leave out, or the code
 * of a server.
 */
const companions = {
  [runtime]: [
    "adapters/ports/portable/factories.ts",
    "adapters/runtimes/node/runtime.ts",
    "core/formats/go/duration.ts",
    "core/formats/go/json.ts",
    "core/formats/go/numbers.ts",
    "core/formats/http-api/foreign-response.ts",
    "core/config/client-credentials.ts",
  ],
  "adapters/composition/main.ts": [
    "adapters/runtimes/node/cli.ts",
    "plugins/cli/api/api.ts",
    "plugins/cli/api/fields.ts",
    "plugins/cli/api/kv.ts",
    "plugins/cli/client-flags.ts",
    "plugins/cli/table.ts",
  ],
  "adapters/composition/presets.ts": ["adapters/ports/node-api/on-demand.ts", "core/agent/agent.ts", "plugins/http/plugin.ts"],
  // These entries are only used together with the runtime.
  "adapters/composition/features.ts": ["adapters/composition/presets.ts", runtime],
  "adapters/composition/rendezvous.ts": [runtime],
  "adapters/testing/unstable.ts": ["adapters/composition/presets.ts", runtime],
};

/** Every entry of the package gets these as companions, because nearly all of them use some. */
const basics = [
  "core/base/bytes.ts",
  "core/base/dates/parse-duration.ts",
  "core/base/errors/errors.ts",
  "core/base/objects/json.ts",
  "core/base/id-checks.ts",
  "core/base/text/names.ts",
  "core/formats/go/json-write.ts",
  "core/formats/go/text.ts",
  "core/ports/crypto.ts",
  "core/ports/net.ts",
  "core/version.ts",
];

/** Node needs longer to find and link a chunk of this size than to run it. */
const smallChunkBytesMax = 4096;

const importStatements = (files) => files.map((file) => `import ${JSON.stringify(resolve(file))};\n`).join("");

/** The imports come last, so that the source map stays right. */
const importCompanions = {
  name: "companions",
  setup(program) {
    const byPath = new Map(Object.entries(companions).map(([file, files]) => [resolve(file), files]));
    for (const entry of Object.values(program.initialOptions.entryPoints)) {
      const path = resolve(entry);
      byPath.set(path, [...(byPath.get(path) ?? []), ...basics]);
    }
    program.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      if (!byPath.has(path)) return undefined;
      return { contents: readFileSync(path, "utf8") + importStatements(byPath.get(path)), loader: "ts" };
    });
  },
};

/** Returns options of esbuild that build the same program as `options`, in fewer chunks. */
export async function withMergedChunks(options) {
  const plugins = [importCompanions, ...options.plugins];
  const { outputs } = await analyze({ ...options, plugins });
  const entries = Object.keys(outputs).filter((chunk) => Object.values(options.entryPoints).includes(outputs[chunk].entryPoint));

  const runtimeChunk = Object.keys(outputs).find((chunk) => runtime in outputs[chunk].inputs);
  const smallChunks = smallChunksOfAgent(outputs);

  const loadedFiles = new Map();
  for (const [target, before] of chunksLoadedBefore(outputs, entries)) {
    // Whoever needs one of the small chunks gets all of them, so that they merge.
    const needed = before.union(chunksLoadedWith(outputs, target));
    const getsSmallChunks = needed.has(runtimeChunk) && !needed.isDisjointFrom(smallChunks);
    const loaded = getsSmallChunks ? before.union(smallChunks) : before;
    // A library's files are reached through ours.
    const files = [...loaded].flatMap((chunk) => Object.keys(outputs[chunk].inputs)).filter((file) => file.endsWith(".ts"));
    loadedFiles.set(resolve(outputs[target].entryPoint), files);
  }
  return { ...options, plugins: [importLoadedFiles(loadedFiles), ...plugins] };
}

function entryChunkOf(outputs, file) {
  return Object.keys(outputs).find((chunk) => outputs[chunk].entryPoint === file);
}

/** Returns the small chunks of the core that every agent loads, and that import no large one. */
function smallChunksOfAgent(outputs) {
  const loadedWith = (file) => chunksLoadedWith(outputs, entryChunkOf(outputs, file));
  const ofCommands = loadedWith("adapters/runtimes/node/main.ts");
  const ofAgent = loadedWith("adapters/composition/presets.ts").union(loadedWith("adapters/composition/run-agent.ts"));
  const isSmall = (chunk) => {
    const { bytes, inputs } = outputs[chunk];
    return bytes <= smallChunkBytesMax && Object.keys(inputs).every((file) => file.startsWith("core/"));
  };
  const importsOnlySmall = (chunk) => chunksLoadedWith(outputs, chunk).difference(ofCommands).values().every(isSmall);
  return new Set([...ofAgent.difference(ofCommands)].filter((chunk) => hasCode(outputs[chunk]) && importsOnlySmall(chunk)));
}

/**
 * Makes each `import()` go through a module that also imports the files that are already loaded.
 * The target itself cannot get these imports, because other files may import it statically.
 */
function importLoadedFiles(loadedFiles) {
  const wrapperSuffix = "?wrapper";
  return {
    name: "loaded-files",
    setup(program) {
      program.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) => {
        const target = resolve(resolveDir, path);
        return kind === "dynamic-import" && loadedFiles.has(target) ? { path: target, suffix: wrapperSuffix } : undefined;
      });
      program.onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
        if (suffix !== wrapperSuffix) return undefined;
        return { contents: `${importStatements(loadedFiles.get(path))}export * from ${JSON.stringify(path)};`, loader: "ts" };
      });
    },
  };
}

/** Maps each entry and each target of an `import()` to the chunks that are always loaded first. */
function chunksLoadedBefore(outputs, entries) {
  const loadedBefore = new Map(entries.map((entry) => [entry, new Set()]));
  // A Set also visits the items that are added during the loop.
  const pending = new Set(entries);
  for (const entry of pending) {
    pending.delete(entry);
    const added = chunksLoadedWith(outputs, entry).difference(loadedBefore.get(entry));
    const loaded = added.union(loadedBefore.get(entry));

    for (const target of [...added].flatMap((chunk) => importsOf(outputs[chunk], "dynamic-import"))) {
      const known = loadedBefore.get(target);
      if (known?.isSubsetOf(loaded)) continue;
      loadedBefore.set(target, known?.intersection(loaded) ?? loaded);
      pending.add(target);
    }
  }
  return loadedBefore;
}

/** Returns `first` and the chunks that it imports statically, directly or not. */
function chunksLoadedWith(outputs, first) {
  const chunks = new Set([first]);
  for (const chunk of chunks) {
    for (const imported of importsOf(outputs[chunk], "import-statement")) chunks.add(imported);
  }
  return chunks;
}

function importsOf(output, wantedKind) {
  return output.imports.filter(({ kind, external }) => kind === wantedKind && !external).map(({ path }) => path);
}

function hasCode({ inputs }) {
  return Object.values(inputs).some(({ bytesInOutput }) => bytesInOutput > 0);
}

function isEmpty(output) {
  return output.imports.length === 0 && !hasCode(output);
}

/**
 * Returns the code of an output without the imports that have no effect: they have no names, and
 * their chunk is empty, or an earlier import has loaded it. esbuild writes one into an entry for
 * every chunk below it, and Node looks each one up on disk. Spaces take their place, so that the
 * source map stays right.
 */
export function withoutNeedlessImports(outputs, file) {
  let code = readFileSync(file, "utf8");
  let loaded = new Set();
  for (const chunk of importsOf(outputs[file], "import-statement")) {
    if (loaded.has(chunk) || isEmpty(outputs[chunk])) {
      const statement = `import"./${posix.relative(posix.dirname(file), chunk)}";`;
      code = code.replace(statement, " ".repeat(statement.length));
    } else {
      loaded = loaded.union(chunksLoadedWith(outputs, chunk));
    }
  }
  return code;
}
