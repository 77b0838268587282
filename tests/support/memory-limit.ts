/** Control groups of Linux, in which the kernel kills a process that exceeds a limit of memory. */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "./system.ts";

/** This process's group, if a group below it can have a limit. */
function findParent(): { readonly folder: string; readonly limitFile: string } | undefined {
  try {
    const groups = readFileSync("/proc/self/cgroup", "utf8");
    const old = /:memory:(.*)/.exec(groups)?.[1];
    const folder = old === undefined ? `/sys/fs/cgroup${/^0::(.*)/m.exec(groups)?.[1]}` : `/sys/fs/cgroup/memory${old}`;
    accessSync(folder, constants.W_OK);
    if (old !== undefined) return { folder, limitFile: "memory.limit_in_bytes" };
    return readFileSync(`${folder}/cgroup.subtree_control`, "utf8").includes("memory")
      ? { folder, limitFile: "memory.max" }
      : undefined;
  } catch {
    return undefined;
  }
}

const parent = findParent();

/** The reason to skip a test that needs an enforced limit, or false. */
export const lacksMemoryLimits: string | false = parent === undefined && "this user cannot create a control group for memory";

export interface MemoryLimit {
  /** Runs `program` in the group, with its own arguments. */
  readonly command: string;
  /** All processes of the group must have ended. */
  remove(): void;
}

export function limitMemory(program: string, name: string, mebibytes: number): MemoryLimit {
  if (parent === undefined) throw new Error(String(lacksMemoryLimits));
  const group = join(parent.folder, `proconsul-${process.pid}-${name}`);
  mkdirSync(group);
  writeFileSync(join(group, parent.limitFile), String(mebibytes * 2 ** 20));
  for (const file of ["memory.swappiness", "memory.swap.max"])
    if (existsSync(join(group, file))) writeFileSync(join(group, file), "0");
  const command = join(temporaryFolder(), "limited");
  writeFileSync(command, `#!/bin/sh\necho $$ >'${group}/cgroup.procs' && exec '${program}' "$@"\n`, { mode: 0o755 });
  return { command, remove: () => rmdirSync(group) };
}
