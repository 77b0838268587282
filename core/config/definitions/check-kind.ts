/**
 * Which kind of check a definition describes.
 *
 * A definition can have the fields of several kinds. Consul then runs the first of one order,
 * and shows the first of another as the check's type.
 */
import type { JsonObject } from "../../base/types/json.ts";
import type { CheckDefinition } from "./definitions.ts";

export type CheckKind =
  | "ttl"
  | "http"
  | "tcp"
  | "grpc"
  | "udp"
  | "h2ping"
  | "os_service"
  | "docker"
  | "script"
  | "alias"
  /** The definition names a type that a plugin provides. */
  | "plugin"
  /** None of them. Only others set the status of such a check. */
  | "";

type Field =
  | "type"
  | "ttl"
  | "interval"
  | "http"
  | "tcp"
  | "grpc"
  | "udp"
  | "h2ping"
  | "osService"
  | "dockerContainerId"
  | "args"
  | "aliasNode"
  | "aliasService";

/** Tells whether a field is there and not empty. */
type Has = (field: Field) => boolean;

/** Some kinds need an interval, and do not count without one. */
const isKind: Readonly<Record<Exclude<CheckKind, "">, (has: Has) => boolean>> = {
  ttl: (has) => has("ttl"),
  http: (has) => has("http") && has("interval"),
  tcp: (has) => has("tcp") && has("interval"),
  grpc: (has) => has("grpc") && has("interval"),
  udp: (has) => has("udp") && has("interval"),
  h2ping: (has) => has("h2ping") && has("interval"),
  os_service: (has) => has("osService") && has("interval"),
  docker: (has) => has("dockerContainerId") && has("args") && has("interval"),
  script: (has) => has("args"),
  alias: (has) => has("aliasNode") || has("aliasService"),
  plugin: (has) => has("type") && has("interval"),
};

const runOrder = ["ttl", "http", "tcp", "grpc", "udp", "h2ping", "os_service", "docker", "script", "alias", "plugin"] as const;
const typeOrder = ["grpc", "http", "ttl", "tcp", "udp", "alias", "docker", "script", "h2ping", "os_service"] as const;

/** The agent and the catalog give these types a meaning, so `type` cannot name them. */
export const reservedCheckTypes: readonly string[] = [...typeOrder, "maintenance", "session", "serf"];

/** The kind of check that an agent runs. */
export function checkKind(definition: CheckDefinition): CheckKind {
  return first(runOrder, (field) => isSet(definition[field]));
}

/** The further kinds whose fields a definition has, and which do not run. */
export function shadowedCheckKinds(definition: CheckDefinition): readonly CheckKind[] {
  const [running, ...others] = runOrder.filter((kind) => isKind[kind]((field) => isSet(definition[field])));
  // The arguments of a Docker check are no script of their own.
  return others.filter((kind) => !(kind === "script" && running === "docker"));
}

/** The type that the agent and the catalog show. */
export function reportedCheckType(definition: CheckDefinition): string {
  return definition.type || first(typeOrder, (field) => isSet(definition[field]));
}

/**
 * The type of a check that was registered in the catalog without one. `definition` is Consul's
 * HealthCheckDefinition.
 */
export function catalogCheckType(definition: JsonObject): CheckKind {
  return first(typeOrder, (field) => isSet(definition[catalogNames[field] ?? ""]));
}

function first(order: readonly Exclude<CheckKind, "">[], has: Has): CheckKind {
  return order.find((kind) => isKind[kind](has)) ?? "";
}

function isSet(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return typeof value === "number" ? value > 0 : Boolean(value);
}

const catalogNames: Readonly<Partial<Record<Field, string>>> = {
  ttl: "TTL",
  interval: "Interval",
  http: "HTTP",
  tcp: "TCP",
  grpc: "GRPC",
  udp: "UDP",
  h2ping: "H2PING",
  osService: "OSService",
  dockerContainerId: "DockerContainerID",
  args: "ScriptArgs",
  aliasNode: "AliasNode",
  aliasService: "AliasService",
};
