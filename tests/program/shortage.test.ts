/**
 * An agent that may have few file descriptors, as in many containers, while unauthenticated callers
 * open more connections than that.
 */
import { chmodSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { waitFor } from "../support/wait-limit.ts";

const descriptorsMax = 300;
const clientHosts = ["127.0.41.1", "127.0.41.2", "127.0.41.3", "127.0.41.4"];
/** Together they are several times as many as the agent has descriptors. */
const connectionsEach = 100;
/** Each write fills a part of the log, so that the agent has to open new files all the time. */
const value = "x".repeat(500_000);
const writes = 30;

/** Resolves when the agent has accepted the connection. It may have closed it again. */
function open(port: number, localAddress: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: "127.0.0.1", localAddress }, () => resolve(socket));
    socket.on("error", reject);
  });
}

/** Returns the agent's answer to a new client that asks for the leader. Empty if there is none. */
async function send(port: number, clientHost: string): Promise<string> {
  const socket = await open(port, clientHost).catch(() => undefined);
  if (socket === undefined) return "";
  let said = "";
  socket.on("data", (chunk) => (said += chunk));
  socket.write("GET /v1/status/leader HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  await new Promise((resolve) => socket.once("close", resolve));
  return said;
}

describe("a server with 300 file descriptors, and unauthenticated callers with 1,600 connections", () => {
  let agent: RunningAgent;
  const sockets: Socket[] = [];

  before(async () => {
    const folder = temporaryFolder();
    const command = join(folder, "consul");
    writeFileSync(command, `#!/bin/sh\nulimit -n ${descriptorsMax}\nexec "${consulPath}" "$@"\n`);
    chmodSync(command, 0o755);
    agent = await RunningAgent.start({ command, args: ["-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${folder}/data`] });
    const { http, dns, server, serfLan } = agent.ports;
    for (const clientHost of clientHosts)
      for (const port of [http, dns, server, serfLan])
        sockets.push(...(await Promise.all(Array.from({ length: connectionsEach }, () => open(port, clientHost)))));
  });
  after(async () => {
    for (const socket of sockets) socket.destroy();
    await agent?.stop();
  });

  it("a server whose file descriptors are exhausted by idle connections still accepts another client's writes", async () => {
    // On Deno, the listener has to be replaced first, which takes a second.
    await waitFor(
      () => send(agent.ports.http, "127.0.0.1"),
      (said) => said.includes(" 200 OK"),
    );
    assert.match(agent.output, /Closing connections, because too few file descriptors are left/);
    for (let at = 0; at < writes; at++) assert.equal((await agent.request("PUT", `/v1/kv/key${at}`, value)).status, 200);
  });

  it("a server whose file descriptors are exhausted by idle connections still runs its TCP checks", async () => {
    const check = { Name: "port", TCP: `127.0.0.1:${agent.ports.http}`, Interval: "1s" };
    assert.equal((await agent.request("PUT", "/v1/agent/check/register", JSON.stringify(check))).status, 200);
    await until<{ port: { Status: string } }>(agent, "/v1/agent/checks", ({ port }) => port.Status === "passing");
  });

  it("a server serves the clients that exhausted its file descriptors again once they close their connections", async () => {
    await Promise.all(
      sockets.map((socket) => {
        const closed = new Promise((resolve) => socket.once("close", resolve));
        socket.destroy();
        return socket.closed ? undefined : closed;
      }),
    );
    for (const clientHost of clientHosts) {
      const response = await waitFor(
        () => send(agent.ports.http, clientHost),
        (said) => said.includes(" 200 OK"),
      );
      assert.match(response, /"127\.0\.0\.1:\d+"/);
    }
  });
});
