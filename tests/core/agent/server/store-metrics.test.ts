import { createMetrics } from "../../../../adapters/ports/portable/telemetry/metrics.ts";
import { RequestAndApplyMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { slowTest } from "../../../support/repetitions.ts";

describe("RequestAndApplyMetrics", () => {
  const counted = () => {
    const metrics = createMetrics({ wall: () => 0, monotonic: () => 0 });
    const shown = (): readonly string[] =>
      metrics.snapshot().counters.map(({ name, labels, sum }) => `${name} ${Object.values(labels).join(",")} ${sum}`);
    return { store: new RequestAndApplyMetrics(metrics), shown };
  };

  it("RequestAndApplyMetrics counts service queries by name and tag, and empty results as not-found", () => {
    const { store, shown } = counted();
    store.onQuery({ kind: "serviceInstances", service: "web" }, true);
    store.onQuery({ kind: "checkedInstances", service: "web", passingOnly: false, tags: ["v1"] }, false);
    assert.deepEqual(
      [...shown()].sort(),
      [
        "consul.rpc.query  2",
        "consul.catalog.service.query web 1",
        "consul.health.service.query web 1",
        "consul.health.service.not-found web 1",
        "consul.health.service.query-tags web,v1 1",
      ].sort(),
    );
  });

  slowTest("RequestAndApplyMetrics keeps at most 10,000 counters however many service names are queried", () => {
    const { store, shown } = counted();
    for (let number = 0; number < 20_000; number++)
      store.onQuery({ kind: "serviceInstances", service: `s${number}`, tags: [`t${number}`] }, false);
    store.onQuery({ kind: "serviceInstances", service: "x".repeat(10_000) }, false);
    assert.ok(shown().length <= 10_000);
    assert.equal(shown().at(-1), "consul.rpc.query  20001");
  });
});
