/** The DNS plugin on a network in memory: listening, TCP connections and recursors. */
import dnsPacket from "dns-packet";
import type { Lifecycle, PluginContext } from "../../../core/plugin/plugin.ts";
import type { Crypto } from "../../../core/ports/mod.ts";
import type { Bytes } from "../../../core/types/bytes.ts";
import { ConnectionBudget } from "../../../core/types/connection-budget.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { dnsPlugin } from "../../../plugins/dns/plugin.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { constantRandom, settle, VirtualClock } from "../../support/virtual-clock.ts";
import { fakeAgent, nodeRecord, serviceRecord } from "./fake-agent.ts";
import { FakeDatagrams, FakeStream, FakeStreams } from "./fake-network.ts";
import { encodeQuery, noMetrics, printReply, silentLogger } from "./script.ts";

const client = { host: "127.0.0.1", port: 5000 };
const recursor = { host: "9.9.9.9", port: 53 };

class Bench {
  readonly clock = new VirtualClock();
  readonly datagrams = new FakeDatagrams();
  readonly streams = new FakeStreams();
  readonly fake = fakeAgent();
  readonly announced: unknown[] = [];
  #lastId = 0;
  readonly lifecycle: Lifecycle;

  constructor() {
    this.fake.store.nodes.push(nodeRecord({ node: "node-a", address: "127.0.0.1" }));
    this.fake.store.services.push(serviceRecord({ node: "node-a", service: "web", address: "10.0.0.1", port: 80 }));
    const crypto = { randomBytes: () => Uint8Array.of(0xab, ++this.#lastId) } as unknown as Crypto;
    const runtime = {
      name: "fake",
      clock: this.clock,
      random: constantRandom(),
      crypto,
      logger: silentLogger,
      extensions: () => [],
      metrics: noMetrics,
      datagrams: this.datagrams,
      streams: this.streams,
    };
    const context = {
      runtime,
      agent: this.fake.agent,
      logger: silentLogger,
      extensions: () => [],
      announce: (_surface: string, address: unknown) => this.announced.push(address),
    };
    this.lifecycle = dnsPlugin.setup(context as unknown as PluginContext<undefined>) as Lifecycle;
  }

  async start(port = 0): Promise<number> {
    this.fake.configure({ dnsAddrs: [{ host: "127.0.0.1", port }] });
    await this.lifecycle.start?.();
    return (this.announced[0] as { port: number }).port;
  }

  connection(port: number, client = "127.0.0.1"): FakeStream {
    const stream = new FakeStream();
    stream.remote = { host: client, port: 5000 };
    this.streams.listening.get(port)?.(stream);
    return stream;
  }
}

function framed(message: Bytes): Bytes {
  return Uint8Array.of(message.length >> 8, message.length & 255, ...message);
}

function unframed(frame: Bytes | undefined): string[] {
  assert.ok(frame !== undefined);
  assert.equal(frame.length - 2, ((frame[0] as number) << 8) | (frame[1] as number));
  return printReply(frame.subarray(2));
}

/** The reply of a recursor to a question. */
function recursorReply(question: Bytes, rcode = 0): Bytes {
  const { id, questions } = dnsPacket.decode(Buffer.from(question));
  const name = questions?.[0]?.name ?? "";
  const answers = rcode === 0 ? [{ type: "A" as const, name, ttl: 60, data: "8.8.8.8" }] : [];
  return dnsPacket.encode({
    ...(id === undefined ? {} : { id }),
    type: "response",
    flags: 0x180 | rcode,
    ...(questions === undefined ? {} : { questions }),
    answers,
  });
}

const webResponse = ["NOERROR aa rd 52 bytes", "answer: web.service.consul 0 A 10.0.0.1"];

describe("the DNS plugin", () => {
  it("the DNS plugin listens on the same UDP and TCP port and announces it", async () => {
    const bench = new Bench();
    const port = await bench.start(8600);
    assert.equal(port, 8600);
    assert.ok(bench.datagrams.sockets.has(8600) && bench.streams.listening.has(8600));
    bench.datagrams.deliver(port, client, encodeQuery("web.service.consul", "A"));
    await settle();
    const [sent] = bench.datagrams.sent;
    assert.deepEqual(sent?.to, client);
    assert.deepEqual(printReply(sent?.payload as Bytes), webResponse);
    await bench.lifecycle.stop?.(0);
    assert.equal(bench.datagrams.sockets.size + bench.streams.listening.size, 0);
  });

  it("the DNS plugin shortens a UDP answer to the size that the system can send", async () => {
    const bench = new Bench();
    Object.assign(bench.datagrams, { payloadBytesMax: 9216 });
    for (let port = 1; port <= 500; port++)
      bench.fake.store.services.push(serviceRecord({ node: "node-a", service: "many", id: `many-${port}`, port }));
    bench.datagrams.deliver(await bench.start(), client, encodeQuery("many.service.consul", "SRV", { edns: 65_000 }));
    await settle();
    const length = bench.datagrams.sent[0]?.payload.length ?? 0;
    assert.ok(length > 9000 && length <= 9216, `${length} bytes`);
  });

  it("the DNS plugin with port 0 picks a port that is free for both UDP and TCP", async () => {
    const bench = new Bench();
    bench.streams.taken.add(40_001).add(40_002);
    assert.equal(await bench.start(0), 40_003);
    assert.deepEqual([...bench.datagrams.sockets.keys()], [40_003]);
  });

  it("the DNS plugin fails with address-in-use and closes its UDP socket if it cannot bind TCP", async () => {
    for (const port of [0, 8600]) {
      const bench = new Bench();
      for (let taken = 40_001; taken < 40_100; taken++) bench.streams.taken.add(taken);
      bench.streams.taken.add(8600);
      await assert.rejects(bench.start(port), (error) => error instanceof AgentError && error.code === "address-in-use");
      assert.equal(bench.datagrams.sockets.size, 0);
    }
  });

  it("the DNS plugin rejects a Unix socket address", async () => {
    const bench = new Bench();
    bench.fake.configure({ dnsAddrs: [{ path: "/tmp/dns" }] });
    await assert.rejects(bench.lifecycle.start?.() ?? Promise.resolve(), /DNS address cannot be a unix socket/);
  });
});

describe("DNS over TCP", () => {
  it("DNS over TCP answers queries that arrive one byte at a time", async () => {
    const bench = new Bench();
    const stream = bench.connection(await bench.start());
    const bytes = framed(encodeQuery("web.service.consul", "A"));
    for (const byte of [...bytes, ...bytes]) stream.feed(Uint8Array.of(byte));
    await settle();
    assert.deepEqual(stream.written.map(unframed), [webResponse, webResponse]);
  });

  it("DNS over TCP batches pipelined answers into one write before closing on an invalid frame", async () => {
    const bench = new Bench();
    const stream = bench.connection(await bench.start());
    const question = framed(encodeQuery("web.service.consul", "A"));
    stream.feed(Uint8Array.of(...question, ...question, ...question, 0, 0));
    // The first question does not wait for a turn.
    await settle();
    await bench.clock.advance(1);
    await settle();
    const halves = stream.written.slice(1).flatMap((both) => [both.slice(0, both.length / 2), both.slice(both.length / 2)]);
    assert.deepEqual(halves.map(unframed), [webResponse, webResponse]);
    assert.ok(stream.aborted);
  });

  it("DNS over TCP processes one query at a time per connection", async () => {
    const bench = new Bench();
    const stream = bench.connection(await bench.start());
    bench.fake.store.local = false;
    let release: () => void = () => {};
    const { store } = bench.fake;
    const read = store.read.bind(store);
    let reads = 0;
    store.read = async (query, options) => {
      reads++;
      await new Promise<void>((resolve) => {
        release = resolve;
      });
      return read(query, options);
    };
    const question = framed(encodeQuery("web.service.consul", "A"));
    stream.feed(Uint8Array.of(...question, ...question, ...question));
    await settle();
    assert.equal(reads, 1);
    release();
    await settle();
    assert.equal(reads, 2);
    assert.equal(stream.written.length, 1);
  });

  it("DNS over TCP closes a connection after 8s idle, at EOF and on an invalid frame", async () => {
    const bench = new Bench();
    const port = await bench.start();
    const idle = bench.connection(port);
    idle.feed(Uint8Array.of(0));
    await bench.clock.advance(7999);
    assert.equal(idle.aborted, undefined);
    await bench.clock.advance(1);
    assert.ok(idle.aborted !== undefined);

    const ended = bench.connection(port);
    ended.feed(undefined);
    const short = bench.connection(port);
    short.feed(Uint8Array.of(0, 3, 1, 2, 3));
    await settle();
    assert.ok(ended.aborted !== undefined && short.aborted !== undefined);
    assert.equal(bench.clock.pending, 0);
  });

  it("DNS over TCP closes the oldest connection when more than 1,024 are open", async () => {
    const bench = new Bench();
    const port = await bench.start();
    const streams = Array.from({ length: 1025 }, (_, at) => bench.connection(port, `127.1.${at >> 8}.${at & 255}`));
    assert.deepEqual(
      streams.flatMap((stream, at) => (stream.aborted === undefined ? [] : [at])),
      [0],
    );
    for (const stream of streams) stream.abort(new Error("over"));
    await settle();
  });

  it("DNS over TCP limits each client to 128 connections and still accepts other clients", async () => {
    const bench = new Bench();
    const port = await bench.start();
    const streams = Array.from({ length: 130 }, () => bench.connection(port));
    assert.equal(streams.filter((stream) => stream.aborted !== undefined).length, 2);
    const other = bench.connection(port, "127.0.0.2");
    assert.equal(other.aborted, undefined);
    streams[0]?.abort(new Error("gone"));
    await settle();
    const next = bench.connection(port);
    assert.equal(next.aborted, undefined);
    for (const stream of [...streams, other, next]) stream.abort(new Error("over"));
    await settle();
  });
});

describe("DNS recursion", () => {
  async function queryRecursors(recursors: readonly string[]): Promise<{ bench: Bench; port: number }> {
    const bench = new Bench();
    bench.fake.configure({ recursors });
    return { bench, port: await bench.start() };
  }

  it("DNS recursion uses a new message ID and source port, and replies with the client's ID", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    const question = encodeQuery("Example.com", "A");
    bench.datagrams.deliver(port, client, question);
    question.fill(0);
    await settle();
    const forwarded = bench.datagrams.sent[0];
    assert.deepEqual(forwarded?.to, recursor);
    assert.notEqual(forwarded?.from, port);
    assert.deepEqual(forwarded?.payload.subarray(0, 2), Uint8Array.of(0xab, 1));

    bench.datagrams.deliver(forwarded?.from as number, recursor, recursorReply(forwarded?.payload as Bytes));
    await settle();
    const response = bench.datagrams.sent[1];
    assert.deepEqual([response?.from, response?.to], [port, client]);
    assert.deepEqual([...(response?.payload.subarray(0, 2) ?? [])], [0x12, 0x34]);
    assert.deepEqual(printReply(response?.payload as Bytes).slice(1), ["answer: Example.com 60 A 8.8.8.8"]);
    assert.deepEqual([...bench.datagrams.sockets.keys()], [port]);
    assert.equal(bench.clock.pending, 0);
  });

  it("DNS recursion turns NXDOMAIN into NOERROR for the reverse name of an address prefix", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    for (const [name, status] of [
      ["0.10.in-addr.arpa", "NOERROR"],
      ["d.f.ip6.arpa", "NOERROR"],
      ["256.10.in-addr.arpa", "NXDOMAIN"],
      ["9.0.0.10.in-addr.arpa", "NXDOMAIN"],
    ] as const) {
      bench.datagrams.deliver(port, client, encodeQuery(name, "A"));
      await settle();
      const forwarded = bench.datagrams.sent.at(-1);
      bench.datagrams.deliver(forwarded?.from as number, recursor, recursorReply(forwarded?.payload as Bytes, 3));
      await settle();
      assert.equal(printReply(bench.datagrams.sent.at(-1)?.payload as Bytes)[0]?.split(" ")[0], status, name);
    }
  });

  it("DNS recursion accepts only a reply from the recursor with the matching ID and question", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    bench.datagrams.deliver(port, client, encodeQuery("example.com", "A"));
    await settle();
    const forwarded = bench.datagrams.sent[0];
    const good = recursorReply(forwarded?.payload as Bytes);
    const forged = Uint8Array.from(good);
    forged[1] = 99;
    const other = recursorReply(Uint8Array.from([0xab, 1, ...encodeQuery("example.org", "A").subarray(2)]));
    for (const reply of [forged, other, new Uint8Array(3), forwarded?.payload as Bytes])
      bench.datagrams.deliver(forwarded?.from as number, recursor, reply);
    bench.datagrams.deliver(forwarded?.from as number, { ...recursor, host: "6.6.6.6" }, good);
    await settle();
    assert.equal(bench.datagrams.sent.length, 1);
    bench.datagrams.deliver(forwarded?.from as number, { ...recursor, host: `::ffff:${recursor.host}` }, good);
    await settle();
    assert.equal(bench.datagrams.sent.length, 2);
  });

  it("DNS recursion tries the next recursor after SERVFAIL or a timeout, and passes NXDOMAIN on", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9", "[2001:db8::1]:5353", "9.9.9.8:54"]);
    bench.datagrams.deliver(port, client, encodeQuery("example.com", "A"));
    await settle();
    const first = bench.datagrams.sent[0];
    bench.datagrams.deliver(first?.from as number, recursor, recursorReply(first?.payload as Bytes, 2));
    await settle();
    assert.deepEqual(bench.datagrams.sent[1]?.to, { host: "2001:db8::1", port: 5353 });
    await bench.clock.advance(2000);
    const third = bench.datagrams.sent[2];
    assert.deepEqual(third?.to, { host: "9.9.9.8", port: 54 });
    bench.datagrams.deliver(third?.from as number, third?.to ?? recursor, recursorReply(third?.payload as Bytes, 3));
    await settle();
    assert.match(printReply(bench.datagrams.sent[3]?.payload as Bytes)[0] as string, /^NXDOMAIN rd ra/);
  });

  it("DNS recursion re-resolves a recursor's host name and skips the recursor while that fails", async () => {
    const { bench, port } = await queryRecursors(["dns.example:54", "9.9.9.9"]);
    const query = async (): Promise<string> => {
      bench.datagrams.deliver(port, client, encodeQuery("example.com", "A"));
      await settle();
      const { host, port: at } = bench.datagrams.sent.at(-1)?.to ?? client;
      return `${host} ${at}`;
    };
    assert.equal(await query(), "9.9.9.9 53");
    bench.streams.names.set("dns.example", "10.0.0.5");
    assert.equal(await query(), "10.0.0.5 54");
    bench.streams.names.set("dns.example", "10.0.0.6");
    await bench.clock.advance(60_000);
    await query();
    assert.equal(await query(), "10.0.0.6 54");
  });

  it("DNS recursion shuffles the recursors with recursor_strategy = random", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.8", "9.9.9.9"]);
    bench.fake.configure({ dns: { ...bench.fake.agent.config.dns, recursorStrategy: "random" } });
    bench.datagrams.deliver(port, client, encodeQuery("example.com", "A"));
    await settle();
    assert.equal(bench.datagrams.sent[0]?.to.host, "9.9.9.9");
  });

  it("DNS recursion returns SERVFAIL when every recursor fails", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    bench.datagrams.deliver(port, client, encodeQuery("example.com", "A", { edns: 1232 }));
    await settle();
    await bench.clock.advance(2000);
    assert.deepEqual(printReply(bench.datagrams.sent[1]?.payload as Bytes), ["SERVFAIL rd ra 40 bytes", "additional: OPT 1232"]);
  });

  it("DNS recursion forwards a TCP query over TCP", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    const stream = bench.connection(port);
    stream.feed(framed(encodeQuery("example.com", "A")));
    await settle();
    const upstream = bench.streams.connected[0];
    upstream?.feed(framed(recursorReply((upstream.written[0] as Bytes).subarray(2))));
    await settle();
    assert.deepEqual(unframed(stream.written[0]).slice(1), ["answer: example.com 60 A 8.8.8.8"]);
    assert.ok(upstream?.aborted !== undefined);
  });

  it("DNS recursion truncates a reply that exceeds the client's UDP size", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    bench.datagrams.deliver(port, client, encodeQuery("example.com", "A"));
    await settle();
    const forwarded = bench.datagrams.sent[0];
    const reply = recursorReply(forwarded?.payload as Bytes);
    bench.datagrams.deliver(forwarded?.from as number, recursor, Uint8Array.from([...reply, ...new Uint8Array(600)]));
    await settle();
    assert.deepEqual(printReply(bench.datagrams.sent[1]?.payload as Bytes), ["NOERROR tc rd ra 29 bytes"]);
  });

  it("DNS recursion returns SERVFAIL beyond 256 pending queries of one client, but not to other clients", async () => {
    const { bench, port } = await queryRecursors(["9.9.9.9"]);
    for (let at = 0; at < 257; at++) bench.datagrams.deliver(port, client, encodeQuery(`n${at}.example.com`, "A"));
    bench.datagrams.deliver(port, { host: "10.0.0.99", port: 5000 }, encodeQuery("example.com", "A"));
    await settle();
    const answers = bench.datagrams.sent.filter((sent) => sent.from === port);
    assert.deepEqual(
      answers.map((sent) => sent.to.host),
      [client.host],
    );
    assert.match(printReply(answers[0]?.payload as Bytes)[0] as string, /^SERVFAIL/);
    await bench.clock.advance(2000);
    assert.equal(bench.datagrams.sockets.size, 1);
  });
});

describe("DNS questions that wait", () => {
  async function withHangingStore() {
    const bench = new Bench();
    const budget = new ConnectionBudget(Infinity);
    Object.assign(bench.streams, { budget: () => budget });
    const port = await bench.start();
    const failures: (() => void)[] = [];
    bench.fake.store.readShared = () => new Promise((_, reject) => failures.push(() => reject(new Error("no servers"))));
    const send = (host: string, padding = 0): void =>
      bench.datagrams.deliver(
        port,
        { host, port: 5000 },
        Buffer.concat([encodeQuery("web.service.consul", "A"), Buffer.alloc(padding)]),
      );
    return { bench, budget, failures, send };
  }

  it("the DNS server charges a question while it waits, and drops a long one that would wait", async () => {
    const { bench, budget, failures, send } = await withHangingStore();
    send("10.0.0.1");
    send("10.0.0.1", 5000);
    assert.ok(budget.bytes > 0);
    for (const fail of failures) fail();
    await settle();
    assert.deepEqual([budget.bytes, bench.datagrams.sent.length], [0, 1]);
  });

  it("the DNS server begins no further lookups for a client with too many dropped questions, but does for others", async () => {
    const { failures, send } = await withHangingStore();
    for (let count = 0; count < 7000; count++) send("10.0.0.1");
    assert.equal(failures.length, 2048 + 4096);
    send("10.0.0.2");
    assert.equal(failures.length, 2048 + 4096 + 1);
    for (const fail of failures.splice(0)) fail();
    await settle();
    send("10.0.0.1");
    assert.equal(failures.length, 1);
  });
});
