/**
 * Every key of Consul's configuration, one row each: its type, its default, whether a reload
 * applies it, what this agent does with it, and the command-line flag that sets it. The keys of
 * Consul 1.8 come first, then those that later releases added or renamed.
 *
 * Everything that needs the list of keys reads these rows: decoding (which rejects unknown keys by
 * name), defaults, reload, and the errors for features that are left out. The keys of a
 * service and of a check are in definition-keys.ts.
 */

import { defaultRetention } from "../../state/catalog/model/changes.ts";
import { consulVersion } from "../../version.ts";

export type KeyType =
  | "string"
  | "bool"
  | "int"
  | "uint"
  | "uint64"
  | "float"
  /** Written in Go's notation: "1m30s". */
  | "duration"
  /** A list of strings. Lists from several sources are concatenated. */
  | "strings"
  /** A map of strings. Maps from several sources are merged. */
  | "map"
  /** A free-form object. Objects from several sources are merged by key. */
  | "object"
  /** A list of free-form objects. Lists from several sources are concatenated. */
  | "objects"
  | "check"
  | "checks"
  | "service"
  | "services";

/**
 * How the agent treats a value that a source sets.
 *
 *   built        the value has the same effect as in Consul
 *   unsupported  asks for a feature that is left out: a warning, or no start at all where
 *                silence would be unsafe (see unsupported.ts)
 *   idle         accepted without effect: it tunes a feature that is not there
 *   fixed        accepted, then overwritten by the default, as in Consul
 *   enterprise   accepted with a warning or refused, as Consul's open-source version does
 *   renamed      a later name of another key (see {@link renamedKeys})
 */
type KeyStatus = "built" | "unsupported" | "idle" | "fixed" | "enterprise" | "renamed";

export interface KeyRow {
  /** Dotted. `name[]` is a list of objects, `*` stands for any name. */
  readonly key: string;
  readonly type: KeyType;
  /**
   * Undefined if there is no default, or if it depends on other keys (see
   * core/config/build.ts).
   */
  readonly default: KeyDefault | undefined;
  readonly reloadable: boolean;
  readonly status: KeyStatus;
  /** Without the dash. */
  readonly flag: string | undefined;
}

type KeyDefault = string | number | boolean | readonly never[] | Readonly<Record<string, never>>;

type Row = readonly [string, KeyType, KeyDefault | undefined, "yes" | "no", KeyStatus, string?];

/** Stands for "no default" in the table. */
const none = undefined;

// biome-ignore format: a table reads best with one row per line
const rows = [
  // key, type, default, reloadable, status, flag
  ["acl_agent_master_token", "string", "", "yes", "built"],
  ["acl_agent_token", "string", "", "yes", "built"],
  ["acl_datacenter", "string", "", "no", "built"],
  ["acl_default_policy", "string", "allow", "no", "built"],
  ["acl_down_policy", "string", "extend-cache", "no", "built"],
  ["acl_enable_key_list_policy", "bool", false, "no", "built"],
  ["acl_master_token", "string", "", "no", "built"],
  ["acl_replication_token", "string", "", "yes", "built"],
  ["acl_ttl", "duration", "30s", "no", "built"],
  ["acl_token", "string", "", "yes", "built"],
  ["acl.enabled", "bool", none, "no", "built"],
  ["acl.enable_token_replication", "bool", none, "no", "built"],
  ["acl.policy_ttl", "duration", "30s", "no", "built"],
  ["acl.role_ttl", "duration", none, "no", "built"],
  ["acl.token_ttl", "duration", none, "no", "built"],
  ["acl.down_policy", "string", none, "no", "built"],
  ["acl.default_policy", "string", none, "no", "built"],
  ["acl.enable_key_list_policy", "bool", none, "no", "built"],
  ["acl.tokens.master", "string", "", "no", "built"],
  ["acl.tokens.replication", "string", "", "yes", "built"],
  ["acl.tokens.agent_master", "string", "", "yes", "built"],
  ["acl.tokens.default", "string", "", "yes", "built"],
  ["acl.tokens.agent", "string", "", "yes", "built"],
  ["acl.tokens.managed_service_provider[].accessor_id", "string", "", "yes", "idle"],
  ["acl.tokens.managed_service_provider[].secret_id", "string", "", "yes", "idle"],
  ["acl.disabled_ttl", "duration", "120s", "no", "fixed"],
  ["acl.enable_token_persistence", "bool", false, "no", "built"],
  ["acl.msp_disable_bootstrap", "bool", false, "no", "enterprise"],
  ["addresses.dns", "string", "", "no", "built"],
  ["addresses.http", "string", "", "no", "built"],
  ["addresses.https", "string", "", "no", "built"],
  ["addresses.grpc", "string", "", "no", "idle"],
  ["advertise_addr", "string", "", "no", "built", "advertise"],
  ["advertise_addr_ipv4", "string", "", "no", "built"],
  ["advertise_addr_ipv6", "string", "", "no", "built"],
  ["advertise_addr_wan", "string", "", "no", "built", "advertise-wan"],
  ["advertise_addr_wan_ipv4", "string", "", "no", "built"],
  ["advertise_addr_wan_ipv6", "string", "", "no", "built"],
  ["auto_config.enabled", "bool", false, "no", "unsupported"],
  ["auto_config.intro_token", "string", "", "no", "idle"],
  ["auto_config.intro_token_file", "string", "", "no", "idle"],
  ["auto_config.server_addresses", "strings", [], "no", "idle"],
  ["auto_config.dns_sans", "strings", [], "no", "idle"],
  ["auto_config.ip_sans", "strings", [], "no", "idle"],
  ["auto_config.authorization.enabled", "bool", false, "no", "unsupported"],
  ["auto_config.authorization.static.claim_assertions", "strings", [], "no", "idle"],
  ["auto_config.authorization.static.allow_reuse", "bool", false, "no", "idle"],
  ["auto_config.authorization.static.jwt_supported_algs", "strings", [], "no", "idle"],
  ["auto_config.authorization.static.bound_audiences", "strings", [], "no", "idle"],
  ["auto_config.authorization.static.claim_mappings", "map", {}, "no", "idle"],
  ["auto_config.authorization.static.list_claim_mappings", "map", {}, "no", "idle"],
  ["auto_config.authorization.static.oidc_discovery_url", "string", "", "no", "idle"],
  ["auto_config.authorization.static.oidc_discovery_ca_cert", "string", "", "no", "idle"],
  ["auto_config.authorization.static.jwks_url", "string", "", "no", "idle"],
  ["auto_config.authorization.static.jwks_ca_cert", "string", "", "no", "idle"],
  ["auto_config.authorization.static.jwt_validation_pub_keys", "strings", [], "no", "idle"],
  ["auto_config.authorization.static.bound_issuer", "string", "", "no", "idle"],
  ["auto_config.authorization.static.expiration_leeway", "duration", none, "no", "idle"],
  ["auto_config.authorization.static.not_before_leeway", "duration", none, "no", "idle"],
  ["auto_config.authorization.static.clock_skew_leeway", "duration", none, "no", "idle"],
  ["autopilot.cleanup_dead_servers", "bool", true, "no", "built"],
  ["autopilot.last_contact_threshold", "duration", "200ms", "no", "built"],
  ["autopilot.max_trailing_logs", "int", 250, "no", "built"],
  ["autopilot.min_quorum", "uint", 0, "no", "built"],
  ["autopilot.server_stabilization_time", "duration", "10s", "no", "built"],
  ["autopilot.disable_upgrade_migration", "bool", false, "no", "built"],
  ["autopilot.redundancy_zone_tag", "string", "", "no", "built"],
  ["autopilot.upgrade_version_tag", "string", "", "no", "built"],
  ["bind_addr", "string", "0.0.0.0", "no", "built", "bind"],
  ["bootstrap", "bool", false, "no", "built", "bootstrap"],
  ["bootstrap_expect", "int", 0, "no", "built", "bootstrap-expect"],
  ["cache.entry_fetch_max_burst", "int", 2, "yes", "built"],
  ["cache.entry_fetch_rate", "float", none, "yes", "built"],
  ["ca_file", "string", "", "yes", "built"],
  ["ca_path", "string", "", "yes", "built"],
  ["cert_file", "string", "", "yes", "built"],
  ["check", "check", none, "yes", "built"],
  ["check_output_max_size", "int", 4096, "no", "built", "check_output_max_size"],
  ["check_update_interval", "duration", "5m", "no", "built"],
  ["checks", "checks", [], "yes", "built"],
  ["client_addr", "string", "127.0.0.1", "no", "built", "client"],
  ["config_entries.bootstrap", "objects", [], "yes", "built"],
  ["auto_encrypt.tls", "bool", false, "no", "built"],
  ["auto_encrypt.dns_san", "strings", [], "no", "built"],
  ["auto_encrypt.ip_san", "strings", [], "no", "built"],
  ["auto_encrypt.allow_tls", "bool", false, "no", "built"],
  ["connect.enabled", "bool", true, "no", "built"],
  ["connect.ca_provider", "string", "", "no", "built"],
  ["connect.ca_config", "object", {}, "no", "built"],
  ["connect.enable_mesh_gateway_wan_federation", "bool", false, "no", "unsupported"],
  ["connect.test_ca_leaf_root_change_spread", "duration", "0s", "no", "fixed"],
  ["dns_config.allow_stale", "bool", true, "yes", "built"],
  ["dns_config.a_record_limit", "int", 0, "yes", "built"],
  ["dns_config.disable_compression", "bool", false, "yes", "built"],
  ["dns_config.enable_truncate", "bool", false, "yes", "built"],
  ["dns_config.max_stale", "duration", "87600h", "yes", "built"],
  ["dns_config.node_ttl", "duration", "0s", "yes", "built"],
  ["dns_config.only_passing", "bool", false, "yes", "built"],
  ["dns_config.recursor_timeout", "duration", "2s", "yes", "built"],
  ["dns_config.service_ttl", "map", {}, "yes", "built"],
  ["dns_config.udp_answer_limit", "int", 3, "yes", "built"],
  ["dns_config.enable_additional_node_meta_txt", "bool", true, "yes", "built"],
  ["dns_config.soa.refresh", "uint", 3600, "yes", "built"],
  ["dns_config.soa.retry", "uint", 600, "yes", "built"],
  ["dns_config.soa.expire", "uint", 86400, "yes", "built"],
  ["dns_config.soa.min_ttl", "uint", 0, "yes", "built"],
  ["dns_config.use_cache", "bool", false, "yes", "built"],
  ["dns_config.cache_max_age", "duration", "0s", "yes", "built"],
  ["dns_config.prefer_namespace", "bool", false, "yes", "enterprise"],
  ["domain", "string", "consul.", "no", "built", "domain"],
  ["alt_domain", "string", "", "no", "built", "alt-domain"],
  ["recursors", "strings", [], "yes", "built", "recursor"],
  ["data_dir", "string", "", "no", "built", "data-dir"],
  ["datacenter", "string", "dc1", "no", "built", "datacenter"],
  ["default_query_time", "duration", "300s", "no", "built", "default-query-time"],
  ["disable_anonymous_signature", "bool", false, "no", "idle"],
  ["disable_coordinates", "bool", false, "no", "built"],
  ["disable_host_node_id", "bool", true, "no", "built", "disable-host-node-id"],
  ["disable_http_unprintable_char_filter", "bool", false, "no", "built"],
  ["disable_keyring_file", "bool", false, "no", "built", "disable-keyring-file"],
  ["disable_remote_exec", "bool", true, "no", "built"],
  ["disable_update_check", "bool", false, "no", "idle"],
  ["discard_check_output", "bool", false, "yes", "built"],
  ["discovery_max_stale", "duration", "0s", "no", "built"],
  ["enable_acl_replication", "bool", false, "no", "built"],
  ["enable_agent_tls_for_checks", "bool", false, "yes", "built"],
  ["enable_central_service_config", "bool", true, "no", "built"],
  ["enable_debug", "bool", false, "no", "built"],
  ["enable_script_checks", "bool", false, "no", "built", "enable-script-checks"],
  ["allow_remote_check_types", "strings", [], "no", "built"],
  ["enable_local_script_checks", "bool", none, "no", "built", "enable-local-script-checks"],
  ["enable_syslog", "bool", false, "no", "built", "syslog"],
  ["encrypt", "string", "", "no", "built", "encrypt"],
  ["encrypt_verify_incoming", "bool", true, "no", "built"],
  ["encrypt_verify_outgoing", "bool", true, "no", "built"],
  ["gossip_lan.gossip_nodes", "int", 3, "no", "built"],
  ["gossip_lan.gossip_interval", "duration", "200ms", "no", "built"],
  ["gossip_lan.probe_interval", "duration", "1s", "no", "built"],
  ["gossip_lan.probe_timeout", "duration", "500ms", "no", "built"],
  ["gossip_lan.suspicion_mult", "int", 4, "no", "built"],
  ["gossip_lan.retransmit_mult", "int", 4, "no", "built"],
  ["gossip_wan.gossip_nodes", "int", 3, "no", "built"],
  ["gossip_wan.gossip_interval", "duration", "500ms", "no", "built"],
  ["gossip_wan.probe_interval", "duration", "5s", "no", "built"],
  ["gossip_wan.probe_timeout", "duration", "3s", "no", "built"],
  ["gossip_wan.suspicion_mult", "int", 6, "no", "built"],
  ["gossip_wan.retransmit_mult", "int", 4, "no", "built"],
  ["http_config.block_endpoints", "strings", [], "no", "built"],
  ["http_config.allow_write_http_from", "strings", [], "no", "built", "allow-write-http-from"],
  ["http_config.response_headers", "map", {}, "no", "built"],
  ["http_config.use_cache", "bool", true, "no", "built"],
  ["key_file", "string", "", "yes", "built"],
  ["leave_on_terminate", "bool", none, "no", "built"],
  ["limits.http_max_conns_per_client", "int", 200, "yes", "built"],
  ["limits.https_handshake_timeout", "duration", "5s", "no", "built"],
  ["limits.rpc_handshake_timeout", "duration", "5s", "no", "built"],
  ["limits.rpc_max_burst", "int", 1000, "yes", "built"],
  ["limits.rpc_max_conns_per_client", "int", 100, "yes", "built"],
  ["limits.rpc_rate", "float", -1, "yes", "built"],
  ["limits.kv_max_value_size", "uint64", 524288, "no", "built"],
  ["limits.txn_max_req_len", "uint64", 524288, "no", "built"],
  ["log_level", "string", "INFO", "yes", "built", "log-level"],
  ["log_json", "bool", false, "no", "built", "log-json"],
  ["log_file", "string", "", "no", "built", "log-file"],
  ["log_rotate_duration", "duration", none, "no", "built", "log-rotate-duration"],
  ["log_rotate_bytes", "int", 0, "no", "built", "log-rotate-bytes"],
  ["log_rotate_max_files", "int", 0, "no", "built", "log-rotate-max-files"],
  ["max_query_time", "duration", "600s", "no", "built", "max-query-time"],
  ["node_id", "string", "", "no", "built", "node-id"],
  ["node_meta", "map", {}, "yes", "built", "node-meta"],
  ["node_name", "string", "", "no", "built", "node"],
  ["performance.leave_drain_time", "duration", "5s", "no", "built"],
  ["performance.raft_multiplier", "int", none, "no", "built"],
  ["performance.rpc_hold_timeout", "duration", "7s", "no", "built"],
  ["pid_file", "string", "", "no", "built", "pid-file"],
  ["ports.dns", "int", 8600, "no", "built", "dns-port"],
  ["ports.http", "int", 8500, "no", "built", "http-port"],
  ["ports.https", "int", -1, "no", "built", "https-port"],
  ["ports.serf_lan", "int", 8301, "no", "built", "serf-lan-port"],
  ["ports.serf_wan", "int", 8302, "no", "built", "serf-wan-port"],
  ["ports.server", "int", 8300, "no", "built", "server-port"],
  ["ports.grpc", "int", -1, "no", "unsupported", "grpc-port"],
  ["ports.proxy_min_port", "int", 20000, "no", "idle"],
  ["ports.proxy_max_port", "int", 20255, "no", "idle"],
  ["ports.sidecar_min_port", "int", 21000, "no", "built"],
  ["ports.sidecar_max_port", "int", 21255, "no", "built"],
  ["ports.expose_min_port", "int", 21500, "no", "idle"],
  ["ports.expose_max_port", "int", 21755, "no", "idle"],
  ["primary_datacenter", "string", "", "no", "built"],
  ["primary_gateways", "strings", [], "no", "unsupported", "primary-gateway"],
  ["primary_gateways_interval", "duration", "30s", "no", "idle"],
  ["protocol", "int", 2, "no", "built", "protocol"],
  ["raft_protocol", "int", 0, "no", "unsupported", "raft-protocol"],
  ["raft_skip_entries", "strings", [], "no", "built"],
  ["raft_snapshot_threshold", "int", 0, "no", "built"],
  ["raft_snapshot_interval", "duration", "0s", "no", "built"],
  ["raft_trailing_logs", "int", 0, "no", "built"],
  ["reconnect_timeout", "duration", "0s", "no", "built"],
  ["reconnect_timeout_wan", "duration", "0s", "no", "built"],
  ["rejoin_after_leave", "bool", false, "no", "built", "rejoin"],
  ["retry_interval", "duration", "30s", "no", "built", "retry-interval"],
  ["retry_interval_wan", "duration", "30s", "no", "built", "retry-interval-wan"],
  ["retry_join", "strings", [], "no", "built", "retry-join"],
  ["retry_max", "int", 0, "no", "built", "retry-max"],
  ["retry_max_wan", "int", 0, "no", "built", "retry-max-wan"],
  ["retry_join_wan", "strings", [], "no", "built", "retry-join-wan"],
  ["serf_lan_allowed_cidrs", "strings", [], "no", "built", "serf-lan-allowed-cidrs"],
  ["serf_wan_allowed_cidrs", "strings", [], "no", "built", "serf-wan-allowed-cidrs"],
  ["serf_lan", "string", "", "no", "built", "serf-lan-bind"],
  ["serf_wan", "string", "", "no", "built", "serf-wan-bind"],
  ["server", "bool", false, "no", "built", "server"],
  ["server_name", "string", "", "yes", "idle"],
  ["service", "service", none, "yes", "built"],
  ["services", "services", [], "yes", "built"],
  ["session_ttl_min", "duration", "0s", "no", "built"],
  ["skip_leave_on_interrupt", "bool", none, "no", "built"],
  ["start_join", "strings", [], "no", "built", "join"],
  ["start_join_wan", "strings", [], "no", "built", "join-wan"],
  ["syslog_facility", "string", "LOCAL0", "no", "built"],
  ["tls_cipher_suites", "string", "", "yes", "built"],
  ["tls_min_version", "string", "tls12", "yes", "built"],
  ["tls_prefer_server_cipher_suites", "bool", false, "yes", "idle"],
  ["tagged_addresses", "map", {}, "no", "built"],
  ["telemetry.circonus_api_app", "string", "", "no", "unsupported"],
  ["telemetry.circonus_api_token", "string", "", "no", "unsupported"],
  ["telemetry.circonus_api_url", "string", "", "no", "unsupported"],
  ["telemetry.circonus_broker_id", "string", "", "no", "unsupported"],
  ["telemetry.circonus_broker_select_tag", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_display_name", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_force_metric_activation", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_id", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_instance_id", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_search_tag", "string", "", "no", "unsupported"],
  ["telemetry.circonus_check_tags", "string", "", "no", "unsupported"],
  ["telemetry.circonus_submission_interval", "string", none, "no", "unsupported"],
  ["telemetry.circonus_submission_url", "string", "", "no", "unsupported"],
  ["telemetry.disable_hostname", "bool", false, "no", "built"],
  ["telemetry.dogstatsd_addr", "string", "", "no", "built"],
  ["telemetry.dogstatsd_tags", "strings", [], "no", "built"],
  ["telemetry.filter_default", "bool", true, "no", "built"],
  ["telemetry.prefix_filter", "strings", [], "yes", "built"],
  ["telemetry.metrics_prefix", "string", "consul", "no", "built"],
  ["telemetry.prometheus_retention_time", "duration", "0s", "no", "built"],
  ["telemetry.statsd_address", "string", "", "no", "built"],
  ["telemetry.statsite_address", "string", "", "no", "built"],
  ["translate_wan_addrs", "bool", false, "no", "built"],
  ["ui", "bool", false, "no", "built", "ui"],
  ["ui_content_path", "string", "/ui/", "no", "built", "ui-content-path"],
  ["ui_dir", "string", "", "no", "built", "ui-dir"],
  ["unix_sockets.group", "string", "", "no", "built"],
  ["unix_sockets.mode", "string", "", "no", "built"],
  ["unix_sockets.user", "string", "", "no", "built"],
  ["verify_incoming", "bool", false, "yes", "built"],
  ["verify_incoming_https", "bool", false, "yes", "built"],
  ["verify_incoming_rpc", "bool", false, "yes", "built"],
  ["verify_outgoing", "bool", false, "yes", "built"],
  ["verify_server_hostname", "bool", false, "yes", "built"],
  ["watches", "objects", [], "yes", "built"],
  ["snapshot_agent", "object", {}, "no", "idle"],
  ["acl_disabled_ttl", "duration", none, "no", "idle"],
  ["ae_interval", "duration", "1m", "no", "fixed"],
  ["check_deregister_interval_min", "duration", "1m", "no", "fixed"],
  ["check_reap_interval", "duration", "30s", "no", "fixed"],
  ["consul.coordinate.update_batch_size", "int", 128, "no", "fixed"],
  ["consul.coordinate.update_max_batches", "int", 5, "no", "fixed"],
  ["consul.coordinate.update_period", "string", "5s", "no", "fixed"],
  ["consul.raft.election_timeout", "duration", "1s", "no", "fixed"],
  ["consul.raft.heartbeat_timeout", "duration", "1s", "no", "fixed"],
  ["consul.raft.leader_lease_timeout", "duration", "500ms", "no", "fixed"],
  ["consul.server.health_interval", "duration", "2s", "no", "fixed"],
  ["revision", "string", "", "no", "fixed"],
  ["segment_limit", "int", 64, "no", "fixed"],
  ["segment_name_limit", "int", 64, "no", "fixed"],
  ["sync_coordinate_interval_min", "duration", "15s", "no", "fixed"],
  ["sync_coordinate_rate_target", "float", 64, "no", "fixed"],
  ["version", "string", "", "no", "fixed"],
  ["version_prerelease", "string", "", "no", "fixed"],
  ["audit.enabled", "bool", false, "no", "built"],
  ["audit.rpc_enabled", "bool", true, "no", "built"],
  ["audit.sink.*.name", "string", "", "no", "built"],
  ["audit.sink.*.type", "string", "", "no", "built"],
  ["audit.sink.*.format", "string", "", "no", "built"],
  ["audit.sink.*.path", "string", "", "no", "built"],
  ["audit.sink.*.delivery_guarantee", "string", "", "no", "built"],
  ["audit.sink.*.rotate_bytes", "int", 0, "no", "built"],
  ["audit.sink.*.rotate_duration", "duration", none, "no", "built"],
  ["audit.sink.*.rotate_max_files", "int", 0, "no", "built"],
  ["non_voting_server", "bool", false, "no", "built", "non-voting-server"],
  ["segment", "string", "", "no", "enterprise", "segment"],
  ["segments[].advertise", "string", "", "no", "enterprise"],
  ["segments[].bind", "string", "", "no", "enterprise"],
  ["segments[].name", "string", "", "no", "enterprise"],
  ["segments[].port", "int", 0, "no", "enterprise"],
  ["segments[].rpc_listener", "bool", false, "no", "enterprise"],
] as const satisfies readonly Row[];

// biome-ignore format: a table reads best with one row per line
const newerVersionRows = [
  ["acl.tokens.config_file_service_registration", "string", "", "yes", "built"],
  ["acl.tokens.dns", "string", "", "yes", "built"],
  ["addresses.grpc_tls", "string", "", "no", "idle"],
  ["advertise_reconnect_timeout", "duration", "0s", "no", "unsupported"],
  ["audit.sink.*.mode", "string", "", "no", "built"],
  ["auto_reload_config", "bool", false, "no", "built", "auto-reload-config"],
  ["build_date", "string", "", "no", "fixed"],
  ["cloud.resource_id", "string", "", "no", "unsupported"],
  ["cloud.client_id", "string", "", "no", "idle"],
  ["cloud.client_secret", "string", "", "no", "idle"],
  ["cloud.hostname", "string", "", "no", "idle"],
  ["cloud.auth_url", "string", "", "no", "idle"],
  ["cloud.scada_address", "string", "", "no", "idle"],
  ["connect.enable_serverless_plugin", "bool", false, "no", "idle"],
  ["connect.virtual_ip_cidr_v4", "string", "", "no", "unsupported"],
  ["connect.virtual_ip_cidr_v6", "string", "", "no", "unsupported"],
  ["default_intention_policy", "string", "", "no", "built"],
  ["disable_kv_key_validation", "bool", false, "no", "built"],
  ["dns_config.recursor_strategy", "string", "sequential", "yes", "built"],
  ["enable_xds_load_balancing", "bool", true, "no", "idle"],
  ["experiments", "strings", [], "no", "unsupported"],
  ["federation_state_anti_entropy_sync_interval", "duration", none, "no", "idle"],
  ["http_config.idle_timeout", "duration", none, "no", "unsupported"],
  ["http_config.max_header_bytes", "int", 0, "no", "built"],
  ["http_config.read_header_timeout", "duration", none, "no", "unsupported"],
  ["http_config.read_timeout", "duration", none, "no", "unsupported"],
  ["http_config.write_timeout", "duration", none, "no", "unsupported"],
  ["license_path", "string", "", "no", "enterprise"],
  ["license_poll_base_time", "duration", none, "no", "fixed"],
  ["license_poll_max_time", "duration", none, "no", "fixed"],
  ["license_update_base_time", "duration", none, "no", "fixed"],
  ["license_update_max_time", "duration", none, "no", "fixed"],
  ["limits.grpc_max_conns_per_client", "int", none, "no", "idle"],
  ["limits.http_max_request_body_size", "int", 0, "no", "unsupported"],
  ["limits.request_limits.mode", "string", "disabled", "yes", "built"],
  ["limits.request_limits.read_rate", "float", -1, "yes", "built"],
  ["limits.request_limits.write_rate", "float", -1, "yes", "built"],
  ["limits.rpc_client_timeout", "duration", none, "yes", "unsupported"],
  ["limits.rpc_max_header_bytes", "int", 0, "no", "unsupported"],
  ["locality.region", "string", "", "no", "built"],
  ["locality.zone", "string", "", "no", "built"],
  ["log_sublevels", "map", {}, "no", "unsupported"],
  ["partition", "string", "", "no", "enterprise"],
  ["peering.enabled", "bool", false, "no", "unsupported"],
  ["peering.test_allow_peer_registrations", "bool", false, "no", "fixed"],
  ["performance.enable_xds_load_balancing", "bool", true, "no", "idle"],
  ["performance.grpc_keepalive_interval", "duration", none, "no", "idle"],
  ["performance.grpc_keepalive_timeout", "duration", none, "no", "idle"],
  ["ports.grpc_tls", "int", -1, "no", "unsupported", "grpc-tls-port"],
  ["feature_gates", "object", {}, "no", "unsupported"],
  ["raft_prevote_disabled", "bool", false, "no", "unsupported"],
  ["raft_boltdb.NoFreelistSync", "bool", false, "no", "unsupported"],
  ["raft_logstore.backend", "string", "", "no", "unsupported"],
  ["raft_logstore.boltdb.no_freelist_sync", "bool", false, "no", "unsupported"],
  ["raft_logstore.disable_log_cache", "bool", false, "no", "unsupported"],
  ["raft_logstore.verification.enabled", "bool", false, "no", "unsupported"],
  ["raft_logstore.verification.interval", "duration", none, "no", "idle"],
  ["raft_logstore.wal.segment_size_mb", "int", 0, "no", "unsupported"],
  ["reporting.license.enabled", "bool", false, "no", "idle"],
  ["reporting.snapshot_retention_time", "duration", none, "no", "idle"],
  // Servers always stream, and the answers are the same either way.
  ["rpc.enable_streaming", "bool", true, "no", "idle"],
  ["server_rejoin_age_max", "duration", none, "no", "unsupported"],
  ["telemetry.certificate.cache_duration", "duration", none, "no", "idle"],
  ["telemetry.certificate.critical_threshold_days", "int", none, "no", "idle"],
  ["telemetry.certificate.enabled", "bool", true, "no", "idle"],
  ["telemetry.certificate.exclude_auto_renewable", "bool", false, "no", "idle"],
  ["telemetry.certificate.info_threshold_days", "int", none, "no", "idle"],
  ["telemetry.certificate.warning_threshold_days", "int", none, "no", "idle"],
  // The dot before a digit belongs to the name.
  ["telemetry.disable_compat_1.9", "bool", false, "no", "idle"],
  ["telemetry.disable_per_tenancy_usage_metrics", "bool", false, "no", "idle"],
  ["telemetry.enable_host_metrics", "bool", false, "no", "unsupported"],
  ["telemetry.retry_failed_connection", "bool", true, "no", "idle"],
  ["token_dirs", "string", "", "no", "idle", "token-dirs"],
  ["ui_config.metrics_provider", "string", "", "yes", "idle"],
  ["ui_config.metrics_provider_files", "strings", [], "yes", "idle"],
  ["ui_config.metrics_provider_options_json", "string", "", "yes", "idle"],
  ["ui_config.metrics_proxy.base_url", "string", "", "yes", "unsupported"],
  ["ui_config.metrics_proxy.add_headers[].name", "string", "", "yes", "idle"],
  ["ui_config.metrics_proxy.add_headers[].value", "string", "", "yes", "idle"],
  ["ui_config.metrics_proxy.path_allowlist", "strings", [], "yes", "idle"],
  ["ui_config.dashboard_url_templates", "map", {}, "yes", "built"],
  ["use_streaming_backend", "bool", true, "no", "built"],
  ["version_metadata", "string", "", "no", "fixed"],
  ["xds.update_max_per_second", "float", none, "yes", "idle"],
] as const satisfies readonly Row[];

const tlsSections = ["defaults", "internal_rpc", "https", "grpc"] as const;

/** Each of the `tlsSections` has these keys. */
const tlsRows = [
  ["ca_file", "string", "", "yes", "built"],
  ["ca_path", "string", "", "yes", "built"],
  ["cert_file", "string", "", "yes", "built"],
  ["key_file", "string", "", "yes", "built"],
  ["tls_cipher_suites", "string", "", "yes", "built"],
  ["tls_ecdh_curves", "string", "", "yes", "unsupported"],
  ["tls_min_version", "string", "", "yes", "built"],
  ["use_auto_cert", "bool", false, "yes", "idle"],
  ["verify_incoming", "bool", none, "yes", "built"],
  ["verify_outgoing", "bool", none, "yes", "built"],
  ["verify_server_hostname", "bool", none, "yes", "built"],
] as const satisfies readonly Row[];

function tlsRowsOf(section: string): Row[] {
  return tlsRows.map(([key, type, fallback, reloadable, status]) => {
    const isIdle = section === "grpc" || (section === "https" && ["verify_outgoing", "verify_server_hostname"].includes(key));
    return [`tls.${section}.${key}`, type, fallback, reloadable, isIdle ? "idle" : status];
  });
}

/** Keys that Consul does not have. */
const ownRows = [
  ["acl.issue_agent_tokens", "bool", false, "no", "built"],
  ["atlas_endpoint", "string", "", "no", "built", "atlas-endpoint"],
  ["atlas_infrastructure", "string", "", "no", "built", "atlas"],
  ["atlas_join", "bool", false, "no", "built", "atlas-join"],
  ["atlas_token", "string", "", "no", "built", "atlas-token"],
  ["dns_config.serve_stale_max_age", "duration", "24h", "yes", "built"],
  ["disable_remote_repair", "bool", false, "yes", "built"],
  ["http_config.allowed_hosts", "strings", [], "yes", "built"],
  ["http_config.allowed_origins", "strings", [], "yes", "built"],
  ["join_code", "string", "", "no", "built", "join-code"],
  ["addresses.dns_tls", "string", "", "no", "built"],
  ["ports.dns_tls", "int", -1, "no", "built"],
  ["changes.max_bytes", "int", defaultRetention.changesBytesMax, "yes", "built"],
  ["changes.max_count", "int", defaultRetention.changesMax, "yes", "built"],
  ["kv_history.max_bytes", "int", defaultRetention.versionsBytesMax, "yes", "built"],
  ["kv_history.max_versions", "int", defaultRetention.versionsMax, "yes", "built"],
  ["kv_history.prefixes[].max_versions", "int", none, "yes", "built"],
  ["kv_history.prefixes[].prefix", "string", none, "yes", "built"],
  ["snapshot_copy", "bool", false, "no", "built", "snapshot-copy"],
  ["restore", "string", "", "no", "built", "restore"],
  ["restore_partial", "bool", false, "no", "built", "restore-partial"],
  ["reported_version", "string", consulVersion, "no", "built"],
] as const satisfies readonly Row[];

// biome-ignore format: a table reads best with one row per line
const renamed = [
  ["acl.tokens.agent_recovery", "acl.tokens.agent_master"],
  ["acl.tokens.initial_management", "acl.tokens.master"],
  ["read_replica", "non_voting_server", "read-replica"],
  ["ui_config.content_path", "ui_content_path"],
  ["ui_config.dir", "ui_dir"],
  ["ui_config.enabled", "ui"],
] as const;

function renamedRow([later, known, flag]: (typeof renamed)[number]): Row {
  const [, type, , reloadable] = rows.find(([key]) => key === known) as Row;
  return flag === undefined ? [later, type, none, reloadable, "renamed"] : [later, type, none, reloadable, "renamed", flag];
}

const allRows: Row[] = [...rows, ...newerVersionRows, ...tlsSections.flatMap(tlsRowsOf), ...ownRows, ...renamed.map(renamedRow)];

export const configKeys: readonly KeyRow[] = allRows.map(([key, type, fallback, reloadable, status, flag]) => ({
  key,
  type,
  default: fallback,
  reloadable: reloadable === "yes",
  status,
  flag,
}));

/** The keys as `Settings` has them, where a list of objects is one value. */
function settingNames(table: readonly Row[]): ReadonlySet<string> {
  return new Set(table.map(([key]) => key.replace(/\[\].*/, "")));
}

/** Consul refuses to start with one of these. Only `consul migrate` needs the two sets. */
export const keysUnknownToConsul = () => settingNames(ownRows);
export const keysAfterConsul18 = () =>
  settingNames([...newerVersionRows, ...tlsSections.flatMap(tlsRowsOf), ...renamed.map(renamedRow)]);

/**
 * Keys that got another name after Consul 1.8: the later name, and the one under which the rest of
 * core/config knows the value.
 */
export const renamedKeys: ReadonlyMap<string, string> = new Map(renamed.map(([later, known]) => [later, known]));
