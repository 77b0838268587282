/**
 * Builds a whole definition from the few fields that differ from the defaults, for code that writes
 * definitions.
 */
import type { CheckDefinition, ServiceDefinition } from "./definitions.ts";

const emptyCheck: CheckDefinition = {
  id: "",
  name: "",
  notes: "",
  serviceId: "",
  token: "",
  status: "",
  args: [],
  http: "",
  header: {},
  method: "",
  body: "",
  tcp: "",
  grpc: "",
  grpcUseTls: false,
  tcpUseTls: false,
  udp: "",
  h2ping: "",
  h2pingUseTls: false,
  osService: "",
  dockerContainerId: "",
  shell: "",
  aliasNode: "",
  aliasService: "",
  ttl: 0,
  interval: 0,
  timeout: 0,
  tlsServerName: "",
  tlsSkipVerify: false,
  disableRedirects: false,
  successBeforePassing: 0,
  failuresBeforeWarning: 0,
  failuresBeforeCritical: 0,
  deregisterCriticalServiceAfter: 0,
  outputMaxSize: 0,
};

const emptyService: ServiceDefinition = {
  kind: "",
  id: "",
  name: "",
  tags: [],
  address: "",
  taggedAddresses: undefined,
  meta: undefined,
  port: 0,
  ports: [],
  weights: undefined,
  token: "",
  enableTagOverride: false,
  checks: [],
  proxy: undefined,
  connectNative: false,
  sidecar: undefined,
};

/**
 * Completes a check for `agent.local` with defaults, and validates nothing. Durations are in
 * milliseconds.
 */
export function checkDefinition(fields: Partial<CheckDefinition>): CheckDefinition {
  return { ...emptyCheck, ...fields };
}

/** Completes a service for `agent.local` with defaults, and validates nothing. */
export function serviceDefinition(fields: Partial<ServiceDefinition>): ServiceDefinition {
  return { ...emptyService, ...fields };
}
