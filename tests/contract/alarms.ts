import type { Alarms } from "../../core/ports/alarms.ts";
import { assert, describe, it } from "../support/harness.ts";

/** Each call of `open` gives the alarms as a new run of the agent finds them. */
export function alarmsContract(name: string, open: () => Omit<Alarms, "keepAwake">): void {
  describe(`alarms of ${name}`, () => {
    it("Alarms.get returns the last item set for a name after a restart", () => {
      for (const item of [{ due: 4e12 + 0.5, note: { output: "ä\u0000" } }, { note: 1 }]) {
        open().set<unknown>("a", item);
        assert.deepEqual(open().get("a"), item);
      }
    });

    it("a postponed alarm is due between dueMin and its deadline after a restart", () => {
      const alarms = open();
      for (let due = 100; due < 200; due += 10) {
        alarms.set("postponed", { due }, due - 25);
        const stored = open().get("postponed")!.due!;
        assert.ok(due - 25 <= stored && stored <= due);
        assert.deepEqual(alarms.get("postponed"), { due });
      }
    });

    it("an earlier deadline, a new note and a deadline without dueMin are durable at once", () => {
      for (const [item, dueMin] of [
        [{ due: 100 }, 0],
        [{ due: 300, note: 1 }, 0],
        [{ due: 300 }, undefined],
      ] as const) {
        for (const due of [100, 200]) open().set("changed", { due }, due);
        open().set<unknown>("changed", item, dueMin);
        assert.deepEqual(open().get("changed"), item);
      }
    });

    it("an alarm does not inherit the postponed deadline of a deleted one", () => {
      for (const due of [100, 200]) open().set("reused", { due }, due);
      open().delete("reused");
      open().set("reused", { due: 100 });
      assert.deepEqual(open().get("reused"), { due: 100 });
    });

    it("postponed alarms are durable even if their names take megabytes", () => {
      const alarms = open();
      const names = [..."0123456789"].map((digit) => digit.repeat(500_000));
      for (const due of [100, 200]) for (const name of names) alarms.set(name, { due }, due);
      const reopened = open();
      for (const name of names) {
        assert.deepEqual(reopened.get(name), { due: 200 });
        reopened.delete(name);
      }
    });

    it("Alarms.delete removes only the named item and is idempotent", () => {
      for (const name of ["b", "bb"]) open().set(name, {});
      open().delete("b");
      open().delete("b");
      assert.deepEqual([open().get("b"), open().get("bb")], [undefined, {}]);
    });
  });
}
