/**
 * The cost of one registration through a client agent and three servers, at 20 writes a second:
 * after the start, after 12,000 further writes, and for the floor of the same runtime.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Group } from "../../support/group.ts";
import { RunningAgent, root, temporaryFolder } from "../../support/program.ts";
import { hasRuntime, type Server, startScript } from "./bare.ts";
import type { Figure } from "./figures.ts";
import { type BenchOptions, firstWrite, settings } from "./options.ts";
import { countWakeUps } from "./process.ts";
import { call } from "./production/http.ts";
import { figure, Meter, percentiles, sum } from "./production/meters.ts";
import { inParallel } from "./production/pace.ts";

const measuredWrites = 200;
const warmUpWrites = 12_000;
const writeInterval = 50;

interface Processes {
  readonly servers: readonly Server[];
  readonly client: Server;
}

export async function* write({ command }: BenchOptions): AsyncGenerator<Figure> {
  const group = await Group.start({ commands: [command, command, command], hcl: settings, raftMultiplier: 5 });
  const joining = [`-retry-join=127.0.0.1:${group.servers[0]?.ports.serfLan}`, `-hcl=${settings}`];
  const args = ["-node=client", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, ...joining];
  const client = await RunningAgent.start({ command, args, ready: /Consul agent running!/ });
  await firstWrite(client.ports.http);
  const agents = { servers: group.servers.map(({ agent }) => agent), client };
  yield* measure("cold", agents);
  await inParallel({ width: 4, count: warmUpWrites }, (at) => register(client, "warm-up", at));
  yield* measure("warm", agents);
  yield* measure("idle", agents);
  if (!hasRuntime) return;

  const floor = await startFloor(client);
  await Promise.all([group.stop(), client.stop()]);
  await inParallel({ width: 1, count: warmUpWrites }, (at) => register(floor.client, "warm-up", at));
  yield* measure("floor", floor);
}

async function startFloor(agent: Server): Promise<Processes> {
  const start = (role: string, ...peers: readonly Server[]) =>
    startScript(agent, [
      ...[join(root, "tests/bench/side-by-side/floor.mjs"), role, join(temporaryFolder(), "log")],
      ...peers.map(({ ports }) => String(ports.http)),
    ]);
  const followers = [await start("follower"), await start("follower")];
  const leader = await start("leader", ...followers);
  return { servers: [leader, ...followers], client: await start("relay", leader) };
}

/** "idle" only pauses. It shows the part of the other figures that no write causes. */
async function* measure(state: "cold" | "warm" | "idle" | "floor", { servers, client }: Processes): AsyncGenerator<Figure> {
  // Snapshots and compilations of the time before must end first.
  await pause(4000);
  const all = [...servers, client];
  const wakeUps = new Map(all.map((one) => [one, countWakeUps(one.pid)]));
  const meter = new Meter(all);
  const times: number[] = [];
  for (let at = 0; at < measuredWrites; at++) {
    if (state !== "idle") times.push(await register(client, state, at));
    await pause(writeInterval);
  }
  const { cpu } = meter.stop();
  yield* percentiles(`one write, ${state}`, times);
  for (const [name, some] of Object.entries({ "the servers": servers, "the client agent": [client] })) {
    yield figure(`one write, ${state}: CPU of ${name}`, "ms", cpu(...some) / measuredWrites);
    const count = sum(some.map((one) => wakeUps.get(one)?.() ?? 0));
    yield figure(`one write, ${state}: wake-ups of ${name}`, "events", count / measuredWrites);
  }
}

/** Resolves with the milliseconds that it took. */
async function register({ ports }: Server, prefix: string, at: number): Promise<number> {
  const node = at % 50;
  const body = {
    ...{ Node: `${prefix}-${node}`, Address: "10.0.0.1" },
    Service: { ID: "s", Service: `${prefix}-web-${node % 7}`, Port: at + 1 },
    Check: { CheckID: "c", ServiceID: "s", Name: "c", Status: "passing" },
  };
  const began = performance.now();
  const { status, arrived } = await call({ address: "127.0.0.1", ports }, "PUT", "/v1/catalog/register", { body, token: "" });
  assert.equal(status, 200);
  return arrived - began;
}
