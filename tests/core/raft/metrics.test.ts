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
    assert.deepEqual(times, [2]);
  });
});
