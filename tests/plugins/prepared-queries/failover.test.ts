/** The calls that a prepared query makes to other datacenters. */

import type { ReadOptions } from "../../../core/interfaces/api/store.ts";
import { noMetrics } from "../../../core/ports/telemetry.ts";
import { preparedQueryFromJson } from "../../../core/state/catalog/model/prepared-query-fields.ts";
import { ServerExecutor, type ServerExecutorOptions } from "../../../plugins/prepared-queries/executor.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { constantRandom } from "../../support/virtual-clock.ts";

/** Only "full" has an instance, and "down" fails. Records each call's datacenter and token. */
async function failOver(Failover: object, { captured = "", token = "" } = {}) {
  const query = preparedQueryFromJson({ Token: captured, Service: { Service: "web", Failover } });
  const calls: string[] = [];
  async function callForList(call: object, { datacenter, token }: ReadOptions) {
    calls.push(`${datacenter} ${token}`.trim());
    assert.doesNotMatch(JSON.stringify(call), /secret/);
    if (datacenter === "down") throw new Error("unreachable");
    return { result: { datacenter, instances: datacenter === "full" ? [{}] : [] } };
  }
  const store = { read: async () => ({ result: query }), readShared: async () => ({ rendered: { ranked: [] } }) };
  const queries = new ServerExecutor({
    config: { datacenter: "own" },
    rpc: { store, acl: { resolveNow: (secret: string) => ({ grants: { token: { isLocal: secret.startsWith("local") } } }) } },
    server: { store, datacenters: { byDistance: () => ["own", "near", "down", "full", "far"], store: () => ({ callForList }) } },
    clock: { monotonic: () => 0 },
    random: constantRandom(0),
    logger: { log: () => {} },
    metrics: noMetrics,
  } as unknown as ServerExecutorOptions);
  const { result } = await queries.execute({ idOrName: "q" }, { consistency: "default", token });
  assert.equal(result.failovers, calls.length);
  return `${calls.join(", ")} => ${result.datacenter}`;
}

describe("prepared query failover", () => {
  it("prepared query failover tries the nearest, then the listed datacenters until one has instances", async () => {
    assert.equal(await failOver({ NearestN: 9 }), "near, down, full => full");
    assert.equal(
      await failOver({ NearestN: 1, Datacenters: ["unknown", "far", "near", "own", "down"] }),
      "near, far, down => far",
    );
    assert.equal(await failOver({ Targets: [{ Datacenter: "far" }, { Datacenter: "near" }] }), "far, near => near");
  });

  it("prepared query failover forwards a global token but not a local one", async () => {
    const rows = [
      [{ token: "secret" }, "near secret"],
      [{ token: "other", captured: "secret" }, "near secret"],
      [{ token: "local secret" }, "near"],
      [{ token: "other", captured: "local secret" }, "near"],
    ] as const;
    for (const [tokens, call] of rows) assert.equal(await failOver({ NearestN: 1 }, tokens), `${call} => near`);
  });
});
