/**
 * Checks that speak over connections of their own. The peers play back what an HTTP/2 server of
 * Node.js sent.
 */
import type { CheckOutcome } from "../../../../core/agent/checks/checks.ts";
import { runGrpc, runHttp2Ping, runSecureTcp, runUdp } from "../../../../core/agent/checks/connections.ts";
import { runOsService } from "../../../../core/agent/checks/os-service.ts";
import type { RunPorts } from "../../../../core/agent/checks/runs.ts";
import type { CheckDefinition } from "../../../../core/definitions/definitions.ts";
import type { Command, CommandResult } from "../../../../core/ports/mod.ts";
import type { ByteStream, TlsOptions } from "../../../../core/ports/streams.ts";
import { CancelSource } from "../../../../core/time/cancel-source.ts";
import { type Bytes, fromHex, toHex, utf8 } from "../../../../core/types/bytes.ts";
import { AgentError } from "../../../../core/types/errors.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { noCheck } from "./script.ts";

const settings = "000000040000000000" + "000000040100000000";
const accepted = "0000290104000000" + "0120880f108b1d75d0620d263d4c4d65640f1296d07abe941054be52282009c500d5c65bb8d3aa62d1bf";
const lengthOf = (hex: string, digits: number): string => (hex.length / 2).toString(16).padStart(digits, "0");
const dataFrame = (payload: string): string => `${lengthOf(payload, 6)}000000000001${payload}`;
const answer = (message: string): string => settings + accepted + dataFrame(`00${lengthOf(message, 8)}${message}`);
const trailers = "00000c01050000000100889acac8b21234da8f0130";
const notFound =
  "00005101050000000120880f108b1d75d0620d263d4c4d656400889acac8b21234da8f013500899acac8b5254207317f90b6aeb51fc54a20b677310aa88151eb2f0f1296d07abe941054be52282009c500d5c65bb8d3aa62d1bf";

/** One run of a check: the bytes it sent, the address it dialed, and its TLS options. */
interface Trial {
  readonly outcome: CheckOutcome;
  readonly dialled: string;
  readonly sent: string;
  readonly secured: TlsOptions | undefined;
}

type Run = typeof runGrpc;

/** Runs a check against a peer that sends these bytes in pieces, then stays silent or closes. */
async function against(run: Run, fields: Partial<CheckDefinition>, received: string, then: "silence" | "end"): Promise<Trial> {
  const clock = new VirtualClock();
  const unread = fromHex(received) as Bytes;
  let [at, dialled, sent] = [0, "", ""];
  let secured: TlsOptions | undefined;
  let fail: (reason: Error) => void = () => {};
  const aborted = new Promise<never>((_, reject) => {
    fail = reject;
  });
  aborted.catch(() => {});
  const stream = {
    read: async () => {
      const chunk = unread.subarray(at, at + 5);
      at += 5;
      return chunk.length > 0 ? chunk : then === "end" ? undefined : aborted;
    },
    write: (chunk: Uint8Array) => {
      sent += toHex(chunk);
    },
    abort: (reason: Error) => fail(reason),
  } as unknown as ByteStream;
  const ports: RunPorts = {
    clock,
    streams: {
      connect: async ({ host, port }) => {
        dialled = `${host} ${port}`;
        return stream;
      },
      listen: () => Promise.reject(new Error("a check does not listen")),
    },
    tls: {
      wrap: async (plain, _side, options) => {
        secured = options;
        return plain;
      },
    },
  };
  const running = run(ports, { ...noCheck, ...fields }, { timeout: 10_000, outputBytesMax: 4096, cancel: new CancelSource() });
  // Whatever the peer sends is read before any time goes by.
  await settle();
  await clock.advance(10_000);
  return { outcome: await running, dialled, sent, secured };
}

describe("a gRPC check", () => {
  const grpc = "db:50051/orders";
  const failed = (code: string, description: string): string => `critical rpc error: code = ${code} desc = ${description}`;
  const trials: readonly [title: string, received: string, then: "silence" | "end", said: string][] = [
    ["passes when the service serves", answer("0801") + trailers, "silence", `passing gRPC check ${grpc}: success`],
    [
      "passes with unknown fields",
      answer("1201ff18ac0208012501020304") + trailers,
      "silence",
      `passing gRPC check ${grpc}: success`,
    ],
    [
      "is critical when a field is cut off",
      answer("08011205ff") + trailers,
      "silence",
      `critical gRPC ${grpc} serving status: UNKNOWN`,
    ],
    ["is critical when it does not", answer("0802") + trailers, "silence", `critical gRPC ${grpc} serving status: NOT_SERVING`],
    ["is critical when the server does not know it", settings + notFound, "silence", failed("NotFound", "unknown service nope")],
    ["is critical when the server says nothing", settings, "silence", failed("DeadlineExceeded", "context deadline exceeded")],
    ["is critical when the connection ends", settings, "end", failed("Unavailable", "http2: unexpected EOF")],
    [
      "is critical when the other side speaks HTTP/1",
      toHex(utf8("HTTP/1.1 400 Bad Request\r\n\r\n")),
      "end",
      failed("Unavailable", "http2: the server does not speak HTTP/2"),
    ],
    [
      "is critical when the server goes away",
      `${settings}000008070000000000000000000000000b`,
      "end",
      failed("Unavailable", "http2: the server closed the connection with code 11"),
    ],
  ];
  for (const [title, received, then, said] of trials)
    it(title, async () => {
      const { outcome, dialled, secured } = await against(runGrpc, { grpc }, received, then);
      assert.equal(`${outcome.status} ${outcome.output}`, said);
      assert.equal(dialled, "db 50051");
      assert.equal(secured, undefined);
    });

  it("gives up on a peer that keeps it busy with pings", async () => {
    const pings = `00000806${"00".repeat(13)}`.repeat(10_000);
    const { outcome } = await against(runHttp2Ping, { h2ping: "a:1" }, pings, "silence");
    assert.equal(outcome.output, "HTTP2 ping failed: http2: the server sends too much");
  });

  it("asks for the service by name, over TLS if it is told to", async () => {
    const { sent, secured } = await against(
      runGrpc,
      { grpc, grpcUseTls: true, tlsSkipVerify: true },
      answer("0801") + trailers,
      "end",
    );
    assert.ok(sent.includes(toHex(utf8("/grpc.health.v1.Health/Check"))));
    assert.ok(sent.includes(`00000d000100000001${"0000000008"}0a06${toHex(utf8("orders"))}`));
    assert.deepEqual(secured, { serverName: "db", verifyPeer: false, protocols: ["h2"] });
  });
});

describe("a check over TLS", () => {
  const pong = `${settings}000008060100000000${toHex(utf8("consul??"))}`;

  it("by HTTP/2 ping passes when the answer comes, and not before", async () => {
    const fields = { h2ping: "web:443", h2pingUseTls: true, tlsServerName: "web.example" };
    const { outcome, secured } = await against(runHttp2Ping, fields, pong, "silence");
    assert.deepEqual([outcome.status, outcome.output], ["passing", "HTTP2 ping was successful"]);
    assert.deepEqual(secured, { serverName: "web.example", verifyPeer: true, protocols: ["h2"] });
    const late = await against(runHttp2Ping, fields, settings, "silence");
    assert.deepEqual([late.outcome.status, late.outcome.output], ["critical", "HTTP2 ping failed: context deadline exceeded"]);
  });

  it("by TCP passes after the handshake", async () => {
    const { outcome, secured } = await against(runSecureTcp, { tcp: "web:443", tcpUseTls: true }, "", "silence");
    assert.deepEqual([outcome.status, outcome.output], ["passing", "TCP connect web:443: Success"]);
    assert.deepEqual(secured, { serverName: "web", verifyPeer: true });
  });
});

describe("a UDP check", () => {
  const limits = { timeout: 10_000, outputBytesMax: 4096, cancel: new CancelSource() };

  it("is critical only when the other machine says that nobody listens", async () => {
    const refusal = new AgentError("connection-refused", { message: "dial udp 10.0.0.1:53: connect: connection refused" });
    for (const [answered, said] of [
      [async () => undefined, "passing UDP connect 10.0.0.1:53: Success"],
      [async () => utf8("hello"), "passing UDP connect 10.0.0.1:53: Success"],
      [() => Promise.reject(refusal), `critical ${refusal.message}`],
    ] as const) {
      const datagrams = { bind: () => Promise.reject(new Error("a check does not listen")), ask: answered };
      const { status, output } = await runUdp(
        { clock: new VirtualClock(), datagrams },
        { ...noCheck, udp: "10.0.0.1:53" },
        limits,
      );
      assert.equal(`${status} ${output}`, said);
    }
  });
});

describe("a check of a service of the operating system", () => {
  const limits = { timeout: 10_000, outputBytesMax: 4096, cancel: new CancelSource() };
  const trials: readonly [answer: string, code: number, said: string][] = [
    ["LoadState=loaded\nActiveState=active\n", 0, 'passing Service "cron" is healthy'],
    ["LoadState=loaded\nActiveState=activating\n", 0, "warning service status: activating"],
    ["LoadState=loaded\nActiveState=failed\n", 0, "critical service status: failed - OS Service unhealthy"],
    ["LoadState=not-found\nActiveState=inactive\n", 0, 'critical Service "cron" is not known to systemd'],
    ["Failed to connect to bus\n", 1, "critical Cannot ask systemd about the service: Failed to connect to bus"],
  ];
  for (const [shown, code, said] of trials)
    it(`says "${said}"`, async () => {
      const commands: Command[] = [];
      const processes = {
        run: async (command: Command): Promise<CommandResult> => {
          commands.push(command);
          return { kind: "exited", code, output: utf8(shown), outputBytesTotal: shown.length };
        },
        start: () => assert.fail("a check's program runs with limits"),
      };
      const { status, output } = await runOsService(
        { clock: new VirtualClock(), processes },
        { ...noCheck, osService: "cron" },
        limits,
      );
      assert.equal(`${status} ${output}`, said);
      assert.equal(commands[0]?.argv.at(-1), "cron");
    });
});
