import type { Alarms } from "../../core/ports/alarms.ts";
import { assert, describe, it } from "../support/harness.ts";

/** Each call of `open` gives the alarms as a new run of the agent finds them. */
export function alarmsContract(name: string, open: () => Alarms): void {
  describe(`alarms of ${name}`, () => {
    it("Alarms.get returns the last item set for a name after a restart", () => {
      for (const item of [{ due: 4e12 + 0.5, note: { output: "ä\u0000" } }, { note: 1 }]) {
        open().set<unknown>("a", item);
        assert.deepEqual(open().get("a"), item);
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
