/** How many replicas `read_threads` gives an agent, and what the log says about it. */
import { chooseThreads } from "../../adapters/compose/thread-count.ts";
import type { Logger } from "../../core/ports/mod.ts";
import type { Threads } from "../../core/ports/threads.ts";
import { assert, describe, it } from "../support/harness.ts";

const cases = [
  ["is taken as it is", { readThreads: 3 }, { cores: 4 }, 3, /^$/],
  ["leaves a core to the main thread", { readThreads: 4 }, { cores: 4 }, 3, /^warn .* lowered/],
  ["is lowered to none on one core", { readThreads: 1 }, { cores: 1 }, undefined, /^warn .* lowered/],
  ["has no effect at a client", { readThreads: 1, server: false }, { cores: 4 }, undefined, /no effect.*client agent/],
  ["has no effect without threads", { readThreads: 1 }, { lack: "too old" }, undefined, /no effect.*too old/],
  ["has no effect in an embedded agent", { readThreads: 1 }, undefined, undefined, /no effect.*only the program/],
  ["is suggested on four cores", {}, { cores: 4 }, undefined, /^info .* set read_threads/],
  ["is not suggested on three cores", {}, { cores: 3 }, undefined, /^$/],
  ["is not suggested with -dev", { devMode: true }, { cores: 4 }, undefined, /^$/],
  ["is not suggested without threads", {}, { lack: "too old" }, undefined, /^$/],
] as const;

describe("read_threads", () => {
  for (const [claim, config, machine, count, said] of cases)
    it(claim, async () => {
      const lines: string[] = [];
      const log: Logger["log"] = (level, message, fields) => void lines.push(`${level} ${message} ${JSON.stringify(fields)}`);
      const open = machine && (async () => machine as Threads);
      const chosen = await chooseThreads({ readThreads: 0, server: true, devMode: false, ...config }, { log } as Logger, open);
      assert.equal(chosen?.count, count);
      assert.match(lines.join("\n"), said);
    });
});
