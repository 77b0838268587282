import { Catalog } from "../../../core/catalog/catalog.ts";
import type { Command } from "../../../core/catalog/model/commands.ts";
import type { CheckedInstance } from "../../../core/catalog/model/records.ts";
import { RecentInstances, recentInstancesMax, recentServiceSizeMin } from "../../../core/catalog/tables/recent-instances.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { register } from "./random-commands.ts";

function largeService() {
  const catalog = new Catalog();
  const apply = (command: Command) => catalog.apply(catalog.lastIndex + 1, command);
  for (let at = 0; at < recentServiceSizeMin; at++) apply(register(`n${1000 + at}`, {}));
  const read = () =>
    catalog.evaluate<"checkedInstances">({ kind: "checkedInstances", service: "web", passingOnly: false }).answer;
  return { apply, read };
}

function checked(output: string): Command {
  const check = { checkId: "c", name: "c", status: "passing", notes: "", output, serviceId: "", type: "", definition: {} };
  return { ...register("n1000"), checks: [check] } as Command;
}

describe("the instances of a large service", () => {
  it("are not frozen by a single read, so nobody keeps their JSON", () => {
    assert.ok(!largeService().read().some(Object.isFrozen));
  });

  it("stay the same frozen objects, except for one whose service, node or checks have changed", () => {
    const { apply, read } = largeService();
    const removal: Command = { kind: "deregister", node: "n1000", serviceId: "", checkId: "c", now: 0 };
    for (const change of [
      register("n1000", { port: 81 }),
      checked("a"),
      checked("b"),
      removal,
      register("n1000", undefined, "10.0.0.2"),
    ]) {
      const before = read();
      apply(change);
      const after = read();
      assert.notDeepEqual(after[0], before[0]);
      assert.ok(after.slice(1).every((instance, at) => instance === before[at + 1] && Object.isFrozen(instance)));
    }
  });

  it("are forgotten when others need the room, the least recently read service first", () => {
    const recent = new RecentInstances();
    const instance = largeService().read()[0] as CheckedInstance;
    const read = (service: string) => recent.of(service, recentInstancesMax / 2)({ ...instance });
    const [a, b] = [read("a"), read("b"), read("a"), read("c")];
    assert.equal(read("a"), a);
    assert.notEqual(read("b"), b);
  });
});
