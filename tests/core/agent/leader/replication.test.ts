/** The rounds in which the leader of a secondary datacenter copies the primary's records. */
import {
  type PrimaryReadOptions,
  SecondaryReplicator,
  waitForPrimaryChange,
  writeReplicatedRecords,
} from "../../../../core/agent/leader/replication.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import type { Command, CommandResult } from "../../../../core/state/catalog/model/commands.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { RaisedWarnings } from "../../../support/raised-warnings.ts";
import { recordedLog } from "../../../support/recorded-telemetry.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

function secondary({ datacenter = "dc2", isEnabled = true, token = "secret", error = "" } = {}) {
  const clock = new VirtualClock();
  const warnings = new RaisedWarnings();
  const { logger, lines } = recordedLog("info", "warn");
  const state = { token, error };
  const rounds: { readonly at: number; readonly options: PrimaryReadOptions }[] = [];
  const queries: { readonly query: string; readonly respond: () => void; readonly fail: (error: Error) => void }[] = [];
  const config = { datacenter, acl: { isEnabled, primaryDatacenter: "dc1" } as AclConfig };
  const tokens = { get: (name: string) => (name === "replication" ? state.token : "other") };
  const replicator = new SecondaryReplicator<"a" | "b">({ clock, config, tokens, logger, warnings }, "Row", (options) => ({
    tables: ["a", "b"],
    async update() {
      rounds.push({ at: clock.monotonic(), options });
      if (state.error !== "") throw new Error(state.error);
      return { a: rounds.length, b: 100 };
    },
    changeOf: (table, index) => new Promise<void>((respond, fail) => queries.push({ query: `${table}>${index}`, respond, fail })),
  }));
  replicator.start();

  async function roundsAfter(time: number): Promise<number[]> {
    await settle();
    await clock.advance(time);
    return rounds.map(({ at }) => at);
  }
  return { clock, warnings, lines, state, rounds, queries, replicator, roundsAfter };
}

describe("SecondaryReplicator", () => {
  it("replication reads at the primary datacenter with the replication token, and never stale", async () => {
    const { clock, rounds, replicator, roundsAfter } = secondary();
    await roundsAfter(0);
    const { cancel, ...options } = rounds[0]!.options;
    assert.deepEqual(options, { token: "secret", datacenter: "dc1", consistency: "default" });
    const progress = { indexes: { a: 1, b: 100 }, lastSuccess: clock.wall(), lastError: undefined, lastErrorMessage: "" };
    assert.deepEqual(replicator.status(), { ...progress, isRunning: true });
    replicator.stop();
    assert.deepEqual([cancel.aborted, replicator.status().isRunning], [true, false]);
  });

  it("the primary datacenter replicates nothing", async () => {
    const { replicator, roundsAfter } = secondary({ datacenter: "dc1" });
    assert.deepEqual([await roundsAfter(1000), replicator.status().isRunning], [[], false]);
  });

  it("a change starts a round at most every 500 ms, and the queries of other tables stay open", async () => {
    const { queries, lines, roundsAfter } = secondary();
    await roundsAfter(100);
    queries[0]?.respond();
    assert.deepEqual(await roundsAfter(5000), [0, 500]);
    assert.deepEqual([queries.map(({ query }) => query), lines], [["a>1", "b>100", "a>2"], []]);
  });

  it("failed rounds back off to 8s, raise a warning, and log each new error once", async () => {
    const { clock, state, warnings, lines, queries, replicator, roundsAfter } = secondary({ error: "no path" });
    assert.deepEqual(await roundsAfter(23_500), [0, 500, 1500, 3500, 7500, 15_500, 23_500]);
    assert.deepEqual(
      [warnings.names, lines.length, replicator.status().lastError],
      [["replication-failing Row"], 1, clock.wall()],
    );
    state.error = "denied";
    await roundsAfter(8000);
    state.error = "";
    await roundsAfter(8000);
    assert.deepEqual([warnings.names, lines.slice(2)], [[], ["info Row replication has caught up"]]);

    // A success resets the backoff, and the same error is logged again.
    queries[0]?.fail(new Error("denied"));
    assert.deepEqual([(await roundsAfter(500)).at(-1), lines.length], [40_000, 5]);
  });

  it("with ACLs, replication sends no request without its token, and notices a new token within a second", async () => {
    const { state, warnings, roundsAfter } = secondary({ token: "" });
    assert.deepEqual(await roundsAfter(20_000), []);
    assert.match(warnings.causes, /no replication token/);
    state.token = "secret";
    assert.deepEqual(await roundsAfter(1000), [20_500]);
  });

  it("without ACLs, replication needs no token", async () => {
    assert.deepEqual(await secondary({ token: "", isEnabled: false }).roundsAfter(0), [0]);
  });

  it("a restart of replication ends the earlier run, whose cancelled query is no failure", async () => {
    const { queries, warnings, replicator, roundsAfter } = secondary();
    await roundsAfter(100);
    replicator.start();
    queries[0]?.fail(new Error("cancelled"));
    assert.deepEqual([await roundsAfter(5000), warnings.names], [[0, 100], []]);
  });

  it("stopped replication leaves no warning and no timer", async () => {
    const { clock, warnings, replicator, roundsAfter } = secondary({ error: "no path" });
    await roundsAfter(0);
    replicator.stop();
    assert.deepEqual([await roundsAfter(0), warnings.names, clock.pending], [[0], [], 0]);
  });

  it("a wait for a change of the primary blocks for a minute at most, and has a key for each query", async () => {
    const options = { token: "t", datacenter: "dc1", consistency: "default", cancel: new CancelSource() } as const;
    const keys = new Set<string>();
    for (const query of [{ kind: "aclRoles" }, { kind: "aclPolicies" }] as const) {
      const readShared = async (request: { key: string; query: object; options: object; render(): object }, blocking: object) => {
        keys.add(request.key);
        assert.deepEqual([request.query, request.options, request.render()], [query, options, {}]);
        assert.deepEqual(blocking, { minIndex: 7, wait: 60_000, cancel: options.cancel });
      };
      await waitForPrimaryChange({ readShared } as never, query, 7, options);
    }
    assert.equal(keys.size, 2);
  });
});

describe("writeReplicatedRecords", () => {
  const numbers = (length: number) => Array.from({ length }, (_, index) => index);

  function writeAll(length: number, outcome: (index: number, cancel: CancelSource) => CommandResult | undefined) {
    const cancel = new CancelSource();
    const written: number[] = [];
    async function write(command: Command): Promise<CommandResult> {
      const { index } = command as { index: number };
      written.push(index);
      return outcome(index, cancel) ?? ({ kind: "done" } as CommandResult);
    }
    const commandOf = (index: number): Command => ({ kind: "tombstonesReap", index });
    return {
      written,
      result: writeReplicatedRecords({ raft: { write }, clock: new VirtualClock() }, numbers(length), commandOf, cancel),
    };
  }

  for (const failure of ["rejected", "malformed"])
    it(`replication writes all records in order and reports a ${failure} one`, async () => {
      const { written, result } = writeAll(130, (index) => {
        if (index !== 3) return undefined;
        if (failure === "malformed") throw new AgentError("bad-request", { message: "bad name" });
        return { kind: "rejected", message: "bad name" };
      });
      assert.deepEqual([await result, written], ["Failed to replicate a record: bad name", numbers(130)]);
    });

  it("replication writes no further batch of 64 records after it is cancelled", async () => {
    const { written, result } = writeAll(130, (_, cancel) => void cancel.abort());
    await assert.rejects(result, { code: "cancelled" });
    assert.equal(written.length, 64);
  });

  it("replication writes no further batch after it has lost the leadership", async () => {
    const { written, result } = writeAll(130, () => {
      throw new AgentError("no-leader", { message: "No cluster leader" });
    });
    await assert.rejects(result, { code: "no-leader" });
    assert.equal(written.length, 64);
  });
});
