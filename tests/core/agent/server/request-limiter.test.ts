import { RequestLimiter } from "../../../../core/agent/server/request-limiter.ts";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import type { Logger } from "../../../../core/ports/mod.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

type Limits = AgentConfig["limits"]["requestLimits"];

const elsewhere = "rate limit exceeded, try again later or against a different server";
const later = "rate limit exceeded for operation that can only be performed by the leader, try again later";
const unlimited = Number.POSITIVE_INFINITY;

function setUp(given: Partial<Limits>, isLeader = false) {
  const clock = new VirtualClock();
  const limits = { mode: "enforcing" as Limits["mode"], readRate: unlimited, writeRate: unlimited, ...given };
  const logged: string[] = [];
  const counted: string[] = [];
  const limiter = new RequestLimiter({
    clock,
    logger: { log: (level, message, fields) => void logged.push(`${level} ${message} ${JSON.stringify(fields)}`) } as Logger,
    metrics: {
      ...noMetrics,
      counter: (name, labels = {}) => ({ add: () => void counted.push([name, ...Object.values(labels)].join(" ")) }),
    },
    limits: () => limits,
    isLeader: () => isLeader,
  });
  const call = (method: string): string => {
    try {
      limiter.admitMethod(method, "10.0.0.1");
      return "ok";
    } catch (error) {
      return messageOf(error);
    }
  };
  const accepted = (method: string): number =>
    Array.from({ length: 100 }, () => call(method)).filter((one) => one === "ok").length;
  return { clock, limits, limiter, logged, counted, call, accepted };
}

describe("RequestLimiter", () => {
  it("RequestLimiter neither refuses, logs nor counts anything while it is disabled", () => {
    const { limiter, logged, counted, call } = setUp({ mode: "disabled", readRate: 0, writeRate: 0 });
    limiter.admitQuery("kvGet");
    limiter.admitCommand("kv");
    assert.deepEqual([call("KVS.Get"), logged, counted, limiter.limitsReads], ["ok", [], [], false]);
  });

  it("RequestLimiter logs and counts an excess request in permissive mode, and lets it pass", () => {
    const { logged, counted, call } = setUp({ mode: "permissive", readRate: 0 });
    assert.equal(call("KVS.Get"), "ok");
    assert.deepEqual(counted, ["rpc.rate_limit.exceeded global/read KVS.Get permissive"]);
    assert.deepEqual(logged, [
      'warn RPC exceeded allowed rate limit. To allow more, raise limits.request_limits.read_rate {"rpc":"KVS.Get","source_addr":"10.0.0.1","limit_type":"global/read","limit_enforced":false,"rate":0}',
    ]);
  });

  it("RequestLimiter allows a burst of ten seconds and then the rate, separately for reads and writes", async () => {
    const { clock, accepted } = setUp({ readRate: 3, writeRate: 0.5 });
    assert.deepEqual([accepted("KVS.Get"), accepted("KVS.Apply")], [30, 5]);
    await clock.advance(2000);
    assert.deepEqual([accepted("KVS.Get"), accepted("KVS.Apply")], [6, 1]);
  });

  it("RequestLimiter limits session renewals separately, so that a surge of writes ends no session", () => {
    const { accepted } = setUp({ writeRate: 1 });
    assert.deepEqual([accepted("KVS.Apply"), accepted("Session.Renew"), accepted("Txn.Apply")], [10, 10, 0]);
  });

  it("RequestLimiter tells callers to try another server, except for a write at the leader", () => {
    const errors = [false, true].flatMap((isLeader) =>
      ["KVS.Get", "KVS.Apply"].map(setUp({ readRate: 0, writeRate: 0 }, isLeader).call),
    );
    assert.deepEqual(errors, [elsewhere, elsewhere, elsewhere, later]);
  });

  it("RequestLimiter classifies methods as Consul does, and counts an unknown one as a read", () => {
    const reads = setUp({ readRate: 0 });
    const writes = setUp({ writeRate: 0 });
    const typeOf = (method: string): string => {
      if (reads.call(method) !== "ok") return "read";
      return writes.call(method) === "ok" ? "exempt" : "write";
    };
    const methods = {
      exempt: [
        "Status.Ping",
        "Status.RaftStats",
        "Operator.ServerHealth",
        "Operator.RaftRemovePeerByID",
        "SnapshotSchedule.Refresh",
      ],
      write: ["Session.Renew", "Coordinate.Update", "ACL.Login", "ConnectCA.Sign", "Txn.Apply", "Invite.Redeem"],
      read: ["Txn.Read", "ACL.TokenRead", "Health.Subscribe", "Operator.Usage", "SnapshotSchedule.Status", "Plugin.Method"],
    };
    for (const [type, names] of Object.entries(methods)) for (const name of names) assert.equal(typeOf(name), type, name);
  });

  it("RequestLimiter never limits the commands of autopilot, barriers and restores", () => {
    const { limiter, counted } = setUp({ readRate: 0, writeRate: 0 });
    for (const kind of ["autopilot", "barrier", "restoreBegin", "restoreChunk", "restoreEnd", "restoreDiscard"] as const)
      limiter.admitCommand(kind);
    assert.deepEqual(counted, []);
  });

  it("RequestLimiter names the RPC method of a query or command in its metric", () => {
    const { limiter, counted } = setUp({ readRate: 0, writeRate: 0 });
    assert.throws(() => limiter.admitQuery("checkedInstances"), { code: "rate-limited" });
    assert.throws(() => limiter.admitCommand("register"), { code: "rate-limited" });
    assert.deepEqual(counted, [
      "rpc.rate_limit.exceeded global/read Health.ServiceNodes enforcing",
      "rpc.rate_limit.exceeded global/write Catalog.Register enforcing",
    ]);
  });

  it("RequestLimiter logs each limit once a minute, and counts the lines that it leaves out", async () => {
    const { clock, logged, counted, accepted } = setUp({ readRate: 0, writeRate: 0 });
    accepted("KVS.Get");
    accepted("KVS.Apply");
    assert.equal(logged.length, 2);
    assert.equal(counted.filter((name) => name === "rpc.rate_limit.log_dropped").length, 198);
    await clock.advance(60_000);
    accepted("KVS.Get");
    assert.equal(logged.length, 3);
  });

  it("RequestLimiter starts with a full bucket when a reload changes the rate", () => {
    const { limits, accepted } = setUp({ readRate: 1 });
    assert.equal(accepted("KVS.Get"), 10);
    limits.readRate = 2;
    assert.equal(accepted("KVS.Get"), 20);
    limits.readRate = unlimited;
    assert.equal(accepted("KVS.Get"), 100);
  });
});
