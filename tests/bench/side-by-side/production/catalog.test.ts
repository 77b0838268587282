import { assert, describe, it } from "../../../support/harness.ts";
import { inventCatalog, seeded, zipf } from "./catalog.ts";

describe("the catalog of the production workload", () => {
  it("the same seed gives the same catalog", () => {
    assert.deepEqual(inventCatalog(seeded(7), 0.01), inventCatalog(seeded(7), 0.01));
  });

  it("another seed gives other instances and other popular services", () => {
    const [one, other] = [inventCatalog(seeded(7), 0.01), inventCatalog(seeded(8), 0.01)];
    assert.ok(one.instances.every(({ id }, at) => id !== other.instances[at]?.id));
    assert.ok(one.popular.some(({ name }, at) => name !== other.popular[at]?.name));
  });

  it("scale 0.2 has 1,000 nodes and 10,000 instances, 400 of them in the twentieth most popular service", () => {
    const { nodes, services, instances, popular } = inventCatalog(seeded(1), 0.2);
    assert.deepEqual([nodes.length, services.length, instances.length], [1000, 1753, 10_000]);
    assert.equal(instances.filter(({ service }) => service === popular[19]).length, 400);
  });

  it("of two services, the first is drawn two times in three", () => {
    const drawn = [0.01, 0.66, 0.67, 0.99].map((number) => zipf(() => number, ["first", "second"])());
    assert.deepEqual(drawn, ["first", "first", "second", "second"]);
  });
});
