import { MeasuredResolver } from "../../../../core/agent/acl/measured-resolver.ts";
import type { Resolver } from "../../../../core/agent/acl/resolver.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import { assert, it } from "../../../support/harness.ts";

it("acl.ResolveToken times known and rejected tokens, but no synchronous lookup without a result", async () => {
  const times: [string, number][] = [];
  let now = 0;
  const inner = {
    resolveNow(secret: string) {
      now += 1;
      return secret === "known" ? {} : undefined;
    },
    async resolve() {
      now += 5;
      throw new Error("ACL not found");
    },
  } as unknown as Resolver;
  const metrics = { ...noMetrics, sample: (name: string) => ({ observe: (time: number) => void times.push([name, time]) }) };
  const resolver = new MeasuredResolver(inner, { clock: { monotonic: () => now }, metrics });

  resolver.resolveNow("known");
  resolver.resolveNow("other");
  await assert.rejects(resolver.resolve("other"), /ACL not found/);
  assert.deepEqual(times, [
    ["acl.ResolveToken", 1],
    ["acl.ResolveToken", 5],
  ]);
});
