/**
 * Keeps the endpoints of Kubernetes' Services in the catalog. docs/guides/kubernetes-sync.md has
 * the user's side.
 *
 *   settings.ts   the block `kubernetes_sync`
 *   names.ts      the names that a namespace may use
 *   sync.ts       the leader's loop
 *   queue.ts      the order in which that loop compares Services
 *   informer.ts   a copy of the API server's objects, by list and watch
 *   objects.ts    reads Services, their annotations, and EndpointSlices
 *   rows.ts       the rows of a Service, and the operations that write them
 */
import { leaderRoutines } from "../../core/agent/extension.ts";
import { CancelSource, type InternalPlugin, kubernetesSyncFailing, messageOf } from "../../core/interfaces/plugin/mod.ts";
import { kubernetesClients } from "../shared/extension.ts";
import { parseSettings, type Settings, throwInvalidSetting } from "./settings.ts";

export const kubernetesSyncPlugin: InternalPlugin<Settings | undefined> = {
  kind: "internal",
  name: "kubernetes-sync",
  config: { key: "kubernetes_sync", schema: { parse: parseSettings } },
  setup({ config: settings, agent, server, runtime, logger, extend, extensions }) {
    if (settings === undefined) return;
    if (server === undefined || agent.config.snapshotCopy)
      throwInvalidSetting("", "works only on the servers of a cluster. Remove it from this agent");
    const findClient = () =>
      extensions(kubernetesClients)[0] ??
      throwInvalidSetting("", 'needs the plugin "auto-join", which only an agent with sockets has');
    const { warnings } = agent;
    const lead = async (cancel: CancelSource): Promise<void> => {
      const { Sync } = await import("./sync.ts");
      const { datacenter } = agent.config;
      await new Sync({ settings, server, runtime, logger, warnings, cancel, datacenter, openClient: findClient() }).run();
    };
    let leadership: CancelSource | undefined;
    extend(leaderRoutines, {
      start() {
        leadership?.abort();
        leadership = new CancelSource();
        lead(leadership).catch((error) => {
          logger.log("error", "Cannot start the sync", { error: messageOf(error) });
          warnings.raise(kubernetesSyncFailing, messageOf(error));
        });
      },
      stop() {
        leadership?.abort();
        warnings.clear(kubernetesSyncFailing);
      },
    });
    return { start: async () => void findClient(), stop: async () => leadership?.abort() };
  },
};
