/**
 * The plugins of an agent on Node, Bun and Deno. Only this file and features.ts import an optional
 * plugin, so one can be removed by deleting its folder and its lines there.
 */

import { network } from "../../core/agent/network.ts";
import type { AnyPlugin } from "../../core/plugin/host.ts";
import { autoJoinPlugin } from "../../plugins/auto-join/plugin.ts";
import { dnsPlugin } from "../../plugins/dns/plugin.ts";
import { dockerCheckPlugin } from "../../plugins/docker-check/plugin.ts";
import { execPlugin } from "../../plugins/exec/plugin.ts";
import { grpcPlugin } from "../../plugins/grpc/plugin.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { summaryRpcMethodsPlugin } from "../../plugins/http/routes/summary-methods.ts";
import { kubernetesSyncPlugin } from "../../plugins/kubernetes-sync/plugin.ts";
import { openapiPlugin } from "../../plugins/openapi/plugin.ts";
import { osServiceCheckPlugin } from "../../plugins/os-service-check/plugin.ts";
import { snapshotSchedulePlugin } from "../../plugins/snapshot-schedule/plugin.ts";
import { telemetryPlugin } from "../../plugins/telemetry/plugin.ts";
import { uiPlugin } from "../../plugins/ui/plugin.ts";
import { watchesPlugin } from "../../plugins/watches/plugin.ts";
import type { Preset } from "./embed.ts";
import { featurePlugins } from "./features.ts";

/** `consul agent`, and an embedded agent with sockets. */
// biome-ignore format: one line for each plugin
export const fullPlugins: readonly AnyPlugin[] = [
  telemetryPlugin,
  ...featurePlugins,
  grpcPlugin,
  dnsPlugin,
  httpPlugin,
  summaryRpcMethodsPlugin,
  openapiPlugin,
  uiPlugin,
  watchesPlugin,
  dockerCheckPlugin,
  osServiceCheckPlugin,
  execPlugin,
  snapshotSchedulePlugin,
  kubernetesSyncPlugin,
  autoJoinPlugin,
];

const needsSockets = ({ name }: AnyPlugin): boolean => ["telemetry", "grpc", "summaries", "dns", "auto-join"].includes(name);

/** `createAgent`. */
export const embeddedPreset: Omit<Preset, "createRuntime"> = {
  network,
  plugins: fullPlugins.filter((plugin) => !needsSockets(plugin)),
  socketPlugins: fullPlugins.filter(needsSockets),
  loadModules: async (entries, runtime, takenNames) =>
    (await import("./loading/loading.ts")).loadForAgent(entries, { runtime, takenNames, ownsProcess: false }),
};
