/**
 * The optional features that run on every runtime. `consul agent` and `createAgent`, also that of
 * `proconsul/web`, have all of them built in. At the edge, import those that you need.
 *
 * @module proconsul/features
 */
import { aclPlugin as internalAcl } from "../../plugins/acl/plugin.ts";
import { connectPlugin as internalConnect } from "../../plugins/connect/plugin.ts";
import { followPlugin as internalFollow } from "../../plugins/follow/plugin.ts";
import { joinCodesPlugin as internalJoinCodes } from "../../plugins/join-codes/plugin.ts";
import { preparedQueriesPlugin as internalPreparedQueries } from "../../plugins/prepared-queries/plugin.ts";
import { repairPlugin as internalRepair } from "../../plugins/repair/plugin.ts";
import { uiPlugin as internalUi } from "../../plugins/ui/plugin.ts";
import type { BuiltInPlugin } from "./user-plugins.ts";

export type { BuiltInPlugin };

/** Manages ACL tokens, policies, roles and logins. `acl.enabled` needs it. */
export const aclPlugin: BuiltInPlugin = internalAcl;

/**
 * The service mesh: intentions, config entries, and the discovery chains that route `consul.fetch`.
 * Its certificate authority, and therefore mutual TLS, needs the `proconsul` of Node, Bun or Deno.
 * In `proconsul/web` and at the edge, a request for certificates fails with the status 500.
 */
export const connectPlugin: BuiltInPlugin = internalConnect;

/** Makes the agent a read-only replica of the cluster in the block `follow`. Experimental. */
export const followPlugin: BuiltInPlugin = internalFollow;

/** Issues and redeems the join codes of `consul invite`. */
export const joinCodesPlugin: BuiltInPlugin = internalJoinCodes;

/** Prepared queries, under `/v1/query`. */
export const preparedQueriesPlugin: BuiltInPlugin = internalPreparedQueries;

/** Runs checks, sets maintenance mode and deregisters services, under `/v1/agent/on`. */
export const repairPlugin: BuiltInPlugin = internalRepair;

/** The web UI. It is not among `featurePlugins`, because it is larger than all of them. */
export const uiPlugin: BuiltInPlugin = internalUi;

/** All optional features except the UI, in the order in which their leader routines run. */
// biome-ignore format: one line for each plugin
export const featurePlugins: readonly BuiltInPlugin[] = [
  aclPlugin,
  connectPlugin,
  followPlugin,
  joinCodesPlugin,
  preparedQueriesPlugin,
  repairPlugin,
];
