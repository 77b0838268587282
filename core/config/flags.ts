/**
 * The flags of the `agent` command, as data. The command line parses flags by these kinds and
 * prints these help texts. {@link sourcesFromFlags} then turns the given flags into the sources
 * that core/config/load.ts reads.
 */

import { atoi, parseBool, strconvFailure } from "../formats/go/numbers.ts";
import { setOwnProperty } from "../formats/go/text.ts";
import type { ConfigSources } from "./load.ts";
import type { Setting, Settings } from "./schema/decode.ts";
import { configError } from "./schema/values.ts";

type FlagKind = "bool" | "string" | "int" | "duration" | "list" | "map";

export interface AgentFlag {
  /** Without the dash. */
  readonly name: string;
  readonly kind: FlagKind;
  /**
   * The configuration key that the flag sets. Undefined for the flags that name or describe the
   * sources themselves, such as `-config-file`.
   */
  readonly key: string | undefined;
  readonly help: string;
}

/** One flag as it was given. Its value is either text or already has the flag's type. */
export interface GivenFlag {
  readonly name: string;
  readonly value: string | number | boolean;
}

type Row = readonly [string, FlagKind, string | undefined, string];

const sourceFlag = undefined;

// biome-ignore format: a table reads best with one row per line
const rows: readonly Row[] = [
  ["advertise", "string", "advertise_addr", "The address at which other agents reach this one."],
  ["advertise-wan", "string", "advertise_addr_wan", "The address advertised to agents of other datacenters, if it differs from -advertise."],
  ["allow-write-http-from", "list", "http_config.allow_write_http_from", "A network (CIDR) from which HTTP write requests are accepted. May be given several times."],
  ["alt-domain", "string", "alt_domain", "A second domain for DNS queries."],
  ["atlas", "string", "atlas_infrastructure", "The name under which agents register with -atlas-join, such as me/infrastructure."],
  ["atlas-endpoint", "string", "atlas_endpoint", "The URL of the rendezvous server. Default: ATLAS_ENDPOINT."],
  ["atlas-join", "bool", "atlas_join", "Register at the rendezvous server, and join the agents that are registered there."],
  ["atlas-token", "string", "atlas_token", "The token for the rendezvous server. Default: ATLAS_TOKEN."],
  ["auto-reload-config", "bool", "auto_reload_config", "Reload the configuration when one of its files changes."],
  ["bind", "string", "bind_addr", "The address to listen on for other agents."],
  ["bootstrap", "bool", "bootstrap", "Let this server become leader by itself. For the first server of a datacenter only."],
  ["bootstrap-expect", "int", "bootstrap_expect", "How many servers to wait for before electing the first leader."],
  ["check_output_max_size", "int", "check_output_max_size", "How many bytes of a check's output are kept."],
  ["client", "string", "client_addr", "The address on which HTTP and DNS are served. Separate several addresses with spaces."],
  ["config-dir", "list", sourceFlag, "A directory whose .json and .hcl files are read in alphabetical order. May be given several times."],
  ["config-file", "list", sourceFlag, "A configuration file, JSON or HCL by its extension. May be given several times."],
  ["config-format", "string", sourceFlag, "The format of all configuration files, 'hcl' or 'json', regardless of their extensions."],
  ["data-dir", "string", "data_dir", "The directory that keeps the agent's state."],
  ["datacenter", "string", "datacenter", "The datacenter this agent belongs to."],
  ["default-query-time", "duration", "default_query_time", "How long a blocking query waits if the request specifies no wait time."],
  ["dev", "bool", sourceFlag, "Development mode: a single in-memory server with short timeouts. Not for production."],
  ["disable-host-node-id", "bool", "disable_host_node_id", "Generate a random node ID instead of deriving it from the machine's ID."],
  ["disable-keyring-file", "bool", "disable_keyring_file", "Do not keep the gossip keyring in a file."],
  ["dns-port", "int", "ports.dns", "The port of the DNS interface; -1 turns it off."],
  ["domain", "string", "domain", "The domain for DNS queries."],
  ["enable-local-script-checks", "bool", "enable_local_script_checks", "Run script checks that are defined in configuration files."],
  ["enable-script-checks", "bool", "enable_script_checks", "Allow script checks, including those registered over HTTP. Read the security notes first."],
  ["encrypt", "string", "encrypt", "The key that encrypts gossip, in base64."],
  ["grpc-port", "int", "ports.grpc", "The port of the gRPC interface; -1 turns it off."],
  ["grpc-tls-port", "int", "ports.grpc_tls", "The port of the gRPC interface with TLS; -1 turns it off."],
  ["hcl", "list", sourceFlag, "A piece of configuration in HCL, read after all files. May be given several times."],
  ["http-port", "int", "ports.http", "The port of the HTTP interface; -1 turns it off."],
  ["https-port", "int", "ports.https", "The port of the HTTPS interface; -1 turns it off."],
  ["join", "list", "start_join", "The same as -retry-join."],
  ["join-code", "string", "join_code", "A code from `consul invite`, which provides all settings needed to join. Also read from CONSUL_JOIN_CODE."],
  ["join-wan", "list", "start_join_wan", "The same as -retry-join-wan."],
  ["log-file", "string", "log_file", "Also append the log to this file, or to consul.log if the path ends with a slash."],
  ["log-json", "bool", "log_json", "Write each log line as a JSON object."],
  ["log-level", "string", "log_level", "The least severe level that is logged: trace, debug, info, warn or err."],
  ["log-rotate-bytes", "int", "log_rotate_bytes", "Begin a new log file after this many bytes."],
  ["log-rotate-duration", "duration", "log_rotate_duration", "Begin a new log file after this time."],
  ["log-rotate-max-files", "int", "log_rotate_max_files", "How many old log files to keep."],
  ["max-query-time", "duration", "max_query_time", "The maximum time that a blocking query may wait."],
  ["node", "string", "node_name", "This node's name, unique in the cluster."],
  ["node-id", "string", "node_id", "This node's permanent, unique ID, as a UUID. By default the agent generates one and stores it in the data directory."],
  ["node-meta", "map", "node_meta", "A metadata entry for this node, as key:value. May be given several times."],
  ["non-voting-server", "bool", "non_voting_server", "The earlier name of -read-replica."],
  ["pid-file", "string", "pid_file", "A file to write the process ID to."],
  ["plugin", "list", sourceFlag, "A plugin to load: a JavaScript or TypeScript file, or an installed package. May be given several times."],
  ["primary-gateway", "list", "primary_gateways", "The address of a mesh gateway of the primary datacenter. May be given several times."],
  ["protocol", "int", "protocol", "The protocol version to speak; the newest by default."],
  ["raft-protocol", "int", "raft_protocol", "The Raft protocol version; the newest by default."],
  ["read-replica", "bool", "read_replica", "Run this server as a read replica, which serves reads but does not vote."],
  ["recursor", "list", "recursors", "An upstream DNS server for names outside the Consul domain. May be given several times."],
  ["rejoin", "bool", "rejoin_after_leave", "Rejoin the previous cluster at startup, even if this agent had left it."],
  ["restore", "string", "restore", "A snapshot to initialize a new cluster from. No data is served until it is restored. Ignored if the cluster already has state."],
  ["restore-partial", "bool", "restore_partial", "With -restore: skip the data that Proconsul does not support, instead of rejecting the snapshot."],
  ["retry-interval", "duration", "retry_interval", "The time between attempts to join."],
  ["retry-interval-wan", "duration", "retry_interval_wan", "The time between attempts to join other datacenters."],
  ["retry-join", "list", "retry_join", "The address of an agent to join, retried until the join succeeds. May be given several times."],
  ["retry-join-wan", "list", "retry_join_wan", "The address of a server of another datacenter to join, retried until the join succeeds. May be given several times."],
  ["retry-max", "int", "retry_max", "How many times to try to join before giving up; 0 means no limit."],
  ["retry-max-wan", "int", "retry_max_wan", "How many times to try to join other datacenters before giving up; 0 means no limit."],
  ["segment", "string", "segment", "(Enterprise) The network segment to join."],
  ["serf-lan-allowed-cidrs", "list", "serf_lan_allowed_cidrs", "A network (CIDR) whose addresses may be members of this datacenter. May be given several times."],
  ["serf-lan-bind", "string", "serf_lan", "The address to listen on for gossip of this datacenter."],
  ["serf-lan-port", "int", "ports.serf_lan", "The port for gossip of this datacenter."],
  ["serf-wan-allowed-cidrs", "list", "serf_wan_allowed_cidrs", "A network (CIDR) whose addresses may be servers of other datacenters. May be given several times."],
  ["serf-wan-bind", "string", "serf_wan", "The address to listen on for gossip between datacenters."],
  ["serf-wan-port", "int", "ports.serf_wan", "The port for gossip between datacenters."],
  ["server", "bool", "server", "Run as a server, which stores the catalog and takes part in Raft consensus."],
  ["server-port", "int", "ports.server", "The port for requests between agents."],
  ["snapshot-copy", "bool", "snapshot_copy", "Serve a read-only copy of a snapshot, which you load with `consul snapshot restore`."],
  ["syslog", "bool", "enable_syslog", "Log to syslog as well."],
  ["token-dirs", "string", "token_dirs", "Has no effect, because Vault cannot be the CA."],
  ["ui", "bool", "ui", "Serve the built-in web UI."],
  ["ui-content-path", "string", "ui_content_path", "The path of the URL at which the web UI is served."],
  ["ui-dir", "string", "ui_dir", "A directory with a web UI to serve instead of the built-in one."],
];

export const AGENT_FLAGS: readonly AgentFlag[] = rows.map(([name, kind, key, help]) => ({ name, kind, key, help }));

const flagsByName: ReadonlyMap<string, AgentFlag> = new Map(AGENT_FLAGS.map((flag) => [flag.name, flag]));

/**
 * Expects the flags in the order of the command line. Throws `AgentError("config-invalid")`, in the
 * words of Go's flag package, for an unknown flag or a value of the wrong kind.
 */
export function sourcesFromFlags(given: readonly GivenFlag[]): ConfigSources {
  const lists: Settings = new Map();
  const scalars: Settings = new Map();
  const files: string[] = [];
  const fragments: string[] = [];
  const plugins: string[] = [];
  let devMode = false;
  let format = "";
  for (const { name, value } of given) {
    const flag = flagsByName.get(name);
    if (flag === undefined) throw configError(`flag provided but not defined: -${name}`);
    switch (flag.name) {
      case "dev":
        devMode = readBool(flag, value);
        break;
      case "config-dir":
      case "config-file":
        files.push(String(value));
        break;
      case "config-format":
        format = String(value);
        break;
      case "plugin":
        plugins.push(String(value));
        break;
      case "hcl":
        fragments.push(String(value));
        break;
      default:
        add(flag, value, lists, scalars);
    }
  }
  return { devMode, lists, scalars, files, format, fragments, plugins };
}

function add(flag: AgentFlag, value: GivenFlag["value"], lists: Settings, scalars: Settings): void {
  const key = flag.key as string;
  switch (flag.kind) {
    case "list":
      lists.set(key, [...((lists.get(key) ?? []) as readonly string[]), String(value)]);
      return;
    case "map": {
      const pairs = { ...((scalars.get(key) ?? {}) as Readonly<Record<string, string>>) };
      const [name, content] = splitPair(String(value));
      setOwnProperty(pairs, name, content);
      scalars.set(key, pairs);
      return;
    }
    default:
      scalars.set(key, readScalar(flag, value));
  }
}

function readScalar(flag: AgentFlag, value: GivenFlag["value"]): Setting {
  if (flag.kind === "bool") return readBool(flag, value);
  if (flag.kind !== "int") return String(value);
  if (typeof value === "number") return value;
  const text = String(value);
  const parsed = atoi(text);
  // A bigint would not survive as a setting. No flag has a use for such numbers.
  const failed =
    "error" in parsed ? parsed : typeof parsed.value === "bigint" ? strconvFailure("Atoi", text, "range") : undefined;
  if (failed !== undefined) throw configError(`invalid value "${text}" for flag -${flag.name}: ${failed.error}`);
  return Number(text);
}

function readBool(flag: AgentFlag, value: GivenFlag["value"]): boolean {
  if (typeof value === "boolean") return value;
  const parsed = parseBool(String(value));
  if ("error" in parsed) throw configError(`invalid boolean value "${value}" for -${flag.name}: ${parsed.error}`);
  return parsed.value;
}

/** Splits "key:value" at the first colon. Without a colon the value is empty. */
function splitPair(text: string): readonly [string, string] {
  const colon = text.indexOf(":");
  return colon < 0 ? [text, ""] : [text.slice(0, colon), text.slice(colon + 1)];
}
