import { bufferFlags } from "../../../adapters/runtimes/node/launcher/node-flags.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the flags of V8 that make large values cheaper", () => {
  it("Node 26 gets the flags for buffers, unless the agent has less than 512 MiB", () => {
    const count = (mebibytes: number) => bufferFlags("26.15.1", mebibytes).length;
    assert.deepEqual([511, 512, Infinity].map(count), [0, 2, 2]);
  });

  it("a later Node gets no flags for buffers, because it would not start if it lacked one", () => {
    assert.deepEqual(bufferFlags("27.0.0", Infinity), []);
  });
});
