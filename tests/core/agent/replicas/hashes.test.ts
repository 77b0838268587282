import { Hashes } from "../../../../core/agent/replicas/hashes.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import { turnMax } from "../../../../core/types/work-limits.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle } from "../../../support/virtual-clock.ts";
import { set } from "../guard/rig.ts";

describe("the hash of a thread", () => {
  it("is made in turns, of the state at its beginning", async () => {
    const catalog = new Catalog();
    const write = () => catalog.apply(catalog.lastIndex + 1, set(`k${catalog.lastIndex}`));
    const due: (() => void)[] = [];
    let now = 0;
    const clock: Clock = {
      monotonic: () => (now += turnMax),
      wall: () => 0,
      after: () => assert.fail("no timer"),
      soon: (fire) => void due.push(fire),
    };
    write();
    const wanted = { index: catalog.lastIndex, hash: catalog.hash() };
    const hashed = new Hashes(catalog, clock).take();
    for (let turn = due.shift(); turn !== undefined; turn = due.shift()) {
      write();
      turn();
      await settle();
    }
    assert.deepEqual(await hashed, wanted);
    assert.ok(catalog.lastIndex > wanted.index + 1);
  });
});
