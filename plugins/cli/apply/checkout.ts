/** Reads the files of a directory, and notices if Git has not checked all of them out. */

import { type Bytes, text } from "../../../core/base/bytes.ts";
import { closestMatch } from "../../../core/base/text/closest-match.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { DirectoryEntry } from "../../../core/ports/files.ts";
import { commandBytesMax } from "../../../core/scheduling/limits/work-limits.ts";
import type { CliContext } from "../context.ts";
import { isIgnoredName } from "./file-names.ts";
import { isDefinitionFile } from "./kinds/definitions.ts";
import { kinds } from "./kinds/kinds.ts";
import { type Manifest, manifestFile } from "./manifest.ts";
import { problemIn, throwIfAny } from "./report.ts";
import type { FileTree } from "./resource.ts";

/** All paths are relative to the directory. */
export interface Checkout {
  readonly files: FileTree;
  /** What is not read because of its name. */
  readonly skipped: readonly string[];
  /** Git creates an empty directory only for a submodule that it has not fetched. */
  readonly emptyFolders: readonly string[];
}

const kindPaths = kinds.flatMap(({ paths }) => paths);

/** Reads apply.hcl alone, because it decides which other files are read. */
export async function readManifestFile(context: CliContext, root: string): Promise<Bytes> {
  const entries = await readEntries(context, root, (name) => name === manifestFile);
  const entry = entries.find(({ name }) => name === manifestFile);
  if (entry === undefined)
    throw new Error(
      `${root} has no file ${manifestFile}. If it is the right directory, create that file with two lines:\n` +
        'name = "NAME"\nvalues = "text"',
    );
  if (entry.content === undefined) throw new Error(problemIn(`${root}/${manifestFile}`, whyUnread(entry)));
  return entry.content;
}

/** Rejects with the problems of all files. */
export async function readCheckout(context: CliContext, root: string, manifest: Manifest): Promise<Checkout> {
  const files = new Map<string, Bytes>();
  const skipped: string[] = [];
  const emptyFolders: string[] = [];
  const problems: string[] = [];
  const isWanted = pathFilterOf(manifest);
  let hasSubmodules = false;

  async function visit(folder: string): Promise<void> {
    const pathOf = (name: string): string => (folder === "" ? name : `${folder}/${name}`);
    const isRead = (name: string): boolean => isWanted(pathOf(name)) && !isMisencoded(name);
    const entries = await readEntries(context, `${root}/${folder}`, isRead);
    if (folder === "") hasSubmodules = entries.some(({ name }) => name === ".gitmodules");

    // People empty a directory such as roles/ by hand, and hardly ever make it a submodule.
    const maybeSubmodule = hasSubmodules || folder === "kv" || folder.includes("/");
    if (maybeSubmodule && entries.every(({ name }) => name === ".git")) emptyFolders.push(folder);

    for (const entry of entries) {
      const path = pathOf(entry.name);
      const isIgnored = manifest.ignored.has(path) && !isWanted(path);
      if (isIgnored || path === manifestFile || entry.name === ".git") continue;

      const problem = isWanted(path) ? problemOfWanted(entry, path) : problemOfUnknown(entry, path);
      if (problem !== undefined) problems.push(problemIn(`${root}/${path}`, problem));
      else if (entry.content !== undefined) files.set(path, entry.content);
      else if (isWanted(path)) await visit(path);
      else if (!path.startsWith(".")) skipped.push(path);
    }
  }

  await visit("");
  const missing = await findMissingFiles(context, root, files);
  for (const { path, reason } of missing) {
    const isNeeded = [...foldersOf(path), path].every(isWanted);
    if (isNeeded) problems.push(problemIn(`${root}/${path}`, reason));
  }

  throwIfAny(problems);
  return { files, skipped, emptyFolders };
}

function readEntries({ host }: CliContext, path: string, isWanted: (name: string) => boolean) {
  if (host.readDirectoryFiles === undefined) throw new Error("This runtime cannot read directories");
  return host.readDirectoryFiles(path, { isWanted, bytesMax: commandBytesMax });
}

function pathFilterOf({ ignored, schemas }: Manifest): (path: string) => boolean {
  const schemaPaths = new Set(schemas.values().flatMap((path) => [...foldersOf(path), path]));
  return (path) => {
    if (schemaPaths.has(path)) return true;

    const names = path.split("/");
    return kindPaths.includes(names[0] as string) && !isIgnoredName(names.at(-1) as string) && !ignored.has(path);
  };
}

/** For "a/b/c", returns "a" and "a/b". */
export function foldersOf(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
}

const isMisencoded = (name: string): boolean => name.includes("\ufffd");
const lfsPointer = /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\noid sha256:/;
const lfsPointerBytesMax = 1024;

function problemOfWanted(entry: DirectoryEntry, path: string): string | undefined {
  const { name, kind, content } = entry;
  if (isMisencoded(name)) return "the name is not encoded as UTF-8. Rename it";
  if (kind === "directory") return undefined;
  if (content === undefined) return whyUnread(entry);
  if (kindPaths.includes(path) && !isDefinitionFile(path)) return "this must be a directory";

  const isPointer = content.length <= lfsPointerBytesMax && lfsPointer.test(text(content));
  return isPointer ? "this is only a pointer to the file. Run: git lfs pull" : undefined;
}

function whyUnread({ kind }: DirectoryEntry): string {
  if (kind === "directory") return "this must be a file";
  if (kind === "file") return `the file is larger than ${commandBytesMax / 2 ** 20} MiB, so no cluster accepts it`;
  // A link in a pull request could otherwise publish any file of the machine that applies it.
  return "symbolic links and special files are not read. Replace it with a copy";
}

/** A misspelled name must not look like deleted files. Other files, such as a README, are fine. */
function problemOfUnknown({ name, kind }: DirectoryEntry, path: string): string | undefined {
  if (path !== name || isIgnoredName(name)) return undefined;
  if (kind !== "directory" && !isDefinitionFile(name)) return undefined;

  const similar = closestMatch(name, kindPaths);
  const advice = similar ? `Did you mean ${goQuote(similar)}?` : `The known names are ${kindPaths.join(", ")}.`;
  return `unknown name. ${advice} To skip it, put this into ${manifestFile}: ignore = [${goQuote(name)}]`;
}

const gitTimeout = 60_000;
const gitOutputBytesMax = 256 * 1024 * 1024;
/** Such as "H 100644 OBJECT 0\tkv/a". The tag "S" marks a file outside a sparse checkout. */
const indexEntry = /(?<tag>\S) (?<mode>\d+) \S+ \d\t(?<path>[^\0]*)\0/g;
const submoduleMode = "160000";

/** Finds nothing outside a repository, or without Git. `emptyFolders` is for those cases. */
async function findMissingFiles({ host, processes }: CliContext, root: string, files: FileTree) {
  // These settings keep Git from running a program that a file in the directory names.
  const settings = ["-c", "core.fsmonitor=false", "-c", "safe.bareRepository=explicit"];
  const listing = await processes?.run({
    argv: ["git", "-C", root, ...settings, "ls-files", "-z", "-t", "--stage", "--", ...kindPaths],
    env: { GIT_NO_LAZY_FETCH: "1" },
    timeout: gitTimeout,
    outputBytesMax: gitOutputBytesMax,
    errorBytesMax: 1,
  });
  if (listing?.kind !== "exited" || listing.code !== 0) return [];

  const hasEntries = async (path: string) => (await host.readDirectory(path).catch(() => [])).some((name) => name !== ".git");
  const missing: { readonly path: string; readonly reason: string }[] = [];
  for (const { groups: { tag, mode, path = "" } = {} } of text(listing.output).matchAll(indexEntry)) {
    if (files.has(path)) continue;

    if (tag === "S") missing.push({ path, reason: "the sparse checkout lacks this file. Check out the whole directory" });
    else if (mode === submoduleMode && !(await hasEntries(`${root}/${path}`)))
      missing.push({ path, reason: "this submodule is not checked out. Run: git submodule update --init --recursive" });
  }
  return missing;
}
