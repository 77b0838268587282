import { optionsKey } from "../../../plugins/ui/page/base/options-key.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("optionsKey", () => {
  it("the web UI's optionsKey is equal only for live queries with the same options and response parser", () => {
    const [read, twin] = [1, 2].map((result) => () => result);
    const all = [{}, { read }, { read: twin }, { read, every: 1 }, { read, accept: [429] }];
    assert.equal(new Set(all.map(optionsKey)).size, all.length);
    assert.equal(optionsKey({ read, accept: [429] }), optionsKey({ read, accept: [429] }));
  });
});
