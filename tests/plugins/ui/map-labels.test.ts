import { shortLabel } from "../../../plugins/ui/page/cluster/layout.ts";
import { assert, describe, it } from "../../support/harness.ts";

const labelsOf = (...names: string[]) => names.map((name) => shortLabel(name, names));

describe("labels of the cluster map", () => {
  it("the map shows a short name in full, and the end of a long one", () => {
    const labels = labelsOf("db-1", "gke-production-general-pool-7c9f6d2b-x4kq", "gke-production-general-pool-7c9f6d2b-m2vd");
    assert.deepEqual(labels, ["db-1", "…-pool-7c9f6d2b-x4kq", "…-pool-7c9f6d2b-m2vd"]);
  });

  it("the map shows the start of long names that differ only there", () => {
    const labels = labelsOf("ip-10-142-217-203.eu-central-1.compute.internal", "ip-10-142-217-204.eu-central-1.compute.internal");
    assert.deepEqual(labels, ["ip-10-142-217-203.e…", "ip-10-142-217-204.e…"]);
  });
});
