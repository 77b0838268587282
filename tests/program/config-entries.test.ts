/** Types the examples of docs/guides/config-entries.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent, root, temporaryFolder } from "../support/program.ts";

const guide = readFileSync(join(root, "docs/guides/config-entries.md"), "utf8");
const [entry = "", bootstrap = ""] = [...guide.matchAll(/```hcl\n(.*?)```/gs)].map((match) => match[1]);

describe("the guide to config entries", () => {
  it("has an entry for the commands, and one that a reload writes and a sidecar gets", async () => {
    const folder = temporaryFolder();
    const agent = await RunningAgent.start({
      args: ["-dev", `-config-dir=${folder}`, "-hcl=enable_central_service_config = true"],
    });
    const config = async (args: string[], stdin?: string) => (await agent.consul(["config", ...args], stdin)).stdout;
    try {
      assert.equal(await config(["write", "-"], entry), "Config entry written: service-defaults/web\n");
      assert.equal(await config(["list", "-kind=service-defaults", "-filter=Protocol == http"]), "web\n");
      assert.equal(await config(["delete", "-filename=-"], entry), "Config entry deleted: service-defaults/web\n");

      writeFileSync(join(folder, "entries.hcl"), bootstrap);
      await agent.request("PUT", "/v1/agent/reload");
      await agent.request("PUT", "/v1/agent/service/register", '{"Name":"db","Port":1,"Connect":{"SidecarService":{}}}');
      assert.match((await agent.request("GET", "/v1/agent/service/db-sidecar-proxy")).body, /"protocol": "http"/);
    } finally {
      await agent.stop();
    }
  });
});
