/**
 * The tables of definitions. Request bodies, the keys of configuration files, the agent's own files
 * and the CLI all follow from these.
 */

import type { Json } from "../../base/types/json.ts";
import { jsonReader } from "../../formats/schema/read.ts";
import {
  addedAfterConsul18,
  anything,
  flag,
  int,
  list,
  map,
  millis,
  pointer,
  rare,
  snakeCase,
  text,
  type ValueOf,
} from "../../formats/schema/schema.ts";
import { defineRecord, field, internalColumn, omit, type RecordShape } from "../../formats/schema/table.ts";
import { serviceColumns, servicePortShape, weightsShape } from "../../state/catalog/model/record-tables.ts";

export type CheckDefinition = ValueOf<typeof checkDefinitionTable>;

/** If `id` is "", the ID is the name. */
export interface ServiceDefinition extends ValueOf<typeof serviceDefinitionTable> {
  readonly sidecar: ServiceDefinition | undefined;
}

export const checkDefinitionTable = defineRecord("structs.CheckDefinition", {
  /**
   * "" means that the agent derives the ID: the check's name, or `service:ID[:N]` for a check of a
   * service.
   */
  id: field("ID", text),
  name: field("Name", text),
  notes: field("Notes", text),
  serviceId: field("ServiceID", text),
  token: field("Token", text),
  /** "" means critical. */
  status: field("Status", text),
  args: field("ScriptArgs", list(text)),
  http: field("HTTP", text),
  header: field("Header", map(list(text))),
  method: field("Method", text),
  body: field("Body", text),
  tcp: field("TCP", text),
  grpc: field("GRPC", text),
  udp: field("UDP", text),
  h2ping: field("H2PING", text),
  /** A unit of systemd. */
  osService: field("OSService", text),
  grpcUseTls: field("GRPCUseTLS", flag),
  tcpUseTls: field("TCPUseTLS", flag),
  /** True by default if there is an `h2ping`. */
  h2pingUseTls: field("H2PingUseTLS", flag),
  dockerContainerId: field("DockerContainerID", text),
  shell: field("Shell", text),
  aliasNode: field("AliasNode", text),
  aliasService: field("AliasService", text),
  ttl: field("TTL", millis),
  interval: field("Interval", millis),
  timeout: field("Timeout", millis),
  /** The name that the certificate must have. "" means the host that is connected to. */
  tlsServerName: field("TLSServerName", text),
  tlsSkipVerify: field("TLSSkipVerify", flag),
  /** Of an HTTP check: a redirect is the answer, and is not followed. */
  disableRedirects: field("DisableRedirects", flag),
  successBeforePassing: field("SuccessBeforePassing", int),
  /** 0 means that there is no warning before the check is critical. */
  failuresBeforeWarning: field("FailuresBeforeWarning", int),
  failuresBeforeCritical: field("FailuresBeforeCritical", int),
  deregisterCriticalServiceAfter: field("DeregisterCriticalServiceAfter", millis),
  /** In bytes. 0 means the agent's `check_output_max_size`. */
  outputMaxSize: field("OutputMaxSize", int),
  /** A check type that a plugin provides, such as "redis". */
  type: field("Type", addedAfterConsul18(text)),
  /** The input of that type. It may hold passwords, so it never leaves the agent. */
  settings: field("Settings", addedAfterConsul18(map<Json>(anything))),
  /** Set if a check with a `type` comes from a file or from the program that embeds the agent. */
  isLocal: internalColumn(rare(flag)),
});

export const serviceDefinitionTable = defineRecord("structs.ServiceDefinition", {
  name: field("Name", text),
  ...omit(serviceColumns, "service"),
  /** Ports with names, instead of `port`. */
  ports: field("Ports", list(servicePortShape)),
  weights: field("Weights", pointer(weightsShape)),
  token: field("Token", text),
  /** The checks of both `check` and `checks`. Each format has its own rules for reading them. */
  checks: internalColumn(list(checkDefinitionTable)),
  sidecar: internalColumn(anything),
  /** Set by sidecar.ts. Such a service is removed with the one that defined it. */
  isSidecar: internalColumn(rare(flag)),
});

export const readServiceDefinition: (json: object) => Omit<ServiceDefinition, "checks" | "sidecar"> =
  jsonReader(serviceDefinitionTable);
/** The caller must set the {@link durationFields}, which each format writes in its own way. */
export const readCheckDefinition: (json: object) => { -readonly [Key in keyof CheckDefinition]: CheckDefinition[Key] } =
  jsonReader(checkDefinitionTable);

type NumberKey = keyof { [Key in keyof CheckDefinition as CheckDefinition[Key] extends number ? Key : never]: true };

export function durationFields({ fields }: RecordShape<CheckDefinition>) {
  const durations = Object.entries(fields).filter(([, { kind }]) => kind === "millis");
  return durations.map(([name, { key }]) => ({ key: key as NumberKey, name, alias: snakeCase(name) }));
}
