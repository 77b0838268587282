import { createMetrics } from "../../../adapters/shared/telemetry/metrics.ts";
import { noMetrics } from "../../../core/ports/telemetry.ts";
import { RaftMetrics } from "../../../core/raft/metrics.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("Raft's metrics", () => {
  it("the metric raft.replication.appendEntries.rpc leaves out the idle time after a commit", () => {
    const times: number[] = [];
    const metrics = new RaftMetrics({ ...noMetrics, sample: () => ({ observe: (time) => void times.push(time) }) });
    const append = { kind: "append", from: "a", to: "b", term: 1, previousIndex: 1, previousTerm: 1, commit: 1 } as const;
    const reply = {
      kind: "appendReply",
      from: "b",
      to: "a",
      term: 1,
      accepted: true,
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    } as const;
    metrics.onSent({ ...append, entries: [], isCommitOnly: true }, 0);
    metrics.onSent({ ...append, entries: [{ index: 2, term: 1, type: 0, data: new Uint8Array(1) }] }, 5000);
    metrics.onReceived(reply, 5002, 0);
    // It is reported with a label, and with the ID in its name.
    assert.deepEqual(times, [2, 2]);
  });

  const measuring = () => {
    const all = createMetrics({ wall: () => 0, monotonic: () => 0 });
    const sumOf = (name: string) => {
      const { counters, samples } = all.snapshot();
      return [...counters, ...samples].find((metric) => metric.name === `consul.raft.${name}`)?.sum;
    };
    return { metrics: new RaftMetrics(all), sumOf };
  };
  const entry = { index: 1, term: 1, type: 0, data: new Uint8Array(10) } as const;

  it("Raft's metrics time the pre-vote and the election separately", () => {
    const { metrics, sumOf } = measuring();
    metrics.onRole("preCandidate", undefined, 100);
    metrics.onRole("candidate", undefined, 103);
    metrics.onRole("leader", "a", 110);
    assert.deepEqual(["candidate.preElectSelf", "candidate.electSelf"].map(sumOf), [3, 7]);
  });

  it("the metrics raft.wal count batches, entries, their bytes, and writes of the term", () => {
    const { metrics, sumOf } = measuring();
    metrics.onWritten({ entries: [entry, entry] }, 1, "leader");
    metrics.onWritten({ entries: [], hardState: { term: 2 } as never }, 1, "follower");
    const names = ["wal.log_appends", "wal.log_entries_written", "wal.log_entry_bytes_written", "wal.stable_sets"];
    assert.deepEqual(names.map(sumOf), [1, 2, 20, 1]);
  });

  it("the metric raft.thread.fsm.saturation is the share of the time that was spent on applying entries", () => {
    const { metrics, sumOf } = measuring();
    metrics.onApplied([entry], 0, 100, "leader");
    metrics.onApplied([entry], 850, 1000, "leader");
    assert.equal(sumOf("thread.fsm.saturation"), 0.25);
  });
});
