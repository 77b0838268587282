/** Measures a client agent at which applications register, and which runs their HTTP checks. */
import { createServer } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { lifetimeProcessorOf } from "../process.ts";
import { call, must } from "./http.ts";
import { figure, Meter, peakOf } from "./meters.ts";
import { inParallel, waitFor } from "./pace.ts";
import { listen, Site } from "./site.ts";

export async function* productionAgent({ command, scale }: BenchOptions): AsyncGenerator<Figure> {
  const site = new Site(command);
  const { server, client } = await site.pair();
  const count = Math.round(2000 * Math.min(1, scale));
  let probes = 0;
  const application = createServer((_, response) => {
    probes++;
    response.end('{"status":"UP"}');
  });
  const port = await listen(application, client.address);
  for (const [name, from, to, width] of [
    ["register the first tenth, 1 at a time", 0, 0.1, 1],
    ["register, 8 at a time", 0.1, 0.9, 8],
    ["register the last tenth, 1 at a time", 0.9, 1, 1],
  ] as const) {
    const first = Math.round(from * count);
    yield* cost(name, { server, client, width, count: Math.round(to * count) - first }, (offset) => {
      const at = first + offset;
      const url = `http://${client.address}:${port}/health/${at}`;
      const check = { HTTP: url, Interval: "10s", DeregisterCriticalServiceAfter: "10m" };
      const service = { ID: `app-${at}`, Name: `app-${at % 200}`, Port: 20_000 + at, Tags: ["http"], Check: check };
      return must(client, "PUT", "/v1/agent/service/register", service);
    });
  }
  const registered = performance.now();
  await waitFor("the checks to pass", async () => {
    await pause(900);
    // Each of the two agents has a check of its own.
    return (await must<unknown[]>(server, "GET", "/v1/health/state/passing")).length >= count + 2;
  });
  yield figure("until all checks pass in the catalog", "s", (performance.now() - registered) / 1000);

  const meter = new Meter([client]);
  probes = 0;
  await pause(20_000);
  const { wall, cpu } = meter.stop();
  yield figure("one HTTP check: CPU of the client agent", "ms", cpu(client) / probes);
  yield figure("HTTP checks: CPU of the client agent", "% of a core", (100 * cpu(client)) / wall);
  yield figure("HTTP checks: peak memory of the client agent", "MiB", peakOf(client));

  await client.stop();
  const killed = performance.now();
  const restarted = await site.run(client.address);
  await waitFor("the services", async () => (await call(restarted, "GET", `/v1/agent/service/app-${count - 1}`)).status === 200);
  yield figure("restart of a client agent", "s", (performance.now() - killed) / 1000);
  yield figure("restart of a client agent: its CPU", "s", lifetimeProcessorOf(restarted.pid) / 1000);
  yield* cost("deregister, 8 at a time", { server, client: restarted, width: 8, count }, (at) =>
    must(restarted, "PUT", `/v1/agent/service/deregister/app-${at}`),
  );
}

interface Batch {
  readonly server: RunningAgent;
  readonly client: RunningAgent;
  readonly width: number;
  readonly count: number;
}

async function* cost(name: string, batch: Batch, job: (at: number) => Promise<unknown>): AsyncGenerator<Figure> {
  const { server, client, count } = batch;
  const meter = new Meter([server, client]);
  await inParallel(batch, job);
  const { wall, cpu } = meter.stop();
  yield figure(name, "/s", (1000 * count) / wall);
  yield figure(`${name}: CPU of the client agent for one`, "ms", cpu(client) / count);
  yield figure(`${name}: CPU of the server for one`, "ms", cpu(server) / count);
}
