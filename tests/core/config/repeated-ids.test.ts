import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "./host.ts";

function validate(files: Readonly<Record<string, string>>) {
  const sources = { ...emptySources, devMode: true, validateOnly: true, files: Object.keys(files) };
  return loadConfig(sources, configHost(files));
}

const web = 'service { name = "web", check { ttl = "1m" }, connect { sidecar_service {} } }';

describe("IDs in the configuration", () => {
  for (const [repeated, content] of [
    ['service ID "web"', web],
    ['service ID "WEB"', 'service { name = "other", id = "WEB" }'],
    ['service ID "web-sidecar-proxy"', 'service { name = "web-sidecar-proxy" }'],
    ['check ID "service:web"', 'service { name = "db", check { id = "service:web", ttl = "1m" } }'],
    ['check ID "service:web-sidecar-proxy:1"', 'check { name = "service:web-sidecar-proxy:1", ttl = "1m" }'],
  ] as const)
    it(`a configuration that repeats the ${repeated} is refused with the names of both files`, async () => {
      const message = new RegExp(`^The ${repeated} is defined in both a.hcl and b.hcl`);
      await assert.rejects(validate({ "a.hcl": web, "b.hcl": content }), { code: "config-invalid", message });
    });

  it("a file with two checks of one name and no ID is refused", async () => {
    const checks = 'checks = [{ name = "up", ttl = "1m" }, { name = "up", ttl = "2m" }]';
    await assert.rejects(validate({ "a.hcl": checks }), /The check ID "up" is defined twice in a.hcl/);
  });

  it("a file that the command line names twice is accepted, but not another one of the same name", async () => {
    await validate({ "conf/a.hcl": web, "./conf/a.hcl": web });
    await assert.rejects(validate({ "conf/a.hcl": web, "more/a.hcl": 'service { name = "web" }' }), /in both/);
  });
});
