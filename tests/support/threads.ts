/** Lets tests run threads on any number of cores, and beside a Node that is too old for them. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { lackOf } from "../../adapters/node-api/threads.ts";

/** scripts/programs installs it. */
const newerNode = join(process.env["TEST_ROOT"] ?? process.cwd(), ".toolchain/node/bin");
const hasNewerNode = existsSync(join(newerNode, "node"));

/** Variables to add for a process that shall have room for two replicas. */
export function environmentWithThreads(): { readonly PATH: string; readonly CONSUL_CORES: string } {
  const path = process.env["PATH"] ?? "";
  return { PATH: hasNewerNode ? newerNode + delimiter + path : path, CONSUL_CORES: "3" };
}

/**
 * The option `skip` for tests that need threads on a runtime. It prints the reason if there are
 * none even with {@link environmentWithThreads}. In CI, a skipped test counts as failed.
 */
export function skipWithoutThreads(name: string = process.env["CONSUL_RUNTIME"] ?? "node"): string | false {
  const lack = hasNewerNode ? undefined : lackOf({ name, platform: process.platform, version: process.versions.node });
  if (lack !== undefined) console.log(`SKIPPED: the tests of threads, because ${lack} (see scripts/programs)`);
  return lack ?? false;
}
