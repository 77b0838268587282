/** Recorded answers of Consul and live answers of our agent fit the OpenAPI document. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../../../support/embedded.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { Contract, type Reply, readTour, servedDocument, tourConfig, tourFlaws } from "../../../support/openapi.ts";
import { root } from "../../../support/system.ts";
import { readExchanges } from "../../http/recorded.ts";

const contract = new Contract(await servedDocument());
const folder = join(root, "tests/cases/http");

const indexHeaders = ["X-Consul-Index=1", "X-Consul-Knownleader=true", "X-Consul-Lastcontact=0"];
const headerWords: Readonly<Record<string, readonly string[]>> = {
  json: ["Content-Type=application/json"],
  text: ["Content-Type=text/plain"],
  index: indexHeaders,
  noindex: indexHeaders,
  "leader-known": indexHeaders.slice(1),
  ...Object.fromEntries(["leader", "stale", "consistent"].map((mode) => [mode, [`X-Consul-Effective-Consistency=${mode}`]])),
};

/** Reads the notation of tests/plugins/http/recorded.ts. */
function recordedResponse(expected: string): Reply {
  const [head = "", body = ""] = expected.split("\n");
  const [status, ...words] = head.slice(2).split(" ");
  const headers = words.flatMap((word) => headerWords[word] ?? [word]).map((header) => header.split("="));
  return {
    status: Number(status),
    headers: new Map(headers.map(([name = "", value = ""]) => [name.toLowerCase(), value])),
    body: body
      .slice(3)
      .replace(/\\([\\nr])/g, (_, letter) => (letter === "\\" ? letter : "\n"))
      .replace(/(Index": ?)#/g, (_, name) => `${name}1`),
  };
}

describe("the OpenAPI document", () => {
  for (const name of readdirSync(folder).sort())
    it(`the OpenAPI document matches the recorded responses in ${name}`, () => {
      const exchanges = readExchanges(readFileSync(join(folder, name), "utf8"));
      const flaws = exchanges.flatMap(({ line, method, target, expected }) => {
        const key = contract.find(method, target);
        const response = recordedResponse(expected);
        // The router answers these before any operation.
        if (response.status === 301 || response.status === 405 || method === "OPTIONS") return [];
        if (key === undefined)
          return response.headers.get("content-type") === "application/json" ? [`${line}: no operation`] : [];
        return contract.responseFlaws(key, response).map((flaw) => `${line} ${method} ${target}: ${flaw}`);
      });
      assert.ok(exchanges.length > 0);
      assert.deepEqual(flaws, []);
    });

  it("the OpenAPI document matches a live agent's requests and responses for every operation", async (test) => {
    const agent = await createAgent({ config: { ...tourConfig, node_name: "n1", performance: { leave_drain_time: "1ms" } } });
    test.after(() => agent.stop());
    const steps = readTour();
    const visited = new Set(steps.map(({ method, target }) => contract.find(method, target)));
    assert.deepEqual(
      [...contract.operations.keys()].filter((key) => !visited.has(key)),
      [],
    );
    assert.deepEqual(await tourFlaws(contract, agent.fetch, steps, "n1"), []);
  });

  it("the OpenAPI response validator rejects a wrong type, field, status or header", () => {
    const good = { Key: "a", Value: null, Flags: 0, LockIndex: 0, CreateIndex: 1, ModifyIndex: 1 };
    const fits = (item: object, status = 200, header = "x-consul-index"): boolean => {
      const headers = new Map([
        ["content-type", "application/json"],
        [header, "1"],
      ]);
      return contract.responseFlaws("GET /v1/kv/{key}", { status, headers, body: JSON.stringify([item]) }).length === 0;
    };
    assert.ok(fits(good));
    for (const wrong of [{ Flags: "0" }, { Other: 1 }, { Key: undefined }]) assert.ok(!fits({ ...good, ...wrong }));
    assert.ok(!fits(good, 201) && !fits(good, 200, "x-consul-other"));
  });
});
