/**
 * Quiet connections are tested by the system. Otherwise firewalls forget them, and a peer that has
 * lost its power is never noticed. Linux shows the timer of each connection.
 */
import { readFileSync } from "node:fs";
import { createHttpServer } from "../../../adapters/ports/node-api/http/http-server.ts";
import { ConnectionAdmission } from "../../../adapters/ports/node-api/net/admission.ts";
import { createStreams } from "../../../adapters/ports/node-api/net/streams.ts";
import { createClock } from "../../../adapters/ports/node-api/system/clock.ts";
import { ExhaustionRetrier } from "../../../adapters/ports/node-api/system/resource-exhaustion.ts";
import { ConnectionBudget } from "../../../core/scheduling/limits/connection-budget.ts";
import { assert, describe, itExceptOn } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { waitFor } from "../../support/wait-limit.ts";

/** In /proc/net/tcp, for a connection that is only kept alive. */
const keepAliveTimer = "02";

/** The timers of both ends of the connection between these ports. */
function timersOf(ports: readonly number[]): string[] {
  const [one, other] = ports.map((port) => port.toString(16).toUpperCase().padStart(4, "0"));
  const row = new RegExp(`: \\w+:(?:${one} \\w+:${other}|${other} \\w+:${one}) 01 \\S+ (\\d\\d):`, "g");
  return [...readFileSync("/proc/net/tcp", "latin1").matchAll(row)].map(([, timer = ""]) => timer);
}

const reason = "only Linux shows the timers of a socket";
const others = { win32: reason, darwin: reason };

describe("TCP keep-alive", () => {
  const clock = createClock();
  const admission = new ConnectionAdmission(
    () => undefined,
    { log() {} },
    () => new ConnectionBudget(Infinity),
  );
  const resourceExhaustion = new ExhaustionRetrier(clock, silent);
  const streams = createStreams({
    clock,
    names: () => assert.fail("all addresses are literal"),
    admission,
    resourceExhaustion,
  });
  const at = { host: "127.0.0.1", port: 0 };
  const bothAlive = (timers: readonly string[]): boolean => timers.join() === [keepAliveTimer, keepAliveTimer].join();

  itExceptOn(others, "TCP keep-alive is enabled on both ends of a connection between agents", async () => {
    const listener = await streams.listen(at, () => {});
    const near = await streams.connect(listener.local, { timeout: 60_000 });
    await waitFor(async () => timersOf([near.local.port, listener.local.port]), bothAlive);
    near.abort(new Error("over"));
    await listener.close();
  });

  itExceptOn(others, "TCP keep-alive is enabled on connections that the HTTP server accepts", async () => {
    const limits = { headerBytesMax: 1024, connectionsPerClientMax: () => 10 };
    const listener = await createHttpServer(clock, silent, admission).serve({
      at,
      fetch: () => new Response("") as never,
      limits,
    });
    assert.ok("port" in listener.local);
    const { port } = listener.local;
    const near = await streams.connect(listener.local, { timeout: 60_000 });
    await waitFor(async () => timersOf([near.local.port, port]), bothAlive);
    near.abort(new Error("over"));
    await listener.close(0);
  });
});
