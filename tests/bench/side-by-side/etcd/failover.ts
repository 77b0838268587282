/**
 * Measures how long writes stop when the leader of three servers goes silent. It is the cluster's
 * first failure, so Proconsul's adaptive heartbeat timeout is at its minimum.
 *
 * A new write is one that is sent after the failure, without waiting for an earlier one. A pending
 * write comes from a client that writes in a loop, and waits for each response before it sends its
 * next write.
 */
import http from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { figure } from "../production/meters.ts";
import { type Cluster, startConsul, startEtcd, type WriteRequest } from "./clusters.ts";

const probeInterval = 50;
/** How long the loops write before the failure. */
const loopTime = 2000;
const failoverTimeMax = 120_000;

export async function* failover({ command, isEtcd }: BenchOptions): AsyncGenerator<Figure> {
  yield* measure("failover, defaults", isEtcd ? await startEtcd(command) : await startConsul(command));
  if (isEtcd) return;

  yield* measure("failover, raft_multiplier = 1", await startConsul(command, "performance { raft_multiplier = 1 }"));
}

async function* measure(name: string, cluster: Cluster): AsyncGenerator<Figure> {
  // A client agent that writes often behaves differently, so each kind of write has its own.
  const idleClient = await cluster.startClientAgent?.();
  const busyClient = await cluster.startClientAgent?.();

  const frozen = pause(loopTime).then(() => {
    // A stopped process closes no connection, like a machine that has lost power.
    process.kill(cluster.leader.pid, "SIGSTOP");
    return performance.now();
  });
  const probes = {
    "new write through a follower": timeUntilNewWrite(cluster.throughFollower, frozen),
    "new write through a client agent": idleClient && timeUntilNewWrite(idleClient, frozen),
    "pending write through a follower": timeUntilLoopResumes(cluster.throughFollower, frozen),
    "pending write through a client agent": busyClient && timeUntilLoopResumes(busyClient, frozen),
  };

  for (const [kind, time] of Object.entries(probes)) {
    if (time !== undefined) yield figure(`${name}: ${kind}`, "ms", await time);
  }
}

/** Returns the milliseconds from the failure until any write succeeds. */
async function timeUntilNewWrite(write: WriteRequest, frozen: Promise<number>): Promise<number> {
  const frozenAt = await frozen;
  let succeededAt: number | undefined;
  for (let attempt = 0; succeededAt === undefined; attempt++) {
    throwIfLate(write, frozenAt);
    // By default, Consul accepts only 200 connections from one address.
    void send(write, `127.0.0.${2 + (attempt % 250)}`).then((isSuccess) => {
      if (isSuccess) succeededAt ??= performance.now();
    });
    await pause(probeInterval);
  }
  return succeededAt - frozenAt;
}

/** Returns the milliseconds from the failure until a write that was sent after it succeeds. */
async function timeUntilLoopResumes(write: WriteRequest, frozen: Promise<number>): Promise<number> {
  let frozenAt = Number.POSITIVE_INFINITY;
  void frozen.then((time) => {
    frozenAt = time;
  });

  for (;;) {
    throwIfLate(write, frozenAt);
    const sentAt = performance.now();
    const isSuccess = await send(write, "127.0.0.1");
    if (isSuccess && sentAt > frozenAt) return performance.now() - frozenAt;
    await pause(probeInterval);
  }
}

function throwIfLate({ url }: WriteRequest, frozenAt: number): void {
  if (performance.now() - frozenAt > failoverTimeMax) throw new Error(`no write to ${url} succeeded`);
}

/** Resolves with true if the write was acknowledged. Never rejects. */
function send({ url, method, body }: WriteRequest, localAddress: string): Promise<boolean> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(failoverTimeMax);
    const request = http.request(url, { method, localAddress, agent: false, signal }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.on("error", () => resolve(false)).end(body);
  });
}
