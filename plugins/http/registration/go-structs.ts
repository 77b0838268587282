/**
 * The Go structs into which Consul 1.8 decodes registration bodies: field names, types, and the
 * type names that its error texts show. The snake_case spelling of a field is a field of its own;
 * parse.ts decides which of the two wins.
 */
import { laterCheck, laterService } from "../../../core/definitions/later-fields.ts";
import {
  any,
  bool,
  custom,
  type GoType,
  lenient,
  map,
  pointer,
  safeInt as int,
  slice,
  strict,
  string,
  struct,
} from "../../../core/go/json-decode.ts";
import { localityType, proxyType } from "./proxy.ts";

/** Consul decodes into structs without a name. Its errors also list their fields. */
const anonymous = "struct { *structs.Alias }";

const commonCheckFields = {
  Name: string,
  Status: string,
  Notes: string,
  ScriptArgs: slice(string),
  args: slice(string),
  script_args: slice(string),
  HTTP: string,
  Header: map(slice(string)),
  Method: string,
  Body: string,
  TCP: string,
  Interval: any,
  AliasNode: string,
  AliasService: string,
  DockerContainerID: string,
  docker_container_id: string,
  Shell: string,
  GRPC: string,
  GRPCUseTLS: bool,
  TLSSkipVerify: bool,
  tls_skip_verify: bool,
  Timeout: any,
  TTL: any,
  SuccessBeforePassing: int,
  FailuresBeforeCritical: int,
  DeregisterCriticalServiceAfter: any,
  deregister_critical_service_after: any,
  OutputMaxSize: int,
  ServiceID: string,
  service_id: string,
  // Consul has the following ones since 1.9 and later.
  grpc_use_tls: bool,
  UDP: string,
  H2PING: string,
  H2PingUseTLS: bool,
  h2ping_use_tls: bool,
  OSService: string,
  os_service: string,
  TCPUseTLS: bool,
  tcp_use_tls: bool,
  TLSServerName: string,
  tls_server_name: string,
  DisableRedirects: bool,
  disable_redirects: bool,
  FailuresBeforeWarning: int,
  failures_before_warning: int,
} as const;

/** The body of /v1/agent/check/register. */
export const checkDefinitionType = custom(struct(anonymous, { ID: string, Token: string, ...commonCheckFields }, laterCheck));

/** A check inside a service. Its ID is called CheckID, and it has no token of its own. */
const checkType = custom(
  struct(anonymous, { CheckID: string, ProxyHTTP: string, ProxyGRPC: string, ...commonCheckFields }, laterCheck),
);

const addresses = map(struct("structs.ServiceAddress", { Address: string, Port: int }));

/** The body of /v1/agent/service/register, and also a sidecar service inside such a body. */
export const serviceDefinitionType: GoType = strict(
  struct(
    anonymous,
    {
      Kind: { kind: "string", goName: "structs.ServiceKind" },
      ID: string,
      Name: string,
      Tags: slice(string),
      Address: string,
      TaggedAddresses: addresses,
      tagged_addresses: addresses,
      Meta: map(string),
      Port: int,
      Ports: slice(struct("structs.ServicePort", { Name: string, Port: int, Default: bool }), "structs.ServicePorts"),
      Check: checkType,
      Checks: slice(pointer(checkType), "structs.CheckTypes"),
      Weights: struct("structs.Weights", { Passing: int, Warning: int }),
      Token: string,
      EnableTagOverride: bool,
      enable_tag_override: bool,
      SocketPath: string,
      socket_path: string,
      Locality: localityType,
      Proxy: proxyType,
      Connect: lenient(
        struct(anonymous, {
          Native: bool,
          get SidecarService() {
            return serviceDefinitionType;
          },
          get sidecar_service() {
            return serviceDefinitionType;
          },
        }),
      ),
    },
    laterService,
  ),
);
