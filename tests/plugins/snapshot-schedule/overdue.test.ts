/** The schedule in virtual time, with a target that never responds. */
import { noMetrics } from "../../../core/ports/telemetry.ts";
import { Schedule } from "../../../plugins/snapshot-schedule/schedule.ts";
import { assert, it } from "../../support/harness.ts";
import { RaisedWarnings } from "../../support/raised-warnings.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

it("only the leader raises scheduled-snapshots-failing for a snapshot that is overdue", async () => {
  const clock = new VirtualClock();
  const warnings = new RaisedWarnings();
  const success = { at: clock.wall() };
  const schedule = new Schedule({
    settings: { interval: 60_000 },
    runtime: { clock, metrics: noMetrics },
    warnings,
    last: { cluster: async () => "id", collect: async () => {}, get: async () => success },
    open: () => new Promise(() => {}),
  } as never);
  const warningsAfter = async (seconds: number) => {
    await clock.advance(0);
    await clock.advance(seconds * 1000);
    return warnings.causes;
  };
  schedule.start();
  schedule.lead();
  assert.equal(await warningsAfter(180), "");
  assert.equal(await warningsAfter(5), "The last good one is 3m5s old. The next one is overdue");
  schedule.follow();
  assert.equal(await warningsAfter(10), "");
  schedule.stop();
});
