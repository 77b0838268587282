import { optionsKey } from "../../../plugins/ui/page/base/options-key.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the key of a live question", () => {
  it("is shared only by those who read the answer in the same way", () => {
    const [read, twin] = [1, 2].map((result) => () => result);
    const all = [{}, { read }, { read: twin }, { read, every: 1 }, { read, accept: [429] }];
    assert.equal(new Set(all.map(optionsKey)).size, all.length);
    assert.equal(optionsKey({ read, accept: [429] }), optionsKey({ read, accept: [429] }));
  });
});
