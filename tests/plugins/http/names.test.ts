/** A route gets exactly the name that was sent. tests/program/names.test.ts has the effects. */
import { escapeExactPath, escapePath, isUncleanPath } from "../../../core/go/url.ts";
import { text } from "../../../core/types/bytes.ts";
import type { Route } from "../../../plugins/http/extension.ts";
import { textReply } from "../../../plugins/http/reply.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { knownOddNames, oddName } from "../../support/names.ts";
import { fc } from "../../support/property.ts";
import { createAgentUnderTest } from "./agent-under-test.ts";
import { ask, askDirectly, headerOf } from "./support.ts";

const echo = (path: string): Route => ({ path, methods: [], handle: ({ rest }) => textReply(200, `${path} ${rest}`) });
const runs = { numRuns: 15 + knownOddNames.length, examples: knownOddNames.map((name): [string] => [name]) };

const routes = (await createAgentUnderTest()).app.paths.filter((path) => path.endsWith("/"));
assert.ok(routes.includes("/v1/kv/"));
const agent = await createAgentUnderTest("", [...routes.map(echo), { ...echo("/page/"), kind: "page" }]);

describe("the name in a path", () => {
  it("reaches every route unchanged, if it is escaped", () =>
    fc.assert(
      fc.asyncProperty(oddName, async (name) => {
        for (const route of routes) {
          const target = route + encodeURIComponent(name).replaceAll(".", "%2E");
          assert.equal(text((await askDirectly(agent, { method: "DELETE", target })).body), `${route} ${name}`);
        }
      }),
      runs,
    ));

  it("passes the class Request unchanged, as our clients escape it", () =>
    fc.assert(
      fc.asyncProperty(oddName, async (name) => {
        const response = await ask(agent, { method: "DELETE", target: escapeExactPath(`/v1/kv/${name}`) });
        assert.equal(await response.text(), `/v1/kv/ ${name}`);
      }),
      { ...runs, numRuns: 200 },
    ));

  it("is never resolved for a write", () =>
    fc.assert(
      fc.asyncProperty(oddName, fc.constantFrom("PUT", "POST", "DELETE"), async (name, method) => {
        for (const route of routes.filter((each) => isUncleanPath(each + name))) {
          const response = await askDirectly(agent, { method, target: escapePath(route + name) });
          assert.deepEqual([response.status, headerOf(response, "location")], [400, undefined]);
        }
      }),
      { numRuns: 40 },
    ));

  it("keeps its escapes when a read is redirected", async () => {
    const response = await askDirectly(agent, { target: "//v1/kv/a%2F%2Fb/%2E%2E/\\" });
    assert.equal(headerOf(response, "location"), "/v1/kv/a%2F%2Fb/%2E%2E/%5C");
  });

  it("is refused if it is not UTF-8, or if a page would get another", async () => {
    for (const target of ["/v1/agent/service/deregister/%FF", "/v1/kv/%EF%BF%BD%FF", "/page/a%2F..%2Fb"])
      assert.equal((await askDirectly(agent, { method: "PUT", target })).status, 400, target);
  });
});
