/**
 * `agentInternalsOf`: the way from the stable handle of an embedded agent to its internals. This
 * directory has the parts of `proconsul/unstable` that are for a program with such an agent.
 */
import type { Agent } from "../../../core/agent/agent.ts";
import { boolean, integer, nonEmpty, oneOf, type Rules, rule, string } from "../../../core/base/argument-rules.ts";
import { parseArgument, parseOptions } from "../../../core/config/arguments.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import type { ChangesOptions } from "../../../core/interfaces/api/changes.ts";
import type { ClusterApi } from "../../../core/interfaces/api/cluster.ts";
import type { StoreApi } from "../../../core/interfaces/api/store.ts";
import { type ExtensionPoint, repairApi } from "../../../core/interfaces/plugin/plugin.ts";
import type { Change } from "../../../core/state/catalog/model/changes.ts";
import type { CheckStatusSince, KvRecord } from "../../../core/state/catalog/model/records.ts";
import { isDeletion } from "../../../core/state/catalog/tables/kv-history.ts";
import { createNodeRepairHandle, type NodeHandle, type Where, whereRules } from "./repair.ts";

/** The internals of an embedded agent. Any release may change them. */
export interface AgentInternals {
  /** The agent's current configuration, with all defaults applied. */
  readonly config: AgentConfig;
  /** The queries and log commands of the catalog. */
  readonly store: StoreApi;
  /** The cluster's members, leader and Raft peers, and the operations that change them. */
  readonly cluster: ClusterApi;
  /** The whole agent, as built-in features see it. */
  readonly api: AgentApi;
  /** Returns what built-in features have registered at an extension point. */
  extensions<Extension>(point: ExtensionPoint<Extension>): readonly Extension[];
  /**
   * Yields each change to the cluster's state once, in order. The iteration finishes when
   * `options.signal` is aborted or the agent stops.
   *
   * @throws {AgentError} With the code `"bad-request"` if `after` or `kinds` is invalid. The
   *   iteration rejects if access is denied or no server can be reached.
   */
  changes(options?: ChangesOptions): AsyncIterableIterator<Change>;
  /**
   * Returns the retained versions of a key, newest first. A version is identified by its
   * `modifyIndex`.
   *
   * @throws {AgentError} With the code `"bad-request"` if `key` is empty.
   */
  history(key: string, where?: Where): Promise<readonly (KvRecord & { readonly isDeletion: boolean })[]>;
  /**
   * Returns a handle to the agent on any node, to run its checks, set maintenance mode or
   * deregister its services.
   *
   * @throws {AgentError} With the code `"not-supported"` if the feature "repair" is left out.
   */
  node(name: string, where?: Where): NodeHandle;
  /**
   * Returns the time at which each check in the catalog entered its current status. `node` and
   * `service` narrow the result. Default: all checks.
   */
  checkStatusTimes(filter?: CheckFilter): Promise<readonly CheckStatusSince[]>;
}

type CheckFilter = Where & { readonly node?: string; readonly service?: string };

/**
 * The key of a handle's method that returns its internals. It is a registered symbol, because a
 * process may have several copies of the package.
 */
export const agentInternalsKey: unique symbol = Symbol.for("proconsul.agentInternals");

/**
 * Returns the internals of an embedded agent.
 *
 * @param agent The result of `createAgent`, or a member of `createCluster`. After a member has
 *   restarted, call this function again.
 * @throws {TypeError} If `agent` is something else.
 * @example
 * import { createAgent } from "proconsul";
 * import { agentInternalsOf } from "proconsul/unstable";
 *
 * const agent = await createAgent({ config: { node_name: "web-3" } });
 * await agentInternalsOf(agent).node("web-3").setMaintenance(true, { reason: "Kernel upgrade" });
 */
export function agentInternalsOf(agent: { readonly nodeId: string }): AgentInternals {
  const getInternals = Object(agent)[agentInternalsKey];
  if (getInternals === undefined)
    throw new TypeError("agentInternalsOf takes the awaited result of createAgent, or a member of createCluster");
  return getInternals();
}

export function createAgentInternals(agent: Agent): AgentInternals {
  return {
    get config() {
      return agent.config;
    },
    store: agent.store,
    cluster: agent.cluster,
    api: agent,
    extensions: (point) => agent.extensions(point),
    changes: (options) => agent.changes(parseOptions(changesRules, options, "changes")),
    history: (key, where) => readHistory(agent.store, key, where),
    node: (name, where) => createNodeRepairHandle(agent.extensions(repairApi)[0], name, where),
    checkStatusTimes: (filter) => readCheckStatusTimes(agent.store, filter),
  };
}

const changesRules: Rules<ChangesOptions> = {
  ...whereRules,
  kinds: rule("an array", Array.isArray),
  prefix: string,
  service: string,
  node: string,
  last: integer(),
  withoutValues: boolean,
  withoutState: boolean,
  after: rule("an ID or an index", (given) => typeof given === "string" || Number.isInteger(given)),
  signal: rule("an AbortSignal", (given) => given?.addEventListener),
  consistency: oneOf("default", "consistent", "stale"),
};

const checkFilterRules: Rules<CheckFilter> = { ...whereRules, node: string, service: string };

async function readCheckStatusTimes(store: StoreApi, filter?: CheckFilter): Promise<readonly CheckStatusSince[]> {
  const { node = "", service = "", ...where } = parseOptions(checkFilterRules, filter, "checkStatusTimes");
  const query = { kind: "checksSince", node, service } as const;
  const { result } = await store.read<"checksSince">(query, { ...where, consistency: "default" });
  return result;
}

async function readHistory(store: StoreApi, key: string, given?: Where): ReturnType<AgentInternals["history"]> {
  parseArgument(nonEmpty, key, "key");
  const where = parseOptions(whereRules, given, "history");
  const { result } = await store.read<"kvHistory">({ kind: "kvHistory", key }, { ...where, consistency: "default" });
  return result.map((version) => ({ ...version, isDeletion: isDeletion(version) }));
}
