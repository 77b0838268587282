/** `consul plugin new`: writes a working plugin and its test. */
import { utf8 } from "../../../core/types/bytes.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";

const flags = {
  typescript: { kind: "bool", initial: false, help: "Write NAME.mts and NAME.test.mts. An older Node needs tsx for that test." },
} as const;
const usage = "consul plugin new [options] join NAME";

export const command = defineCommand({
  usage,
  description: `
Writes NAME.mjs, a plugin that finds other agents, and its test NAME.test.mjs into the working directory. Both work as they
are, and need no installation. Existing files are never replaced.`,
  examples: [{ purpose: 'Begin the provider for retry_join = ["provider=seeds …"]', line: "consul plugin new join seeds" }],
  flags,
  flagsAnywhere: true,
  run,
});

type Language = Readonly<Record<"extension" | "runner" | "signature", string>>;

const javaScript: Language = { extension: "mjs", runner: "node --test", signature: "({ path }, signal)" };
const typeScript: Language = {
  extension: "mts",
  runner: "npx tsx --test",
  signature: "({ path }: { path: string }, signal: AbortSignal): Promise<string[]>",
};

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  const [kind, name = ""] = args;
  if (kind !== "join" || args.length !== 2) throw new CommandError(`Give the kind "join" and a name.\n\nUsage: ${usage}`);
  if (!/^[a-z][\w-]{0,63}$/i.test(name))
    throw new CommandError(
      'A name begins with a letter, and has at most 64 letters, digits, "-" and "_". It has no file extension.',
    );
  if ((await context.discovery?.([]))?.names.includes(name))
    throw new CommandError(`The provider ${name} is built in: see "consul discover ${name}". Choose another name.`);
  const language = flags.typescript ? typeScript : javaScript;
  const [pluginFile, testFile] = [`${name}.${language.extension}`, `${name}.test.${language.extension}`];
  const files = Object.entries({ [pluginFile]: pluginText(name, language), [testFile]: testText(name, language) });
  for (const [file] of files)
    if ((await context.host.stat(file)) !== undefined) throw new CommandError(`${file} exists. Choose another name or folder.`);
  for (const [file, text] of files) await orFail("Error writing the plugin", context.host.createFile(file, utf8(text), 0o644));
  printLine(
    context,
    `Wrote ${pluginFile} and ${testFile}.

Test it:  ${language.runner} ${testFile}
Try it:   echo 10.0.0.1 > ${name}.txt && consul discover -plugin ${pluginFile} provider=${name} path=${name}.txt
Use it:   plugins { "./${pluginFile}" {} }
          retry_join = ["provider=${name} path=${name}.txt"]`,
  );
  return 0;
}

const pluginText = (name: string, { signature }: Language): string => `import { readFile } from "node:fs/promises";

export default {
  name: "${name}",
  help: "Addresses in a file, one in each line.",
  // The agent refuses an entry with other keys, and "consul discover" shows these.
  keys: { path: { help: "The file.", required: true } },

  // Returns a list of "HOST" or "HOST:PORT". After an error or an empty list, the agent asks again.
  async discover${signature} {
    const text = await readFile(path, { encoding: "utf8", signal });
    return text.split("\\n").map((line) => line.replace(/#.*/, "").trim()).filter(Boolean);
  },
};
`;

const testText = (
  name: string,
  { extension, runner }: Language,
): string => `// Run with "${runner}", "bun test" or "deno test -RWE".
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import plugin from "./${name}.${extension}";

const { signal } = new AbortController();

test("${name} finds the addresses in a file", async () => {
  const folder = await mkdtemp(join(tmpdir(), "${name}-"));
  try {
    const path = join(folder, "addresses");
    await writeFile(path, "10.0.0.1\\n\\n10.0.0.2:8301 # the second rack\\n");
    assert.deepEqual(await plugin.discover({ path }, signal), ["10.0.0.1", "10.0.0.2:8301"]);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test("${name} fails if the file is missing", async () => {
  await assert.rejects(plugin.discover({ path: "no-such-file" }, signal), { code: "ENOENT" });
});
`;
