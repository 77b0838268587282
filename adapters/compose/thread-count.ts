/** Decides how many replicas an agent gets, and logs why if that differs from `read_threads`. */
import type { AgentConfig } from "../../core/config/config.ts";
import type { Logger } from "../../core/ports/mod.ts";
import type { OpenThreads, Threads } from "../../core/ports/threads.ts";

/** With fewer cores, replicas gain too little to be suggested. */
const suggestedCoresMin = 4;

const onlyInProgram: OpenThreads = async () => ({ lack: "only the program consul starts threads" });

/** Resolves with undefined if the agent runs in one thread. */
export async function chooseThreads(
  { readThreads, server, devMode }: Pick<AgentConfig, "readThreads" | "server" | "devMode">,
  logger: Logger,
  open: OpenThreads = onlyInProgram,
): Promise<{ readonly threads: Threads; readonly count: number } | undefined> {
  if (readThreads === 0 && devMode) return undefined;
  const threads = server ? await open() : { lack: "a client agent has no catalog" };
  if ("lack" in threads) {
    if (readThreads > 0) logger.log("warn", "read_threads has no effect", { reason: threads.lack });
    return undefined;
  }
  const { cores } = threads;
  const count = Math.min(readThreads, cores - 1);
  if (count < readThreads)
    logger.log("warn", "read_threads is lowered, to leave one core to the main thread", { cores, read_threads: count });
  if (readThreads === 0 && cores >= suggestedCoresMin)
    logger.log("info", "This server reads on one core. If many clients ask it over HTTP or DNS, set read_threads", { cores });
  return count === 0 ? undefined : { threads, count };
}
