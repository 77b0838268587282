/**
 * Data directories of other releases. tests/vectors/data-format-N.tar.gz is the directory of a
 * server with the flags below, written by a release of that format and never again. Its snapshot
 * has the key "in/snapshot"; the key "in/log" and the service "web" came after that. From format 2
 * on, snapshot and log each have a prepared query, a config entry and an intention of their name.
 * From format 3 on, each switches the history on for its key, which had the value "first" before.
 * From format 4 on, the intentions have no ID.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dataFormatFile } from "../../adapters/shared/data-format.ts";
import { dataFormat } from "../../core/version.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, root, run, temporaryFolder } from "../support/program.ts";

const address = "127.0.114.1";
const flags = (folder: string) => ["-server", "-bootstrap", "-node=sample", `-data-dir=${folder}`];

describe("a data directory", () => {
  for (let format = 0; format <= dataFormat; format++) {
    it(`of format ${format} is read, and then has the current format`, async () => {
      const folder = temporaryFolder();
      const unpacked = await run("tar", ["-xf", join(root, `tests/vectors/data-format-${format}.tar.gz`), "-C", folder]);
      assert.equal(unpacked.code, 0, unpacked.stderr);
      const agent = await RunningAgent.start({ address, args: flags(folder) });
      assert.equal((await agent.insist(["kv", "get", "-recurse"])).stdout, "in/log:later\nin/snapshot:earlier\n");
      assert.deepEqual(Object.keys((await agent.json("/v1/agent/services")) as object), ["web"]);
      for (const path of ["/v1/query", "/v1/config/service-defaults", "/v1/connect/intentions"]) {
        const records = (await agent.json(path)) as { Name?: string; SourceName?: string }[];
        assert.deepEqual(records.map(({ Name, SourceName }) => Name ?? SourceName).sort(), format < 2 ? [] : ["log", "snapshot"]);
      }
      for (const key of ["in/snapshot", "in/log"])
        assert.equal(((await agent.json(`/v1/kv/${key}?history`)) as unknown[]).length, format < 3 ? 1 : 2);
      await agent.stop();
      assert.ok(readFileSync(join(folder, dataFormatFile), "utf8").startsWith(`format ${dataFormat} by Proconsul `));
    });
  }

  for (const [kind, content, sentence] of [
    [
      "of a later release",
      `format ${dataFormat + 1} by Proconsul 99.0.0\nmore\n`,
      /Proconsul 99.0.0 wrote it in format .* Install 99.0.0 or later/,
    ],
    ["with a damaged version", "form", /its file proconsul.version is corrupt/],
  ] as const) {
    it(`${kind} is refused with a sentence, and left as it is`, async () => {
      const folder = temporaryFolder();
      writeFileSync(join(folder, dataFormatFile), content);
      const { code, stdout } = await run(consulPath, ["agent", `-bind=${address}`, `-client=${address}`, ...flags(folder)]);
      assert.equal(code, 1);
      assert.match(stdout, sentence);
      assert.deepEqual(readdirSync(folder), [dataFormatFile]);
      assert.equal(readFileSync(join(folder, dataFormatFile), "utf8"), content);
    });
  }
});
