/** Measures two built-in Connect proxies between a caller and an echo server. */
import { spawn } from "node:child_process";
import { connect, createServer, type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { RunningAgent } from "../../../support/program.ts";
import type { Figure } from "../figures.ts";
import type { BenchOptions } from "../options.ts";
import { memoryOf } from "../process.ts";
import { managementToken, must } from "./http.ts";
import { figure, Meter, type Running } from "./meters.ts";
import { inParallel, waitFor } from "./pace.ts";
import { listen, Site } from "./site.ts";

const upstreamPort = 9191;
/** Milliseconds. */
const silenceMax = 20_000;

/** `count` connections, `width` at a time. Each sends `rounds` messages. */
const loads = {
  "a new connection": { width: 4, count: 1000, bytes: 100, rounds: 1 },
  "200 bytes there and back": { width: 8, count: 8, bytes: 200, rounds: 2500 },
  "1 MiB there and back": { width: 2, count: 2, bytes: 2 ** 20, rounds: 200 },
};

interface Talk {
  readonly bytes: number;
  readonly rounds: number;
  readonly staysOpen?: boolean;
}

export async function* productionConnect({ command }: BenchOptions): AsyncGenerator<Figure> {
  const { client } = await new Site(command).pair({ connect: { enabled: true } });
  const host = client.address;
  const echo = createServer({ noDelay: true }, (socket) => socket.on("error", () => {}).pipe(socket));
  const port = await listen(echo, host);
  const intention = { SourceName: "web", DestinationName: "echo", SourceType: "consul", Action: "allow" };
  await must(client, "POST", "/v1/connect/intentions", intention);
  const proxies = {
    inbound: startProxy(command, client, `-service echo -service-addr ${host}:${port} -listen ${host}:8443 -register`),
    outbound: startProxy(command, client, `-service web -upstream echo:${host}:${upstreamPort}`),
  };
  await waitFor("the proxies", () => pause(300).then(() => talk(host, { bytes: 1, rounds: 1 })), 60);
  await inParallel({ width: 4, count: 200 }, () => talk(host, { bytes: 100, rounds: 1 }));

  let failures = 0;
  const counted = async (how: Talk): Promise<void> => {
    if (!(await talk(host, how))) failures++;
  };
  for (const [name, load] of Object.entries(loads)) {
    const meter = new Meter([proxies.inbound, proxies.outbound, client]);
    await inParallel(load, () => counted(load));
    const { wall, cpu } = meter.stop();
    const echoes = load.count * load.rounds;
    yield figure(`Connect, ${name}`, "/s", (1000 * echoes) / wall);
    yield figure(`Connect, ${name}: CPU of both proxies`, "ms", cpu(proxies.inbound, proxies.outbound) / echoes);
    for (const [side, proxy] of Object.entries(proxies))
      yield figure(`Connect, ${name}: CPU of the ${side} proxy`, "ms", cpu(proxy) / echoes);
    yield figure(`Connect, ${name}: CPU of the client agent`, "ms", cpu(client) / echoes);
  }
  const memory = (when: string): Figure[] =>
    Object.entries(proxies).map(([side, { pid }]) =>
      figure(`Connect, ${when}: memory of the ${side} proxy`, "MiB", memoryOf(pid) / 1024),
    );
  yield* memory("no connections");
  await inParallel({ width: 4, count: 1000 }, () => counted({ bytes: 100, rounds: 1, staysOpen: true }));
  yield* memory("1,000 connections");
  yield figure("Connect: failed connections", "count", failures);
  if (failures > 0) throw new Error(`${failures} connections failed`);
}

/** The proxy ends with this process. */
function startProxy(command: string, { address, ports }: RunningAgent, args: string): Running {
  const env = { ...process.env, CONSUL_HTTP_ADDR: `${address}:${ports.http}`, CONSUL_HTTP_TOKEN: managementToken };
  const child = spawn(command, ["connect", "proxy", ...args.split(" ")], { env, stdio: "ignore" });
  process.once("exit", () => child.kill("SIGKILL"));
  return { pid: child.pid as number };
}

/** Sends a message in each round, and waits for its echo. Resolves with whether all came back. */
function talk(host: string, { bytes, rounds, staysOpen = false }: Talk): Promise<boolean> {
  return new Promise((resolve) => {
    const socket: Socket = connect({ host, port: upstreamPort, noDelay: true });
    const message = Buffer.alloc(bytes, "a");
    let missing = bytes * rounds;
    socket.setTimeout(silenceMax, () => socket.destroy());
    socket.on("error", () => {}).on("close", () => resolve(false));
    socket.on("data", (chunk) => {
      missing -= chunk.length;
      if (missing > 0) {
        if (missing % bytes === 0) socket.write(message);
        return;
      }
      resolve(true);
      if (staysOpen) socket.setTimeout(0);
      else socket.destroy();
    });
    socket.write(message);
  });
}
