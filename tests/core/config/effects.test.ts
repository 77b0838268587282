/**
 * Every key that keys.ts calls built has an effect: another value changes a field of the
 * configuration, and code outside core/config reads that field.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { configKeys, type KeyRow } from "../../../core/config/schema/keys.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { configHost } from "./host.ts";

/** Values for the keys that do not take every value of their type, and all else that they need. */
const samples: Readonly<Record<string, string>> = {
  "acl.default_policy": '"deny"',
  "acl.down_policy": '"deny"',
  "acl.issue_agent_tokens": 'true } acl_datacenter = "dc1" server = true ports {',
  acl_default_policy: '"deny"',
  acl_down_policy: '"deny"',
  "addresses.dns": '"10.0.0.9"',
  "addresses.http": '"10.0.0.9"',
  advertise_addr: '"10.0.0.9"',
  advertise_addr_ipv4: '"10.0.0.9"',
  advertise_addr_ipv6: '"fd00::9"',
  advertise_addr_wan: '"10.0.0.9"',
  advertise_addr_wan_ipv4: '"10.0.0.9"',
  advertise_addr_wan_ipv6: '"fd00::9"',
  atlas_endpoint: '"x" atlas_join = true atlas_infrastructure = "a/b" atlas_token = "x"',
  atlas_join: 'true atlas_infrastructure = "a/b" atlas_endpoint = "x" atlas_token = "x"',
  atlas_token: '"x" atlas_join = true atlas_infrastructure = "a/b" atlas_endpoint = "x"',
  "audit.enabled": 'true sink "a" { path = "a" }',
  bind_addr: '"10.0.0.9"',
  bootstrap: "true server = true",
  bootstrap_expect: "3 server = true",
  check: '{ name = "x" ttl = "1m" }',
  "config_entries.bootstrap": '[{ kind = "proxy-defaults" }]',
  checks: '[{ name = "x" ttl = "1m" }]',
  client_addr: '"10.0.0.9"',
  "dns_config.recursor_strategy": '"random"',
  "dns_config.service_ttl": '{ x = "1m" }',
  default_intention_policy: '"deny"',
  encrypt: '"AAAAAAAAAAAAAAAAAAAAAA=="',
  "http_config.allowed_origins": '["https://example.com"]',
  "http_config.allow_write_http_from": '["10.0.0.0/8"]',
  "kv_history.prefixes[].max_versions": '1 prefix = "x"',
  "kv_history.prefixes[].prefix": '"x" max_versions = 1',
  leave_on_terminate: "false",
  "limits.request_limits.mode": '"enforcing"',
  log_level: '"trace"',
  node_id: '"3d1219c7-c4c5-404a-aa1f-6d2a48adfda4"',
  non_voting_server: "true server = true",
  "ports.serf_lan": "9001",
  "ports.server": "9001",
  serf_lan: '"10.0.0.9"',
  serf_lan_allowed_cidrs: '["10.0.0.0/8"]',
  serf_wan: '"10.0.0.9"',
  serf_wan_allowed_cidrs: '["10.0.0.0/8"]',
  service: '{ name = "x" }',
  services: '[{ name = "x" }]',
  "telemetry.dogstatsd_addr": '"localhost:8125"',
  "telemetry.prefix_filter": '["+x"]',
  "telemetry.statsd_address": '"10.0.0.9:8125"',
  "telemetry.statsite_address": '"10.0.0.9:8125"',
  syslog_facility: '"user"',
  watches: '[{ type = "nodes" args = ["x"] }]',
  raft_skip_entries: '["412-9f3a61c0"]',
  reported_version: '"1.20.0"',
  restore: '"x" server = true',
  restore_partial: 'true restore = "x" server = true',
  "addresses.dns_tls": '"10.0.0.9" } ports { dns_tls = 853',
  "addresses.https": '"10.0.0.9" } ports { https = 8501',
  "auto_encrypt.allow_tls": "true } server = true ports {",
  "auto_encrypt.ip_san": '["10.0.0.9"]',
  "connect.ca_config": '{ leaf_cert_ttl = "2h" }',
  "connect.ca_provider": '"consul"',
  "ports.dns_tls": "853",
  "ports.https": "8501",
  tls_cipher_suites: '"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"',
  tls_min_version: '"tls13"',
};

/** An HCL value other than the default. */
function sampleOf({ key, type, default: fallback }: KeyRow): string {
  const own = samples[key.replace(/^tls\.\w+\./, "")];
  if (own !== undefined) return own;
  switch (type) {
    case "bool":
      return String(fallback !== true);
    case "int":
    case "uint":
    case "uint64":
    case "float":
      return String(Number(fallback ?? 0) + 1);
    case "duration":
      return '"17s"';
    case "strings":
      return '["x"]';
    case "map":
      return '{ x = "y" }';
    default:
      return '"x"';
  }
}

/** `a.b = 1` as HCL: `a { b = 1 }`. */
function asHcl(key: string, value: string): string {
  const [name, ...inner] = key.split(".") as [string, ...string[]];
  if (name.endsWith("[]")) return `${name.slice(0, -2)} = [{ ${asHcl(inner.join("."), value)} }]`;
  return inner.length === 0 ? `${name} = ${value}` : `${name} { ${asHcl(inner.join("."), value)} }`;
}

const load = (...fragments: readonly string[]) =>
  loadConfig({ ...emptySources, fragments: ['data_dir = "/data"', ...fragments] }, configHost());

/** The last names of the paths at which two values differ. */
function differences(left: unknown, right: unknown, name = ""): readonly string[] {
  if (JSON.stringify(left) === JSON.stringify(right)) return [];
  const isGroup = (value: unknown): value is Record<string, unknown> =>
    typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isGroup(left) || !isGroup(right)) return [name];
  return Object.keys({ ...left, ...right }).flatMap((key) => differences(left[key], right[key], key in left ? key : name));
}

/** Everything that can use the configuration, without the route that only shows it. */
function users(): string {
  return ["core", "adapters", "plugins"]
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((file) => join(folder, file)))
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => file.endsWith(".ts") && !file.startsWith("core/config/") && !file.endsWith("routes/agent-config.ts"))
    .map((file) => readFileSync(join(root, file), "utf8").replace(/\/\*\*[\s\S]*?\*\//g, ""))
    .join("\n");
}

describe("implemented config keys", () => {
  const readFields = new Set(Array.from(users().matchAll(/[.{,]\s*(\w+)/g), ([, name]) => name));
  // The keys of an audit sink need a whole block, so audit.test.ts covers them. A join code acts
  // through the settings that a server sends for it, which join-codes.test.ts covers.
  const isCoveredElsewhere = (key: string) => key.startsWith("audit.sink.") || key === "join_code";
  for (const row of configKeys.filter(({ key, status }) => status === "built" && !isCoveredElsewhere(key))) {
    it(`config key ${row.key} changes a field that the agent reads`, async () => {
      const plain = await load();
      const changed = await load(asHcl(row.key, sampleOf(row))).catch((error: unknown) => assert.fail(messageOf(error)));
      const fields = differences({ ...plain, warnings: [] }, { ...changed, warnings: [] });
      assert.notDeepEqual(fields, []);
      assert.ok(
        fields.some((field) => readFields.has(field)),
        `nobody reads ${fields}`,
      );
    });
  }
});
