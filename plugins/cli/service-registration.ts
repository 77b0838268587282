/**
 * Turns a service definition into the body of PUT /v1/agent/service/register. Fields that are not
 * set are left out, so that the agent chooses their defaults.
 */
import { formatDuration } from "../../core/go/duration.ts";
import type { CheckDefinition, ServiceDefinition } from "../../core/definitions/definitions.ts";
import type { ExactJson } from "../../core/types/json.ts";

export function registrationBody(service: ServiceDefinition): ExactJson {
  return {
    ...set("Kind", service.kind),
    ...set("ID", service.id),
    ...set("Name", service.name),
    ...set("Tags", service.tags),
    ...set("Address", service.address),
    ...set("TaggedAddresses", service.taggedAddresses && taggedAddressesBody(service.taggedAddresses)),
    ...set("Meta", service.meta),
    ...set("Port", service.port),
    ...set(
      "Ports",
      service.ports.map(({ name, port, isDefault }) => ({ Name: name, Port: port, ...set("Default", isDefault) })),
    ),
    ...set("SocketPath", service.socketPath),
    ...set("Locality", service.locality && { Region: service.locality.region, Zone: service.locality.zone }),
    ...set("Weights", service.weights && { Passing: service.weights.passing, Warning: service.weights.warning }),
    ...set("EnableTagOverride", service.enableTagOverride),
    // Consul's own command drops the token of a definition. If ACLs require a token, the agent then
    // cannot register the service in the catalog.
    ...set("Token", service.token),
    ...set("Checks", service.checks.map(checkBody)),
    ...set("Proxy", service.proxy as ExactJson | undefined),
    ...set("Connect", connectBody(service)),
  };
}

function connectBody({ connectNative, sidecar }: ServiceDefinition): ExactJson | undefined {
  if (!connectNative && sidecar === undefined) return undefined;
  return { ...set("Native", connectNative), ...(sidecar !== undefined && { SidecarService: registrationBody(sidecar) }) };
}

function taggedAddressesBody(addresses: NonNullable<ServiceDefinition["taggedAddresses"]>): ExactJson {
  return Object.fromEntries(Object.entries(addresses).map(([tag, { address, port }]) => [tag, { Address: address, Port: port }]));
}

function checkBody(check: CheckDefinition): ExactJson {
  return {
    ...set("CheckID", check.id),
    ...set("Name", check.name),
    ...set("Notes", check.notes),
    ...set("Status", check.status),
    ...set("Args", check.args),
    ...set("HTTP", check.http),
    ...set("Header", check.header),
    ...set("Method", check.method),
    ...set("Body", check.body),
    ...set("TCP", check.tcp),
    ...set("GRPC", check.grpc),
    ...set("UDP", check.udp),
    ...set("H2PING", check.h2ping),
    ...set("OSService", check.osService),
    ...set("GRPCUseTLS", check.grpcUseTls),
    ...set("TCPUseTLS", check.tcpUseTls),
    // TLS is the default here, so only its absence must be said.
    ...(check.h2ping !== "" && !check.h2pingUseTls && { H2PingUseTLS: false }),
    ...set("DockerContainerID", check.dockerContainerId),
    ...set("Shell", check.shell),
    ...set("AliasNode", check.aliasNode),
    ...set("AliasService", check.aliasService),
    ...duration("TTL", check.ttl),
    ...duration("Interval", check.interval),
    ...duration("Timeout", check.timeout),
    ...set("TLSServerName", check.tlsServerName),
    ...set("TLSSkipVerify", check.tlsSkipVerify),
    ...set("DisableRedirects", check.disableRedirects),
    ...set("SuccessBeforePassing", check.successBeforePassing),
    ...set("FailuresBeforeWarning", check.failuresBeforeWarning),
    ...set("FailuresBeforeCritical", check.failuresBeforeCritical),
    ...duration("DeregisterCriticalServiceAfter", check.deregisterCriticalServiceAfter),
    ...set("OutputMaxSize", check.outputMaxSize),
  };
}

function duration(name: string, millis: number): Readonly<Record<string, ExactJson>> {
  return millis === 0 ? {} : { [name]: formatDuration(millis) };
}

/** Returns an object with one field, or an empty one if the value is Go's zero value. */
function set(name: string, value: ExactJson | undefined): Readonly<Record<string, ExactJson>> {
  const zero = value === undefined || value === "" || value === 0 || value === false;
  const empty = typeof value === "object" && value !== null && Object.keys(value).length === 0;
  return zero || empty ? {} : { [name]: value };
}
