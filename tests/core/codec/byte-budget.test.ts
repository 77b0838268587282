import { ByteBudget, BudgetedByteSource } from "../../../core/codec/byte-budget.ts";
import { Malformed } from "../../../core/codec/msgpack.ts";
import { assert, describe, it } from "../../support/harness.ts";

const endless = { read: () => Promise.resolve(new Uint8Array(10)) };

describe("ByteBudget", () => {
  it("BudgetedByteSource rejects a read beyond a shared ByteBudget until another source releases its bytes", async () => {
    const budget = new ByteBudget(25);
    const [first, second] = [new BudgetedByteSource(endless, budget), new BudgetedByteSource(endless, budget)];
    await first.read();
    await second.read();
    await assert.rejects(first.read(), Malformed);
    second.settle();
    await first.read();
    first.settle();
    first.settle();
    assert.equal(budget.take(25), true);
    assert.equal(budget.take(1), false);
  });

  it("a ByteBudget share may hold no more than remains free for the others", () => {
    const budget = new ByteBudget(60);
    const [first, second, third] = [budget.share(), budget.share(), budget.share()];
    assert.equal(first.take(31), false);
    assert.equal(first.take(30), true);
    assert.equal(second.take(16), false);
    assert.equal(second.take(15), true);
    // A user that holds more than what is left now keeps it, but gets no more.
    assert.equal(first.take(1), false);
    first.give(30);
    assert.equal(third.take(22), true);
    assert.equal(second.take(4), true);
    assert.equal(second.take(1), false);
  });

  it("BudgetedByteSource reads end of stream with an empty budget", async () => {
    const source = new BudgetedByteSource({ read: () => Promise.resolve(undefined) }, new ByteBudget(0));
    assert.equal(await source.read(), undefined);
  });
});
