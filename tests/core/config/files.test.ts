import { messageOf } from "../../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { readCases } from "./cases.ts";
import { configHost } from "./host.ts";

describe("config file validation", () => {
  for (const { kind, title, input, outcome } of readCases("files.txt")) {
    it(`loadConfig validates the ${kind} file case: ${title}`, async () => {
      const file = `f.${kind}`;
      const host = configHost({ [file]: input });
      const said = await loadConfig({ ...emptySources, files: [file], validateOnly: true }, host).then(
        () => "valid",
        (error: unknown) => messageOf(error),
      );
      assert.equal(said.trim(), outcome);
    });
  }
});
