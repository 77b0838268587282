/** Measures whether the memory of a server and a client agent levels off under ever new names. */
import { once } from "node:events";
import { WebSocket } from "undici";
import { churnRound, requestsPerChurnRound } from "../../support/churn.ts";
import type { RunningAgent } from "../../support/program.ts";
import type { Figure } from "./figures.ts";
import type { BenchOptions } from "./options.ts";
import { memoryOf } from "./process.ts";
import { managementToken, must } from "./production/http.ts";
import { evenly, waitFor } from "./production/pace.ts";
import { Site } from "./production/site.ts";

const requestsPerSecond = 290;

export async function* churn(options: BenchOptions): AsyncGenerator<Figure> {
  if (process.env["CONSUL_RUNTIME"] === "node") process.env["NODE_OPTIONS"] = "--inspect=127.0.0.1:0";
  const { server, client } = await new Site(options.command).pair({});
  // A session needs this check, which Consul may register after it has begun to accept writes.
  await waitFor("the serfHealth checks of both agents", async () => {
    const checks = await must<{ CheckID: string }[]>(server, "GET", "/v1/health/state/passing");
    return checks.filter(({ CheckID }) => CheckID === "serfHealth").length === 2;
  });
  for (const agent of [server, client]) {
    await must(agent, "PUT", "/v1/agent/token/default", { Token: managementToken });
    await churnRound(agent, managementToken);
  }
  const seconds = (options.warmUpSeconds || options.seconds) / 4;
  const count = (seconds * requestsPerSecond) / requestsPerChurnRound;
  const failures: unknown[] = [];
  const round = (at: number) =>
    churnRound(at % 2 === 0 ? server : client, managementToken).catch((error) => failures.push(error));
  for (const moment of ["start", "1/4", "half", "3/4", "end"]) {
    if (moment !== "start") await evenly({ count, seconds }, round);
    for (const [role, agent] of Object.entries({ server, "client agent": client })) {
      yield { name: `churn, ${moment}: resident memory of the ${role}`, unit: "MiB", value: memoryOf(agent.pid) / 1024 };
      const heap = await heapAfterCollection(agent);
      if (heap !== undefined) yield { name: `churn, ${moment}: heap of the ${role}`, unit: "MiB", value: heap / 2 ** 20 };
    }
  }
  yield { name: "churn: failed rounds", unit: "count", value: failures.length };
  if (failures.length > 0) throw failures[0];
}

/** In bytes. Undefined if the agent has no inspector. */
async function heapAfterCollection(agent: RunningAgent): Promise<number | undefined> {
  const url = agent.output.match(/(?<=Debugger listening on )\S+/g)?.at(-1);
  if (url === undefined) return undefined;
  const socket = new WebSocket(url);
  await once(socket, "open");
  const call = async (method: string) => {
    socket.send(JSON.stringify({ id: 1, method }));
    return JSON.parse((await once(socket, "message"))[0].data).result;
  };
  await call("HeapProfiler.collectGarbage");
  const { usedSize } = await call("Runtime.getHeapUsage");
  socket.close();
  return usedSize;
}
