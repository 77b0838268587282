/** The process's own pause is not read as the silence of others. */
import { PauseAwareClock } from "../../../core/time/pause-aware-clock.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

/** A process that can be paused: its timers fire late, and all at once. */
class StoppableClock extends VirtualClock {
  #stopped = 0;

  override monotonic(): number {
    return super.monotonic() + this.#stopped;
  }

  standStill(time: number): void {
    this.#stopped += time;
  }
}

function listening() {
  const real = new StoppableClock();
  const clock = new PauseAwareClock(real);
  const fired: number[] = [];
  return { real, clock, fired, after: (delay: number) => clock.after(delay, () => fired.push(delay)) };
}

describe("a clock that judges the silence of others", () => {
  it("runs as any other while the process runs", async () => {
    const { real, clock, fired, after } = listening();
    for (const delay of [20_000, 300, 0]) after(delay);
    await real.advance(300);
    assert.deepEqual(fired, [0, 300]);
    await real.advance(19_700);
    assert.deepEqual(fired, [0, 300, 20_000]);
    assert.equal(clock.monotonic(), 20_000);
    assert.equal(real.pending, 0);
  });

  it("does not count the time for which the process was paused", async () => {
    const { real, fired, after } = listening();
    after(20_000);
    await real.advance(5000);
    real.standStill(60_000);
    await real.advance(15_000);
    assert.deepEqual(fired, [], "there must be time to read what has arrived");
    await real.advance(1000);
    assert.deepEqual(fired, [20_000]);
  });

  it("does not stop because a busy process is a little late", async () => {
    const { real, clock, after } = listening();
    after(20_000);
    for (let at = 0; at < 10; at++) {
      await real.advance(250);
      real.standStill(100);
    }
    assert.equal(clock.monotonic(), 3500);
  });

  it("keeps no timer when nobody waits any more", () => {
    const { real, after } = listening();
    const timers = [after(10), after(20)];
    for (const timer of [...timers, ...timers]) timer.cancel();
    assert.equal(real.pending, 0);
  });
});
