import { checkDefinition } from "../../../core/config/definitions/defaults.ts";
import { parseCheck, parseService } from "../../../core/config/definitions-from-code.ts";
import type { ServiceDefinitionInput } from "../../../core/config/input-keys.ts";
import { assert, describe, it } from "../../support/harness.ts";

const http = "http://127.0.0.1/health";

describe("parseService and parseCheck", () => {
  it("parseService accepts snake_case, camelCase and PascalCase keys alike", () => {
    const forms: readonly object[] = [
      { name: "web", check: { http, interval: "1.5s", failures_before_critical: 2 } },
      { name: "web", checks: [{ http: new URL(http), interval: 1500, failuresBeforeCritical: 2, notes: undefined }] },
      { Name: "web", Check: { HTTP: http, Interval: "1500ms", FailuresBeforeCritical: 2 } },
    ];
    for (const form of forms)
      assert.deepEqual(parseService(form).checks, [checkDefinition({ http, interval: 1500, failuresBeforeCritical: 2 })]);
  });

  it("parseService leaves the spelling of meta keys unchanged", () => {
    const meta = { a_b: "1", aB: "2" };
    assert.deepEqual(parseService({ name: "web", meta }).meta, meta);
  });

  it("parseService copies its input, so that a later mutation has no effect", () => {
    const tags = ["v1"];
    const service = parseService({ name: "web", tags });
    tags.push("v2");
    assert.deepEqual(service.tags, ["v1"]);
  });

  const refused: readonly (readonly [string, unknown, RegExp])[] = [
    ["a definition that is not an object", "web", /must be an object/],
    ["a misspelt key", { prot: 80 }, /unknown key "prot". The nearest is "port"/],
    ["a misspelt nested key", { connect: { sidecar_service: { check: { intervall: 1 } } } }, /check\.intervall"/],
    ["two spellings of a key", { enable_tag_override: true, enableTagOverride: false }, /"enableTagOverride"/],
    ["a key without effect", { partition: "east" }, /"partition" has no effect/],
    ["an unknown kind", { kind: "proxy" }, /unknown kind "proxy"/],
    ["a wrong type", { name: 80 }, /'name' expected type 'string'/],
    ["a duration without a unit", { check: { ttl: "10" } }, /ttl: invalid duration/],
    ["NaN", { port: Number.NaN }, /port must be an integer/],
    ["a function", { check: () => true }, /"check" must be plain JSON data, not this Function/],
    ["a Map", { meta: new Map([["a", "b"]]) }, /"meta" must be plain JSON data, not this Map/],
  ];
  for (const [flaw, given, message] of refused) {
    it(`parseService rejects ${flaw}`, () => {
      assert.throws(() => parseService(given as ServiceDefinitionInput), { code: "bad-request", message });
    });
  }

  it("parseCheck accepts snake_case keys and duration strings, and rejects an unknown key", () => {
    assert.deepEqual(
      parseCheck({ name: "a", service_id: "web", ttl: "1m" }),
      checkDefinition({ name: "a", serviceId: "web", ttl: 60_000 }),
    );
    assert.throws(() => parseCheck({ service: "web" } as object), /register the check: unknown key "service"/);
  });
});
