/** Servers with replicas under each fault. `REPLICA_SEEDS=100` tries more seeds. */
import { assert, describe, it } from "../support/harness.ts";
import { faults, huntReplicas } from "./replica-faults.ts";

const seeds = Number(process.env["REPLICA_SEEDS"] ?? 1);

describe("reads at all threads of three servers are linearizable, and their catalogs equal", () => {
  for (const fault of Object.keys(faults) as (keyof typeof faults)[])
    it(`when ${fault}`, async () => assert.deepEqual(await huntReplicas(fault, seeds), undefined));
});
