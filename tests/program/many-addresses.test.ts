/** A local user without a token floods the HTTP API from many loopback addresses. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, type StartOptions, temporaryFolder } from "../support/program.ts";
import { withWaitLimit } from "../support/wait-limit.ts";

const token = "11111111-2222-3333-4444-555555555555";
const aclFlag = `-hcl=acl { enabled = true, tokens { initial_management = "${token}", default = "${token}" } }`;

async function start(test: TestContext, options: StartOptions): Promise<RunningAgent> {
  const agent = await RunningAgent.start(options);
  test.after(() => agent.stop());
  return agent;
}

function startWithFewDescriptors(test: TestContext): Promise<RunningAgent> {
  const command = join(temporaryFolder(), "consul");
  writeFileSync(command, `#!/bin/sh\nulimit -n 300 && exec "${consulPath}" "$@"`, { mode: 0o755 });
  return start(test, { command });
}

/** Connects to the HTTP port from the address `from`. The connection closes with the test. */
function connectFrom(test: TestContext, agent: RunningAgent, from: string): Socket {
  const socket = connect({ port: agent.ports.http, host: "127.0.0.1", localAddress: from });
  test.after(() => socket.destroy());
  return socket;
}

/** Sends a blocking query for the key "k". `parameters` and `header` may carry a token. */
async function watchKey(test: TestContext, agent: RunningAgent, from: string, parameters: string, header: string) {
  const socket = connectFrom(test, agent, from);
  const response = responseOf(socket);
  await once(socket, "connect");
  socket.write(`GET /v1/kv/k?raw&index=1&wait=9m${parameters} HTTP/1.1\r\nHost: localhost\r\n${header}\r\n\r\n`);
  return { response };
}

/**
 * Resolves when the agent has checked the token of the requests that were sent before. Until then,
 * it cannot tell them from a flood. A client agent first has to look the token up at a server.
 */
async function waitForTokenCheck(test: TestContext, agent: RunningAgent): Promise<void> {
  // This address shares a queue with the watches. A request from 127.0.0.1 could overtake them.
  const socket = connectFrom(test, agent, "127.8.0.100");
  socket.write(`GET /v1/agent/self HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: ${token}\r\n\r\n`);
  assert.equal(await responseOf(socket), "HTTP/1.1 200 OK");
}

/** Resolves with the status line, or with "closed". */
function responseOf(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    socket.once("data", (data) => resolve(String(data).split("\r\n")[0] as string));
    socket.on("error", () => {}).once("close", () => resolve("closed"));
  });
}

const attacker = (index: number) => `127.9.${Math.floor(index / 250)}.${(index % 250) + 1}`;

/**
 * Keeps HTTP connections open until the agent refuses one. It waits for each response, because a
 * burst can exhaust Deno's descriptors before the agent sees it, which program/shortage covers.
 */
async function holdAllDescriptors(test: TestContext, agent: RunningAgent): Promise<void> {
  for (let index = 0; index < 400; index++) {
    const socket = connectFrom(test, agent, attacker(index));
    socket.write("GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n");
    if ((await responseOf(socket)) !== "HTTP/1.1 200 OK") return;
  }
  assert.fail("the agent has accepted more connections than it has descriptors");
}

describe("a flood from many addresses", { skip: process.platform !== "linux" && "only Linux has all of 127.0.0.0/8" }, () => {
  const tokenForms = {
    "X-Consul-Token": ["", `X-Consul-Token: ${token}`],
    Authorization: ["", `Authorization: Bearer ${token}`],
    "?token": [`&token=${token}`, "Accept: */*"],
  } as const;

  for (const role of ["server", "client agent"])
    it(`a flood from their own network closes no blocking query with a token at a ${role}`, async (test) => {
      const env = { CONSUL_MEMORY_MIB: "512" };
      const server = await start(test, { args: ["-dev", aclFlag], env });
      const clientArgs = ["-node=client", "-bind=127.0.0.1", `-join=127.0.0.1:${server.ports.serfLan}`, aclFlag];
      const agent =
        role === "server"
          ? server
          : await start(test, { args: [...clientArgs, `-data-dir=${temporaryFolder()}`], env, ready: /Synced node info/ });

      // Each of these addresses holds more than any of the attacker's.
      const watches = [];
      for (const [index, [parameters, header]] of Object.values(tokenForms).entries())
        for (let count = 0; count < 50; count++)
          watches.push(await watchKey(test, agent, `127.8.0.${index + 1}`, parameters, header));
      await waitForTokenCheck(test, agent);

      // Neither the default token nor the anonymous one counts as a credential.
      const flood = [];
      for (let index = 0; index < 1200; index++) {
        const parameters = ["", "&token=anonymous"][index % 2] as string;
        flood.push(await watchKey(test, agent, attacker(index), parameters, `X-Padding: ${"a".repeat(25_000)}`));
      }
      await withWaitLimit(Promise.race(flood.map(({ response }) => response)), () => "the flood did not fill the budget");
      await agent.said(/too little memory is left/);

      assert.equal((await server.request("PUT", "/v1/kv/k", "v")).status, 200);
      const responses = await Promise.all(watches.map(({ response }) => response));
      assert.deepEqual(new Set(responses), new Set(["HTTP/1.1 200 OK"]));
    });

  it("a client can connect while a flood from many addresses holds all file descriptors", async (test) => {
    const agent = await startWithFewDescriptors(test);

    await holdAllDescriptors(test, agent);

    const { response } = await watchKey(test, agent, "127.0.0.1", "", "Accept: */*");
    assert.equal((await agent.request("PUT", "/v1/kv/k", "v")).status, 200);
    assert.equal(await response, "HTTP/1.1 200 OK");
  });

  it("a DNS query over TCP gets a response while a flood at two other ports holds all file descriptors", async (test) => {
    const agent = await startWithFewDescriptors(test);

    await holdAllDescriptors(test, agent);
    // HTTP leaves a few descriptors to the other ports.
    const idle = Array.from({ length: 30 }, (_, index) =>
      connect({ port: agent.ports.serfWan, host: "127.0.0.1", localAddress: attacker(400 + index) }),
    );
    for (const socket of idle) test.after(() => socket.destroy());
    await Promise.race(idle.map(responseOf));

    const client = connect({ port: agent.ports.dns, host: "127.0.0.1" });
    test.after(() => client.destroy());
    const length = "0018";
    const header = "000100000001000000000000";
    const question = "06636f6e73756c0000060001";
    client.write(Buffer.from(length + header + question, "hex"));
    assert.notEqual(await responseOf(client), "closed");
  });
});
