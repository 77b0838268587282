/** Real threads and the ports that they share. An old Node runs this file again in a newer one. */
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { fileURLToPath } from "node:url";
import { lastingListeners } from "../../adapters/deno/lasting-listener.ts";
import { openThreads } from "../../adapters/node-api/threads.ts";
import type { Address, ByteStream } from "../../core/ports/mod.ts";
import type { Threads } from "../../core/ports/threads.ts";
import { emptyBytes, text, utf8 } from "../../core/types/bytes.ts";
import { datagramsContract } from "../contract/datagrams.ts";
import { httpServerContract } from "../contract/http-server.ts";
import { streamsContract } from "../contract/streams.ts";
import { ample, deferred } from "../contract/subject.ts";
import { threadsContract } from "../contract/threads.ts";
import { freePorts } from "../support/free-ports.ts";
import { assert, describe, it } from "../support/harness.ts";
import { temporaryFolder } from "../support/system.ts";
import { createRuntime, name } from "../support/this-runtime.ts";
import { environmentWithThreads, skipWithoutThreads } from "../support/threads.ts";
import type { Order } from "./threads.thread.ts";

const runtime = createRuntime();
const host = "127.0.0.1";
const port = async (): Promise<number> => (await freePorts(1))[0] as number;
const open = (file: string) =>
  openThreads({ ...runtime, host: { ...runtime.host, env: environmentWithThreads() } }, () => new URL(file, import.meta.url));
const threads = await open("./threads.thread.mjs");
const cleanUps: (() => unknown)[] = [];

function test(sentence: string, body: (at: Address) => Promise<void>): void {
  it(sentence, async () =>
    body({ host, port: await port() }).finally(() => Promise.all(cleanUps.splice(0).map((clean) => clean()))),
  );
}

/** Starts a thread that answers clients with its slot. */
async function serving(slot: number, kind: Order["kind"], at: Address, connectionsMax = 1000) {
  const thread = (threads as Threads).start(slot);
  cleanUps.push(() => thread.end());
  let answer = deferred();
  thread.onMessage((message) => answer.resolve(message));
  const order = (message: Order | string) => {
    answer = deferred();
    thread.send(message);
    return Promise.race([answer.promise, thread.ended]);
  };
  assert.equal(await order({ kind, at, word: String(slot), connectionsMax }), "listening");
  return { thread, order };
}

async function connect(at: Address): Promise<ByteStream> {
  const stream = await runtime.streams.connect(at, { timeout: ample });
  cleanUps.push(() => stream.abort(new Error("the test is over")));
  return stream;
}

/** Asks as a new client, whose connection stays open. */
async function ask(kind: Order["kind"], at: Address): Promise<string> {
  if (kind === "udp") return text((await runtime.datagrams.ask?.(at, utf8("?"), { timeout: ample })) ?? emptyBytes);
  const stream = await connect(at);
  if (kind === "http") stream.write(utf8("GET / HTTP/1.1\r\nHost: a\r\n\r\n"));
  return text((await stream.read()) ?? emptyBytes).slice(-1);
}

/** The slots that answer 40 clients. One of two is missed once in 500 billion runs. */
async function answering(kind: Order["kind"], at: Address): Promise<string[]> {
  return [...new Set(await Promise.all(Array.from({ length: 40 }, () => ask(kind, at))))].sort();
}

/** Runs the contracts of the ports that listen, with the shared listeners that replicas have. */
function sharedListenerContracts(): void {
  const { httpServer, streams, datagrams } = runtime;
  const held = new Set<string>();
  /**
   * A contract opens a port a second time to see it refused, as another program would be. Port 0 is
   * replaced, because Linux may then choose one that another shared socket has.
   */
  async function shared<At extends object, Opened extends { close(deadline: number): Promise<void> }>(
    kind: string,
    asked: At,
    open: (at: At, isShared: boolean) => Promise<Opened>,
  ): Promise<Opened> {
    if (!("port" in asked)) return open(asked, false);
    const at = { ...asked, port: asked.port || (await port()) };
    const key = `${kind} ${at.port}`;
    const opened = await open(at, !held.has(key));
    const close = opened.close.bind(opened);
    held.add(key);
    return Object.assign(opened, { close: (deadline: number) => close(deadline).finally(() => held.delete(key)) });
  }
  const sharing: typeof runtime = {
    ...runtime,
    httpServer: {
      serve: (options) => shared("tcp", options.at, (at, isShared) => httpServer.serve({ ...options, at, isShared })),
    },
    streams: {
      ...streams,
      listen: (asked, accept) => shared("tcp", asked, (at, isShared) => streams.listen(at, accept, { isShared })),
    },
    datagrams: {
      ...datagrams,
      bind: (asked, receive, options) =>
        shared("udp", asked, (at, isShared) => datagrams.bind(at, receive, { ...options, isShared })),
    },
  };
  const run = (body: () => Promise<void>) => body();
  const subject = { name: `${name}, shared`, runtime: sharing, address: host, otherAddress: "127.0.0.9", port, run };
  httpServerContract(subject, `${temporaryFolder()}/http.sock`);
  streamsContract(subject);
  if (name !== "deno") datagramsContract(subject);
}

if ("lack" in threads) {
  it("threads work in a Node that can share ports", { skip: skipWithoutThreads(name) }, () => {
    assert.equal(process.env["TEST_IS_REPEATED"], undefined, threads.lack);
    const env = { ...process.env, ...environmentWithThreads(), NODE_TEST_CONTEXT: undefined, TEST_IS_REPEATED: "1" };
    const { status, stdout, stderr } = spawnSync("node", [fileURLToPath(import.meta.url)], { env, encoding: "utf8" });
    assert.equal(status, 0, stdout + stderr);
  });
} else {
  threadsContract({ name, runtime, address: host, port, run: (body) => body() }, threads);
  sharedListenerContracts();

  it(`a view of bytes crosses threads for about the processor time of its buffer: ${name}`, async () => {
    const thread = threads.start(1);
    const bytes = new Uint8Array(4 * 1024 * 1024);
    let echoed = deferred();
    thread.onMessage((message) => echoed.resolve(message));
    const leastCostOf = async (value: object): Promise<number> => {
      let least = Number.POSITIVE_INFINITY;
      for (let round = 0; round < 5; round++) {
        const before = process.cpuUsage();
        echoed = deferred();
        thread.send([{ value }]);
        await echoed.promise;
        const { user, system } = process.cpuUsage(before);
        least = Math.min(least, user + system);
      }
      return least;
    };
    const [ofView, ofBuffer] = [await leastCostOf(bytes), await leastCostOf(bytes.buffer)];
    await thread.end();
    // Some systems count processor time in ticks of 10 ms.
    assert.ok(ofView < 10 * (ofBuffer + 10_000), `${ofView} µs against ${ofBuffer} µs`);
  });

  describe(`threads with sockets: ${name}`, () => {
    const datagrams =
      name === "deno"
        ? []
        : ([
            ["udp", host],
            ["udp", "0.0.0.0"],
          ] as const);
    for (const [kind, bound] of [["http", host], ["tcp", host], ...datagrams] as const) {
      test(`${kind} at ${bound} spreads its clients, and loses none to a thread that has ended`, async (at) => {
        const [first] = await Promise.all([1, 2].map((slot) => serving(slot, kind, { ...at, host: bound })));
        assert.deepEqual(await answering(kind, at), ["1", "2"]);
        await first?.thread.end();
        assert.deepEqual(await answering(kind, at), ["2"]);
      });
    }

    if (name === "deno")
      test("shared datagrams are refused", (at) =>
        assert.rejects(
          runtime.datagrams.bind(at, () => {}, { isShared: true }),
          { code: "not-supported" },
        ));

    for (const [fault, reason] of Object.entries({
      spin: /was ended/,
      throw: /as ordered/,
      reject: /as ordered/,
      exit: /code 3/,
    })) {
      test(`listeners and connections close with a thread that is told to ${fault}`, async (at) => {
        const { thread, order } = await serving(1, "tcp", at);
        const stream = await connect(at);
        await stream.read();
        await order(fault);
        if (fault === "spin") await thread.end();
        assert.match(await thread.ended, reason);
        await (await runtime.streams.listen(at, () => {})).close();
        assert.equal(await stream.read().catch(() => undefined), undefined);
      });
    }

    test("a client's connections count in all threads, until their thread ends", async (at) => {
      const other = { host, port: await port() };
      const [first] = await Promise.all([serving(1, "http", at, 2), serving(2, "http", other, 2)]);
      assert.deepEqual([await ask("http", at), await ask("http", other)], ["1", "2"]);
      assert.match(text((await (await connect(other)).read()) ?? emptyBytes), /^HTTP\/1.1 429/);
      await first.thread.end();
      assert.equal(await ask("http", other), "2");
    });

    if (name === "deno")
      test("a lasting listener at a shared port is replaced only when it has stopped accepting", async (at) => {
        await serving(1, "tcp", at);
        // The test decides when the next look begins. Trials take the shortest time.
        let planned = deferred<() => void>();
        const after = (delay: number, fire: () => void) => {
          if (delay < 10_000) setImmediate(fire);
          else planned.resolve(fire);
          return { cancel() {} };
        };
        const look = async (): Promise<void> => {
          const begin = await planned.promise;
          planned = deferred();
          begin();
          await planned.promise;
        };
        const servers: Server[] = [];
        const listener = await lastingListeners({ ...runtime.clock, after })(
          { ...at, isShared: true },
          (accept) => servers[servers.push(createServer(accept)) - 1] as Server,
          (socket) => socket.on("error", () => {}).end("0"),
        );
        cleanUps.push(() => listener.close());
        for (let looks = 0; looks < 20; looks++) await look();
        assert.equal(servers.length, 1);
        servers[0]?.close();
        for (let looks = 0; looks < 2 && servers.length < 2; looks++) await look();
        assert.deepEqual(await answering("tcp", at), ["0", "1"]);
      });

    test("no thread starts from a program that was replaced meanwhile", async () => {
      const file = new URL(`./upgraded-${name}.mjs`, import.meta.url);
      cleanUps.push(() => rmSync(file));
      writeFileSync(file, "process.exit(1)");
      const opened = (await open(file.href)) as Threads;
      assert.match(await opened.start(1).ended, /code 1/);
      writeFileSync(file, "process.exit(2)");
      assert.match(await opened.start(1).ended, /changed on disk/);
    });

    test("a thread whose program is missing ends with the reason", async () => {
      assert.match(await ((await open("./missing.mjs")) as Threads).start(1).ended, /missing\.mjs/);
    });
  });
}
