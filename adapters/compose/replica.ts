/** Puts together what runs in a replica's thread. threads.ts is the main thread's side. */
import { AgentCache } from "../../core/agent/cache/cache.ts";
import { openReplica } from "../../core/agent/replicas/replica.ts";
import { servePorts } from "../../core/front/thread-ports.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import type { Channel } from "../../core/ports/threads.ts";
import { Link } from "../../core/threads/link.ts";
import { assert } from "../../core/types/errors.ts";
import { dnsSocketsOfReplica } from "../../plugins/dns/replica.ts";
import { httpSocketsOfReplica } from "../../plugins/http/threads/replica.ts";
import type { FullRuntime } from "../node-api/runtime.ts";
import { telemetryOver } from "./thread-telemetry.ts";

/** Resolves when the replica is able to listen. It then runs until its thread is ended. */
export async function runReplica(runtime: FullRuntime, channel: Channel): Promise<void> {
  const link = new Link(channel, runtime.clock);
  const telemetry = telemetryOver(link, runtime.clock);
  runtime.divertLog(telemetry.logger);
  const sockets = openSockets({ ...runtime, ...telemetry }, link);
  servePorts(link, sockets);
  await sockets;
}

async function openSockets(runtime: Runtime, link: Link) {
  const { clock, compression, crypto, metrics, random, httpServer: server } = runtime;
  assert(server !== undefined, "a runtime with threads has sockets");
  const replica = await openReplica(runtime, link);
  const { agent, memos } = replica;
  const cache = new AgentCache({ ...agent, clock, metrics, random, memos, config: () => agent.config });
  const parts = { agent: Object.assign(agent, { cache }), link, isServing: () => replica.isServing() };
  const logger = runtime.logger.child("agent");
  return {
    ...httpSocketsOfReplica({ ...parts, server, clock, compression, crypto, metrics, logger: logger.child("http") }),
    ...dnsSocketsOfReplica({ ...parts, runtime, logger: logger.child("dns") }),
  };
}
