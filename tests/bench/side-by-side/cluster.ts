/**
 * Measures a cluster of three servers: the time until it is ready, requests through the leader and
 * through a follower, and the effect of the leader's death.
 */
import { Group, type Server, until, waitForResponse, write } from "../../support/group.ts";
import type { Figure } from "./figures.ts";
import { load, warmUp } from "./load.ts";
import { type BenchOptions, firstWrite, settings } from "./options.ts";
import { processorOf } from "./process.ts";

interface Check {
  readonly CheckID: string;
  readonly Status: string;
}

export async function* cluster({ command, seconds }: BenchOptions): AsyncGenerator<Figure> {
  const starting = performance.now();
  const group = await Group.start({ commands: [command, command, command], hcl: settings, raftMultiplier: 1 });
  yield { name: "3 servers, start until each responds", unit: "ms", value: performance.now() - starting };

  const leader = await group.leader();
  const [follower, other] = group.others(leader) as [Server, Server];
  const cold = await load({ port: leader.ports.http, send: "put", seconds: 2 });
  yield { name: "3 servers that have just started, KV put, 64 clients", unit: "/s", value: cold.perSecond };
  yield { name: "3 servers that have just started, KV put, 64 clients, p99", unit: "ms", value: cold.p99 };
  for (const [name, { ports }] of [
    ["the leader", leader],
    ["a follower", follower],
  ] as const) {
    await warmUp({ port: ports.http, send: "put" });
    const used = processorOfAll(group);
    const written = await load({ port: ports.http, send: "put", seconds });
    const each = (processorOfAll(group) - used) / written.requests;
    yield { name: `3 servers, KV put through ${name}, 64 clients`, unit: "/s", value: written.perSecond };
    yield { name: `3 servers, KV put through ${name}, 64 clients, p99`, unit: "ms", value: written.p99 };
    yield { name: `3 servers, KV put through ${name}, CPU time of all for one`, unit: "µs", value: each * 1000 };
  }
  await write(leader.ports.http, "read", "hello");
  await waitForResponse(follower.ports.http, "/v1/kv/read?stale", ({ status }) => status === 200);
  const read = await load({ port: follower.ports.http, send: "/v1/kv/read?stale", seconds });
  yield { name: "3 servers, KV get, stale, at a follower, 64 clients", unit: "/s", value: read.perSecond };

  const killed = performance.now();
  const gone = group.kill(leader);
  await firstWrite(follower.ports.http);
  yield { name: "leader killed, until a write succeeds", unit: "ms", value: performance.now() - killed };
  await until<readonly Check[]>(other.ports.http, `/v1/health/node/${leader.name}`, (checks) =>
    checks.some(({ CheckID, Status }) => CheckID === "serfHealth" && Status === "critical"),
  );
  yield { name: "leader killed, until the catalog has it as critical", unit: "ms", value: performance.now() - killed };
  await gone;
}

function processorOfAll(group: Group): number {
  return group.servers.reduce((sum, { agent }) => sum + processorOf(agent.pid), 0);
}
