import { createServerGaugeEmitter, type GaugesOptions } from "../../../../core/agent/server/gauges.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("the gauges of a server", () => {
  it("createServerGaugeEmitter samples raft.leader.lastContact for each other voter", () => {
    const samples: unknown[] = [];
    const servers = ["leader", "voter", "learner"].map((id) => ({ id, voter: id !== "learner" }));
    const tell = createServerGaugeEmitter({
      clock: { monotonic: () => 30_000 },
      metrics: {
        gauge: () => ({ set() {} }),
        sample: (name: string) => ({ observe: (value: number) => samples.push([name, value]) }),
      },
      nodeId: "leader",
      raft: {
        isLeader: () => true,
        servers: () => servers,
        progressOf: () => ({ lastContact: 29_960 }),
        status: () => undefined,
      },
      sessions: {},
      queryCache: { counts: {} },
      config: {},
      catalog: { sizes: {}, past: {}, countServiceNames: () => 0 },
      members: { members: () => [] },
    } as unknown as GaugesOptions);
    tell();
    assert.deepEqual(samples, [["raft.leader.lastContact", 40]]);
  });
});
