/** Configured limits take effect, and each refusal names the setting that lifts it. */
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";
import { root, temporaryFolder } from "../support/system.ts";
import { waitFor } from "../support/wait-limit.ts";

async function withAgent(hcl: string, act: (agent: RunningAgent) => Promise<void>, mebibytes = 16_384): Promise<void> {
  const agent = await RunningAgent.start({ args: ["-dev", `-hcl=${hcl}`], env: { CONSUL_MEMORY_MIB: String(mebibytes) } });
  try {
    await act(agent);
  } finally {
    await agent.stop();
  }
}

/** Opens blocking queries. Each counts as 6 MB. Returns the status of each. */
async function watchWithLongHeaders(agent: RunningAgent, count: number): Promise<readonly Promise<number>[]> {
  await agent.request("PUT", "/v1/kv/key", "1");
  const index = (await agent.request("GET", "/v1/kv/key")).headers["x-consul-index"];
  const statuses: Promise<number>[] = [];
  for (let left = count; left > 0; left--) {
    const socket = connect(agent.ports.http, agent.address).on("error", () => {});
    const status = once(socket, "data").then(([head]) => Number(String(head).split(" ")[1]));
    statuses.push(status.catch(() => 0).finally(() => socket.destroy()));
    const request = `GET /v1/kv/key?index=${index} HTTP/1.1\r\nHost: localhost\r\nX: ${"x".repeat(1_000_000)}\r\n\r\n`;
    await new Promise((resolve) => socket.write(request, resolve));
    // The limit applies to the next connection, so the agent must have read this request by then.
    await agent.request("GET", "/v1/status/leader");
  }
  return statuses;
}

describe("configured limits", () => {
  it("an address without a token is refused beyond 256 MiB, and the log names the setting that lifts this", () =>
    withAgent("", async (agent) => {
      await watchWithLongHeaders(agent, 60);
      await agent.said(/without a credential\. Send an ACL token, or raise limits\.http_max_conns_per_client/);
    }));

  it("a higher http_max_conns_per_client lets an address use more than 256 MiB", () =>
    withAgent("limits { http_max_conns_per_client = 400 }", async (agent) => {
      const statuses = await watchWithLongHeaders(agent, 60);
      await agent.request("PUT", "/v1/kv/key", "2");
      assert.deepEqual(new Set(await Promise.all(statuses)), new Set([200]));
    }));

  it("a request that is refused for lack of memory is logged with the memory limit as the remedy", () =>
    withAgent(
      "",
      async (agent) => {
        await watchWithLongHeaders(agent, 20);
        await agent.said(/too little memory is left for their client\. .*CONSUL_MEMORY_MIB/);
      },
      256,
    ));

  it("a connection beyond http_max_conns_per_client is logged with that setting", () =>
    withAgent("limits { http_max_conns_per_client = 5 }", async (agent) => {
      const sockets = Array.from({ length: 6 }, () => connect(agent.ports.http, agent.address).on("error", () => {}));
      await agent.said(/their client has too many\. Raise limits\.http_max_conns_per_client/);
      for (const socket of sockets) socket.destroy();
    }));

  it("connections that keep exceeding http_max_conns_per_client list limit-reached with that setting", () =>
    withAgent("limits { http_max_conns_per_client = 5 }", async (agent) => {
      const exceed = async (): Promise<string> => {
        const sockets = Array.from({ length: 6 }, () => connect(agent.ports.http, agent.address).on("error", () => {}));
        await Promise.any(sockets.map((socket) => once(socket.resume(), "close")));
        for (const socket of sockets) socket.destroy();
        return agent.output;
      };
      await waitFor(exceed, (log) => /code=limit-reached subject=limits\.http_max_conns_per_client/.test(log));
    }));

  it("http_config.max_header_bytes raises the limit of a request's headers", () =>
    withAgent("http_config { max_header_bytes = 2000000 }", async (agent) => {
      const statusFor = async (length: number) =>
        (await agent.request("GET", "/v1/status/leader", undefined, { "X-Long": "x".repeat(length) })).status;
      assert.deepEqual([await statusFor(2_000_000), await statusFor(2_010_000)], [200, 431]);
      await agent.said(/headers are too large\. Raise http_config\.max_header_bytes/);
    }));

  it("a value or transaction that is too large is logged with the setting that allows it", () =>
    withAgent("limits { kv_max_value_size = 10 txn_max_req_len = 10 }", async (agent) => {
      for (const path of ["/v1/kv/key", "/v1/txn"]) await agent.request("PUT", path, "x".repeat(11));
      await agent.said(/too large\. Raise limits\.kv_max_value_size/);
      await agent.said(/too large\. Raise limits\.txn_max_req_len/);
    }));

  it("a value in a transaction that is too large is logged with the setting that allows it", () =>
    withAgent("limits { kv_max_value_size = 10 }", async (agent) => {
      await agent.request("PUT", "/v1/txn", JSON.stringify([{ KV: { Verb: "set", Key: "key", Value: btoa("x".repeat(11)) } }]));
      await agent.said(/too large\. Raise limits\.kv_max_value_size/);
    }));

  it("a server whose memory is full names the setting that gives it more", () =>
    withAgent("", (agent) => agent.said(/memory is over 85 % full.*CONSUL_MEMORY_MIB/).then(() => {}), 40));
});

describe("a snapshot that is too large for the memory", () => {
  it("`consul agent -restore` warns if the servers would refuse writes after the restore", async () => {
    const file = join(root, "tests/vectors/consul-1.21/snapshots/1.21-plain.snap");
    const args = ["-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, `-restore=${file}`];
    const ready = /The data needs about 71 MiB of memory, and with 70 MiB/;
    await (await RunningAgent.start({ args, env: { CONSUL_MEMORY_MIB: "70" }, ready })).stop();
  });
});
