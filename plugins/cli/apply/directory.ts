/** Reads a directory into resources, without a cluster. */

import { type Bytes, fileText } from "../../../core/base/bytes.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { struct, text } from "../../../core/formats/schema/schema.ts";
import type { DirectoryEntry, Files } from "../../../core/ports/files.ts";
import { closestMatch } from "../../shared/closest-match.ts";
import { isIgnoredName } from "./file-names.ts";
import { decodeDefinition, isDefinitionFile } from "./kinds/definitions.ts";
import { kinds } from "./kinds/kinds.ts";
import { throwIfAny } from "./report.ts";
import { type DefinedResource, type FileTree, idOf, type Kind } from "./resource.ts";

export const manifestFile = "apply.hcl";
const ownerName = /^[\w-]{1,128}$/;

export interface Directory {
  /** The name under which the cluster records what the directory owns. */
  readonly owner: string;
  /** By their IDs. */
  readonly resources: ReadonlyMap<string, DefinedResource>;
}

/** Rejects with the problems of all files. */
export async function readDirectory(host: Files, path: string): Promise<Directory> {
  const root = path.replace(/(?<=.)\/+$/, "");
  const names = await host.readDirectory(root);
  if (!names.includes(manifestFile))
    throw new Error(`${root} has no file ${manifestFile}. If it is the right directory, create that file with: name = "NAME"`);

  const files = await readFiles(host, root);
  const resources = new Map<string, DefinedResource>();
  const problems: string[] = [];
  let owner = "";
  for (const [path, content] of files) {
    const file = `${root}/${path}`;
    try {
      if (path === manifestFile) owner = parseOwner(content);
      else addResources(resources, { file, path, files });
    } catch (error) {
      problems.push(`${file}: ${messageOf(error)}`);
    }
  }

  throwIfAny([...problems, ...overlapsOf([...resources.values()])]);
  return { owner, resources };
}

/** Throws with the problems of all resources. */
export function validateResources(resources: Iterable<DefinedResource>): void {
  const problems: string[] = [];
  for (const resource of resources) {
    try {
      resource.kind.validate?.(resource);
    } catch (error) {
      problems.push(`${resource.file}: ${messageOf(error)}`);
    }
  }
  throwIfAny(problems);
}

async function readFiles(host: Files, root: string): Promise<FileTree> {
  const files = new Map<string, Bytes>();
  const problems: string[] = [];

  async function visit(directory: string, isWanted: (name: string) => boolean): Promise<void> {
    const entries = await host.readDirectoryFiles?.(`${root}/${directory}`, isWanted);
    if (entries === undefined) throw new Error("This runtime cannot read directories");

    for (const entry of entries) {
      const path = directory + entry.name;
      const problem = directory === "" ? topLevelProblem(entry) : undefined;
      if (problem !== undefined) problems.push(`${root}/${path}: ${problem}`);
      else if (directory === "" && !knownNames.includes(path)) continue;
      else if (entry.kind === "file") files.set(path, entry.content);
      else if (entry.kind === "directory") await visit(`${path}/`, isNotIgnored);
      // A link in a pull request could otherwise publish any file of the machine that applies it.
      else problems.push(`${root}/${path}: symbolic links and special files are not read. Replace it with a copy`);
    }
  }

  await visit("", isNotIgnored);
  throwIfAny(problems);
  return files;
}

const knownNames = [manifestFile, ...kinds.flatMap(({ paths }) => paths)];

const isNotIgnored = (name: string): boolean => !isIgnoredName(name);

/** A misspelled name must not look like deleted files. Other files, such as a README, are fine. */
function topLevelProblem({ name, kind }: DirectoryEntry): string | undefined {
  if (knownNames.includes(name)) {
    const isMisplacedFile = kind === "file" && !isDefinitionFile(name);
    return isMisplacedFile ? "this must be a directory" : undefined;
  }
  if (kind !== "directory" && !isDefinitionFile(name)) return undefined;

  const similar = closestMatch(name, knownNames);
  return `unknown name. ${similar ? `Did you mean ${goQuote(similar)}?` : `The known names are ${knownNames.join(", ")}`}`;
}

function parseOwner(content: Bytes): string {
  const { Name = "" } = decodeDefinition(struct({ Name: text }), fileText(content, "the file"));
  if (!ownerName.test(String(Name))) throw new Error('expected name = "NAME", with up to 128 letters, digits, "-" and "_"');
  return String(Name);
}

interface Source {
  /** The path for messages. */
  readonly file: string;
  readonly path: string;
  readonly files: FileTree;
}

function addResources(resources: Map<string, DefinedResource>, { file, path, files }: Source): void {
  const [top = ""] = path.split("/", 1);
  const kind = kinds.find(({ paths }) => paths.includes(top)) as Kind;
  for (const resource of kind.parse(path, files)) {
    const id = idOf(kind, resource.name);
    const earlier = resources.get(id);
    if (earlier !== undefined) throw new Error(`${earlier.file} also defines the ${id}. Remove one of them`);
    resources.set(id, { ...resource, kind, file });
  }
}

/** A config entry replaces all intentions of its destination, so each run would undo the last. */
function* overlapsOf(resources: readonly DefinedResource[]): Iterable<string> {
  const intentions = resources.filter(({ destination }) => destination !== undefined);
  for (const [destination, group] of Map.groupBy(intentions, ({ destination }) => destination)) {
    const [first] = group as [DefinedResource];
    const other = group.find(({ kind }) => kind !== first.kind);
    if (other !== undefined)
      yield `${first.file}: ${other.file} also has intentions for ${destination}. Use only one of the two forms`;
  }
}
