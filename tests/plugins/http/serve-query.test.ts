import type { Plugin } from "../../../core/plugin/mod.ts";
import { httpRoutes, serveQuery } from "../../../plugins/http/extension.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";

const plugin: Plugin = {
  name: "flags",
  setup(context) {
    context.extend(httpRoutes, {
      path: "/v1/flags/",
      methods: ["GET"],
      needs: "store",
      handle: (request) =>
        serveQuery(context, request, {
          query: { kind: "kvGet", key: "a" },
          toJson: (record) => record && { [request.rest]: record.flags },
          cacheKey: request.rest,
        }),
    });
  },
};

describe("serveQuery", () => {
  it("serveQuery sends null for undefined, and keeps the replies of two cache keys apart", async () => {
    await using agent = await createAgent({ listen: "none", plugins: [plugin] });
    const get = async (name: string) => (await agent.fetch(`/v1/flags/${name}`)).json();
    assert.equal(await get("x"), null);
    await agent.fetch("/v1/kv/a?flags=7", { method: "PUT" });
    for (const name of ["x", "x", "y", "x"]) assert.deepEqual(await get(name), { [name]: 7 });
  });
});
