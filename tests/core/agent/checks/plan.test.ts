import { truncateOutput } from "../../../../core/agent/checks/output.ts";
import { planCheck } from "../../../../core/agent/checks/plan.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import { validateCheckType } from "../../../../core/config/definitions/validate.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { anyCharacter, fc } from "../../../support/property.ts";
import { noCheck } from "./script.ts";

describe("a check's definition", () => {
  it("planCheck prefers TTL, then HTTP, TCP, gRPC, UDP, H2PING, OS service, Docker, script, alias", () => {
    const triggers: readonly [kind: string, trigger: Partial<CheckDefinition>][] = [
      ["ttl", { ttl: 1 }],
      ["http", { http: "http://x" }],
      ["tcp", { tcp: "x:1" }],
      ["grpc", { grpc: "x:1" }],
      ["udp", { udp: "x:1" }],
      ["h2ping", { h2ping: "x:1" }],
      ["os_service", { osService: "x" }],
      ["docker", { dockerContainerId: "d" }],
      ["script", { args: ["x"] }],
      ["alias", { aliasService: "s" }],
    ];
    for (const [at, [kind]] of triggers.entries()) {
      const rest = triggers.slice(at).map(([, trigger]) => trigger);
      assert.equal(planCheck(Object.assign({ ...noCheck, id: "c", interval: 5000 }, ...rest))?.kind, kind);
    }
  });

  it("check validation rejects inconsistent definitions with Consul's error messages", () => {
    assert.equal(validateCheckType({ ...noCheck, http: "http://x" }), "Interval must be > 0 for Script, HTTP, or TCP checks");
    assert.equal(validateCheckType({ ...noCheck, ttl: 1, interval: 1 }), "Interval and TTL cannot both be specified");
    assert.equal(validateCheckType(noCheck), "TTL must be > 0 for TTL checks");
    assert.equal(
      validateCheckType({ ...noCheck, aliasService: "x", http: "http://x", interval: 1 }),
      "Interval cannot be set for Alias checks",
    );
    assert.equal(validateCheckType({ ...noCheck, aliasService: "x", ttl: 1 }), "TTL must be not be set for Alias checks");
    assert.equal(validateCheckType({ ...noCheck, ttl: 1, outputMaxSize: -1 }), "MaxOutputMaxSize must be positive");
    assert.equal(
      validateCheckType({ ...noCheck, ttl: 1, failuresBeforeWarning: 2, failuresBeforeCritical: 1 }),
      "FailuresBeforeWarning can't be higher than FailuresBeforeCritical",
    );
    assert.equal(validateCheckType({ ...noCheck, ttl: 1 }), undefined);
  });

  it("planCheck raises deregister_critical_service_after to 1m and ignores it for node checks", () => {
    const dead = { ...noCheck, ttl: 1, deregisterCriticalServiceAfter: 1000 };
    assert.equal(planCheck(dead)?.reapAfter, Number.POSITIVE_INFINITY);
    assert.equal(planCheck({ ...dead, serviceId: "s" })?.reapAfter, 60_000);
    assert.equal(planCheck({ ...dead, serviceId: "s", deregisterCriticalServiceAfter: 61_000 })?.reapAfter, 61_000);
  });
});

describe("the output of a TTL update", () => {
  it("TTL check output is unchanged within the limit and ends with the captured byte count above it", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter, maxLength: 60 }), fc.integer({ min: 1, max: 80 }), (output, max) => {
        const kept = truncateOutput(output, max);
        const total = utf8(output).length;
        if (total <= max) assert.equal(kept, output);
        else assert.ok(kept.endsWith(` ... (captured ${max} of ${total} bytes)`));
      }),
    );
  });
});
