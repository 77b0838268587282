/** The built-in features that a program can leave out, and the errors for using one. */

import { listOf, string } from "../../core/base/argument-rules.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { allChecksOf, type ServiceDefinition } from "../../core/config/definitions/definitions.ts";
import type { ConfigSources } from "../../core/config/load.ts";
import type { Hooks } from "../../core/interfaces/plugin/hooks.ts";
import { type Requirement, requirements } from "./required-plugins.ts";

/**
 * The name of a built-in feature that can be left out.
 *
 * @useDeclaredType
 */
export type Feature = (typeof features)[number];

export const features = [
  "acl",
  "apply",
  "audit",
  "auto-join",
  "connect",
  "dns",
  "docker-check",
  "exec",
  "follow",
  "grpc",
  "join-codes",
  "kubernetes-sync",
  "openapi",
  "os-service-check",
  "prepared-queries",
  "repair",
  "snapshot-schedule",
  "telemetry",
  "ui",
  "watches",
] as const;

/** Maps a feature to another feature that it depends on. */
const dependencies: Partial<Record<Feature, Feature>> = { "kubernetes-sync": "auto-join" };

/** The top-level keys of the configuration that belong to a feature. */
const sectionKeys: Partial<Record<Feature, string>> = {
  follow: "follow",
  "kubernetes-sync": "kubernetes_sync",
  "snapshot-schedule": "snapshot_schedule",
};

/**
 * Settings that are enabled by default or by `-dev`. They are turned off for a left-out feature, so
 * that only an explicit setting causes an error.
 */
const defaultsWhenLeftOut: Partial<Record<Feature, readonly [key: string, value: boolean | number]>> = {
  connect: ["connect.enabled", false],
  dns: ["ports.dns", -1],
  ui: ["ui", false],
};

const checksIn = ({ checks, services }: AgentConfig) => [...checks, ...services.flatMap(allChecksOf)];

/** Proxies and native services get their certificates from the local agent. */
function usesServiceMesh({ sidecar, kind, connectNative }: ServiceDefinition): boolean {
  return sidecar !== undefined || kind !== "" || connectNative;
}

/** An embedded agent has only the common `requirements`, because it may run without sockets. */
const programRequirements: readonly Requirement[] = [
  ...requirements,
  { plugin: "connect", key: "a service of the service mesh", isSet: ({ services }) => services.some(usesServiceMesh) },
  { plugin: "ui", key: "ui_config.enabled or -ui", isSet: ({ ui, uiDir }) => ui || uiDir !== "" },
  { plugin: "dns", key: "ports.dns", isSet: ({ ports }) => ports.dns >= 0 },
  { plugin: "dns", key: "recursors", isSet: ({ recursors }) => recursors.length > 0 },
  {
    plugin: "auto-join",
    key: "retry_join with a provider",
    isSet: ({ retryJoin, retryJoinWan }) => [...retryJoin, ...retryJoinWan].some((entry) => entry.includes("provider=")),
  },
  {
    plugin: "docker-check",
    key: "docker_container_id",
    isSet: (config) => checksIn(config).some((check) => check.dockerContainerId),
  },
  { plugin: "os-service-check", key: "os_service", isSet: (config) => checksIn(config).some((check) => check.osService) },
  ...Object.entries(sectionKeys).map(
    ([plugin, key]): Requirement => ({ plugin, key, isSet: ({ sections }) => sections[key] !== undefined }),
  ),
];

/** Throws a TypeError for an unknown name, and for a feature that a remaining one needs. */
export function parseWithout(given: unknown, name: string): readonly Feature[] {
  const without = listOf(string)(given, name);
  const unknown = without.find((feature) => !features.includes(feature as Feature));
  if (unknown !== undefined)
    throw new TypeError(`Cannot leave out "${unknown}". The optional features are: ${features.join(", ")}`);

  for (const [feature, needed] of Object.entries(dependencies))
    if (without.includes(needed) && !without.includes(feature))
      throw new TypeError(`Cannot leave out "${needed}", because "${feature}" needs it. Leave out both, or neither`);
  return without as Feature[];
}

/** The end of the errors below, by default. An embedded agent passes a `suffix` of its own. */
export const leftOutSuffix = "which this consul is built without";

/** Throws `config-invalid` if the feature is left out. `subject` begins the message. */
export function requireFeature(
  without: readonly string[],
  feature: string,
  subject: string,
  suffix: string = leftOutSuffix,
): void {
  if (without.includes(feature))
    throw new AgentError("config-invalid", { message: `${subject} needs the feature "${feature}", ${suffix}` });
}

/** Turns the left-out features off by default, and keeps their keys known for a clear error. */
export function withFeaturesOff(sources: ConfigSources, without: readonly Feature[]): ConfigSources {
  const defaults = without.map((feature) => defaultsWhenLeftOut[feature]).filter((entry) => entry !== undefined);
  return {
    ...sources,
    sections: [...(sources.sections ?? []), ...without.flatMap((feature) => sectionKeys[feature] ?? [])],
    defaults: new Map(defaults),
  };
}

/** Throws `config-invalid` if the configuration uses a feature that is left out. */
export function requireConfiguredFeatures(
  config: AgentConfig,
  without: readonly Feature[],
  suffix: string = leftOutSuffix,
): void {
  for (const { plugin, key, isSet } of programRequirements)
    if (isSet(config)) requireFeature(without, plugin, `The configuration sets ${key}. That`, suffix);
}

/** Makes an agent refuse the registration of a service that needs a left-out feature. */
export function refuseUnsupportedServices(hooks: Hooks, without: readonly Feature[], suffix: string = leftOutSuffix): void {
  if (!without.includes("connect")) return;

  hooks.onFilter("registerService", (service) => {
    if (!usesServiceMesh(service)) return service;
    const message = `The service "${service.name}" uses the service mesh. That needs the feature "connect", ${suffix}`;
    throw new AgentError("not-supported", { message });
  });
}
