/** The rules that all types of checks share, and the messages of gRPC checks. */
import { serviceQuery } from "../../../../adapters/ports/node-api/processes/service-query.ts";
import { emptyBytes, fromHex, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import { headerValue } from "../../../../core/ports/http2.ts";
import type { ProcessResult } from "../../../../core/ports/mod.ts";
import { FakeStream } from "../../../plugins/dns/fake-network.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { Bench, exited, response } from "./bench.ts";

const message = (hex: string): string => (hex.length / 2).toString(16).padStart(10, "0") + hex;
const host = { env: {}, serviceQuery: async (name: string) => serviceQuery(name, "linux") };

const types = {
  HTTP: { http: "http://web/" },
  TCP: { tcp: "web:80" },
  TLS: { tcp: "web:80", tcpUseTls: true },
  gRPC: { grpc: "web:80" },
  H2PING: { h2ping: "web:80", h2pingUseTls: false },
  UDP: { udp: "web:domain" },
  Docker: { dockerContainerId: "web", args: ["x"] },
  Script: { args: ["x"] },
  "OS service": { osService: "cron" },
} satisfies Record<string, Partial<CheckDefinition>>;

/** Checks of every type pass, until the test changes `target`. */
function benchWithTarget() {
  const target = {
    error: undefined as Error | undefined,
    hangs: false,
    process: exited(0, "LoadState=loaded\nActiveState=active\n"),
    body: message("0801"),
  };
  const calls: { readonly timeout?: number; readonly cancel?: Cancel | undefined }[] = [];
  const reach = async <Value>(limits: (typeof calls)[number], value: Value): Promise<Value> => {
    calls.push(limits);
    if (target.error !== undefined) throw target.error;
    return target.hangs ? new Promise(() => {}) : value;
  };
  const datagrams = { exchange: (_to: unknown, _payload: unknown, limits: object) => reach(limits, undefined) };
  const bench = new Bench({ host, datagrams, tls: { wrap: async (plain: unknown) => plain } });
  bench.http = (request) => reach(request, response(request.url.endsWith("/exec") ? 201 : 200, "", '{"ExitCode":0}'));
  bench.script = (command, cancel) => reach({ ...command, cancel }, target.process).catch((error) => ({ kind: "failed", error }));
  bench.dial = (limits) => {
    const stream = new FakeStream();
    stream.feed(fromHex(target.body));
    stream.feed(undefined);
    return reach(limits, stream);
  };
  /** The status after each of the next runs. */
  const statuses = async (runs: number): Promise<string> => {
    const seen: unknown[] = [];
    while (seen.length < runs) {
      await bench.clock.advance(1000);
      seen.push(bench.local.checks.get("c")?.check.status);
    }
    return seen.join(" ");
  };
  return { bench, target, calls, statuses };
}

describe("checks of every type", () => {
  const thresholds = { successBeforePassing: 2, failuresBeforeCritical: 2 };
  for (const [type, fields] of Object.entries(types)) {
    const isProcess = type === "Script" || type === "OS service";
    it(`${type} checks obey their thresholds${isProcess ? ", unless their program cannot start" : ""}`, async () => {
      const { bench, target, statuses } = benchWithTarget();
      await bench.once({ ...fields, ...thresholds });
      target.error = new AgentError("connection-refused", { message: "no way" });
      assert.equal(await statuses(2), isProcess ? "critical critical" : "passing critical");
      assert.match(bench.results.at(-1) ?? "", /no way$/);
      target.error = undefined;
      assert.equal(await statuses(2), isProcess ? "passing passing" : "critical passing");
    });

    it(`${type} checks keep their status for nine runs without file descriptors`, async () => {
      const { bench, target, statuses } = benchWithTarget();
      await bench.once({ ...fields, ...thresholds });
      target.error = new AgentError("exhausted", { message: "too many open files" });
      assert.equal(await statuses(10), `${"passing ".repeat(9)}critical`);
    });

    it(`${type} checks have a default timeout, and are cancelled when they are removed`, async () => {
      const { bench, target, calls } = benchWithTarget();
      target.hangs = true;
      await bench.once(fields);
      bench.runner.remove("c");
      const expected = { UDP: 1000, Script: 30_000, Docker: 30_000 }[type] ?? 10_000;
      assert.deepEqual(
        calls.map(({ timeout, cancel }) => [timeout, cancel?.aborted]),
        [[expected, true]],
      );
    });

    it(`${type} checks are critical on a runtime that cannot run them`, async () => {
      const bench = new Bench({ httpClient: undefined, streams: undefined, processes: undefined, host });
      const reason = /TLS|gRPC|H2PING/.test(type) ? ".*lacks the TCP or TLS support" : `${type} checks are not possible`;
      assert.match((await bench.once(fields)) ?? "", new RegExp(`^c critical ${reason}`));
    });
  }

  it("checks that need TLS, UDP exchanges or a service manager are critical without them", async () => {
    for (const ports of [{}, { host: {}, datagrams: {} }])
      for (const fields of [types.TLS, types.UDP, types["OS service"]])
        assert.match((await new Bench(ports).once(fields)) ?? "", /^c critical .*this runtime/);
  });

  it("a Docker check uses the usual socket on a runtime without environment variables", async () => {
    const bench = new Bench();
    await bench.once(types.Docker);
    assert.equal(bench.requests[0]?.socketPath, "/var/run/docker.sock");
  });

  const silent = { output: utf8(""), outputBytesTotal: 0 };
  const killed: ProcessResult = { kind: "signalled", signal: "SIGKILL", ...silent };
  for (const [type, event, change, expected] of [
    ["Script", "exit code 2", { process: exited(2, "") }, "passing critical"],
    ["Script", "a signal", { process: killed }, "passing critical"],
    ["Script", "a timeout", { process: { kind: "timeout", ...silent } }, "critical critical"],
    ["gRPC", "NOT_SERVING", { body: message("0802") }, "passing critical"],
    ["OS service", "a failed unit", { process: exited(0, "ActiveState=failed") }, "passing critical"],
  ] as const)
    it(`${type} checks with failures_before_critical = 2 report ${event} as ${expected}`, async () => {
      const { bench, target, statuses } = benchWithTarget();
      await bench.once({ ...types[type], ...thresholds });
      Object.assign(target, change);
      assert.equal(await statuses(2), expected);
    });

  for (const [state, status] of [
    ["active", "passing"],
    ["activating", "warning"],
  ])
    it(`an OS service check waits for success_before_passing when its unit is ${state} again`, async () => {
      const { bench, target, statuses } = benchWithTarget();
      target.process = killed;
      await bench.once({ osService: "cron", ...thresholds });
      target.process = exited(0, `ActiveState=${state}\n`);
      assert.equal(await statuses(2), `critical ${status}`);
    });

  it("an OS service check asks in the C locale, and reports a failed query within its output limit", async () => {
    const { bench, target } = benchWithTarget();
    for (const [process, output] of [
      [killed, "signalled"],
      [{ ...killed, output: utf8("LoadState=not-found\n") }, "Load"],
    ] as const) {
      target.process = process;
      assert.equal(
        await bench.once({ osService: "cron", outputMaxSize: 4 }),
        `c critical Failed to query systemd for the service: ${output}`,
      );
    }
    assert.deepEqual([bench.commands[0]?.env, bench.commands[0]?.outputBytesMax], [{ LC_ALL: "C" }, 256 * 1024]);
  });
});

describe("checks with a connection of their own", () => {
  it("a TLS check is a client with the agent's certificate, and leaves no connection or timeout behind", async () => {
    const secured = new FakeStream();
    const handshakes: unknown[] = [];
    const wrap = async (_plain: unknown, ...options: unknown[]) => {
      handshakes.push(...options);
      return secured;
    };
    const bench = new Bench({ tls: { wrap }, agentTls: () => ({ cert: "own" }) });
    await bench.once({ tcp: "web:pop3", tcpUseTls: true });
    assert.deepEqual(handshakes, ["client", { cert: "own", serverName: "web", verifyPeer: true }]);
    assert.deepEqual([secured.aborted !== undefined, bench.clock.pending], [true, 1]);
  });

  for (const outcome of ["succeeds", "fails"])
    it(`a gRPC check reports its timeout if connecting ${outcome} only afterwards`, async () => {
      const bench = new Bench();
      bench.dial = async () => {
        await new Promise<void>((resolve) => bench.clock.after(200, resolve));
        return outcome === "fails" ? assert.fail("cancelled") : bench.stream;
      };
      await bench.once({ grpc: "web:80", timeout: 100 });
      await bench.clock.advance(200);
      assert.deepEqual(bench.results, ["c critical rpc error: code = DeadlineExceeded desc = context deadline exceeded"]);
      assert.equal(bench.stream.aborted === undefined, outcome === "fails");
    });

  it("a gRPC check that is removed while it looks up its port sends nothing", async () => {
    const portOf = async (): Promise<number> => {
      bench.runner.remove("c");
      return 80;
    };
    const bench: Bench = new Bench({ streams: { portOf, connect: async () => bench.stream } });
    await bench.once({ grpc: "web:http" });
    assert.deepEqual([bench.http2Requests, bench.clock.pending], [[], 0]);
  });

  it("gRPC and H2PING checks are critical on a runtime without HTTP/2", async () => {
    for (const fields of [types.gRPC, types.H2PING])
      assert.match((await new Bench({ http2: undefined }).once(fields)) ?? "", /^c critical .*this runtime has no HTTP\/2$/);
  });

  for (const [length, prefix, grpcUseTls] of [
    [0, "", false],
    [128, "0a8001", true],
    [300, "0aac02", false],
  ] as const)
    it(`a gRPC check sends the health protocol's request for a service name of ${length} bytes`, async () => {
      const bench = new Bench({ tls: { wrap: async (plain: unknown) => plain } });
      await bench.once({ grpc: length === 0 ? "web:80" : `web:80/${"a".repeat(length)}`, grpcUseTls });
      const expectedHeaders = {
        ":method": "POST",
        ":scheme": grpcUseTls ? "https" : "http",
        ":path": "/grpc.health.v1.Health/Check",
        ":authority": "web:80",
        "content-type": "application/grpc",
        te: "trailers",
        "user-agent": "Consul Health Check",
      };
      const [request] = bench.http2Requests;
      assert.deepEqual(request?.headers, Object.entries(expectedHeaders).flat());
      assert.equal((request?.body ?? emptyBytes).toHex(), message(prefix + "61".repeat(length)));
    });

  for (const [grpcUseTls, authority] of [
    [true, "api.example"],
    [false, "web:80"],
  ] as const)
    it(`a gRPC check with tls_server_name and grpc_use_tls = ${grpcUseTls} sends the authority ${authority}`, async () => {
      const bench = new Bench({ tls: { wrap: async (plain: unknown) => plain } });
      await bench.once({ grpc: "web:80", grpcUseTls, tlsServerName: "api.example" });
      assert.equal(headerValue(bench.http2Requests[0]?.headers ?? [], ":authority"), authority);
    });

  const passing = "passing gRPC check web:80: success";
  const notServing = (status: string): string => `critical gRPC web:80 serving status: ${status}`;
  const failed = (code: string, description: string): string => `critical rpc error: code = ${code} desc = ${description}`;
  const ok = ["grpc-status", "0"];
  /** Unknown fields of two bytes fill the response. */
  const longest = message(`${"1000".repeat(32_764)}0801`);
  for (const [what, headers, pieces, expected] of [
    ["a message in two pieces", ok, ["000000000208", "01"], passing],
    ["65,535 bytes", ok, [longest], passing],
    ["65,536 bytes", ok, [longest, "00"], failed("Unavailable", "http2: the response is too long")],
    ["long unknown fields", ok, [message(`128001${"ff".repeat(128)}19${"ff".repeat(8)}0801`)], passing],
    ["a truncated number", ok, [message("0881")], notServing("UNKNOWN")],
    ["an invalid wire type", ok, [message("08010f")], notServing("UNKNOWN")],
    ["an empty message", ok, [message("")], notServing("UNKNOWN")],
    ["the serving status 3", ok, [message("0803")], notServing("SERVICE_UNKNOWN")],
    ["only an HTTP status", [":status", "404"], [], failed("Unknown", "the server answered 404 without a gRPC status")],
    ["the code 16", ["grpc-status", "16"], [], failed("Unauthenticated", "")],
    ["the code 17", ["grpc-status", "17", "grpc-message", "100%"], [], failed("Code(17)", "100%")],
  ] as const)
    it(`a gRPC check is ${expected.split(" ")[0]} after a response with ${what}`, async () => {
      const bench = new Bench();
      bench.http2Headers = headers;
      for (const piece of pieces) bench.stream.feed(fromHex(piece));
      bench.stream.feed(undefined);
      assert.equal(await bench.once(types.gRPC), `c ${expected}`);
    });
});
