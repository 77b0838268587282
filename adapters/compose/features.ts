/**
 * `proconsul/features`: the optional features that run on every runtime. `createAgent` and
 * `consul agent` have all of them. At the edge, import those that you need (docs/guides/edge.md).
 */
import type { AnyPlugin } from "../../core/plugin/host.ts";
import { aclPlugin } from "../../plugins/acl/plugin.ts";
import { connectPlugin } from "../../plugins/connect/plugin.ts";
import { followPlugin } from "../../plugins/follow/plugin.ts";
import { joinCodesPlugin } from "../../plugins/join-codes/plugin.ts";
import { preparedQueriesPlugin } from "../../plugins/prepared-queries/plugin.ts";
import { repairPlugin } from "../../plugins/repair/plugin.ts";

/** The web UI. It is not among `featurePlugins`, because it is larger than all of them. */
export { uiPlugin } from "../../plugins/ui/plugin.ts";
export { aclPlugin, connectPlugin, followPlugin, joinCodesPlugin, preparedQueriesPlugin, repairPlugin };

/** All optional features except the UI, in the order in which their leader routines run. */
// biome-ignore format: one line for each plugin
export const featurePlugins: readonly AnyPlugin[] = [
  aclPlugin,
  connectPlugin,
  followPlugin,
  joinCodesPlugin,
  preparedQueriesPlugin,
  repairPlugin,
];
