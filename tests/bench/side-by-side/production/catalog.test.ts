import { assert, describe, it } from "../../../support/harness.ts";
import { inventCatalog, seeded, zipf } from "./catalog.ts";

describe("the catalog of the production workload", () => {
  it("inventCatalog() generates the same benchmark catalog for the same seed", () => {
    assert.deepEqual(inventCatalog(seeded(7), 0.01), inventCatalog(seeded(7), 0.01));
  });

  it("inventCatalog() generates different instances and popular services for a different seed", () => {
    const one = inventCatalog(seeded(7), 0.01);
    const other = inventCatalog(seeded(8), 0.01);
    assert.ok(one.instances.every(({ id }, at) => id !== other.instances[at]?.id));
    assert.ok(one.popular.some(({ name }, at) => name !== other.popular[at]?.name));
  });

  it("inventCatalog() at scale 0.2 generates 1,000 nodes, 1,753 services and 10,000 instances", () => {
    const { nodes, services, instances, popular } = inventCatalog(seeded(1), 0.2);
    assert.deepEqual([nodes.length, services.length, instances.length], [1000, 1753, 10_000]);
    assert.equal(instances.filter(({ service }) => service === popular[19]).length, 400);
  });

  it("zipf() draws the first of two items two times in three", () => {
    const drawn = [0.01, 0.66, 0.67, 0.99].map((number) => zipf(() => number, ["first", "second"])());
    assert.deepEqual(drawn, ["first", "first", "second", "second"]);
  });
});
