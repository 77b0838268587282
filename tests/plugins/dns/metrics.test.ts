import { createMetrics } from "../../../adapters/ports/portable/telemetry/metrics.ts";
import { QueryMetrics } from "../../../plugins/dns/metrics.ts";
import { assert, it } from "../../support/harness.ts";

it("the metric dns.query has a series for each common record type, and one for all others", () => {
  const metrics = createMetrics({ wall: () => 0, monotonic: () => 0 });
  const queries = new QueryMetrics(metrics, "n1");
  for (const type of [1, 33, 4000, 4001]) queries.onResponse(type, false, 0, 1);
  const byType = metrics.snapshot().samples.filter(({ name }) => name === "consul.dns.query");
  assert.deepEqual(
    byType.map(({ labels, count }) => `${labels["type"]} ${count}`),
    ["A 1", "OTHER 2", "SRV 1"],
  );
});
