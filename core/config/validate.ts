/**
 * Checks rules that involve several values of a configuration. The order of the rules is Consul's;
 * only the first violation is reported.
 */

import { fromBase64 } from "../base/bytes.ts";
import { AgentError, messageOf } from "../base/errors/errors.ts";
import { goQuote } from "../formats/go/text.ts";
import type { Host } from "../ports/host.ts";
import type { OwnProcess } from "../ports/own-process.ts";
import { descriptorsForClient, descriptorsRemedy } from "../scheduling/limits/descriptors.ts";
import { commandBytesMax } from "../scheduling/limits/work-limits.ts";
import { validateMetadata } from "../state/catalog/model/validate-service.ts";
import { isPrimaryDatacenter } from "./acl.ts";
import { formatListen } from "./addresses/addresses.ts";
import type { AgentConfig, ListenAddress } from "./config.ts";
import { validateServiceFields, validateSidecar, validateTaggedAddresses } from "./definitions/validate.ts";
import { isAnyAddress } from "./network.ts";
import type { Settings } from "./schema/decode.ts";
import { configError } from "./schema/values.ts";
import { validateSnapshotCopyConfig } from "./snapshot-copy.ts";

export interface ValidateOptions {
  readonly settings: Settings;
  readonly host: Pick<Host, "stat" | "fileDescriptorsMax">;
  readonly warnings: string[];
  readonly validateOnly: boolean;
  readonly inMemory: boolean;
  readonly hasOwnStorage: boolean;
}

/** The name is one of the gossip tags, which have 512 bytes together. */
const datacenterLengthMax = 255;

/** Rejects with `AgentError("config-invalid")` and Consul's text. Adds to `warnings`. */
export async function validateConfig(config: AgentConfig, options: ValidateOptions): Promise<void> {
  const { settings, warnings } = options;
  refuseUnless(config.datacenter !== "", "datacenter cannot be empty");
  refuseUnless(
    /^[a-z0-9_-]+$/.test(config.datacenter),
    `datacenter cannot be ${goQuote(config.datacenter)}. Please use only [a-z0-9-_]`,
  );
  refuseUnless(
    config.datacenter.length <= datacenterLengthMax,
    `datacenter cannot be longer than ${datacenterLengthMax} characters`,
  );
  warnAboutDatacenterName(config.datacenter, warnings);
  refuseUnless(config.dataDir !== undefined || config.devMode || options.inMemory, "data_dir cannot be empty");
  checkUi(config, settings);
  await warnAboutUnusedFiles(config, options);
  if (config.dataDir !== undefined && !options.hasOwnStorage) {
    const stat = await options.host.stat(config.dataDir).catch((error: unknown) => {
      throw new AgentError("config-invalid", { cause: error, message: `Error getting info on data_dir: ${messageOf(error)}` });
    });
    refuseUnless(stat === undefined || stat.kind === "directory", `data_dir ${goQuote(config.dataDir)} is not a directory`);
  }
  warnAboutName("Node", config.nodeName, warnings);
  refuseUnless(!isAnyAddress(config.advertiseAddr), "Advertise address cannot be 0.0.0.0, :: or [::]", "advertise_addr");
  refuseUnless(
    !isAnyAddress(config.advertiseAddrWan),
    "Advertise WAN address cannot be 0.0.0.0, :: or [::]",
    "advertise_addr_wan",
  );
  refuseUnless(
    !settings.get("segment") && ((settings.get("segments") ?? []) as readonly Settings[]).length === 0,
    "Network segments are not supported in this version of Consul",
    settings.get("segment") ? "segment" : "segments",
  );
  checkDns(config);
  checkCache(config.cache);
  validateSnapshotCopyConfig(config);
  refuseUnless(
    config.restore === "" || (config.server && !config.readReplica),
    "'restore' needs a server that votes. Give it to the servers of the new cluster",
  );
  refuseUnless(config.restore !== "" || !config.restorePartial, "'restore_partial' needs 'restore', which names the snapshot");
  for (const id of config.raftSkipEntries)
    refuseUnless(
      /^[1-9]\d*-[\da-f]{8}$/.test(id),
      `raft_skip_entries cannot have ${JSON.stringify(id)}. Copy the entry's ID from the server's last log line, such as "412-9f3a61c0"`,
    );
  checkAutopilot(config);
  checkBootstrap(config, warnings);
  checkLimits(config, options.host);
  warnAboutUnreachableLimits(config, options.host, warnings);
  const meta = validateMetadata(config.nodeMeta);
  refuseUnless(meta === undefined, `node_meta invalid: ${meta}`);
  const key = fromBase64(config.encrypt);
  if ("badAt" in key)
    throw new AgentError("config-invalid", {
      message: `encrypt has invalid key: illegal base64 data at input byte ${key.badAt}`,
    });
  checkUnique(config);
  checkServices(config, warnings);
  checkServerFeatures(config, settings);
  checkListeners(config);
  checkNodeId(config.nodeId);
  checkProtocolsAndPolicies(config.server ? "server" : "client", settings);
  warnAboutScripts(config, warnings);
}

function checkServices({ services }: AgentConfig, warnings: string[]): void {
  for (const service of services) {
    const name = goQuote(service.name);
    const error = validateServiceFields(service) ?? validateTaggedAddresses(service);
    refuseUnless(error === undefined, `service ${name}: ${error}`);

    // Consul starts with such files, so one of them must not take out the node's other services.
    if (isAnyAddress(service.address))
      warnings.push(`The servers will refuse service ${name}: Invalid service address. Remove "address" to use the node's`);
    const metaError = validateMetadata(service.meta);
    if (metaError !== undefined) warnings.push(`The servers will refuse service ${name}: ${metaError}`);
    const sidecarError = validateSidecar(service);
    if (sidecarError !== undefined) warnings.push(`The servers will refuse the sidecar of service ${name}: ${sidecarError}`);
  }
}

/** Consul's rules for features that only servers, only clients, or only some datacenters have. */
function checkServerFeatures(config: AgentConfig, settings: Settings): void {
  const on = (key: string): boolean => settings.get(key) === true;
  const provider = settings.get("connect.ca_provider");
  refuseUnless(
    ["", "consul", "vault", "aws-pca"].includes(provider as string),
    `${provider} is not a valid CA provider`,
    "connect.ca_provider",
  );
  refuseUnless(!on("auto_encrypt.tls") || !config.server, "auto_encrypt.tls can only be used on a client.");
  refuseUnless(!on("auto_encrypt.allow_tls") || config.server, "auto_encrypt.allow_tls can only be used on a server.");
  refuseUnless(
    !config.acl.issuesAgentTokens || (config.server && config.acl.isEnabled && isPrimaryDatacenter(config)),
    "acl.issue_agent_tokens needs acl.enabled, on a server of the primary datacenter. Elsewhere, remove it and set acl.tokens.agent",
  );
  if ((settings.get("primary_gateways") as readonly string[]).length > 0) {
    const primary = String(settings.get("primary_datacenter")).toLowerCase();
    refuseUnless(config.server, "'primary_gateways' requires 'server = true'");
    refuseUnless(
      primary !== "" && primary !== config.datacenter,
      "'primary_gateways' should only be configured in a secondary datacenter",
    );
  }
  refuseUnless(
    !on("connect.enable_mesh_gateway_wan_federation") || on("connect.enabled"),
    "'connect.enable_mesh_gateway_wan_federation=true' requires 'connect.enabled=true'",
  );
}

const protocolMin = 2;
const protocolMax = 3;

function checkProtocolsAndPolicies(role: "server" | "client", settings: Settings): void {
  const failed = `Failed to start Consul ${role}: `;
  const protocol = settings.get("protocol") as number;
  const range = `Must be in range: [${protocolMin}, ${protocolMax}]`;
  refuseUnless(protocol >= protocolMin, `${failed}Protocol version '${protocol}' too low. ${range}`, "protocol");
  refuseUnless(protocol <= protocolMax, `${failed}Protocol version '${protocol}' too high. ${range}`, "protocol");
  const defaultPolicyKey = settings.has("acl.default_policy") ? "acl.default_policy" : "acl_default_policy";
  const defaultPolicy = settings.get(defaultPolicyKey) as string;
  refuseUnless(
    ["allow", "deny"].includes(defaultPolicy),
    `${failed}Unsupported default ACL policy: ${defaultPolicy}`,
    defaultPolicyKey,
  );
  const intentionPolicy = (settings.get("default_intention_policy") ?? "") as string;
  refuseUnless(["", "allow", "deny"].includes(intentionPolicy), 'default_intention_policy must be "allow" or "deny"');
  const downPolicyKey = settings.has("acl.down_policy") ? "acl.down_policy" : "acl_down_policy";
  const downPolicy = settings.get(downPolicyKey) as string;
  refuseUnless(
    ["allow", "deny", "extend-cache", "async-cache"].includes(downPolicy),
    `${failed}Unsupported down ACL policy: ${downPolicy}`,
    downPolicyKey,
  );
  if (role === "client") return;
  const raft = settings.get("raft_protocol") as number;
  refuseUnless(
    raft >= 0 && raft <= 3,
    `${failed}Failed to start Raft: Protocol version ${raft} must be >= 1 and <= 3`,
    "raft_protocol",
  );
}

/** Consul starts with these, too, but a file that the operator has named must not go unnoticed. */
async function warnAboutUnusedFiles(
  config: AgentConfig,
  { settings, host, warnings, validateOnly }: ValidateOptions,
): Promise<void> {
  const uiDir = String(settings.get("ui_dir") ?? "");
  const lacksUiDir = uiDir !== "" && !validateOnly && (await host.stat(uiDir).catch(() => undefined)) === undefined;
  if (lacksUiDir) warnings.push(`ui_dir ${goQuote(uiDir)} does not exist, so the web UI is not available`);

  const halves = [config.tls.rpc, config.tls.https].filter(({ certFile, keyFile }) => (certFile === "") !== (keyFile === ""));
  for (const file of new Set(halves.map(({ certFile, keyFile }) => certFile || keyFile)))
    warnings.push(`${goQuote(file)} is not used, because a certificate needs both cert_file and key_file`);
}

function checkUi(config: AgentConfig, settings: Settings): void {
  const path = config.uiContentPath;
  refuseUnless(
    /^[A-Za-z0-9\-_/]+$/.test(path),
    `ui-content-path can only contain alphanumeric, -, _, or /. received: ${path}`,
    "ui_content_path",
  );
  refuseUnless(!/^\/v\d+\/$/.test(path), `ui-content-path cannot have 'v[0-9]'. received: ${path}`, "ui_content_path");
  const both = config.ui && settings.get("ui_dir") && !config.devMode;
  refuseUnless(
    !both,
    "Both the ui and ui-dir flags were specified, please provide only one.\n" +
      "If trying to use your own web UI resources, use the ui-dir flag.\n" +
      "The web UI is included in the binary so use ui to enable it",
    "ui_dir",
  );
}

function checkCache({ fetchRate, fetchMaxBurst }: AgentConfig["cache"]): void {
  refuseUnless(fetchMaxBurst > 0, `cache.entry_fetch_max_burst must be strictly positive, was: ${fetchMaxBurst}`);
  refuseUnless(fetchRate > 0, `cache.entry_fetch_rate must be strictly positive, was: ${fetchRate}`);
}

function checkDns(config: AgentConfig): void {
  refuseUnless(!config.dnsAddrs.some((address) => "path" in address), "DNS address cannot be a unix socket", "addresses.dns");
  refuseUnless(!config.recursors.some(isAnyAddress), "DNS recursor address cannot be 0.0.0.0, :: or [::]", "recursors");
  // The labels that have a meaning of their own in names of the DNS interface.
  const reserved = ["service", "connect", "node", "query", "addr", config.datacenter];
  const first = config.altDomain.split(".")[0] as string;
  refuseUnless(
    config.altDomain === "" || !reserved.includes(first),
    `alt_domain cannot start with {service,connect,node,query,addr,${config.datacenter}}`,
  );
  for (const [key, value] of [
    ["udp_answer_limit", config.dns.udpAnswerLimit],
    ["a_record_limit", config.dns.aRecordLimit],
  ] as const) {
    refuseUnless(value >= 0, `dns_config.${key} cannot be ${value}. Must be greater than or equal to zero`);
  }
  refuseUnless(config.dns.serveStaleMaxAge >= 0, "dns_config.serve_stale_max_age cannot be negative. 0 turns stale answers off");
}

function checkAutopilot(config: AgentConfig): void {
  // The first leader stores this value, and a snapshot with a negative one could not be restored.
  const lag = config.autopilot.maxTrailingLogs;
  refuseUnless(lag >= 0, `autopilot.max_trailing_logs cannot be ${lag}. Must be greater than or equal to zero`);
}

function checkBootstrap(config: AgentConfig, warnings: string[]): void {
  const expect = config.bootstrapExpect;
  refuseUnless(!config.bootstrap || config.server, "'bootstrap = true' requires 'server = true'");
  refuseUnless(expect >= 0, `bootstrap_expect cannot be ${expect}. Must be greater than or equal to zero`);
  refuseUnless(expect <= 0 || config.server, "'bootstrap_expect > 0' requires 'server = true'");
  refuseUnless(expect <= 0 || !config.devMode, "'bootstrap_expect > 0' not allowed in dev mode");
  refuseUnless(expect <= 0 || !config.bootstrap, "'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive");
  refuseUnless(!config.readReplica || config.server, "'read_replica = true' requires 'server = true'", "non_voting_server");
  refuseUnless(
    !config.readReplica || !(config.bootstrap || config.devMode),
    "A read replica has no vote, so it cannot bootstrap a cluster. Start it without bootstrap, bootstrap_expect = 1 and -dev",
    "non_voting_server",
  );
  if (config.readReplica) return;
  const deploymentTable = "See https://www.consul.io/docs/internals/consensus.html#deployment-table";
  if (expect === 2)
    warnings.push(`bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance. ${deploymentTable}`);
  if (expect > 2 && expect % 2 === 0)
    warnings.push(
      `bootstrap_expect is even number: A cluster with an even number of servers does not achieve optimum fault tolerance. ${deploymentTable}`,
    );
  if (expect > 1) warnings.push(`bootstrap_expect > 0: expecting ${expect} servers`);
  if (config.bootstrap) warnings.push("bootstrap = true: do not enable unless necessary");
}

/** File descriptors that the agent needs in addition to one client's connections. */
const fileDescriptorsReserved = 20;

function checkLimits(config: AgentConfig, host: Pick<OwnProcess, "fileDescriptorsMax">): void {
  refuseUnless(
    config.checkOutputMaxSize >= 1,
    "check_output_max_size must be positive, to discard check output use the discard_check_output flag",
  );
  const connections = config.limits.httpMaxConnsPerClient;
  const available = host.fileDescriptorsMax();
  if (connections <= 0 || available === undefined) return;
  const needed = connections + fileDescriptorsReserved;
  refuseUnless(
    needed <= available,
    `system allows a max of ${available} file descriptors, but limits.http_max_conns_per_client: ${connections} needs at least ${needed}`,
    "limits.http_max_conns_per_client",
  );
}

/** Names the limits that are set higher than the agent can go. */
function warnAboutUnreachableLimits(
  { limits, server }: AgentConfig,
  host: Pick<OwnProcess, "fileDescriptorsMax">,
  warnings: string[],
): void {
  const available = host.fileDescriptorsMax() ?? Number.POSITIVE_INFINITY;
  const connections = {
    "limits.http_max_conns_per_client": limits.httpMaxConnsPerClient,
    "limits.rpc_max_conns_per_client": server ? limits.rpcMaxConnsPerClient : 0,
  };
  for (const [key, count] of Object.entries(connections)) {
    const needed = descriptorsForClient(count);
    if (needed > available)
      warnings.push(
        `${key} is ${count}, but that many connections from one client need ${needed} file descriptors, and the system allows ${available}. ${descriptorsRemedy}`,
      );
  }

  const sizes = { "limits.kv_max_value_size": limits.kvMaxValueSize, "limits.txn_max_req_len": limits.txnMaxReqLen };
  for (const [key, bytes] of Object.entries(sizes))
    if (bytes > commandBytesMax)
      warnings.push(`${key} is ${bytes}, but servers refuse a write of more than ${commandBytesMax} bytes`);
}

/**
 * Checks that no two interfaces share an address and port. The DNS interface counts with its TCP
 * socket.
 */
function checkUnique(config: AgentConfig): void {
  const { ports } = config;
  const advertised: (readonly [string, ListenAddress])[] = [
    ...config.dnsAddrs.map((address) => ["DNS", address] as const),
    ...config.httpAddrs.map((address) => ["HTTP", address] as const),
    ["RPC Advertise", { host: config.advertiseAddr, port: ports.server }],
    ["Serf Advertise LAN", { host: config.advertiseAddr, port: ports.serfLan }],
  ];
  if (ports.serfWan >= 0) advertised.push(["Serf Advertise WAN", { host: config.advertiseAddrWan, port: ports.serfWan }]);
  const taken = new Map<string, string>();
  for (const [name, address] of advertised) {
    // Port 0 picks a free port each time, so it never conflicts.
    if ("port" in address && address.port === 0) continue;
    const shown = formatListen(address);
    const other = taken.get(shown);
    refuseUnless(other === undefined, `${name} address ${shown} already configured for ${other}`);
    taken.set(shown, name);
  }
}

/**
 * The system would refuse these too, but only at the start, and as if another program had the port.
 */
function checkListeners(config: AgentConfig): void {
  const { ports, server } = config;
  const addressesByName: Readonly<Record<string, readonly ListenAddress[]>> = {
    dns: config.dnsAddrs,
    dns_tls: config.dnsTlsAddrs,
    http: config.httpAddrs,
    https: config.httpsAddrs,
    serf_lan: [{ host: config.serfLanBind, port: ports.serfLan }],
    serf_wan: server ? [{ host: config.serfWanBind, port: ports.serfWan }] : [],
    server: server ? [{ host: config.bindAddr, port: ports.server }] : [],
  };
  const listeners = Object.entries(addressesByName).flatMap(([name, addresses]) => addresses.map((at) => ({ name, at })));
  const { mode } = config.unixSockets;
  const isModeUsable = /^[0-7]{0,6}$/.test(mode) || !listeners.some(({ at }) => "path" in at);
  refuseUnless(isModeUsable, `unix_sockets.mode must be an octal number such as "0660", not ${goQuote(mode)}`);

  for (const { name, at } of listeners) {
    const other = listeners.find((other) => other.name !== name && overlap(at, other.at));
    refuseUnless(
      other === undefined,
      `${name} and ${other?.name} cannot both listen on ${formatListen(at)}. Change one of them in ports or addresses`,
      `ports.${name}`,
    );
  }
}

function overlap(left: ListenAddress, right: ListenAddress): boolean {
  if ("path" in left || "path" in right) return formatListen(left) === formatListen(right);
  if (left.port <= 0 || left.port !== right.port) return false;
  const isSameFamily = left.host.includes(":") === right.host.includes(":");
  return left.host === right.host || (isSameFamily && (isAnyAddress(left.host) || isAnyAddress(right.host)));
}

function checkNodeId(id: string): void {
  if (id === "") return;
  const demand = (holds: boolean, error: string): void =>
    refuseUnless(holds, `failed to setup node ID: specified NodeID is invalid: ${error}`, "node_id");
  demand(id.length === 36, "uuid string is wrong length");
  demand(
    [8, 13, 18, 23].every((at) => id[at] === "-"),
    "uuid is improperly formatted",
  );
  const bad = /[^0-9a-f-]/.exec(id);
  demand(
    bad === null,
    `encoding/hex: invalid byte: U+${(id.codePointAt(bad?.index ?? 0) ?? 0).toString(16).toUpperCase().padStart(4, "0")} '${bad?.[0]}'`,
  );
  demand(id.replaceAll("-", "").length === 32, "decoded hex is the wrong length");
}

const dnsNameBytesMax = 63;

function warnAboutName(what: string, name: string, warnings: string[]): void {
  if (/[^A-Za-z0-9-]/.test(name)) {
    warnings.push(
      `${what} name ${goQuote(name)} will not be discoverable via DNS due to invalid characters. Valid characters include all alpha-numerics and dashes.`,
    );
  } else if (name.length > dnsNameBytesMax) {
    warnings.push(
      `${what} name ${goQuote(name)} will not be discoverable via DNS due to it being too long. Valid lengths are between 1 and 63 bytes.`,
    );
  }
}

/** The name becomes a label of `server.DATACENTER.consul` in the servers' certificates. */
function warnAboutDatacenterName(name: string, warnings: string[]): void {
  const isDnsLabel = name.length <= dnsNameBytesMax && !/_|^-|-$/.test(name);
  if (isDnsLabel) return;

  warnings.push(
    `datacenter ${goQuote(name)} is not a valid DNS label, so an external CA may refuse to issue certificates for its servers`,
  );
}

/** Warns because anyone who can reach the HTTP port could run commands. */
function warnAboutScripts(config: AgentConfig, warnings: string[]): void {
  if (!config.enableScriptChecks || config.http.allowWriteHttpFrom.length > 0) return;
  warnings.push(
    "using enable-script-checks without ACLs and without allow_write_http_from is DANGEROUS, use enable-local-script-checks instead, " +
      "see https://www.hashicorp.com/blog/protecting-consul-from-rce-risk-in-specific-configurations/",
  );
}

function refuseUnless(holds: boolean, message: string, key?: string): asserts holds {
  if (!holds) throw configError(message, key);
}
