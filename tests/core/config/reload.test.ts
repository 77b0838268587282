import type { AgentConfig } from "../../../core/config/config.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { keyOfField, planReload, reloadableFields } from "../../../core/config/reload.ts";
import { configKeys } from "../../../core/config/schema/keys.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "./host.ts";

const read = (fragment: string): Promise<AgentConfig> =>
  loadConfig({ ...emptySources, devMode: true, fragments: [fragment] }, configHost());

describe("planReload", () => {
  it("planReload reports no change for an identical configuration", async () => {
    const fragment = 'service { name="a" check { ttl="1s" } } node_meta { a="b" }';
    const plan = planReload(await read(fragment), await read(fragment));
    assert.deepEqual([plan.applied, plan.ignored], [[], []]);
  });

  it("planReload applies the tokens of plugins, but no other change to their blocks", async () => {
    const running = await read('plugins { a { token = "1" } b { token = "2" } c {} }');
    const tokensOf = ({ config }: { readonly config: AgentConfig }) => config.plugins.map(({ token }) => token);

    const rotated = planReload(running, await read('plugins { a { token = "3" } b {} c { token = "4" } }'));
    assert.deepEqual([tokensOf(rotated), rotated.applied, rotated.ignored], [["3", undefined, "4"], ["plugins.token"], []]);

    const changed = planReload(running, await read('plugins { d { token = "5" } b { token = "6", required = true } }'));
    assert.deepEqual([tokensOf(changed), changed.ignored], [["1", "6", undefined], ["plugins"]]);
    assert.equal(changed.config.plugins[1]?.required, undefined);
  });

  it("planReload applies services, checks, DNS settings, node_meta, log_level and a connection limit", async () => {
    const running = await read("");
    const next =
      await read(`service { name="a" } check { id="c" ttl="1s" } discard_check_output=true log_level="WARN" recursors=["1.1.1.1"]
      node_meta { a="b" } dns_config { node_ttl="5s" only_passing=true service_ttl { web="1s" } soa { min_ttl=5 } }
      limits { http_max_conns_per_client=7 }`);
    const plan = planReload(running, next);
    assert.deepEqual(plan.applied, [
      "checks",
      "discardCheckOutput",
      "dns.nodeTtl",
      "dns.onlyPassing",
      "dns.serviceTtl",
      "dns.soa",
      "limits.httpMaxConnsPerClient",
      "logLevel",
      "nodeMeta",
      "recursors",
      "services",
    ]);
    assert.deepEqual(plan.ignored, []);
    assert.deepEqual(plan.config, next);
  });

  it("planReload keeps and reports fields that need a restart", async () => {
    const running = await read('datacenter="dc1"');
    const next = await read(
      'datacenter="dc2" ports { http = 9500 } limits { kv_max_value_size = 1 http_max_conns_per_client = 5 } log_json = true',
    );
    const plan = planReload(running, next);
    assert.deepEqual(plan.applied, ["limits.httpMaxConnsPerClient"]);
    assert.deepEqual(plan.ignored, [
      "acl.primaryDatacenter",
      "datacenter",
      "httpAddrs",
      "limits.kvMaxValueSize",
      "logJson",
      "ports.http",
    ]);
    assert.deepEqual(plan.config, { ...running, limits: { ...running.limits, httpMaxConnsPerClient: 5 } });
  });

  it("planReload applies a new `encrypt` only if a keyring file takes precedence over it", async () => {
    const first = 'encrypt = "tbLJg26ZJyJ9pK3qhc9jig=="';
    const second = 'encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="';
    const withDataDir = (fragment: string) =>
      loadConfig({ ...emptySources, fragments: ['data_dir = "/d" bind_addr = "127.0.0.1"', fragment] }, configHost());
    const ignored = async (running: string, next: string) =>
      planReload(await withDataDir(running), await withDataDir(next)).ignored;
    assert.deepEqual(await ignored(first, second), []);
    assert.deepEqual(await ignored("", second), ["encrypt"]);
    assert.deepEqual(await ignored(`${first} disable_keyring_file = true`, `${second} disable_keyring_file = true`), ["encrypt"]);
  });

  it("keyOfField maps non-reloadable fields to known config keys", async () => {
    const running = await read("");
    const unlike = (value: unknown) => Object.fromEntries(Object.keys(value ?? {}).map((name) => [name, Symbol()]));
    const next = Object.fromEntries(Object.entries(running).map(([field, value]) => [field, unlike(value)]));
    const isKnown = (name: string) => configKeys.some(({ key }) => key === name || key.startsWith(`${name}.`));
    const names = planReload(running, { ...next, plugins: [{ module: "a" }] } as unknown as AgentConfig).ignored.map(keyOfField);
    // The table of keys has neither the flag -dev nor the list of plugins.
    assert.deepEqual(
      names.filter((name) => !isKnown(name)),
      ["dev_mode", "plugins"],
    );
  });

  it("planReload uses the warnings of the new configuration", async () => {
    const plan = planReload(await read(""), await read('partition = "a"'));
    assert.deepEqual(plan.config.warnings, ['"partition" is a Consul Enterprise configuration and will have no effect']);
  });

  it("reloadableFields matches the implemented config keys that are marked reloadable", () => {
    const marked = configKeys.filter((row) => row.reloadable && row.status === "built").map((row) => row.key);
    const sharesItsField =
      /^(check|service|dns_config\.soa\.(retry|expire|min_ttl)|changes\.max_bytes|limits\.request_limits\..*_rate|kv_history\..*|acl(?!\.tokens\.default).*)$/;
    const sharesTls = /^(tls[._]|verify_|ca_|key_file|server_name|enable_agent_tls)/;
    assert.deepEqual(
      [...reloadableFields.values()].sort(),
      marked.filter((key) => !sharesItsField.test(key) && !sharesTls.test(key)).sort(),
    );
  });
});
