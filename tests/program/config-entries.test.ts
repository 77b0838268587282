/** Types the examples of docs/guides/config-entries.md. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { Page } from "../support/listings.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";

const guide = new Page("docs/guides/config-entries.md");
const entry = guide.take("web.hcl");
const bootstrap = guide.take("config_entries");

describe("the guide to config entries", () => {
  it("the config entry guide's examples work with `consul config`, and reach a sidecar after a reload", async () => {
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

describe("`consul config` and `consul intention`", () => {
  it("`consul config write` accepts mesh and service-intentions HCL, and `consul intention` works without IDs", async () => {
    const agent = await RunningAgent.start({ args: ["-dev"] });
    const say = async (line: string, stdin?: string) => {
      const { stdout, stderr } = await agent.consul(line.split(" "), stdin);
      return stdout + stderr;
    };
    const intentions =
      'kind = "service-intentions" name = "db" sources { name = "*" action = "deny" } sources { name = "api" action = "allow" }';
    try {
      assert.equal(
        await say("config write -", 'kind = "mesh" tls { incoming { tls_min_version = "TLSv1_3" } }'),
        "Config entry written: mesh/mesh\n",
      );
      assert.match(await say("config read -kind mesh -name mesh"), /"TLSMinVersion": "TLSv1_3"/);
      assert.match(await say("config write -", intentions), /written/);
      assert.equal(await say("intention create web db"), "Created: web => db (allow)\n");
      assert.match(await say("intention create web db"), /exists already/);
      assert.equal(await say("intention create -replace -deny web db"), "");
      assert.match(await say("intention get web db"), /Action: +deny\n$/);
      assert.equal(await say("intention delete api db"), "Intention deleted.\n");
      assert.equal(await say("intention match db"), "web => db (deny)\n* => db (deny)\n");
    } finally {
      await agent.stop();
    }
  });
});
