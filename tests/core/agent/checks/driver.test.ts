/** Checks through their ports: the calls to each port, and the results in Consul's words. */
import { ChecksDriver } from "../../../../core/agent/checks/driver.ts";
import type { CheckFields } from "../../../../core/catalog/model/records.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import type { LocalCheck, LocalService } from "../../../../core/api/local.ts";
import type {
  Alarms,
  ProcessCommand,
  ProcessResult,
  HttpClientRequest,
  HttpClientResponse,
  Logger,
} from "../../../../core/ports/mod.ts";
import type { ByteStream } from "../../../../core/ports/streams.ts";
import { type Bytes, utf8 } from "../../../../core/types/bytes.ts";
import type { Cancel } from "../../../../core/types/cancel.ts";
import { AgentError } from "../../../../core/types/errors.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { constantRandom, settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { noCheck } from "./script.ts";
import type { WatchNode } from "../../../../core/agent/checks/alias.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";

class Bench {
  readonly clock = new VirtualClock();
  readonly results: string[] = [];
  readonly reaped: string[] = [];
  readonly logged: string[] = [];
  readonly followed = new Set<Parameters<WatchNode>>();
  readonly requests: HttpClientRequest[] = [];
  readonly commands: ProcessCommand[] = [];
  readonly dialled: string[] = [];
  readonly local = { checks: new Map<string, LocalCheck>(), services: new Map<string, LocalService>(), version: 0 };
  http: (request: HttpClientRequest) => Promise<HttpClientResponse> = async () => response(200, "OK", "fine");
  script: (command: ProcessCommand, cancel: Cancel | undefined) => Promise<ProcessResult> = async () => exited(0, "hi\n");
  dial: () => Promise<ByteStream> = async () => ({ abort: () => {} }) as unknown as ByteStream;
  outputMax = 4096;
  readonly runner: ChecksDriver;

  constructor(alarms?: Alarms) {
    const logger: Logger = {
      log: (_level, message, fields) => this.logged.push(`${message} ${JSON.stringify(fields)}`),
      enabled: () => true,
      child: () => logger,
    };
    this.runner = new ChecksDriver({
      ...(alarms && { alarms }),
      metrics: noMetrics,
      clock: this.clock,
      random: constantRandom(0.5),
      logger,
      nodeName: "self",
      followNode: (...given) => {
        this.followed.add(given);
        return () => this.followed.delete(given);
      },
      httpClient: {
        request: (request) => {
          this.requests.push(request);
          return this.http(request);
        },
      },
      processes: {
        run: (command, cancel) => {
          this.commands.push(command);
          return this.script(command, cancel);
        },
        start: () => assert.fail("a check's program runs with limits"),
      },
      streams: {
        connect: (to) => {
          this.dialled.push(`${to.host} ${to.port}`);
          return this.dial();
        },
        listen: () => Promise.reject(new Error("a check does not listen")),
      },
      outputMaxSize: () => this.outputMax,
      localState: this.local,
      onResult: (id, status, output) => {
        this.results.push(`${id} ${status} ${output}`);
        this.setLocal({ checkId: id, status, output });
      },
      onReap: (serviceId, checkId) => this.reaped.push(`${serviceId} ${checkId}`),
    });
  }

  add(fields: Partial<CheckDefinition>): void {
    this.runner.add({ ...noCheck, ...fields });
  }

  /** Runs this check once. Returns the text of the last result. */
  async once(fields: Partial<CheckDefinition>): Promise<string | undefined> {
    this.add({ id: "c", interval: 1000, ...fields });
    await this.clock.advance(500);
    return this.results.at(-1);
  }

  setLocal(fields: Partial<CheckFields> & { readonly checkId: string }): void {
    const before = this.local.checks.get(fields.checkId)?.check;
    const check = {
      name: fields.checkId,
      serviceId: "",
      status: "critical",
      output: "",
      ...before,
      ...fields,
    } as LocalCheck["check"];
    if (before?.status === check.status && before.output === check.output) return;
    this.local.checks.set(fields.checkId, { check, token: "", isFromFile: false, inSync: true });
    this.local.version++;
  }
}

function response(status: number, statusText: string, body: string): HttpClientResponse {
  return { status, statusText, headers: {}, body: utf8(body), truncated: false };
}

function exited(code: number, output: string | Bytes, total?: number): ProcessResult {
  const bytes = typeof output === "string" ? utf8(output) : output;
  return { kind: "exited", code, output: bytes, outputBytesTotal: total ?? bytes.length };
}

describe("an HTTP check", () => {
  const url = "http://127.0.0.1:80/health";

  it("an HTTP check defaults to GET with Consul's headers, no keep-alive and a 10s timeout", async () => {
    const bench = new Bench();
    assert.equal(await bench.once({ http: url }), `c passing HTTP GET ${url}: 200 OK Output: fine`);
    const request = bench.requests[0];
    assert.equal(request?.method, "GET");
    assert.deepEqual(request?.headers, { "User-Agent": ["Consul Health Check"], Accept: ["text/plain, text/*, */*"] });
    assert.equal(request?.timeout, 10_000);
    assert.equal(request?.closeAfter, true);
    assert.equal(request?.redirectsMax, 10);
    assert.equal(request?.body, undefined);
  });

  it("an HTTP check redacts its URL's password and token in the output", async () => {
    const output = await new Bench().once({ http: "http://me:se@cret@127.0.0.1:80/?a=1&token=secret" });
    assert.equal(output, "c passing HTTP GET http://me:***@127.0.0.1:80/?a=1&token=<hidden>: 200 OK Output: fine");
  });

  it("an HTTP check uses the method, body, headers and timeout of its definition", async () => {
    const bench = new Bench();
    const header = { "user-agent": ["mine"], "X-A": ["1", "2"] };
    assert.equal(
      await bench.once({ http: url, method: "PUT", body: "hello", header, timeout: 300 }),
      `c passing HTTP PUT ${url}: 200 OK Output: fine`,
    );
    assert.deepEqual(bench.requests[0]?.headers, { ...header, Accept: ["text/plain, text/*, */*"] });
    assert.deepEqual(bench.requests[0]?.body, utf8("hello"));
    assert.equal(bench.requests[0]?.timeout, 300);
  });

  for (const [code, phrase, status] of [
    [204, "No Content", "passing"],
    [299, "Odd Phrase", "passing"],
    [304, "Not Modified", "critical"],
    [429, "Too Many Requests", "warning"],
    [500, "Internal Server Error", "critical"],
  ] as const) {
    it(`an HTTP check is ${status} for status ${code}`, async () => {
      const bench = new Bench();
      bench.http = async () => response(code, phrase, "bad\n");
      assert.equal(await bench.once({ http: url }), `c ${status} HTTP GET ${url}: ${code} ${phrase} Output: bad\n`);
    });
  }

  it("an HTTP check keeps the end of a body that exceeds the output limit", async () => {
    const bench = new Bench();
    bench.http = async () => response(200, "OK", `start${"z".repeat(9990)}endd`);
    assert.equal(
      await bench.once({ http: url, outputMaxSize: 20 }),
      `c passing HTTP GET ${url}: 200 OK Output: ${"z".repeat(16)}endd`,
    );
  });

  it("an HTTP check is critical with the connection error as its output", async () => {
    const bench = new Bench();
    const message = `Get "${url}": dial tcp 127.0.0.1:80: connect: connection refused`;
    bench.http = () => Promise.reject(new AgentError("connection-refused", { message }));
    assert.equal(await bench.once({ http: url }), `c critical ${message}`);
  });
});

describe("a TCP check", () => {
  it("a TCP check passes when it connects to an IPv4 or IPv6 address", async () => {
    const bench = new Bench();
    assert.equal(await bench.once({ tcp: "127.0.0.1:33700" }), "c passing TCP connect 127.0.0.1:33700: Success");
    assert.equal(await bench.once({ tcp: "[::1]:1" }), "c passing TCP connect [::1]:1: Success");
    assert.deepEqual(bench.dialled, ["127.0.0.1 33700", "::1 1"]);
  });

  it("a TCP check is critical with the connection error as its output", async () => {
    const bench = new Bench();
    bench.dial = () =>
      Promise.reject(new AgentError("connection-refused", { message: "dial tcp 127.0.0.1:1: connect: connection refused" }));
    assert.equal(await bench.once({ tcp: "127.0.0.1:1" }), "c critical dial tcp 127.0.0.1:1: connect: connection refused");
  });

  it("a TCP check is critical without dialing when its address is invalid", async () => {
    const bench = new Bench();
    assert.equal(await bench.once({ tcp: "localhost" }), "c critical dial tcp: address localhost: missing port in address");
    assert.equal(await bench.once({ tcp: "::1:80" }), "c critical dial tcp: address ::1:80: too many colons in address");
    assert.equal(await bench.once({ tcp: "localhost:99999" }), "c critical dial tcp: address 99999: invalid port");
    assert.deepEqual(bench.dialled, []);
  });
});

describe("a script check", () => {
  it("a script check is passing on exit code 0, warning on 1 and critical otherwise", async () => {
    const bench = new Bench();
    const codes: number[] = [0, 1, 2, 255];
    bench.script = async () => exited(codes.shift() ?? 0, "said\n");
    bench.add({ id: "c", args: ["sh", "-c", "x"], interval: 1000 });
    await bench.clock.advance(3500);
    assert.deepEqual(bench.results, ["c passing said\n", "c warning said\n", "c critical said\n", "c critical said\n"]);
    assert.deepEqual(bench.commands[0], { argv: ["sh", "-c", "x"], env: {}, timeout: 30_000, outputBytesMax: 4096 });
  });

  it("a script check reports how many bytes of truncated output it captured", async () => {
    const bench = new Bench();
    bench.script = async () => exited(0, "bcdefghij\n", 21);
    assert.equal(await bench.once({ args: ["x"], outputMaxSize: 10 }), "c passing Captured 10 of 21 bytes\n...\nbcdefghij\n");
    assert.equal(bench.commands[0]?.outputBytesMax, 10);
  });

  it("a script check is critical on a timeout", async () => {
    const bench = new Bench();
    bench.script = async () => ({ kind: "timeout", output: utf8("before\n"), outputBytesTotal: 7 });
    assert.equal(await bench.once({ args: ["x"], timeout: 1500 }), "c critical Timed out (1.5s) running check\n\nbefore\n");
    bench.script = async () => ({ kind: "timeout", output: utf8(""), outputBytesTotal: 0 });
    assert.equal(await bench.once({ args: ["x"] }), "c critical Timed out (30s) running check");
  });

  it("a script check that cannot be killed is critical and does not rerun until its process exits", async () => {
    const bench = new Bench();
    let end = (_result: ProcessResult): void => {};
    bench.script = () =>
      new Promise((resolve) => {
        end = resolve;
      });
    bench.add({ id: "c", args: ["ls", "/mnt/gone"], interval: 1000, timeout: 2000 });
    await bench.clock.advance(7499);
    assert.deepEqual(bench.results, []);
    await bench.clock.advance(3_600_000);
    assert.deepEqual([bench.results, bench.commands.length], [["c critical Timed out (2s) running check"], 1]);
    end({ kind: "timeout", output: utf8(""), outputBytesTotal: 0 });
    bench.script = async () => exited(0, "well\n");
    await settle();
    await bench.clock.advance(1000);
    assert.equal(bench.results.at(-1), "c passing well\n");
    bench.runner.stop();
  });

  it("a script check is critical when its process cannot start or is killed", async () => {
    const bench = new Bench();
    bench.script = async () => ({ kind: "failed", error: new Error('exec: "x": executable file not found in $PATH') });
    assert.equal(await bench.once({ args: ["x"] }), 'c critical exec: "x": executable file not found in $PATH');
    bench.script = async () => ({ kind: "signalled", signal: "SIGKILL", output: utf8("x\n"), outputBytesTotal: 2 });
    assert.equal(await bench.once({ args: ["x"] }), "c critical x\n");
  });

  it("removing a script check cancels its process and reports no result", async () => {
    const bench = new Bench();
    let ended = 0;
    bench.script = (_command, cancel) =>
      new Promise((resolve) => {
        cancel?.addEventListener("abort", () => {
          ended++;
          resolve({ kind: "failed", error: new Error("context canceled") });
        });
      });
    bench.add({ id: "c", args: ["x"], interval: 1000 });
    await bench.clock.advance(600);
    bench.runner.remove("c");
    await settle();
    assert.equal(ended, 1);
    assert.deepEqual(bench.results, []);
    assert.equal(bench.clock.pending, 0);
  });

  it("ChecksDriver runs at most 64 script checks at a time and queues the rest", async () => {
    const bench = new Bench();
    const ends: (() => void)[] = [];
    bench.script = () => new Promise((resolve) => ends.push(() => resolve(exited(0, ""))));
    for (let at = 0; at < 70; at++) bench.add({ id: `c${at}`, args: ["x"], interval: 1000 });
    await bench.clock.advance(500);
    assert.equal(bench.commands.length, 64);
    for (const end of ends.splice(0, 3)) end();
    await settle();
    assert.equal(bench.commands.length, 67);
    bench.runner.stop();
  });
});

describe("a TTL check", () => {
  it("a TTL check truncates an update's output and repeats it when the TTL expires", async () => {
    const bench = new Bench();
    bench.add({ id: "c", ttl: 2000, outputMaxSize: 10 });
    assert.equal(bench.runner.updateTtl("c", "passing", "0123456789abcdef"), true);
    assert.deepEqual(bench.results, ["c passing 0123456789 ... (captured 10 of 16 bytes)"]);
    await bench.clock.advance(2000);
    const said = "TTL expired (last output before timeout follows): 0123456789 ... (captured 10 of 16 bytes)";
    assert.equal(bench.results.at(-1), `c critical ${said}`);
  });

  it("ChecksDriver.updateTtl returns false for a non-TTL or unknown check", () => {
    const bench = new Bench();
    bench.add({ id: "web", http: "http://127.0.0.1/", interval: 1000 });
    assert.equal(bench.runner.updateTtl("web", "passing", ""), false);
    assert.equal(bench.runner.updateTtl("nobody", "passing", ""), false);
    bench.runner.stop();
  });

  it("a critical TTL check deregisters its service after deregister_critical_service_after", async () => {
    const bench = new Bench();
    bench.add({ id: "c", ttl: 10_000, serviceId: "web1", deregisterCriticalServiceAfter: 90_000 });
    await bench.clock.advance(90_000);
    assert.deepEqual(bench.reaped, []);
    await bench.clock.advance(30_000);
    assert.deepEqual(bench.reaped, ["web1 c"]);
    bench.runner.stop();
  });
});

/** Leaves out repeated results. An alias also runs after its own result has changed something. */
function changes(results: readonly string[]): readonly string[] {
  return results.filter((result, at) => result !== results[at - 1]);
}

describe("an alias check", () => {
  const alias = { id: "copy", aliasService: "web" };

  function withService(): Bench {
    const bench = new Bench();
    bench.local.services.set("web", {} as LocalService);
    return bench;
  }

  it("an alias check takes the worst status of the service's and the node's checks", async () => {
    const bench = withService();
    bench.add(alias);
    await bench.clock.advance(0);
    bench.setLocal({ checkId: "ok", serviceId: "web", status: "passing" });
    await bench.clock.advance(1000);
    bench.setLocal({ checkId: "tired", serviceId: "web", status: "warning", output: "slow" });
    bench.setLocal({ checkId: "elsewhere", serviceId: "db", status: "critical" });
    await bench.clock.advance(1000);
    bench.setLocal({ checkId: "disk", name: "Disk", status: "critical", output: "full" });
    await bench.clock.advance(1000);
    assert.deepEqual(changes(bench.results), [
      "copy passing No checks found.",
      "copy passing All checks passing.",
      'copy warning Aliased check "tired" failing: slow',
      'copy critical Aliased check "Disk" failing: full',
    ]);
    bench.runner.stop();
  });

  it("an alias check updates immediately when the aliased check changes", async () => {
    const bench = withService();
    bench.add(alias);
    bench.add({ id: "beat", ttl: 60_000, serviceId: "web" });
    bench.setLocal({ checkId: "beat", serviceId: "web" });
    await bench.clock.advance(1000);
    bench.runner.updateTtl("beat", "passing", "up");
    assert.deepEqual(changes(bench.results).slice(-2), ["beat passing up", "copy passing All checks passing."]);
    bench.runner.stop();
  });

  it("an alias check is critical when its service does not exist", async () => {
    const bench = new Bench();
    bench.add(alias);
    await bench.clock.advance(0);
    assert.deepEqual(changes(bench.results), ["copy critical Service web could not be found on node "]);
    bench.runner.stop();
  });

  it("two alias checks that alias each other recover when the underlying check passes", async () => {
    const bench = withService();
    bench.local.services.set("sidecar", {} as LocalService);
    bench.setLocal({ checkId: "real", serviceId: "web", status: "critical", output: "down" });
    bench.setLocal({ checkId: "copy", serviceId: "sidecar" });
    bench.setLocal({ checkId: "back", serviceId: "web" });
    bench.add({ id: "copy", serviceId: "sidecar", aliasService: "web" });
    bench.add({ id: "back", serviceId: "web", aliasService: "sidecar" });
    await bench.clock.advance(2000);
    assert.equal(bench.local.checks.get("back")?.check.status, "critical");
    bench.setLocal({ checkId: "real", status: "passing", output: "" });
    await bench.clock.advance(2000);
    assert.equal(bench.local.checks.get("copy")?.check.status, "passing");
    assert.equal(bench.local.checks.get("back")?.check.status, "passing");
    bench.runner.stop();
  });
});

describe("ChecksDriver", () => {
  it("ChecksDriver raises an interval below 1s to 1s and logs a warning", async () => {
    const bench = new Bench();
    bench.add({ id: "c", http: "http://127.0.0.1/", interval: 100 });
    await bench.clock.advance(2400);
    assert.equal(bench.results.length, 2);
    assert.equal(bench.logged[0], 'check has interval below minimum {"check":"c","minimum_interval":"1s"}');
    bench.runner.stop();
  });

  it("ChecksDriver logs a warning for a check with both an HTTP and a TCP target", () => {
    const bench = new Bench();
    bench.add({ id: "c", http: "http://127.0.0.1/", tcp: "127.0.0.1:80", interval: 1000 });
    assert.match(bench.logged.join(), /several targets.*"runs":"http","ignored":"tcp"/);
    bench.runner.stop();
  });

  it("ChecksDriver leaves no timer and reports no result after stop", async () => {
    const bench = new Bench();
    let respond: () => void = () => {};
    bench.http = () => new Promise((resolve) => (respond = () => resolve(response(200, "OK", ""))));
    bench.add({ id: "c", http: "http://127.0.0.1/", interval: 1000 });
    bench.add({ id: "copy", aliasService: "web" });
    bench.add({ id: "t", ttl: 5000 });
    await bench.clock.advance(600);
    const before = bench.results.length;
    bench.runner.stop();
    respond();
    await settle();
    assert.equal(bench.clock.pending, 0);
    assert.equal(bench.results.length, before);
    assert.equal(bench.runner.updateTtl("t", "passing", ""), false);
  });

  it("ChecksDriver schedules nothing for a definition without a check type", () => {
    const bench = new Bench();
    bench.add({ id: "c" });
    assert.equal(bench.clock.pending, 0);
  });
});

describe("on-demand check runs", () => {
  const hourly = { id: "c", http: "http://web/", interval: 3_600_000 };

  it("ChecksDriver.demand shares a run among callers, runs at most once a second and resets the interval", async () => {
    const bench = new Bench();
    bench.add(hourly);
    const requests = [bench.runner.demand("c"), bench.runner.demand("c")];
    await bench.clock.advance(0);
    for (const output of await Promise.all(requests)) assert.match(output ?? "", /200 OK/);
    void bench.runner.demand("c");
    await bench.clock.advance(999);
    assert.equal(bench.requests.length, 1);
    await bench.clock.advance(1);
    const now = bench.clock.wall();
    assert.deepEqual(bench.runner.progress("c"), { failuresInARow: 0, lastRun: now, nextRun: now + hourly.interval });
  });

  it("ChecksDriver.progress counts consecutive failures and resets on success", async () => {
    const bench = new Bench();
    bench.add(hourly);
    const counts = [];
    for (const status of [500, 500, 200, 500]) {
      bench.http = async () => response(status, "", "");
      await Promise.all([bench.runner.demand("c"), bench.clock.advance(1000)]);
      counts.push(bench.runner.progress("c")?.failuresInARow);
    }
    assert.deepEqual(counts, [1, 2, 0, 1]);
  });

  it("ChecksDriver.demand rejects after 40s or when the check is removed", async () => {
    const bench = new Bench();
    bench.http = () => new Promise(() => {});
    bench.add({ ...hourly, timeout: 600_000 });
    const demand = async () => bench.runner.demand("c");
    await Promise.all([assert.rejects(demand, /has not ended within 40s/), bench.clock.advance(40_000)]);
    await Promise.all([assert.rejects(demand, /removed/), bench.runner.remove("c")]);
  });
});

describe("an alias of another node", () => {
  it("an alias check watches a remote node with its token and turns critical on the second error", async () => {
    const bench = new Bench();
    bench.setLocal({ checkId: "c", status: "warning", output: "as before" });
    await bench.once({ interval: 0, aliasNode: "other", token: "t" });
    const [{ node, token }, onResult, onError] = [...bench.followed][0] ?? assert.fail("nothing is followed");
    assert.deepEqual([node, token], ["other", "t"]);
    for (const expected of ["c warning as before", "c critical Failure checking aliased node or service: away"]) {
      onError(new Error("away"));
      await bench.clock.advance(1);
      assert.equal(bench.results.at(-1), expected);
    }
    onResult(undefined);
    await bench.clock.advance(1);
    assert.match(bench.results.at(-1) ?? "", /^c critical .* could not be found on node other$/);
    assert.equal(await bench.once({ interval: 0, aliasNode: "SELF" }), "c passing No checks found.");
    assert.equal(bench.followed.size, 0);
  });
});

describe("checks with persisted alarms", () => {
  /** Returns a function that starts a process `elapsed` after the first, with a new clock. */
  function restartable(fields: Partial<CheckDefinition>) {
    const alarms = new Map() as Alarms;
    return (elapsed: number): Bench => {
      const bench = new Bench(alarms);
      bench.clock.wallOffset = elapsed;
      bench.setLocal({ checkId: "c" });
      bench.add({ id: "c", ...fields });
      bench.runner.resume();
      return bench;
    };
  }

  it("a TTL check with persisted alarms expires at its original deadline after a restart", async () => {
    const startAfter = restartable({ ttl: 10_000 });
    startAfter(0).runner.updateTtl("c", "passing", "fine");
    await settle();
    const { clock, results } = startAfter(6000);
    await clock.advance(3999);
    assert.deepEqual(results, ["c passing fine"]);
    await clock.advance(101);
    assert.match(results.at(-1) ?? "", /^c critical TTL expired.*fine/);
  });

  it("an HTTP check with persisted alarms keeps its schedule and its count of successes after a restart", async () => {
    const startAfter = restartable({ http: "http://web/", interval: 10_000, successBeforePassing: 2 });
    const first = startAfter(0);
    first.http = async () => response(500, "Internal Server Error", "");
    await first.clock.advance(5000);
    const { clock, requests, results } = startAfter(7000);
    await clock.advance(7999);
    assert.equal(requests.length, 0);
    await clock.advance(101);
    assert.equal(requests.length, 1);
    assert.match(results.at(-1) ?? "", /^c critical/);
    await clock.advance(10_000);
    assert.match(results.at(-1) ?? "", /^c passing/);
  });
});
