/** The process's own pause is not read as the silence of others. */
import { PauseAwareClock } from "../../../core/time/pause-aware-clock.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

function start() {
  const real = new VirtualClock();
  const clock = new PauseAwareClock(real);
  /** For each timer that has fired, its delay and the time. */
  const fired: [number, number][] = [];
  return { real, clock, fired, after: (delay: number) => clock.after(delay, () => fired.push([delay, real.monotonic()])) };
}

describe("the pause-aware clock", () => {
  it("fires timers on time while the process runs, and then keeps no timer", async () => {
    const { real, clock, fired, after } = start();
    for (const delay of [20_000, 300, 0]) after(delay);
    await real.advance(20_000);
    assert.deepEqual(fired, [
      [0, 0],
      [300, 300],
      [20_000, 20_000],
    ]);
    assert.deepEqual([clock.monotonic(), clock.readUntil(), real.pending], [20_000, 20_000, 0]);
  });

  it("fires a timer that was due in a pause of an hour half a second after the pause", async () => {
    const { real, fired, after } = start();
    after(20_000);
    after(3_700_000);
    real.skip(3_600_000);
    await real.advance(200_000);
    assert.deepEqual(fired, [
      [20_000, 3_600_500],
      [3_700_000, 3_700_000],
    ]);
  });

  it("also delays a timer that is due just after a pause", async () => {
    const { real, fired, after } = start();
    after(20_000);
    real.skip(19_999);
    await real.advance(1000);
    assert.deepEqual(fired, [[20_000, 20_499]]);
  });

  it("does not take a second pause for the time to read", async () => {
    const { real, clock, fired, after } = start();
    after(20_000);
    after(50_000);
    real.skip(30_000);
    await real.advance(1);
    real.skip(30_000);
    await real.advance(39);
    assert.deepEqual(fired, []);
    await real.advance(21);
    assert.deepEqual(fired, [[20_000, 60_041]]);
    assert.equal(clock.readUntil(), 30_000, "the deadline in the second pause does not count yet");
  });

  it("remembers a pause when its only timer is replaced", async () => {
    const { real, fired, after } = start();
    const first = after(20_000);
    real.skip(30_000);
    first.cancel();
    after(-10_000);
    await real.advance(1000);
    assert.deepEqual(fired, [[-10_000, 30_500]]);
  });

  for (const [running, paused] of [
    [500, 500],
    [50, 450],
    [1, 999],
    [50, 5000],
  ] as const)
    it(`never goes back, and bounds the delay, if the process runs for ${running} ms and pauses for ${paused} ms`, async () => {
      const { real, clock, fired, after } = start();
      for (const delay of [100, 4000, 30_000]) after(delay);
      for (let before = 0; real.monotonic() < 60_000; before = clock.readUntil()) {
        await real.advance(running);
        real.skip(paused);
        assert.ok(clock.readUntil() >= before);
        assert.equal(clock.monotonic(), real.monotonic());
      }
      assert.equal(fired.length, 3);
      for (const [delay, at] of fired) assert.ok(at >= delay && at <= delay + 1000 + 4 * paused, `${delay} fired at ${at}`);
    });

  it("does not delay timers because a busy process is a little late", async () => {
    const { real, fired, after } = start();
    after(1050);
    for (let at = 0; at < 4; at++) {
      await real.advance(250);
      real.skip(100);
    }
    assert.deepEqual(fired, [[1050, 1050]]);
  });

  it("keeps no timer when all are cancelled", async () => {
    const { real, after } = start();
    const timers = [after(10), after(20)];
    for (const timer of [...timers, ...timers]) timer.cancel();
    await real.advance(0);
    assert.equal(real.pending, 0);
  });
});
