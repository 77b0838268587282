import { createMetrics } from "../../../adapters/ports/portable/telemetry/metrics.ts";
import { createCaExpiryEmitter } from "../../../plugins/connect/ca/expiry.ts";
import { assert, it } from "../../support/harness.ts";
import { settle } from "../../support/virtual-clock.ts";

it("only the leader reports the seconds until the mesh's root and signing certificates expire", async () => {
  const clock = { wall: () => 10_000, monotonic: () => 0 };
  const metrics = createMetrics(clock);
  const certificates = { describe: async () => ({ notAfter: 30_000 }) };
  const ca = { root: { notAfter: 70_000 }, intermediate: "" };
  let isLeader = true;
  const emit = createCaExpiryEmitter(
    { clock, metrics, certificates } as never,
    { catalog: { ca }, raft: { isLeader: () => isLeader } } as never,
    "dc1",
  );
  const reported = async () => {
    emit();
    await settle();
    emit();
    return metrics.snapshot().gauges.map(({ name, value }) => `${name} ${value}`);
  };

  assert.deepEqual(await reported(), ["consul.mesh.active-root-ca.expiry 60", "consul.mesh.active-signing-ca.expiry 60"]);
  ca.intermediate = "a certificate";
  assert.deepEqual(await reported(), ["consul.mesh.active-root-ca.expiry 60", "consul.mesh.active-signing-ca.expiry 20"]);
  isLeader = false;
  assert.deepEqual(await reported(), []);
});
