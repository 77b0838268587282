/** Control groups of Linux, which pause a process that has used up its share of CPU time. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The kernel's default period, which Docker and Kubernetes use, too. In microseconds. */
const period = 100_000;

/** Lets a running process use at most `cores` until this process exits. It needs root. */
export function limitCpu(pid: number, cores: number): void {
  const groups = readFileSync("/proc/self/cgroup", "utf8");
  const version1 = /:cpu(?:,cpuacct)?:(.*)/.exec(groups)?.[1];
  const parent = version1 === undefined ? `/sys/fs/cgroup${/^0::(.*)/m.exec(groups)?.[1]}` : `/sys/fs/cgroup/cpu${version1}`;
  const group = join(parent, `proconsul-${pid}`);
  mkdirSync(group);

  const quota = Math.round(cores * period);
  if (version1 === undefined) writeFileSync(join(group, "cpu.max"), `${quota} ${period}`);
  else writeFileSync(join(group, "cpu.cfs_quota_us"), String(quota));
  writeFileSync(join(group, "cgroup.procs"), String(pid));

  // Only an empty group can be removed, so this runs before the listeners that kill the process.
  process.prependOnceListener("exit", () => {
    if (existsSync(`/proc/${pid}`)) writeFileSync(join(parent, "cgroup.procs"), String(pid));
    rmdirSync(group);
  });
}
