/** An agent that follows its configuration files, on a simulated machine. */

import { Agent } from "../../../core/agent/agent.ts";
import { createServer } from "../../../core/agent/server/server.ts";
import { type ConfigSources, emptySources, loadConfig } from "../../../core/config/load.ts";
import type { SimHost } from "../../simulator/host.ts";
import { World } from "../../simulator/world.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "../config/host.ts";

const files = ["/etc/consul.d"];

async function start(host: SimHost, lines: string[]): Promise<Agent> {
  const sources: ConfigSources = { ...emptySources, devMode: true, files };
  const readConfig = () => loadConfig(sources, configHost(host.files, [host.address]));
  const { runtime } = host;
  const agent = new Agent({
    runtime: {
      ...runtime,
      logger: { ...runtime.logger, child: () => ({ ...runtime.logger, log: (_level, text) => lines.push(text) }) },
    },
    storage: await runtime.openStorage(undefined),
    config: await readConfig(),
    nodeId: "8c72b39d-d713-d485-3b37-b0db8ba53c06",
    plugins: [],
    createServer,
    readConfig,
    configFiles: files,
  });
  // This file appears after the configuration was read, and before the files are first watched.
  host.files["/etc/consul.d/early.json"] = '{"service": {"name": "early"}}';
  await agent.start();
  return agent;
}

describe("an agent with auto_reload_config", () => {
  it("auto_reload_config applies file changes, keeps the config on a broken file, and stops with the agent", async () => {
    const world = new World("auto-reload");
    const host = world.host("a");
    const lines: string[] = [];
    host.files["/etc/consul.d/agent.hcl"] = "auto_reload_config = true";
    await world.run(
      (async () => {
        const agent = await start(host, lines);
        const services = (): readonly string[] => [...agent.local.services.keys()].sort();
        const later = (): Promise<void> => new Promise((resolve) => world.at(5_000, resolve));
        await later();
        assert.deepEqual(services(), ["early"]);

        host.files["/etc/consul.d/web.json"] = '{"service": {"name": "web"}}';
        await later();
        assert.deepEqual(services(), ["early", "web"]);

        host.files["/etc/consul.d/web.json"] = '{"service": {"name": "web"';
        delete host.files["/etc/consul.d/early.json"];
        await later();
        assert.deepEqual(services(), ["early", "web"]);
        assert.equal(lines.filter((line) => line === "Failed to reload configuration").length, 1);

        host.files["/etc/consul.d/web.json"] = '{"service": {"name": "web", "port": 80}}';
        await later();
        assert.deepEqual(services(), ["web"]);
        assert.equal(agent.local.services.get("web")?.service.port, 80);

        const reloads = lines.filter((line) => line.startsWith("Configuration files have changed")).length;
        host.files["/etc/consul.d/web.json"] += "\n";
        await later();
        assert.equal(lines.filter((line) => line.startsWith("Configuration files have changed")).length, reloads);
        await agent.stop();
        host.files["/etc/consul.d/web.json"] = "broken";
        await later();
        assert.equal(lines.filter((line) => line === "Failed to reload configuration").length, 1);
      })(),
    );
  });

  for (const trigger of ["a changed file", "a request"])
    it(`a reload by ${trigger} lists reload-failed or restart-required until the files match the agent`, async () => {
      const world = new World("auto-reload");
      const host = world.host("a");
      host.files["/etc/consul.d/agent.hcl"] = `auto_reload_config = ${trigger === "a changed file"}`;
      const agent = await world.run(start(host, []));
      const warningsAfter = async (content: string): Promise<string> => {
        host.files["/etc/consul.d/more.hcl"] = content;
        if (trigger === "a request") await world.run(agent.reload().catch(() => {}));
        await world.run(new Promise<void>((resolve) => world.at(5_000, resolve)));
        const warnings = agent.warnings.list().map(({ code, cause }) => `${code}: ${cause}`);
        return warnings.join("\n");
      };
      assert.equal(await warningsAfter(""), "");
      assert.match(await warningsAfter("encrypt = secret"), /^reload-failed: .*more\.hcl.* At 1:11: invalid syntax(?!.*secret)/);
      assert.equal(await warningsAfter(""), "");
      assert.equal(await warningsAfter("log_json = true"), "restart-required: These settings have changed: log_json");
      assert.equal(await warningsAfter(""), "");
    });
});
