import { type Bytes, concat, text } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import { encode, Malformed, type Value } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../../../core/formats/codec/value-stream.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import type { Logger } from "../../../../core/ports/telemetry.ts";
import { RpcClient } from "../../../../core/protocols/rpc/client.ts";
import { encodeRequest, encodeResponse, readRequest, readResponse } from "../../../../core/protocols/rpc/codec.ts";
import { firstByte } from "../../../../core/protocols/rpc/first-byte.ts";
import { createRpcServer, type RpcHandler, type RpcServerOptions } from "../../../../core/protocols/rpc/server.ts";
import { YamuxSession } from "../../../../core/protocols/rpc/yamux.ts";
import { ConnectionBudget } from "../../../../core/scheduling/limits/connection-budget.ts";
import { retryElsewhereMessage, retryLaterMessage } from "../../../../core/scheduling/limits/request-limit-errors.ts";
import { PauseAwareClock } from "../../../../core/scheduling/time/pause-aware-clock.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { slowTest } from "../../../support/repetitions.ts";
import { VirtualWorld } from "../../../support/virtual.ts";
import { eventLoopClock, VirtualClock } from "../../../support/virtual-clock.ts";
import { bytesOf, vectors } from "../swim/support.ts";

const at = { host: "127.0.0.1", port: 8300 };
const tooManyConnections = "warn: rpc: too many connections from one address. Raise limits.rpc_max_conns_per_client";

async function serving(handlers: Record<string, RpcHandler>, options: Partial<RpcServerOptions> = {}, budget?: ConnectionBudget) {
  const world = new VirtualWorld();
  const streams = world.streams(at.host);
  const withAccount = (stream: ByteStream): ByteStream =>
    Object.assign(stream, { account: budget?.open({ port: "rpc", host: stream.remote.host, evict() {} }, 0) });
  const lines: string[] = [];
  const logger: Logger = {
    log: (level, message) => void lines.push(`${level}: ${message}`),
    enabled: () => true,
    child: () => logger,
  };
  const server = createRpcServer({
    streams: { ...streams, listen: (address, accept) => streams.listen(address, (stream) => accept(withAccount(stream))) },
    clock: world.clock,
    logger,
    at,
    handlers: new Map(Object.entries(handlers)),
    limits: { connectionsPerClientMax: () => 4, handshakeTimeout: 5000 },
    ...options,
  });
  await server.start();
  const client = new RpcClient({ streams: world.streams("127.0.0.9"), clock: world.clock });
  return { world, server, client, lines };
}

describe("an overloaded RPC server", () => {
  /** One client has sent 100 calls that take 100 ms each, and the first has been handled. */
  async function overloaded() {
    const clock = eventLoopClock();
    const handled: string[] = [];
    const handle: RpcHandler = async (_args, { method }) => {
      handled.push(method);
      if (method === "Test.Slow") clock.skip(100);
      return {};
    };
    const methods = ["Test.Slow", "Test.Quick", "Session.Renew", "Status.Ping", "Status.RaftStats"];
    const { world, lines } = await serving(Object.fromEntries(methods.map((method) => [method, handle])), { clock });
    async function connect(host: string) {
      const connection = await world.settle(world.streams(host).connect(at, { timeout: 1000 }));
      connection.write(Uint8Array.of(firstByte.multiplexV2));
      const session = new YamuxSession(connection, { side: "client", clock: world.clock });
      return (method: string): ByteStream => {
        const stream = session.open();
        stream.write(concat(encodeRequest({ sequence: 1, method, args: {} })));
        return stream;
      };
    }
    async function run(time: number): Promise<void> {
      await world.pass(10);
      await clock.advance(time);
      await world.pass(10);
    }
    const call = await connect("10.1.0.1");
    const backlog = Array.from({ length: 100 }, () => call("Test.Slow"));
    await run(1000);
    return { handled, lines, backlog, connect, call, run };
  }
  const errorOf = async (stream: ByteStream) => (await readResponse(new ValueReader(stream)))?.error;

  for (const method of ["Session.Renew", "Status.Ping", "Status.RaftStats"])
    it(`an overloaded RPC server handles ${method} before the earlier calls of the same client`, async () => {
      const { handled, call, run } = await overloaded();
      await run(4000);
      call(method);
      await run(1000);
      assert.ok(handled.includes(method) && handled.length < 70, `${handled.length} calls`);
    });

  it("an overloaded RPC server refuses only the client whose calls have waited for 4 s", async () => {
    const { lines, connect, call, run } = await overloaded();
    await run(4000);
    const calls = [call("Test.Quick"), (await connect("10.1.0.2"))("Test.Quick")];
    await run(10_000);
    assert.deepEqual(await Promise.all(calls.map(errorOf)), [retryElsewhereMessage, ""]);
    assert.match(lines.join(), /^warn: Refusing requests, because the agent is overloaded/);
  });

  it("an overloaded RPC server drops the waiting calls that their client has given up", async () => {
    const { handled, lines, backlog, run } = await overloaded();
    for (const stream of backlog) stream.abort(new Error("timeout"));
    await run(10_000);
    assert.ok(handled.length < 20, `${handled.length} calls`);
    assert.deepEqual(lines, []);
  });
});

describe("unauthenticated callers at the server port", () => {
  const ping = { "Status.Ping": async () => ({}) };

  it("the RPC server serves existing and new clients during a flood of idle unauthenticated connections", async () => {
    const limits = { connectionsPerClientMax: () => 4, handshakeTimeout: 5000, descriptorsMax: 64 };
    const { world, client } = await serving(ping, { limits });
    await world.settle(client.call(at, "Status.Ping", {}, { timeout: 1000 }));
    for (let number = 0; number < 50; number++)
      await world.settle(world.streams(`10.1.0.${number}`).connect(at, { timeout: 1000 }));
    const newClient = new RpcClient({ streams: world.streams("127.0.0.10"), clock: world.clock });
    for (const caller of [client, newClient]) await world.settle(caller.call(at, "Status.Ping", {}, { timeout: 1000 }));
  });

  it("the RPC server reads a first byte whose timeout passed during its own pause", async () => {
    const clock = new VirtualClock();
    const { world } = await serving(ping, { clock: Object.assign(clock, { pauseAware: new PauseAwareClock(clock) }) });
    const stream = await world.settle(world.streams("10.1.0.1").connect(at, { timeout: 1000 }));
    await world.pass(100);
    clock.skip(10_000);
    await clock.advance(0);
    stream.write(concat([Uint8Array.of(firstByte.consul), ...encodeRequest({ sequence: 1, method: "Status.Ping", args: {} })]));
    assert.equal((await world.settle(readResponse(new ValueReader(stream))))?.error, "");
  });

  for (const protocol of ["consul", "multiplexV2"] as const)
    it(`the RPC server cancels the calls of an evicted connection without a further read: ${protocol}`, async () => {
      const budget = new ConnectionBudget(1_000_000);
      const cancels: Cancel[] = [];
      const hold: RpcHandler = (_args, { cancel }) => new Promise(() => cancels.push(cancel));
      const { world } = await serving({ "Test.Hold": hold }, {}, budget);
      const connection = await world.settle(world.streams("10.1.0.1").connect(at, { timeout: 1000 }));
      connection.write(Uint8Array.of(firstByte[protocol]));
      const stream =
        protocol === "consul" ? connection : new YamuxSession(connection, { side: "client", clock: world.clock }).open();
      stream.write(concat(encodeRequest({ sequence: 1, method: "Test.Hold", args: { X: Array(1100).fill({}) } })));
      await world.pass(100);
      assert.equal(cancels[0]?.aborted, false);
      const other = budget.open({ port: "rpc", host: "10.1.0.2", evict() {} }, 0);
      other?.verify();
      assert.ok(other?.take(500_000));
      await world.pass(100);
      assert.equal(cancels[0]?.aborted, true);
    });

  it("the RPC server counts the buffer of pipelined calls as garbage once, and not for each call", async () => {
    const garbageOf = async (count: number): Promise<number> => {
      let garbage = 0;
      const { world } = await serving(ping, {}, new ConnectionBudget(1_000_000, (length) => (garbage += length)));
      const stream = await world.settle(world.streams("10.1.0.1").connect(at, { timeout: 1000 }));
      const request = concat(encodeRequest({ sequence: 1, method: "Status.Ping", args: {} }));
      stream.write(concat([Uint8Array.of(firstByte.consul), ...Array(count).fill(request)]));
      const reader = new ValueReader(stream);
      for (let left = count; left > 0; left--) await world.settle(readResponse(reader));
      return garbage;
    };
    const ratio = (await garbageOf(200)) / (await garbageOf(100));
    assert.ok(ratio < 2.1, `twice the calls count ${ratio} times as much`);
  });

  it("the RPC server decodes large arguments in a later turn, and small ones at once", async () => {
    const clock = new VirtualClock();
    const tasks: (() => void)[] = [];
    let calls = 0;
    Object.assign(clock, { soon: (task: () => void) => tasks.push(task) });
    const { world } = await serving({ "Test.Count": async () => ++calls }, { clock });
    for (const length of [10_000, 10]) {
      const stream = await world.settle(world.streams("10.1.0.1").connect(at, { timeout: 1000 }));
      stream.write(Uint8Array.of(firstByte.consul));
      stream.write(concat(encodeRequest({ sequence: 1, method: "Test.Count", args: { X: Array(length).fill({}) } })));
    }
    await world.pass(100);
    assert.equal(calls, 1);
    for (const task of tasks) task();
    await world.pass(100);
    assert.equal(calls, 2);
  });

  it("the RPC server rate-limits failing TLS handshakes from one address", async () => {
    let handshakes = 0;
    const secure = () => Promise.reject(new Error(`handshake ${++handshakes} failed`));
    const limits = { connectionsPerClientMax: () => 1000, handshakeTimeout: 5000 };
    const { world } = await serving(ping, { limits, acceptor: { secure, rejectReason: () => undefined, onChange() {} } });
    for (let number = 0; number < 400; number++) {
      const type = number % 2 === 0 ? firstByte.tls : firstByte.tlsInsecure;
      void world
        .streams("10.1.0.1")
        .connect(at, { timeout: 1000 })
        .then((stream) => stream.write(Uint8Array.of(type)));
    }
    await world.pass(500);
    assert.ok(handshakes >= 200 && handshakes < 300, `${handshakes}`);
  });
});

describe("msgpack-rpc", () => {
  const recorded = vectors(/-rpc-[A-Z]/).filter((vector) => vector.response_hex !== undefined);

  it("the msgpack-rpc test vectors include at least 30 recorded calls", () =>
    assert.ok(recorded.length >= 30, `${recorded.length}`));

  for (const vector of recorded) {
    it(`msgpack-rpc decodes ${vector.file} and re-encodes the same bytes`, async () => {
      const reader = new ValueReader(sourceFromBytes(bytesOf(vector.hex)));
      const request = await readRequest(reader);
      assert.equal(`-rpc-${request?.method.replace(".", "-")}.json`, vector.file.slice(3));
      assert.equal(await reader.byte(), undefined);
      assert.equal(
        encode({ Seq: request?.sequence as number, ServiceMethod: request?.method as string }).toHex(),
        vector.hex.slice(0, vector.hex.length - encode(request?.args as never).toHex().length),
      );
      const response = await readResponse(new ValueReader(sourceFromBytes(bytesOf(vector.response_hex as string))));
      assert.ok(response);
      assert.equal(
        concat(
          encodeResponse(
            { sequence: response.sequence, method: request?.method as string },
            response.error,
            response.body as never,
          ),
        ).toHex(),
        vector.response_hex,
      );
    });
  }

  it("msgpack-rpc readRequest throws only Malformed on random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), async (noise) => {
        try {
          await readRequest(new ValueReader(sourceFromBytes(noise)));
        } catch (error) {
          assert.ok(error instanceof Malformed);
        }
      }),
    );
  });
});

describe("the server port", () => {
  it("the RPC server responds to a call over yamux while another is blocked", async () => {
    let release: () => void = () => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const { world, client } = await serving({
      "Status.Leader": async () => "127.0.0.1:8300",
      "KVS.Get": async (args) => {
        await held;
        return { Key: args.text("Key") };
      },
    });
    const waiting = client.call(at, "KVS.Get", { Key: "a" });
    assert.equal(text((await world.settle(client.call(at, "Status.Leader", {}))) as Bytes), "127.0.0.1:8300");
    release();
    const response = (await world.settle(waiting)) as ReadonlyMap<string, Value>;
    assert.equal(text(response.get("Key") as Bytes), "a");
  });

  it("the RPC server responds to non-multiplexed calls in order, and closes after an unknown method", async () => {
    const { world } = await serving({ "Status.Ping": async () => ({}) });
    const stream = await world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
    const request = (method: string, sequence: number) => concat([encode({ Seq: sequence, ServiceMethod: method }), encode({})]);
    stream.write(concat([Uint8Array.of(0), request("Status.Ping", 1), request("Status.Pong", 2), request("Status.Ping", 3)]));
    const reader = new ValueReader(stream);
    const first = await world.settle(readResponse(reader));
    const second = await world.settle(readResponse(reader));
    assert.deepEqual(
      [first?.sequence, first?.error, second?.sequence, second?.error],
      [1, "", 2, "rpc: can't find method Status.Pong"],
    );
    assert.equal(await world.settle(readResponse(reader)), undefined);
  });

  it("the RPC server returns Go's net/rpc errors for an unknown service or method, or a name without a dot", async () => {
    const { world, client } = await serving({ "Status.Ping": async () => ({}) });
    const rejectReason = (method: string) =>
      world.settle(
        client.call(at, method, {}).then(
          () => "",
          (error: Error) => error.message,
        ),
      );
    assert.equal(await rejectReason("Nope.Ping"), "rpc: can't find service Nope.Ping");
    assert.equal(await rejectReason("Status.Nope"), "rpc: can't find method Status.Nope");
    assert.equal(await rejectReason("Nope"), "rpc: service/method request ill-formed: Nope");
  });

  it("RpcClient derives the error code from a handler's message, and the next call succeeds", async () => {
    const { world, client } = await serving({
      "KVS.Apply": async () => {
        throw new Error("No cluster leader");
      },
      "KVS.Get": async (args) => args.text("Key"),
    });
    await assert.rejects(world.settle(client.call(at, "KVS.Apply", {})), { code: "no-leader", message: "No cluster leader" });
    await assert.rejects(world.settle(client.call(at, "KVS.Get", { Key: 5 })), { code: "rejected", message: "Key is not text" });
    assert.equal(text((await world.settle(client.call(at, "KVS.Get", { Key: "k" }))) as Bytes), "k");
  });

  it("RpcClient opens a new stream after a request limit's error, because Consul's server closes the old one", async () => {
    const streams = new Set<Cancel>();
    const { world, client } = await serving({
      "KVS.Apply": async (args, { cancel }) => {
        streams.add(cancel);
        throw new Error(args.text("Error"));
      },
    });
    const fail = (message: string) => world.settle(client.call(at, "KVS.Apply", { Error: message }));
    for (const message of [retryElsewhereMessage, retryLaterMessage])
      await assert.rejects(fail(message), { code: "rate-limited" });
    for (const message of ["first", "second"]) await assert.rejects(fail(message), { code: "rejected" });
    assert.equal(streams.size, 3);
  });

  it("the RPC server closes the stream without a response during shutdown, as Consul's clients expect", async () => {
    const { world, client, lines } = await serving({
      "KVS.Get": () => Promise.reject(new AgentError("closed", { message: "The agent is shutting down" })),
    });
    await assert.rejects(world.settle(client.call(at, "KVS.Get", {})), { code: "connection-closed", message: /EOF$/ });
    const plain = await world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
    plain.write(concat([Uint8Array.of(0), encode({ Seq: 1, ServiceMethod: "KVS.Get" }), encode({})]));
    assert.equal(await world.settle(plain.read()), undefined);
    assert.deepEqual(lines, []);
  });

  it("the RPC server cancels a handler when its caller times out", async () => {
    let aborted = false;
    const { world, client } = await serving({
      "KVS.Get": (_args, { cancel }) =>
        new Promise((_resolve, reject) => {
          cancel.addEventListener("abort", () => {
            aborted = true;
            reject(new Error("nobody waits"));
          });
        }),
    });
    await assert.rejects(world.settle(client.call(at, "KVS.Get", {}, { timeout: 1000 })), { code: "timeout" });
    await world.pass(100);
    assert.ok(aborted);
  });

  slowTest("RpcClient opens a second session for a call when 4,096 are pending on the first", async () => {
    const { world, client } = await serving({ "Test.Wait": () => new Promise(() => {}), "Status.Ping": async () => ({}) });
    const waiting = Array.from({ length: 4096 }, () => client.call(at, "Test.Wait", {}).catch(() => undefined));
    await world.settle(client.call(at, "Status.Ping", {}));
    await world.pass(1000);
    const before = client.activityOf(at);
    await world.settle(client.call(at, "Status.Ping", {}));
    assert.ok(client.activityOf(at) > before, "a server that answers in the second session is not silent");
    await client.close();
    await world.settle(Promise.all(waiting));
  });

  it("the RPC server rate-limits a connection that holds too many request bytes, and still serves others", async () => {
    const limits = { connectionsPerClientMax: () => 4, handshakeTimeout: 5000 };
    const hold: RpcHandler = (_args, { cancel }) =>
      new Promise((_resolve, reject) => cancel.addEventListener("abort", () => reject(new Error("nobody waits"))));
    const size: RpcHandler = async (args) => args.bytes("Value")?.length ?? 0;
    const {
      world,
      client: greedy,
      lines,
    } = await serving({ "Test.Hold": hold, "Test.Size": size }, { limits }, new ConnectionBudget(1_400_000));
    const other = new RpcClient({ streams: world.streams("127.0.0.8"), clock: world.clock });
    const args = { Value: new Uint8Array(150_000) };
    const calls = Array.from({ length: 8 }, () => {
      const call = { error: undefined as AgentError | undefined };
      greedy.call(at, "Test.Hold", args).catch((error: AgentError) => Object.assign(call, { error }));
      return call;
    });
    await world.pass(1000);
    const refused = calls.flatMap(({ error }) => error ?? []);
    assert.equal(refused.length, 5);
    for (const { code, message } of refused)
      assert.deepEqual([code, message], ["rate-limited", "rpc: too many unfinished messages are held at once"]);
    assert.equal(lines.length, 1);
    assert.equal(await world.settle(other.call(at, "Test.Size", args)), 150_000);
    // Refused requests hold no memory, so a small request on the same connection succeeds.
    assert.equal(await world.settle(greedy.call(at, "Test.Size", { Value: new Uint8Array(10_000) })), 10_000);
    await greedy.close();
    await world.pass(1000);
    assert.equal(await world.settle(other.call(at, "Test.Size", { Value: new Uint8Array(400_000) })), 400_000);
  });

  it("the RPC server closes and logs a connection with an unsupported first byte", async () => {
    const { world, lines } = await serving({});
    for (const byte of [
      firstByte.raft,
      firstByte.multiplex,
      firstByte.tls,
      firstByte.snapshot,
      firstByte.tlsInsecure,
      firstByte.ownRaft,
      22,
      200,
    ]) {
      const stream = await world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
      stream.write(Uint8Array.of(byte));
      await assert.rejects(world.settle(stream.read()));
    }
    assert.equal(lines.length, 8);
    assert.equal(lines[2], "warn: TLS connection attempted, server not configured for TLS");
    assert.equal(lines[7], "error: unrecognized RPC byte");
  });

  it("the RPC server closes a silent connection at the handshake timeout, and one over the limit at once", async () => {
    const { world, lines } = await serving({});
    const connect = () => world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
    const silent = [await connect(), await connect(), await connect(), await connect()];
    const fifth = await connect();
    await assert.rejects(world.settle(fifth.read(), 1000));
    assert.deepEqual(lines, [tooManyConnections]);
    await assert.rejects(world.settle((silent[0] as typeof fifth).read(), 5001));
    await world.pass(5001);
    await connect();
  });

  it("the RPC server hands a connection to the upgrade handler registered for its first byte", async () => {
    const taken: string[] = [];
    const { world } = await serving(
      {},
      {
        upgrades: new Map([
          [
            firstByte.ownRaft,
            async (stream) => {
              taken.push(text((await stream.read()) as Bytes));
              await stream.closeWrite();
            },
          ],
        ]),
      },
    );
    const stream = await world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
    stream.write(Uint8Array.of(firstByte.ownRaft, 104, 105));
    assert.equal(await world.settle(stream.read()), undefined);
    assert.deepEqual(taken, ["hi"]);
  });

  it("the RPC server closes a connection after its upgrade handler returns, and counts it until then", async () => {
    const { world, lines } = await serving({}, { upgrades: new Map([[firstByte.snapshot, async () => {}]]) });
    const connect = async () => {
      const stream = await world.settle(world.streams("127.0.0.9").connect(at, { timeout: 1000 }));
      stream.write(Uint8Array.of(firstByte.snapshot));
      await world.pass(100);
      return stream;
    };
    for (let held = 0; held < 4; held++) assert.equal(await world.settle((await connect()).read(), 1000), undefined);
    await connect();
    await world.pass(5001);
    await connect();
    assert.deepEqual(lines, [tooManyConnections]);
  });

  it("RpcClient reuses a session until the idle timeout, then dials again", async () => {
    const { world } = await serving({ "Status.Ping": async () => ({}) });
    const streams = world.streams("127.0.0.9");
    let dials = 0;
    const connect: typeof streams.connect = (...given) => {
      dials++;
      return streams.connect(...given);
    };
    const client = new RpcClient({ streams: { ...streams, connect }, clock: world.clock });
    for (const [pause, expected] of [
      [0, 1],
      [100_000, 1],
      [100_000, 1],
      [128_000, 2],
    ] as const) {
      await world.pass(pause);
      await world.settle(client.call(at, "Status.Ping", {}));
      assert.equal(dials, expected);
    }
    await client.close();
  });

  it("RpcClient leaks no timer when the server ends the session", async () => {
    const { world, server } = await serving({ "Status.Ping": async () => ({}) });
    const clock = new VirtualClock();
    const client = new RpcClient({ streams: world.streams("127.0.0.9"), clock });
    await world.settle(client.call(at, "Status.Ping", {}));
    await world.settle(server.stop());
    await world.pass(1000);
    assert.equal(clock.pending, 0);
  });

  it("RpcClient rejects with Consul's connection-refused message for a closed port", async () => {
    const { world, client } = await serving({});
    await assert.rejects(world.settle(client.call({ host: "127.0.0.1", port: 1 }, "Status.Ping", {})), {
      code: "connection-refused",
      message: "rpc error getting client: failed to get conn: dial tcp 127.0.0.1:1: connect: connection refused",
    });
  });
});
