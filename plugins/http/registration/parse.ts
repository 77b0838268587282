/**
 * Turns the bodies of /v1/agent/service/register and /v1/agent/check/register into definitions.
 * Accepts what Consul 1.8 accepts: the fields of its Go structs, most of them in CamelCase and in
 * snake_case (go-structs.ts). core/config/definitions.ts does the same for configuration files.
 */
import type { ServiceAddress, ServicePort } from "../../../core/catalog/model/records.ts";
import { proxyRecord } from "../../../core/connect/proxy-shape.ts";
import { AgentError } from "../../../core/types/errors.ts";
import type { Millis } from "../../../core/types/ids.ts";
import type { CheckDefinition, ServiceDefinition } from "../../../core/definitions/definitions.ts";
import { parseDuration } from "../../../core/go/duration.ts";
import { checkDefinitionType, serviceDefinitionType } from "./go-structs.ts";
import { type DecodedFields, decodeAs, type GoType } from "../../../core/go/json-decode.ts";
import { JsonError, type LiteralJson } from "../../../core/go/json.ts";
import { setOwn } from "../../../core/go/text.ts";
import { localityField } from "./proxy.ts";

/**
 * Parses a service that an API client sent. Throws `AgentError("bad-request")` with "Request decode
 * failed: …". Does not check whether the values make sense together;
 * {@link validateServiceDefinition} does.
 */
export function parseServiceRegistration(body: LiteralJson): ServiceDefinition {
  return serviceOf(decodeFields(serviceDefinitionType, body));
}

/** Parses a check that an API client sent. Throws as {@link parseServiceRegistration} does. */
export function parseCheckRegistration(body: LiteralJson): CheckDefinition {
  return checkOf(decodeFields(checkDefinitionType, body));
}

function decodeFields(type: GoType, body: LiteralJson): DecodedFields {
  try {
    return (decodeAs(type, body, { unknownFields: "refuse" }) ?? {}) as DecodedFields;
  } catch (error) {
    if (error instanceof JsonError) throw new AgentError("bad-request", { message: `Request decode failed: ${error.message}` });
    throw error;
  }
}

/** The fields that were given for one struct. Missing fields read as their zero value. */
class Fields {
  readonly #fields: DecodedFields;
  constructor(fields: DecodedFields) {
    this.#fields = fields;
  }
  /**
   * The value of the first of `names` that was given and is not empty. `names` are spellings of one
   * field.
   */
  text(...names: readonly string[]): string {
    for (const name of names) if (this.#fields[name]) return this.#fields[name] as string;
    return "";
  }
  number(...names: readonly string[]): number {
    for (const name of names) if (this.#fields[name]) return this.#fields[name] as number;
    return 0;
  }
  flag(...names: readonly string[]): boolean {
    return names.some((name) => this.#fields[name] === true);
  }
  texts(...names: readonly string[]): readonly string[] {
    for (const name of names) {
      const list = this.#fields[name];
      if (Array.isArray(list) && list.length > 0) return list as readonly string[];
    }
    return [];
  }
  /** The elements of a list of structs. A null among them is passed over. */
  list(name: string): readonly DecodedFields[] | undefined {
    return this.get<readonly (DecodedFields | null)[]>(name)?.filter((element) => element !== null);
  }
  /**
   * Reads a string as a Go duration and a number as nanoseconds. Ignores any other type, as Consul
   * does.
   */
  duration(...names: readonly string[]): Millis {
    for (const name of names) {
      const given = this.#fields[name];
      if (typeof given === "number") return nanoseconds(given);
      if (typeof given !== "string") continue;
      const parsed = parseDuration(given);
      if (parsed.kind === "invalid") throw new AgentError("bad-request", { message: `Request decode failed: ${parsed.problem}` });
      return parsed.millis;
    }
    return 0;
  }
  get<Value>(...names: readonly string[]): Value | undefined {
    for (const name of names)
      if (this.#fields[name] !== undefined && this.#fields[name] !== null) return this.#fields[name] as Value;
    return undefined;
  }
}

/**
 * Go turns a number that does not fit into an int64 into the smallest int64. That gives a negative
 * duration, which validation then refuses.
 */
function nanoseconds(given: number): Millis {
  return (Math.abs(given) < 2 ** 63 ? Math.trunc(given) : -(2 ** 63)) / 1e6;
}

function checkOf(given: DecodedFields): CheckDefinition {
  const fields = new Fields(given);
  return {
    id: fields.text("ID", "CheckID"),
    name: fields.text("Name"),
    notes: fields.text("Notes"),
    serviceId: fields.text("ServiceID", "service_id"),
    token: fields.text("Token"),
    status: fields.text("Status"),
    args: fields.texts("ScriptArgs", "args", "script_args"),
    http: fields.text("HTTP"),
    header: headerOf(fields.get<DecodedFields>("Header") ?? {}),
    method: fields.text("Method"),
    body: fields.text("Body"),
    tcp: fields.text("TCP"),
    grpc: fields.text("GRPC"),
    udp: fields.text("UDP"),
    h2ping: fields.text("H2PING"),
    osService: fields.text("OSService", "os_service"),
    grpcUseTls: fields.flag("GRPCUseTLS", "grpc_use_tls"),
    tcpUseTls: fields.flag("TCPUseTLS", "tcp_use_tls"),
    h2pingUseTls: fields.text("H2PING") !== "" && given["H2PingUseTLS"] !== false && given["h2ping_use_tls"] !== false,
    dockerContainerId: fields.text("DockerContainerID", "docker_container_id"),
    shell: fields.text("Shell"),
    aliasNode: fields.text("AliasNode"),
    aliasService: fields.text("AliasService"),
    ttl: fields.duration("TTL"),
    interval: fields.duration("Interval"),
    timeout: fields.duration("Timeout"),
    tlsServerName: fields.text("TLSServerName", "tls_server_name"),
    tlsSkipVerify: fields.flag("TLSSkipVerify", "tls_skip_verify"),
    disableRedirects: fields.flag("DisableRedirects", "disable_redirects"),
    successBeforePassing: fields.number("SuccessBeforePassing"),
    failuresBeforeWarning: fields.number("FailuresBeforeWarning", "failures_before_warning"),
    failuresBeforeCritical: fields.number("FailuresBeforeCritical"),
    deregisterCriticalServiceAfter: fields.duration("DeregisterCriticalServiceAfter", "deregister_critical_service_after"),
    outputMaxSize: fields.number("OutputMaxSize"),
  };
}

function headerOf(given: DecodedFields): Readonly<Record<string, readonly string[]>> {
  const header: Record<string, readonly string[]> = {};
  for (const [name, values] of Object.entries(given)) setOwn(header, name, (values ?? []) as readonly string[]);
  return header;
}

function serviceOf(given: DecodedFields): ServiceDefinition {
  const fields = new Fields(given);
  const addresses = fields.get<Readonly<Record<string, DecodedFields>>>("TaggedAddresses", "tagged_addresses");
  const weights = fields.get<DecodedFields>("Weights");
  const socketPath = fields.text("SocketPath", "socket_path");
  const connect = new Fields(fields.get<DecodedFields>("Connect") ?? {});
  const sidecar = connect.get<DecodedFields>("SidecarService", "sidecar_service");
  const single = fields.get<DecodedFields>("Check");
  // An empty `Check` object counts as no check, but an empty element of `Checks` counts as a check.
  const checks = single === undefined || saysNothing(single) ? [] : [checkOf(single)];
  for (const check of fields.list("Checks") ?? []) checks.push(checkOf(check));
  return {
    kind: fields.text("Kind"),
    id: fields.text("ID"),
    name: fields.text("Name"),
    tags: fields.get<readonly string[]>("Tags") ?? [],
    address: fields.text("Address"),
    taggedAddresses:
      addresses === undefined
        ? undefined
        : Object.fromEntries(Object.entries(addresses).map(([name, address]) => [name, addressOf(address)])),
    meta: fields.get<Readonly<Record<string, string>>>("Meta"),
    port: fields.number("Port"),
    ports: (fields.list("Ports") ?? []).map(portOf),
    ...(socketPath && { socketPath }),
    ...localityField(given["Locality"]),
    weights:
      weights === undefined
        ? undefined
        : { passing: new Fields(weights).number("Passing"), warning: new Fields(weights).number("Warning") },
    token: fields.text("Token"),
    enableTagOverride: fields.flag("EnableTagOverride", "enable_tag_override"),
    checks,
    proxy: proxyRecord(given["Proxy"]),
    connectNative: connect.flag("Native"),
    sidecar: sidecar === undefined ? undefined : serviceOf(sidecar),
  };
}

/**
 * Whether all fields have their zero value. Consul compares with the zero struct, so even an empty
 * map or list that was given makes a check count as not empty.
 */
function saysNothing(check: DecodedFields): boolean {
  if (Object.values(check).some((value) => typeof value === "object" && value !== null)) return false;
  return Object.values(checkOf(check)).every((value) => !value || typeof value === "object");
}

function portOf(given: DecodedFields): ServicePort {
  const fields = new Fields(given);
  return { name: fields.text("Name"), port: fields.number("Port"), isDefault: fields.flag("Default") };
}

function addressOf(given: DecodedFields): ServiceAddress {
  const fields = new Fields(given);
  return { address: fields.text("Address"), port: fields.number("Port") };
}
