import type { Host } from "../../core/ports/host.ts";
import { text } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";

/**
 * How many threads can run at the same time: the `processors` that this process may use, or fewer
 * under the quota of a container or a service. CONSUL_CORES overrides both, as GOMAXPROCS does in
 * Go. Rejects with `config-invalid` if that is no count.
 */
export async function countCores(host: Pick<Host, "env" | "readFile">, processors: number): Promise<number> {
  const given = host.env["CONSUL_CORES"] ?? "";
  if (/^[1-9]\d{0,3}$/.test(given)) return Number(given);
  if (given !== "")
    throw new AgentError("config-invalid", {
      message: `CONSUL_CORES is "${given}"; set it to a number from 1 to 9999, or unset it`,
    });
  const read = (path: string): Promise<string> => host.readFile(path).then(text, () => "");
  const groups = await read("/proc/self/cgroup");
  // Version 2 of control groups has quota and period in one file, version 1 in two.
  const quotas = await Promise.all([
    ...withParents(/^0::(.*)/m.exec(groups)?.[1]).map(async (group) => (await read(`/sys/fs/cgroup${group}/cpu.max`)).split(" ")),
    ...withParents(/[:,]cpu(?:,[^:]*)?:(.*)/.exec(groups)?.[1]).map((group) =>
      Promise.all(["quota", "period"].map((name) => read(`/sys/fs/cgroup/cpu${group}/cpu.cfs_${name}_us`))),
    ),
  ]);
  // A group without a quota has "max", -1 or no file.
  const limits = quotas.map(([quota, period]) => Math.ceil(Number(quota) / Number(period))).filter((cores) => cores > 0);
  return Math.min(processors, ...limits);
}

/** "/a/b" gives "", "/a" and "/a/b". */
export function withParents(group: string | undefined): string[] {
  const names = group?.split("/") ?? [];
  return names.map((_, at) => names.slice(0, at + 1).join("/"));
}
