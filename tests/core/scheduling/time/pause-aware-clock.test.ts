/** The process's own pause is not read as the silence of others. */
import { PauseAwareClock } from "../../../../core/scheduling/time/pause-aware-clock.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

function start() {
  const real = new VirtualClock();
  const clock = new PauseAwareClock(real);
  /** For each timer that has fired, its delay and the time. */
  const fired: [number, number][] = [];
  return { real, clock, fired, after: (delay: number) => clock.after(delay, () => fired.push([delay, real.monotonic()])) };
}

describe("the pause-aware clock", () => {
  it("PauseAwareClock fires timers on time without a pause, and leaks no timer", async () => {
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

  it("PauseAwareClock fires a timer that was due during a process pause 500 ms after it", async () => {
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

  it("PauseAwareClock delays a timer that is due just after a process pause", async () => {
    const { real, fired, after } = start();
    after(20_000);
    real.skip(19_999);
    await real.advance(1000);
    assert.deepEqual(fired, [[20_000, 20_499]]);
  });

  it("PauseAwareClock does not count a second pause towards the grace period after the first", async () => {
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

  it("PauseAwareClock still detects a pause when its only timer is replaced", async () => {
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
    it(`PauseAwareClock stays monotonic and bounds timer delays with ${running} ms runs and ${paused} ms pauses`, async () => {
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

  it("PauseAwareClock does not treat 100 ms of event loop lag as a pause", async () => {
    const { real, fired, after } = start();
    after(1050);
    for (let at = 0; at < 4; at++) {
      await real.advance(250);
      real.skip(100);
    }
    assert.deepEqual(fired, [[1050, 1050]]);
  });

  it("PauseAwareClock does not wake the process while all deadlines are far away", async () => {
    const { real, after } = start();
    after(300_000);
    const setTimer = real.after.bind(real);
    let timersSet = 0;
    real.after = (delay, fire) => {
      timersSet++;
      return setTimer(delay, fire);
    };
    await real.advance(290_000);
    assert.equal(timersSet, 0);
  });

  it("PauseAwareClock sets no timer for a timeout that is cancelled long before it is due", () => {
    const { real, after } = start();
    after(30_000);
    const { pending } = real;
    const timeout = after(60_000);
    assert.equal(real.pending, pending);
    timeout.cancel();
  });

  it("PauseAwareClock leaves 500 ms for reading after a pause, however long before the deadline it ends", async () => {
    for (let resumedAt = 3000; resumedAt <= 5000; resumedAt += 50) {
      const { real, fired, after } = start();
      after(5000);
      real.skip(resumedAt);
      await real.advance(3000);
      assert.ok((fired[0]?.[1] as number) >= Math.max(5000, resumedAt + 500), `after ${resumedAt}: ${fired}`);
    }
  });

  it("PauseAwareClock detects a pause before a near deadline that is set after a far one", async () => {
    const { real, fired, after } = start();
    after(300_000);
    await real.advance(10_000);
    after(1000);
    real.skip(5000);
    await real.advance(1000);
    assert.deepEqual(fired, [[1000, 15_500]]);
  });

  it("PauseAwareClock leaks no timer when all of its timers are cancelled", async () => {
    const { real, after } = start();
    const timers = [after(10), after(20)];
    for (const timer of [...timers, ...timers]) timer.cancel();
    await real.advance(0);
    assert.equal(real.pending, 0);
  });
});
