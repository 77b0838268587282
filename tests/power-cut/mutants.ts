/** Missing syncs that the power-cut test must notice, and a build of `consul` for each. */
import { execFileSync } from "node:child_process";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Mutation, mutated } from "../simulations/mutants.ts";
import { root, temporaryFolder } from "../support/system.ts";

export const missingSyncs: readonly Mutation[] = [
  {
    name: "the sync of a WAL record",
    file: "adapters/shared/wal-log.ts",
    edits: [['bytes: record }, { kind: "sync", name });', "bytes: record });"]],
  },
  {
    name: "the sync of a snapshot file",
    file: "adapters/shared/snapshot-files.ts",
    edits: [["await file.sync();", ""]],
  },
  {
    name: "the sync of an agent's file",
    file: "adapters/node-api/files.ts",
    edits: [
      ['"new", syncWriteFlag)', '"new")'],
      ["if (syncWriteFlag === undefined || content.length === 0) await handle.sync();", ""],
    ],
  },
  {
    name: "the directory sync after an agent's file is renamed",
    file: "adapters/node-api/files.ts",
    edits: [['if (outcomes.some(({ status }) => status === "fulfilled")) await syncDirectory(this.#fileSystem, folder);', ""]],
  },
  { name: "X segment file", file: "adapters/shared/wal-log.ts", edits: [['{ kind: "sync", name: unfinished },', ""]] },
  { name: "X wal dir", file: "adapters/shared/raft-store.ts", edits: [['await directory.sync();', ""]] },
  { name: "X snap dir", file: "adapters/shared/snapshot-files.ts", edits: [['written = name;\n      await directory.sync();', "written = name;"]] },
];

/** Builds a copy of the sources with this error. Returns the path of its scripts/consul. */
export function buildMutant(mutation: Mutation): string {
  const cwd = temporaryFolder();
  for (const path of ["core", "adapters", "plugins", "scripts", "package.json", "tsconfig.json"])
    cpSync(join(root, path), join(cwd, path), { recursive: true });
  for (const shared of ["node_modules", ".toolchain"]) symlinkSync(join(root, shared), join(cwd, shared));
  writeFileSync(join(cwd, mutation.file), mutated(mutation));
  execFileSync(process.execPath, ["scripts/build/build.mjs"], { cwd });
  return join(cwd, "scripts/consul");
}
