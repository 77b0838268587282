/**
 * Starts an agent, or a whole cluster for a test, in your own process.
 *
 * @module proconsul
 */
import type { ClusterHandle, CreateClusterOptions } from "../../composition/cluster/cluster.ts";
import { type AgentHandle, type CreateAgentOptions, createEmbeddedAgent } from "../../composition/embed.ts";
import { embeddedPreset } from "../../composition/presets.ts";
import { createRuntime } from "./runtime.ts";

export type { ClusterHandle, ClusterMember, CreateClusterOptions } from "../../composition/cluster/cluster.ts";
export * from "../../composition/library-exports.ts";

/**
 * Starts an agent in this process. By default it is a single server that keeps its data in memory
 * and listens on free ports of 127.0.0.1.
 *
 * A server bootstraps its own cluster, unless it has `retry_join` or a `bootstrap_expect` above 1.
 * With `retry_join`, set `bootstrap: true` on the first server, or no leader is ever elected. Give
 * each agent of a cluster its own `node_name`, because the default is the host name.
 *
 * Resolves when the agent can read and write. An agent that joins a cluster waits at most 10 s for
 * that. It then resolves even without a leader, and keeps trying in the background. A server with
 * `bootstrap_expect` above 1 does not wait; call `ready` once all servers are started.
 *
 * @throws {AgentError} With the code `"config-invalid"` if an option or the configuration is
 *   invalid, `"address-in-use"` if a port is taken, or `"storage-failed"` if `dataDir` or
 *   `storage` cannot be opened.
 * @example
 * import { createAgent } from "proconsul";
 *
 * const agent = await createAgent({ dataDir: "data", config: { node_name: "app-1" } });
 * await agent.consul.kv.put("greeting", "hello");
 * await agent.stop();
 */
export async function createAgent(options?: CreateAgentOptions): Promise<AgentHandle> {
  return createEmbeddedAgent(await embeddedPreset(createRuntime), options);
}

/**
 * Starts a cluster in this process, for tests. By default it has three servers and no client
 * agents. The members keep their data in memory, and communicate over a simulated network that can
 * be partitioned. Resolves when all members are ready.
 *
 * @throws {AgentError} With the code `"config-invalid"` if an option is invalid or there would be
 *   more than 50 members, or `"timeout"` if no leader is elected within 30 s.
 * @example
 * import { createCluster } from "proconsul";
 *
 * const cluster = await createCluster({ servers: 3, clients: 1 });
 * const leader = await cluster.leader();
 * const members = await leader.consul.request<{ Name: string }[]>("/v1/agent/members");
 * console.log(members.map(({ Name }) => Name));
 *
 * await leader.kill();
 * console.log(`The new leader is ${(await cluster.leader()).name}`);
 * await cluster.stop();
 */
export async function createCluster(options?: CreateClusterOptions): Promise<ClusterHandle> {
  return (await import("../../composition/cluster/cluster.ts")).createEmbeddedCluster(
    await embeddedPreset(createRuntime),
    options,
  );
}
