/** Runs the contracts inside a Durable Object, and answers with their outcomes. */
import type { ObjectState } from "../../../adapters/edge/platform.ts";
import { SqlAgenda } from "../../../adapters/edge/sql-agenda.ts";
import { sqlCells } from "../../../adapters/edge/sql-cells.ts";
import { agendaContract } from "../../contract/agenda.ts";
import { assert, it } from "../../support/harness.ts";
import { runWebContracts } from "../web/contracts.ts";

export class Contracts {
  readonly #state: ObjectState;

  constructor(state: ObjectState) {
    this.#state = state;
  }

  async fetch(): Promise<Response> {
    const { storage } = this.#state;
    agendaContract("workerd", () => new SqlAgenda(storage));
    it("a start drops the alarms that have no owner", async () => {
      const agenda = new SqlAgenda(storage);
      for (const name of ["owned", "orphan"]) agenda.set(name, {});
      await agenda.droppingUnclaimed(async () => agenda.get("owned"));
      assert.deepEqual([agenda.get("owned"), agenda.get("orphan")], [{}, undefined]);
    });
    return Response.json(await runWebContracts("workerd", async () => sqlCells(storage)));
  }

  /** Only a class with this method may set alarms. */
  alarm(): void {}
}

export default {
  fetch: (request: Request, env: { CONTRACTS: { getByName(name: string): { fetch: typeof fetch } } }) =>
    env.CONTRACTS.getByName("main").fetch(request),
};
