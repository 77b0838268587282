import assert from "node:assert/strict";
import { test } from "node:test";
import { createAgent } from "proconsul";

test("createAgent serves the web UI only with `ui: true`", async () => {
  for (const ui of [true, false]) {
    await using agent = await createAgent({ config: { ui } });
    assert.match(await (await fetch(`${agent.url}/`)).text(), ui ? /<title>Proconsul/ : /^Consul Agent$/);
  }
});
