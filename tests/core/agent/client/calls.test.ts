import { ServerCalls } from "../../../../core/agent/client/calls.ts";
import type { KnownServer, ServerList } from "../../../../core/agent/client/server-list.ts";
import type { Logger } from "../../../../core/ports/mod.ts";
import type { RpcClient } from "../../../../core/rpc/client.ts";
import { AgentError } from "../../../../core/types/errors.ts";
import type { Millis } from "../../../../core/types/ids.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

const second = 1000;

/**
 * Three servers. The one with the number `answers` answers. The others hold each call for `held`
 * and then end the connection.
 */
function createCalls(held: Millis, answers: number, remote = false) {
  const clock = new VirtualClock();
  const order: KnownServer[] = ["s1", "s2", "s3"].map((name) => ({ name, address: { host: name, port: 8300 } }));
  const asked: string[] = [];
  const client = {
    receive: ({ host }: { readonly host: string }) => {
      asked.push(host);
      const answer = asked.length === answers;
      return new Promise((resolve, reject) => {
        const failure = remote
          ? new AgentError("connection-refused", { message: "rpc error getting client: refused" })
          : new AgentError("connection-closed", { message: "rpc error making call: EOF" });
        clock.after(held, () => (answer ? resolve(true) : reject(failure)));
      });
    },
  } as unknown as RpcClient;
  const servers = {
    first: () => order[0],
    size: 3,
    answered() {},
    unreachable() {},
    failed: () => void order.push(order.shift() as KnownServer),
  } as unknown as ServerList;
  const logger = { log: () => {} } as unknown as Logger;
  const random = { uint32: () => 0, fork: () => random };
  const refusal = remote ? () => undefined : undefined;
  const calls = new ServerCalls({ client, servers, clock, random, logger, holdTimeout: () => 7 * second, refusal });
  const ask = (isRead: boolean) =>
    calls
      .call({ method: "KVS.Get", args: {}, isRead, timeout: 60 * second }, () => `answered by ${asked.at(-1)}`)
      .catch((error: AgentError) => error.message);
  return { clock, asked, ask };
}

/** Returns the result or the error, and the seconds until then. */
async function outcome(clock: VirtualClock, work: Promise<string>): Promise<readonly [string, number]> {
  const began = clock.monotonic();
  let result: string | undefined;
  void work.then((value) => {
    result = value;
  });
  for (let turn = 0; turn < 200 && result === undefined; turn++) {
    await clock.advance(second);
    await settle();
  }
  return [result ?? "never", Math.round((clock.monotonic() - began) / second)];
}

describe("ServerCalls logging", () => {
  it("ServerCalls redacts most of a token ID when it logs a rejected ACL RPC", async () => {
    const message = 'Cannot find token "0a1b2c3d-1111-2222-3333-444455556666"';
    const logged: unknown[] = [];
    const random = { uint32: () => 0, fork: () => random };
    const calls = new ServerCalls({
      client: { receive: () => Promise.reject(new AgentError("rejected", { message })) } as unknown as RpcClient,
      servers: { first: () => ({ name: "s1", address: { host: "s1", port: 8300 } }) } as unknown as ServerList,
      clock: new VirtualClock(),
      random,
      logger: { log: (_level, _message, fields) => void logged.push(fields?.["error"]) } as Logger,
      holdTimeout: () => 0,
    });
    const call = calls.call({ method: "ACL.TokenSet", args: {}, isRead: false, timeout: second }, () => {});
    await assert.rejects(call, /444455556666/);
    assert.match(logged.join(), /Cannot find token "0a1b2c3d<hidden>"$/);
  });
});

describe("ServerCalls retries after connection errors", () => {
  it("ServerCalls retries a long-running read on the next server each time its connection closes", async () => {
    const { clock, asked, ask } = createCalls(9 * second, 4);
    const [result] = await outcome(clock, ask(true));
    assert.deepEqual([result, asked], ["answered by s1", ["s1", "s2", "s3", "s1"]]);
  });

  it("ServerCalls stops retrying a read after its timeout plus the hold timeout", async () => {
    const { clock, ask } = createCalls(9 * second, 0);
    const [result, took] = await outcome(clock, ask(true));
    assert.equal(result, "rpc error making call: EOF");
    assert.ok(took >= 60 && took <= 80, `${took} s`);
  });

  it("ServerCalls stops retrying quickly failing reads one hold timeout after the first failure", async () => {
    const { clock, ask } = createCalls(second, 0);
    const [, took] = await outcome(clock, ask(true));
    assert.ok(took >= 7 && took <= 10, `${took} s`);
  });

  it("ServerCalls fails a call to another datacenter once each server has refused the connection", async () => {
    const { clock, asked, ask } = createCalls(10, 0, true);
    const [result, took] = await outcome(clock, ask(true));
    assert.deepEqual([result, took, asked], ["rpc error getting client: refused", 1, ["s1", "s2", "s3"]]);
  });

  it("ServerCalls does not retry a write after its connection closes", async () => {
    const { clock, asked, ask } = createCalls(9 * second, 0);
    await outcome(clock, ask(false));
    assert.deepEqual(asked, ["s1"]);
  });
});
