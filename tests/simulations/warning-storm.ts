/** The reports of warnings do not disturb gossip when all agents lose their servers at once. */
import { reportInterval, reportsPerSecondMax } from "../../core/agent/cluster-warnings/report-sender.ts";
import { formatWarningStorm, losingServers, type Phase } from "../simulator/gossip/warnings.ts";
import { assert, it } from "../support/harness.ts";

export function itSurvivesWarningStorm(members: number): void {
  it(`servers learn the warnings of ${members} agents at a bounded rate, and failure detection is not delayed`, () => {
    const storm = losingServers({ seed: 1, members });
    const table = formatWarningStorm(storm).join("\n");
    console.log(table);
    const [healthy, lost, flapping, repaired] = storm.phases as [Phase, Phase, Phase, Phase];

    assert.deepEqual([storm.falseFailures, storm.announcers, healthy.reportsPerSecondPeak], [0, 0, 0], table);
    for (const { duration, reportsPerSecondPeak } of [lost, flapping, repaired]) {
      assert.ok((duration ?? Infinity) <= reportInterval(members) + 3000, table);
      // Each report arrives twice, and the random phases are not quite even.
      assert.ok(reportsPerSecondPeak <= 3 * reportsPerSecondMax, table);
    }
    // The time until the first probe of the crashed member is random.
    assert.ok((lost.crashKnown ?? Infinity) <= (healthy.crashKnown ?? 0) + 5000, table);
  });
}
