/**
 * The ways to write a restriction: defaults, older keys, flags, and files that override each other.
 * The other tests in this directory observe the effect of the first form in each row. Every other
 * form must give exactly the same configuration, and therefore has the same effect.
 */
import { loadConfig } from "../../core/config/load.ts";
import { FakeHost } from "../support/fake-host.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Settings, titleOf, writeSettings } from "./configured-agent.ts";

async function load(settings: Settings) {
  const host = new FakeHost();
  const sources = await writeSettings(host, ['bind_addr = "127.0.0.1" data_dir = "/data"', settings].flat());
  const { warnings: _, ...config } = await loadConfig(sources, host);
  return config;
}

function itMeans(plain: Settings, ...others: readonly Settings[]): void {
  for (const other of others)
    it(`${titleOf(other)} means the same as ${titleOf(plain)}`, async () => {
      assert.deepEqual(await load(other), await load(plain));
    });
}

/** Sets a dotted key. */
function set(key: string, value: unknown): string {
  const [name, ...inner] = key.split(".");
  return inner.length === 0 ? `${name} = ${JSON.stringify(value)}` : `${name} { ${set(inner.join("."), value)} }`;
}

describe("switches", () => {
  // biome-ignore format: a table
  const switches: readonly (readonly [key: string, byDefault: boolean, flag?: string])[] = [
    ["acl.enabled", false],
    ["acl.enable_key_list_policy", false],
    ["acl.enable_token_persistence", false],
    ["acl.enable_token_replication", false],
    ["auto_encrypt.tls", false],
    ["disable_http_unprintable_char_filter", false],
    ["disable_keyring_file", false, "disable-keyring-file"],
    ["disable_kv_key_validation", false],
    ["disable_remote_exec", true],
    ["disable_remote_repair", false],
    ["discard_check_output", false],
    ["dns_config.allow_stale", true],
    ["dns_config.enable_additional_node_meta_txt", true],
    ["dns_config.only_passing", false],
    ["dns_config.use_cache", false],
    ["enable_agent_tls_for_checks", false],
    ["enable_debug", false],
    ["enable_local_script_checks", false, "enable-local-script-checks"],
    ["enable_script_checks", false, "enable-script-checks"],
    ["encrypt_verify_incoming", true],
    ["encrypt_verify_outgoing", true],
    ["http_config.use_cache", true],
    ["tls.defaults.verify_incoming", false],
    ["tls.defaults.verify_outgoing", false],
    ["tls.https.verify_incoming", false],
    ["tls.internal_rpc.verify_incoming", false],
    ["tls.internal_rpc.verify_server_hostname", false],
    ["ui_config.enabled", false, "ui"],
  ];
  for (const [key, byDefault, flag] of switches)
    it(`${key} is ${byDefault} by default, and a later file or a flag overrides it in both directions`, async () => {
      assert.deepEqual(await load(""), await load(set(key, byDefault)));
      assert.notDeepEqual(await load(""), await load(set(key, !byDefault)));
      for (const value of [true, false]) {
        const expected = await load(set(key, value));
        assert.deepEqual(await load([set(key, !value), set(key, value)]), expected);
        if (flag !== undefined) assert.deepEqual(await load([set(key, !value), `-${flag}=${value}`]), expected);
      }
    });

  it("enable_debug = false and ui_config.enabled = false override -dev", async () => {
    const { enableDebug, ui } = await load(["-dev", "enable_debug = false ui_config { enabled = false }"]);
    assert.deepEqual({ enableDebug, ui }, { enableDebug: false, ui: false });
  });

  it("-dev enables neither scripts nor remote execution, and listens only on loopback", async () => {
    const { enableScriptChecks, enableLocalScriptChecks, disableRemoteExec, clientAddrs } = await load("-dev");
    assert.deepEqual([enableScriptChecks, enableLocalScriptChecks, disableRemoteExec], [false, false, true]);
    assert.deepEqual(clientAddrs, ["127.0.0.1"]);
  });
});

describe("the keys of ACLs", () => {
  itMeans(
    "",
    'acl { default_policy = "allow" down_policy = "extend-cache" token_ttl = "30s" policy_ttl = "30s" role_ttl = "30s" }',
    'acl_datacenter = "dc1" acl { enabled = false }',
    ["acl_enable_key_list_policy = true", "acl { enable_key_list_policy = false }"],
    ["enable_acl_replication = true", "acl { enable_token_replication = false }"],
    ["acl { issue_agent_tokens = true }", "acl { issue_agent_tokens = false }"],
    ['acl { tokens { default = "old" } }', 'acl { tokens { default = "" } }'],
  );
  itMeans(
    'acl { enabled = true default_policy = "deny" }',
    'acl_datacenter = "dc1" acl_default_policy = "deny"',
    ['acl { enabled = true default_policy = "deny" }', 'acl_default_policy = "allow"'],
    ['acl { enabled = true default_policy = "allow" }', 'acl { default_policy = "deny" }'],
  );
  itMeans('acl { down_policy = "deny" }', 'acl_down_policy = "deny"', [
    'acl_down_policy = "allow"',
    'acl { down_policy = "deny" }',
  ]);
  itMeans('acl { token_ttl = "0s" }', 'acl_ttl = "0s"', ['acl_ttl = "1h"', 'acl { token_ttl = "0s" }']);
  itMeans("acl { enable_key_list_policy = true }", "acl_enable_key_list_policy = true", [
    "acl_enable_key_list_policy = false",
    "acl { enable_key_list_policy = true }",
  ]);
  itMeans('acl { enable_token_replication = true tokens { replication = "r" } }', 'acl_replication_token = "r"');
  itMeans('acl { tokens { replication = "r" } }', [
    'acl_replication_token = "old"',
    'acl { enable_token_replication = false tokens { replication = "r" } }',
  ]);

  for (const [kind, flat] of [
    ["default", "acl_token"],
    ["agent", "acl_agent_token"],
    ["agent_recovery", "acl_agent_master_token"],
    ["initial_management", "acl_master_token"],
  ] as const)
    itMeans(set(`acl.tokens.${kind}`, "new"), set(flat, "new"), [set(`acl.tokens.${kind}`, "new"), set(flat, "old")]);

  for (const [key, value] of [
    ["acl.default_policy", "Deny"],
    ["acl.down_policy", "Deny"],
    ["default_intention_policy", "Deny"],
    ["limits.request_limits.mode", "Enforcing"],
    ["http_config.allow_write_http_from", ["10.0.0.0"]],
    ["serf_lan_allowed_cidrs", ["10.0.0.0"]],
    ["serf_wan_allowed_cidrs", ["10.0.0.0"]],
    ["tls.defaults.tls_min_version", "1.3"],
  ] as const)
    it(`a misspelled value of ${key} is an error, and does not lift the restriction`, async () => {
      await assert.rejects(load(["acl { enabled = true }", set(key, value)]), { code: "config-invalid" });
    });
});

describe("the keys of TLS", () => {
  itMeans(
    "",
    'tls { defaults { tls_min_version = "TLSv1_2" } }',
    ["verify_incoming = true verify_outgoing = true", "tls { defaults { verify_incoming = false verify_outgoing = false } }"],
    ["verify_server_hostname = true", "tls { internal_rpc { verify_server_hostname = false } }"],
    ["verify_incoming_rpc = true", "tls { internal_rpc { verify_incoming = false } }"],
    "tls { defaults { verify_outgoing = true } internal_rpc { verify_outgoing = false } }",
    ["server = true auto_encrypt { allow_tls = true }", "server = false auto_encrypt { allow_tls = false }"],
  );
  itMeans(
    "tls { defaults { verify_incoming = true } }",
    "verify_incoming = true",
    "verify_incoming = true verify_incoming_rpc = false verify_incoming_https = false",
    ["verify_incoming = false", "tls { defaults { verify_incoming = true } }"],
    "tls { defaults { verify_incoming = true } grpc { verify_incoming = false } }",
  );
  for (const [protocol, other, flat] of [
    ["internal_rpc", "https", "verify_incoming_rpc"],
    ["https", "internal_rpc", "verify_incoming_https"],
  ] as const) {
    itMeans(
      set(`tls.${protocol}.verify_incoming`, true),
      set(flat, true),
      [set(flat, true), set("tls.defaults.verify_incoming", false)],
      [set(`tls.${protocol}.verify_incoming`, true), set("tls.defaults.verify_incoming", false), set(flat, false)],
      [set(`tls.${other}.verify_incoming`, false), set("tls.defaults.verify_incoming", true)],
    );
    itMeans(set(`tls.${protocol}.tls_min_version`, "TLSv1_3"), [
      set(`tls.${other}.tls_min_version`, "TLSv1_2"),
      set("tls_min_version", "tls13"),
    ]);
  }
  itMeans(
    "tls { internal_rpc { verify_outgoing = true } }",
    "verify_outgoing = true",
    ["verify_outgoing = false", "tls { defaults { verify_outgoing = true } https { verify_outgoing = false } }"],
    "tls { defaults { verify_outgoing = false } internal_rpc { verify_outgoing = true } }",
  );
  itMeans(
    "tls { internal_rpc { verify_server_hostname = true } }",
    "verify_server_hostname = true verify_outgoing = false",
    ["verify_server_hostname = false", "tls { defaults { verify_server_hostname = true } }"],
    "tls { defaults { verify_server_hostname = false } internal_rpc { verify_server_hostname = true } }",
  );
  itMeans("auto_encrypt { tls = true }", "auto_encrypt { tls = true } tls { defaults { verify_outgoing = false } }");
  for (const [key, value, overridden] of [
    ["tls_min_version", "TLSv1_3", "TLSv1_2"],
    ["tls_cipher_suites", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"],
    ["ca_file", "ours.pem", "other.pem"],
    ["ca_path", "ours", "other"],
  ] as const)
    itMeans(
      [set(`tls.https.${key}`, value), set(`tls.internal_rpc.${key}`, value)],
      set(key, value),
      [set(`tls.defaults.${key}`, value), set(key, overridden)],
      [set(`tls.https.${key}`, value), set(`tls.internal_rpc.${key}`, value), set(`tls.defaults.${key}`, overridden)],
    );
});

describe("lists and limits", () => {
  // biome-ignore format: a table
  const lists: readonly (readonly [key: string, first: string, second: string, flag?: string])[] = [
    ["http_config.block_endpoints", "/v1/kv", "/v1/acl"],
    ["http_config.allow_write_http_from", "10.0.0.0/8", "127.0.0.0/8", "allow-write-http-from"],
    ["serf_lan_allowed_cidrs", "10.0.0.0/8", "127.0.0.0/8", "serf-lan-allowed-cidrs"],
    ["serf_wan_allowed_cidrs", "10.0.0.0/8", "127.0.0.0/8", "serf-wan-allowed-cidrs"],
  ];
  for (const [key, first, second, flag] of lists) {
    itMeans(set(key, [first, second]), [set(key, [first]), set(key, [second]), set(key, [])]);
    if (flag !== undefined) itMeans(set(key, [first, second]), [`-${flag}=${first}`, set(key, [second])]);
  }

  const key = `${"A".repeat(43)}=`;
  itMeans(`encrypt = "${key}"`, `-encrypt=${key}`);
  itMeans(
    "",
    'client_addr = "127.0.0.1" session_ttl_min = "10s" max_query_time = "10m" check_output_max_size = 4096',
    "limits { http_max_conns_per_client = 200 rpc_max_conns_per_client = 100 kv_max_value_size = 524288 txn_max_req_len = 524288 }",
    'limits { https_handshake_timeout = "5s" rpc_handshake_timeout = "5s" }',
    'dns_config { serve_stale_max_age = "24h" } discovery_max_stale = "0s" recursors = []',
    "allow_remote_check_types = [] http_config { allowed_hosts = [] allowed_origins = [] }",
  );
});
