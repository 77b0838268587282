/**
 * Tests the simulator's simple model of the catalog in situations that random histories rarely
 * reach.
 */
import { NaiveStore } from "../../adapters/sim/checkers/naive-store.ts";
import { Catalog } from "../../core/catalog/catalog.ts";
import type { Command } from "../../core/catalog/model/commands.ts";
import { emptyBytes } from "../../core/types/bytes.ts";
import { describe, it } from "../support/harness.ts";
import { registration } from "../support/registration.ts";

describe("the naive model", () => {
  it("agrees that a leader whose clock is more than a minute behind holds no key back", () => {
    const [catalog, naive] = [new Catalog(), new NaiveStore()];
    let index = 0;
    const answers = (command: Command, answer: string): void => {
      catalog.apply(++index, command);
      naive.check(index, command, answer, catalog);
    };
    const created = (id: string, now: number): Command => ({
      kind: "sessionCreate",
      session: {
        id,
        name: "",
        node: "n1",
        lockDelay: 15_000,
        behavior: "release",
        ttl: "",
        nodeChecks: [],
        serviceChecks: undefined,
        checks: undefined,
      },
      now,
    });
    const acquire = (session: string, now: number): Command => ({
      kind: "kv",
      op: { op: "acquire", key: "k", value: emptyBytes, flags: 0, session },
      now,
    });
    const [one, two] = ["5e551011-0000-0000-0000-000000000001", "5e551011-0000-0000-0000-000000000002"];
    catalog.apply(++index, registration("n1"));
    answers(created(one, 100_000), `session ${one}`);
    answers(acquire(one, 100_000), "took");
    answers({ kind: "sessionDestroy", id: one, now: 100_000 }, "done");
    answers(created(two, 100_000), `session ${two}`);
    answers(acquire(two, 100_000), "took not");
    answers(acquire(two, 54_999), "took");
  });
});
