import { FairSemaphore } from "../../../core/types/fair-semaphore.ts";
import { assert, describe, it } from "../../support/harness.ts";

/** Takes slots for a client until it gets no more. Returns how many it got. */
function fill(places: FairSemaphore, client: string): number {
  let taken = 0;
  while (places.take(client)) taken++;
  return taken;
}

describe("FairSemaphore", () => {
  it("FairSemaphore gives each client at most half of the remaining slots", () => {
    const places = new FairSemaphore(1000);
    assert.deepEqual(
      ["a", "b", "c", "d"].map((client) => fill(places, client)),
      [500, 250, 125, 63],
    );
  });

  it("FairSemaphore makes released slots available to another client", () => {
    const places = new FairSemaphore(10);
    const taken = fill(places, "a");
    for (let left = 0; left < taken; left++) places.leave("a");
    assert.equal(fill(places, "b"), taken);
  });

  it("FairSemaphore enforces a per-client limit that can change at run time", () => {
    let limit = 3;
    const places = new FairSemaphore(1000, () => limit);
    assert.equal(fill(places, "a"), 3);
    assert.equal(fill(places, "b"), 3);
    limit = 5;
    assert.equal(fill(places, "a"), 2);
  });
});
