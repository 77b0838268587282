/** `consul dump`: writes the directory that `consul apply` reads. */

import { type Bytes, utf8 } from "../../../core/base/bytes.ts";
import { escapeUnprintable } from "../../../core/formats/go/text.ts";
import { type Api, ApiError } from "../api/api.ts";
import { isFeatureOff } from "../api/authorize.ts";
import { CommandError, printError, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import { manifestFile } from "./directory.ts";
import { kinds } from "./kinds/kinds.ts";
import { orExplain, showProgress } from "./report.ts";
import type { FileTree, Kind, Listing } from "./resource.ts";

/** Resolves with the exit code. */
export async function dump(context: CliContext, api: Api, root: string): Promise<number> {
  await orExplain(context, "Nothing was written", requireEmpty(context, root));

  showProgress(context.host, "Reading the cluster");
  const { files, count, hidden, omitted } = await orExplain(context, "Nothing was written", readCluster(api));
  const reason = `the token may not read all of: ${hidden.join(", ")}`;
  if (count === 0 && hidden.length > 0)
    throw new CommandError(`Error! Nothing was written, and ${reason}. Set -token or CONSUL_HTTP_TOKEN to a token that may`);

  // The manifest comes last, so that `apply` refuses a dump that was interrupted.
  const manifest = new Map([[manifestFile, manifestOf(context)]]);
  for (const tree of [files, manifest]) await orExplain(context, `${root} is incomplete`, writeFiles(context, root, tree));

  printLine(context, `Wrote ${count} ${count === 1 ? "resource" : "resources"} to ${root}`);
  for (const each of omitted) printError(context, escapeUnprintable(`Warning: the dump leaves out ${each}`));
  if (hidden.length > 0) printError(context, `Warning: the dump is incomplete, because ${reason}`);
  return 0;
}

const gitAttributes = "# Git must not change the line breaks in values.\nkv/** -text\n";
/** Values may be secrets. */
const fileMode = 0o600;
const nameBytes = 4;

/** The name is random, because two directories with one name would prune each other's resources. */
function manifestOf({ crypto }: CliContext): Bytes {
  const comment = "# The cluster records under this name what the directory owns. No other directory may use it.";
  return utf8(`${comment}\nname = "dump-${crypto.randomBytes(nameBytes).toHex()}"\n`);
}

async function requireEmpty({ host }: CliContext, root: string): Promise<void> {
  const names = (await host.stat(root)) === undefined ? [] : await host.readDirectory(root);
  if (names.some((name) => name !== ".git")) throw new Error(`${root} is not empty. Name a new directory`);
}

interface Dump {
  readonly files: FileTree;
  readonly count: number;
  /** The directories of the kinds of which ACLs have hidden some. */
  readonly hidden: readonly string[];
  readonly omitted: readonly string[];
}

async function readCluster(api: Api): Promise<Dump> {
  const files = new Map([[".gitattributes", utf8(gitAttributes)]]);
  const hidden: string[] = [];
  let omitted: readonly string[] = [];
  let count = 0;
  for (const kind of kinds) {
    const { resources, isFiltered, omitted: more = [] } = await readKind(api, kind);
    for (const [path, content] of kind.toFiles(resources)) files.set(path, content);
    if (isFiltered) hidden.push(kind.paths[0] as string);
    omitted = omitted.concat(more);
    count += resources.length;
  }
  return { files, count, hidden, omitted };
}

async function readKind(api: Api, kind: Kind): Promise<Listing> {
  try {
    return await kind.read(api);
  } catch (error) {
    const isDenied = error instanceof ApiError && error.message.includes("Permission denied");
    if (!isDenied && !isFeatureOff(error)) throw error;
    return { resources: [], isFiltered: isDenied };
  }
}

const concurrentWritesMax = 32;

async function writeFiles({ host }: CliContext, root: string, files: FileTree): Promise<void> {
  const directories = new Set(files.keys().map((path) => path.slice(0, path.lastIndexOf("/") + 1)));
  for (const directory of directories) await host.makeDirectory(`${root}/${directory}`);

  const all = [...files];
  for (let done = 0; done < all.length; done += concurrentWritesMax) {
    showProgress(host, `Wrote ${done} of ${all.length} files`);
    const batch = all.slice(done, done + concurrentWritesMax);
    await Promise.all(batch.map(([path, content]) => host.createFile(`${root}/${path}`, content, fileMode)));
  }
}
