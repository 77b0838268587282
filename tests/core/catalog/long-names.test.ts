import { assert, describe, it } from "../../support/harness.ts";
import { checkFields, registration, serviceFields } from "../../support/registration.ts";
import { Rig } from "../agent/guard/rig.ts";

describe("a registration with many checks", () => {
  it("is refused if each check would copy a long name", () => {
    const rig = new Rig();
    const long = "a".repeat(100_000);
    const service = serviceFields("s", { service: long });
    const checks = Array.from({ length: 1000 }, (_, at) => checkFields(`c${at}`, { serviceId: "s" }));
    rig.apply(registration("holder", { service }));
    for (const command of [registration(long), registration("n", { service }), registration("holder")]) {
      assert.equal(rig.catalog.refusalOf({ ...command, checks })?.kind, "rejected");
      assert.equal(rig.catalog.refusalOf({ ...command, checks: checks.slice(0, 1) }), undefined);
    }
  });
});
