import { banner } from "../../../adapters/composition/banner.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { proconsulVersion } from "../../../core/version.ts";
import { configHost } from "../../core/config/host.ts";
import { assert, describe, it } from "../../support/harness.ts";

async function rowOf(name: string, settings: string): Promise<string | undefined> {
  const config = await loadConfig({ ...emptySources, devMode: true, fragments: [settings] }, configHost());
  return new RegExp(`^ *${name}: (.*)$`, "m").exec(banner(config, "id", "bun"))?.[1];
}

describe("the startup banner", () => {
  it("the startup banner shows both the Consul and the Proconsul version", async () => {
    assert.deepEqual([await rowOf("Version", ""), await rowOf("Proconsul", "")], ["'2.1.1'", `'${proconsulVersion}'`]);
  });

  it("the startup banner names the runtime", async () => {
    assert.equal(await rowOf("Runtime", ""), "bun");
  });

  for (const [settings, location] of [
    ["", "http://127.0.0.1:8500/ui/"],
    ["ui = false", undefined],
    ["ports { http = -1 }", undefined],
    ['ui = false ui_dir = "/srv/ui"', "http://127.0.0.1:8500/ui/"],
    ['ui_content_path = "/ops/web"', "http://127.0.0.1:8500/ops/web/"],
    ["ports { http = -1 https = 8501 }", "https://127.0.0.1:8501/ui/"],
    ['client_addr = "0.0.0.0"', "http://127.0.0.1:8500/ui/"],
    ['client_addr = "::"', "http://[::1]:8500/ui/"],
    ['client_addr = "fd00::5"', "http://[fd00::5]:8500/ui/"],
    ['addresses { http = "unix:///run/consul.sock" }', "/ui/ at unix:///run/consul.sock"],
    ['addresses { http = "unix:///run/consul.sock" } ports { https = 8501 }', "https://127.0.0.1:8501/ui/"],
  ] as const) {
    it(`the startup banner shows ${location ?? "no web UI"} for: ${settings || "-dev"}`, async () => {
      assert.equal(await rowOf("Web UI", settings), location);
    });
  }
});
