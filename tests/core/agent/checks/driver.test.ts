import { utf8 } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { CheckDefinition } from "../../../../core/config/definitions/definitions.ts";
import type { LocalService } from "../../../../core/interfaces/api/local.ts";
import type { RunLimits } from "../../../../core/interfaces/plugin/check-types.ts";
import type { ProcessResult } from "../../../../core/ports/mod.ts";
import { WorkQueue } from "../../../../core/scheduling/limits/scheduler.ts";
import type { NodeInfo } from "../../../../core/state/catalog/model/records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { memoryAlarms } from "../../../support/memory-alarms.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { Bench, exited, response } from "./bench.ts";
import { noCheck } from "./script.ts";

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
    assert.deepEqual([request?.tls, request?.responseBytesMax, request?.bodyMayBreakOff], [{}, 1024 * 1024, true]);
  });

  it("an HTTP check prefers its own TLS settings and Accept header, and obeys disable_redirects", async () => {
    const bench = new Bench({ agentTls: () => ({ cert: "own", serverName: "agent" }) });
    await bench.once({ http: url, tlsSkipVerify: true, tlsServerName: "web", disableRedirects: true, header: { ACCEPT: ["a"] } });
    const { tls, redirectsMax, headers } = bench.requests[0] ?? {};
    assert.deepEqual([tls, redirectsMax], [{ cert: "own", serverName: "web", skipVerify: true }, 0]);
    assert.deepEqual(headers, { ACCEPT: ["a"], "User-Agent": ["Consul Health Check"] });
  });

  it("an HTTP check redacts its URL's user, password and query in the output", async () => {
    const output = await new Bench().once({ http: "http://me:se@cret@127.0.0.1:80/?a=1&token=secret" });
    assert.equal(output, "c passing HTTP GET http://127.0.0.1:80/: 200 OK Output: fine");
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
    [101, "Switching Protocols", "critical"],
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

  it("a TCP check closes its connection", async () => {
    const bench = new Bench();
    await bench.once({ tcp: "web:80" });
    assert.ok(bench.stream.aborted);
  });

  it("a TCP check accepts a port's name, a plus sign and an empty host, as Go does", async () => {
    const bench = new Bench();
    for (const tcp of ["web:pop3", "web:+80", ":65535"]) await bench.once({ tcp });
    assert.deepEqual(bench.dialled, ["web 110", "web 80", "127.0.0.1 65535"]);
    for (const on of [bench, new Bench({ streams: {} })])
      assert.equal(
        await on.once({ tcp: "web:80x" }),
        "c critical dial tcp: lookup tcp/80x: Servname not supported for ai_socktype",
      );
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
    const { onOverdue: _, onResourceWait: __, ...command } = bench.commands[0] ?? {};
    assert.deepEqual(command, { argv: ["sh", "-c", "x"], env: {}, timeout: 30_000, outputBytesMax: 4096 });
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
    assert.deepEqual(bench.logged, [
      'warn Check has timed out and cannot be stopped; it runs again when it has ended {"check":"c"}',
      'warn Check is now critical {"check":"c"}',
    ]);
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

  it("a script check whose program survives its timeout is critical, and runs again only when it has ended", async () => {
    const bench = new Bench();
    let end = (): void => {};
    bench.script = () =>
      new Promise((resolve) => {
        end = () => resolve({ kind: "timeout", output: utf8("stuck"), outputBytesTotal: 5 });
      });
    await bench.once({ args: ["x"] });
    bench.commands[0]?.onOverdue?.(utf8("stuck"), 5);
    await bench.clock.advance(600_000);
    assert.deepEqual([bench.commands.length, bench.results.length], [1, 1]);
    assert.match(bench.results[0] ?? "", /^c critical Timed out.*stuck$/s);

    end();
    await settle();
    await bench.clock.advance(1000);
    assert.equal(bench.commands.length, 2);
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

  it("a TTL check expires up to 10 s late while earlier requests are queued, and other checks run on time", async () => {
    const bench = new Bench();
    bench.add({ id: "c", ttl: 2000 });
    bench.add({ id: "web", http: "http://127.0.0.1/", interval: 1000 });
    void new WorkQueue(bench.clock, "normal", { throttledUntil: () => 60_000 }).next();
    const hasExpired = () => bench.results.includes("c critical TTL expired");
    await bench.clock.advance(11_900);
    assert.equal(hasExpired(), false);
    assert.ok(bench.requests.length >= 11, `${bench.requests.length} runs`);
    await bench.clock.advance(200);
    assert.equal(hasExpired(), true);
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

  it("an alias check sees every check of its service, also after another check was removed", async () => {
    const bench = withService();
    bench.add(alias);
    bench.add({ id: "gone", ttl: 1000 });
    bench.runner.remove("gone");
    bench.add({ id: "beat", ttl: 60_000, serviceId: "web" });
    bench.add({ id: "slow", tcp: "web:80", interval: 60_000 });
    bench.setLocal({ checkId: "beat", serviceId: "web", status: "warning", output: "tired" });
    await bench.clock.advance(1000);
    assert.deepEqual([bench.results.at(-1), bench.dialled], ['copy warning Aliased check "beat" failing: tired', []]);
  });

  it("an alias check of a service with two aliases of each other ends with their status", async () => {
    const bench = withService();
    for (const id of ["one", "two"]) {
      bench.setLocal({ checkId: id, serviceId: "web" });
      bench.add({ id, serviceId: "web", aliasService: "web" });
    }
    assert.match((await bench.once({ interval: 0, aliasService: "web" })) ?? "", / passing All checks passing/);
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
    assert.equal(bench.logged[0], 'warn check has interval below minimum {"check":"c","minimum_interval":"1s"}');
    bench.runner.stop();
  });

  it("ChecksDriver logs a warning for a check with both an HTTP and a TCP target", () => {
    const bench = new Bench();
    bench.add({ id: "c", http: "http://127.0.0.1/", tcp: "127.0.0.1:80", interval: 1000 });
    assert.match(bench.logged.join(), /^warn .*several targets.*"runs":"http","ignored":"tcp"/);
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
    bench.add({ id: "c", ttl: 1000 });
    bench.add({ id: "c" });
    assert.equal(bench.clock.pending, 0);
  });

  it("ChecksDriver has no timer once its aliases and deregistering checks are gone", async () => {
    const bench = new Bench();
    bench.add({ id: "copy", aliasService: "web" });
    bench.add({ id: "gone", ttl: 1000, serviceId: "web", deregisterCriticalServiceAfter: 60_000 });
    bench.add({ id: "expired", ttl: 1000 });
    for (const id of ["copy", "gone"]) bench.runner.remove(id);
    await bench.clock.advance(30_000);
    assert.equal(bench.clock.pending, 0);
  });

  it("ChecksDriver warns only of failed runs and missed TTLs", async () => {
    const bench = new Bench();
    bench.add({ id: "t", ttl: 100 });
    bench.runner.updateTtl("t", "critical", "");
    for (const tcp of ["web:80", "web"]) await bench.once({ tcp });
    assert.deepEqual(bench.logged, [
      'debug Check status updated {"check":"t","status":"critical"}',
      'warn Check missed TTL, is now critical {"check":"t"}',
      'debug Check status updated {"check":"c","status":"passing"}',
      'warn Check is now critical {"check":"c"}',
    ]);
  });

  it("ChecksDriver keeps the interval of healthy checks while a thousand others hang", async () => {
    const bench = new Bench();
    bench.dial = () => new Promise(() => {});
    bench.script = async ({ argv }) => (String(argv) === "hang" ? new Promise(() => {}) : exited(0, ""));
    for (let at = 0; at < 500; at++) {
      bench.add({ id: `tcp${at}`, tcp: "dead:80", interval: 1000 });
      bench.add({ id: `script${at}`, args: ["hang"], interval: 1000 });
    }
    await bench.clock.advance(500);

    bench.add({ id: "web", http: "http://web/", interval: 1000 });
    bench.add({ id: "db", args: ["ping"], interval: 1000 });
    await bench.clock.advance(5000);
    assert.equal(bench.results.filter((result) => result.includes(" passing ")).length, 10);
  });

  it("ChecksDriver starts many due checks in turns, each with its whole timeout, except those removed meanwhile", async () => {
    const soon: (() => void)[] = [];
    const clock = Object.assign(new VirtualClock(), { soon: (fire: () => void) => soon.push(fire) });
    const bench = new Bench({ clock });
    bench.http = async () => {
      await undefined;
      clock.skip(1);
      return response(200, "OK", "");
    };
    for (let at = 0; at < 100; at++) bench.add({ id: `c${at}`, http: `c${at}`, interval: 600_000 });
    await clock.advance(300_000);
    assert.ok(bench.requests.length < 20);
    assert.equal(bench.gauges.get("checks.waiting"), 100 - bench.requests.length);

    assert.ok(bench.requests.every(({ url }) => url !== "c50"));
    bench.runner.remove("c50");
    await clock.advance(60_000);
    for (const fire of soon) {
      fire();
      await settle();
    }
    assert.deepEqual([bench.requests.length, bench.results.length, bench.gauges.get("checks.waiting")], [99, 99, 0]);
    assert.ok(bench.requests.every(({ timeout }) => timeout === 10_000));
  });

  it("a check that waits for file descriptors keeps its status, and starts when some are free", async () => {
    let free = 0;
    const takeDescriptors = (_owner: string, count: number) => {
      if (free < count) return undefined;
      free -= count;
      return () => {
        free += count;
      };
    };
    const bench = new Bench({ streams: { takeDescriptors } });
    bench.http = () => new Promise((resolve) => bench.clock.after(9100, () => resolve(response(200, "OK", ""))));
    for (const id of ["first", "second"]) await bench.once({ id, http: id });
    await bench.clock.advance(600_000);
    assert.deepEqual([bench.requests.length, bench.results, bench.gauges.get("checks.waiting")], [0, [], 2]);

    free = 2;
    await bench.clock.advance(500);
    assert.equal(bench.requests.length, 1);
    await bench.clock.advance(9100);
    assert.deepEqual(
      bench.requests.map(({ url, timeout }) => `${url} ${timeout}`),
      ["first 10000", "second 10000"],
    );
  });

  it("a script check that has waited for a process is overdue only after twice its timeout", async () => {
    const bench = new Bench();
    bench.script = ({ onResourceWait }) => new Promise(() => onResourceWait?.());
    await bench.once({ args: ["x"] });
    await bench.clock.advance(60_000);
    assert.deepEqual(bench.results, []);
    await bench.clock.advance(5000);
    assert.deepEqual(bench.results, ["c critical Timed out (30s) running check"]);
  });

  for (const target of [{ http: "http://web/" }, { tcp: "web:80" }, { h2ping: "web:80", h2pingUseTls: false }])
    for (const [outcome, failsAfter, expected] of [
      ["times out keeps its status only if it has itself waited for a socket", 10_000, ["other"]],
      ["is refused fails even if it has waited for a socket", 1, ["waiter", "other"]],
    ] as const)
      it(`a passing ${Object.keys(target)[0]} check that ${outcome}`, async () => {
        const bench = new Bench();
        for (const id of ["waiter", "other"]) {
          const fail = (options: Partial<RunLimits>): Promise<never> => {
            if (id === "waiter") options.onResourceWait?.();
            return new Promise((_, reject) => bench.clock.after(failsAfter, () => reject(new Error("failed"))));
          };
          bench.http = ({ onResourceWait }) => fail({ onResourceWait });
          bench.dial = fail;
          bench.setLocal({ checkId: id, status: "passing" });
          await bench.once({ id, ...target });
        }
        await bench.clock.advance(failsAfter);
        assert.deepEqual(
          bench.results.map((result) => result.split(" critical ")[0]),
          expected,
        );
      });

  it("ChecksDriver.update ends a run only if the definition has changed", async () => {
    const bench = new Bench();
    bench.http = () => new Promise(() => {});
    for (const http of ["http://old/", "http://old/", "http://new/"]) {
      bench.runner.update({ ...noCheck, id: "c", interval: 1000, http });
      await bench.clock.advance(500);
    }
    assert.deepEqual(
      bench.requests.map(({ url, cancel }) => `${url} ${cancel?.aborted}`),
      ["http://old/ true", "http://new/ false"],
    );
    assert.equal(bench.runner.definitionOf("c")?.http, "http://new/");
  });

  it("ChecksDriver reports results in order if a result causes an update, and may be stopped by a result", async () => {
    const seen: string[] = [];
    const onResult = (id: string, status: string): void => {
      seen.push(`${id} ${status}`);
      if (id === "a") bench.runner.updateTtl("b", "passing", "");
      if (status === "passing") bench.runner.stop();
    };
    const bench: Bench = new Bench({ onResult });
    bench.add({ id: "a", ttl: 100 });
    bench.add({ id: "b", ttl: 200 });
    bench.clock.skip(200);
    await bench.clock.advance(0);
    assert.deepEqual([seen, bench.clock.pending], [["a critical", "b critical", "b passing"], 0]);
  });

  it("ChecksDriver keeps its timer while updates of other checks arrive", () => {
    const bench = new Bench();
    bench.add({ id: "silent", ttl: 100 });
    bench.add({ id: "busy", ttl: 1000 });
    bench.clock.after = () => assert.fail("a timer that is replaced at each update may never fire");
    assert.ok(bench.runner.updateTtl("busy", "passing", ""));
  });

  it("a TTL does not expire after a pause until the sockets have been read", () => {
    const bench = new Bench();
    const timers: (() => void)[] = [];
    bench.clock.after = (_delay, fire) => {
      timers.push(fire);
      return { cancel() {} };
    };
    bench.add({ id: "c", ttl: 1000 });
    bench.clock.skip(5000);
    for (const [readUntil, results] of [
      [999, []],
      [1000, ["c critical TTL expired"]],
    ] as const) {
      Object.assign(bench.clock, { readUntil: () => readUntil });
      timers.pop()?.();
      assert.deepEqual(bench.results, results);
    }
  });

  it("check_output_max_size limits a check that asks for more", async () => {
    const bench = new Bench();
    bench.outputMax = 3;
    bench.add({ id: "c", ttl: 1000, outputMaxSize: 100 });
    for (const output of ["abc", "€€"]) bench.runner.updateTtl("c", "passing", output);
    assert.deepEqual(bench.results, ["c passing abc", "c passing € ... (captured 3 of 6 bytes)"]);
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
    assert.deepEqual(bench.runner.progress("c"), {
      failuresInARow: 0,
      successesMissing: 0,
      lastRun: now,
      nextRun: now + hourly.interval,
    });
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
    await Promise.all([
      assert.rejects(demand, { code: "timeout", message: /has not ended within 40s/ }),
      bench.clock.advance(40_000),
    ]);
    await Promise.all([assert.rejects(demand, { code: "cancelled", message: /removed/ }), bench.runner.remove("c")]);
    assert.deepEqual([bench.clock.pending, bench.runner.definitionOf("c")], [0, undefined]);
  });

  it("ChecksDriver.demand joins a run that has begun, and rejects when the agent stops", async () => {
    const bench = new Bench();
    bench.http = () => new Promise(() => {});
    await bench.once({ http: "http://web/" });
    const rejected = assert.rejects(async () => bench.runner.demand("c"), /removed/);
    await bench.clock.advance(2000);
    assert.deepEqual(bench.runner.progress("c"), {
      failuresInARow: 0,
      successesMissing: 0,
      lastRun: undefined,
      nextRun: undefined,
    });
    bench.runner.stop();
    assert.deepEqual([bench.requests.map(({ cancel }) => cancel?.aborted), bench.clock.pending], [[true], 0]);
    await rejected;
  });

  it("ChecksDriver.demand does not return the output of a replaced check", async () => {
    const bench = new Bench();
    const ends: ((result: ProcessResult) => void)[] = [];
    bench.script = () => new Promise((resolve) => ends.push(resolve));
    for (const program of ["old", "new"]) await bench.once({ args: [program] });
    const output = bench.runner.demand("c");
    for (const [at, end] of ends.entries()) end(exited(0, `run ${at + 1}`));
    assert.equal(await output, "run 2");
    assert.equal(bench.clock.pending, 1);
  });

  it("ChecksDriver.demand runs an alias check, but no TTL check and no unknown check", async () => {
    const bench = new Bench();
    bench.add({ id: "copy", aliasNode: "self" });
    bench.add({ id: "beat", ttl: 60_000 });
    const { runner } = bench;
    assert.deepEqual([runner.demand("beat"), runner.demand("none"), runner.progress("none")], [undefined, undefined, undefined]);
    const [output] = await Promise.all([runner.demand("copy"), bench.clock.advance(40_000)]);
    assert.equal(output, "No checks found.");
  });

  it("ChecksDriver.progress counts a TTL check's critical updates and its expiry, also across a reload", async () => {
    const bench = new Bench();
    bench.add({ id: "c", ttl: 1000 });
    bench.runner.updateTtl("c", "critical", "");
    const lastRun = bench.clock.wall();
    await bench.clock.advance(1000);
    bench.runner.update({ ...noCheck, id: "c", ttl: 2000 });
    assert.deepEqual(bench.runner.progress("c"), { failuresInARow: 2, successesMissing: 0, lastRun, nextRun: undefined });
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

  async function following(fields: Partial<CheckDefinition>) {
    const bench = new Bench();
    assert.equal(await bench.once({ interval: 0, aliasNode: "other", ...fields }), "c critical ");
    const [, onResult, onError] = [...bench.followed][0] ?? assert.fail("nothing is followed");
    /** Takes an error, or the status of a check by the ID of its service. */
    const resultAfter = async (news: Error | Record<string, string> | undefined) => {
      const checks = Object.entries(news ?? {}).map(([serviceId, status]) => ({
        checkId: "c",
        name: "n",
        output: "o",
        serviceId,
        status,
      }));
      if (news instanceof Error) onError(news);
      else onResult(news && ({ checks, services: [{ id: "db" }, { id: "Web" }] } as unknown as NodeInfo));
      await bench.clock.advance(0);
      return bench.results.at(-1);
    };
    return { bench, resultAfter };
  }

  for (const [aliasService, checks, expected] of [
    ["", { "": "passing", Web: "critical" }, "passing All checks passing."],
    ["", { Web: "passing" }, "critical Service  could not be found on node other"],
    ["web", { Web: "warning", db: "critical" }, 'warning Aliased check "n" failing: o'],
    ["web", { "": "critical", Web: "passing" }, 'critical Aliased check "n" failing: o'],
    ["web", {}, "passing No checks found."],
    ["web", undefined, "critical Service web could not be found on node other"],
    ["api", { "": "passing" }, "critical Service api could not be found on node other"],
  ] as const)
    it(`an alias of a remote ${aliasService || "node"} with the checks ${JSON.stringify(checks)} is ${expected}`, async () => {
      assert.equal(await (await following({ aliasService })).resultAfter(checks), `c ${expected}`);
    });

  it("an alias of a remote node tolerates one error after each answer, limits its output and ends at stop", async () => {
    const { bench, resultAfter } = await following({ outputMaxSize: 3 });
    for (const news of [{ "": "passing" }, new Error("away"), { "": "passing" }, new Error("away")])
      assert.equal(await resultAfter(news), "c passing All ... (captured 3 of 19 bytes)");
    bench.runner.stop();
    assert.equal(bench.followed.size, 0);
  });

  it("a local alias check takes over the status of an alias of a remote node", async () => {
    const { bench, resultAfter } = await following({});
    await resultAfter({ "": "warning" });
    await bench.once({ id: "local", interval: 0, aliasNode: "self" });
    assert.equal(bench.local.checks.get("local")?.check.status, "warning");
  });
});

describe("checks with persisted alarms", () => {
  /** Returns a function that starts a process `elapsed` after the first, with a new clock. */
  function restartable(fields: Partial<CheckDefinition>, alarms = memoryAlarms()) {
    return (elapsed: number, changes: Partial<CheckDefinition> = {}): Bench => {
      const bench = new Bench({ alarms });
      bench.clock.skip(1000);
      bench.clock.wallOffset = elapsed - 1000;
      bench.setLocal({ checkId: "c" });
      bench.add({ id: "c", ...fields, ...changes });
      bench.runner.resume();
      return bench;
    };
  }

  const deregistering = { serviceId: "web", deregisterCriticalServiceAfter: 60_000 };
  /** The times of the alarms, counted from the first start. */
  const dueTimes = (alarms: Map<string, { due?: number | undefined }>) =>
    [...alarms.values()].map(({ due }) => due && due - new VirtualClock().wall());

  it("a TTL check's alarm is due at its expiry, then at its service's deregistration, and ends with the check", async () => {
    const alarms = memoryAlarms();
    const bench = restartable({ ttl: 10_000, ...deregistering }, alarms)(0);
    bench.setLocal({ checkId: "plain" });
    for (const id of ["plain", "unregistered"]) bench.add({ id, ttl: 5000 });
    assert.deepEqual(dueTimes(alarms), [10_000, 5000]);
    bench.runner.remove("unregistered");
    await bench.clock.advance(10_000);
    assert.deepEqual(dueTimes(alarms), [100_000, undefined]);
    bench.runner.remove("c");
    assert.deepEqual([...alarms.keys()], ["check/plain"]);
  });

  it("an HTTP check's alarm moves when a run begins and when it ends, and a TCP check has none", async () => {
    const alarms = memoryAlarms();
    const bench = restartable({ http: "http://web/", interval: 10_000, timeout: 3000, failuresBeforeCritical: 2 }, alarms)(0);
    await bench.clock.advance(5000);
    assert.deepEqual(dueTimes(alarms), [15_000]);
    bench.http = () => new Promise((resolve) => bench.clock.after(1000, () => resolve(response(500, "", ""))));
    await bench.clock.advance(10_000);
    assert.deepEqual(dueTimes(alarms), [28_000]);
    await bench.clock.advance(1000);
    assert.deepEqual(dueTimes(alarms), [26_000]);
    bench.add({ id: "c", tcp: "web:80", interval: 1000 });
    assert.deepEqual(dueTimes(alarms), [undefined]);
  });

  for (const [ending, end] of [
    ["is overdue", (bench: Bench) => bench.clock.advance(8000)],
    ["is removed", (bench: Bench) => bench.runner.remove("c")],
  ] as const)
    it(`a check that hangs keeps the agent awake until it ${ending}`, async () => {
      const alarms = memoryAlarms();
      const bench = restartable({ http: "http://web/", interval: 10_000, timeout: 3000 }, alarms)(0);
      bench.http = () => new Promise(() => {});
      await bench.clock.advance(5000);
      assert.equal(alarms.holds.size, 1);
      await end(bench);
      assert.equal(alarms.holds.size, 0);
    });

  it("a repeated failure leaves the note of a check's alarm unchanged, even if the clocks jitter", async () => {
    const alarms = memoryAlarms();
    const bench = restartable({ http: "http://web/", interval: 10_000 }, alarms)(0);
    bench.http = async () => response(500, "", "");
    await bench.clock.advance(5000);
    const note = alarms.get("check/c")?.note;
    bench.clock.wallOffset += 1;
    await bench.clock.advance(10_000);
    assert.equal(bench.results.length, 2);
    assert.deepEqual(alarms.get("check/c")?.note, note);
  });

  for (const [when, ranFor] of [
    ["before the agent stopped", 10_000],
    ["while the agent was stopped", 0],
  ] as const)
    it(`a TTL that expired ${when} counts towards deregistration from its expiry, and expires once`, async () => {
      const startAfter = restartable({ ttl: 10_000, ...deregistering });
      await startAfter(0).clock.advance(ranFor);
      assert.deepEqual(startAfter(70_000).reaped, []);
      const { clock, reaped, results } = startAfter(70_001);
      assert.deepEqual(reaped, ["web c"]);
      await clock.advance(30_000);
      assert.deepEqual([results, reaped], [["c critical TTL expired"], ["web c", "web c"]]);
    });

  it("a TTL check that fails after a restart counts towards deregistration from that failure", async () => {
    const startAfter = restartable({ ttl: 600_000, ...deregistering });
    startAfter(0).runner.updateTtl("c", "passing", "");
    const { clock, runner, reaped } = startAfter(1000);
    runner.updateTtl("c", "critical", "");
    await clock.advance(90_000);
    assert.deepEqual(reaped, ["web c"]);
  });

  const hourly = { http: "http://web/", interval: 3_600_000 };
  for (const [change, before, after, delay] of [
    ["a shorter TTL", { ttl: 60_000 }, { ttl: 2000 }, 2000],
    ["a shorter interval", hourly, { interval: 2000 }, 2000],
    ["TCP instead of HTTP", hourly, { http: "", tcp: "web:80", interval: 2000 }, 1000],
    ["HTTP instead of a TTL", { ttl: 60_000 }, { ...hourly, ttl: 0, interval: 2000 }, 1000],
  ] as const)
    it(`a check with ${change} after a restart follows its new definition`, async () => {
      const startAfter = restartable(before);
      startAfter(0);
      const { clock, results } = startAfter(0, after);
      await clock.advance(delay - 1);
      assert.equal(results.length, 1);
      await clock.advance(1);
      assert.equal(results.length, 2);
    });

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

  it("a plugin's check with persisted alarms keeps its schedule after a restart", async () => {
    const startAfter = restartable({ type: "redis", interval: 10_000 });
    await startAfter(0).clock.advance(5000);
    const { clock, runner } = startAfter(7000);
    assert.equal(runner.progress("c")?.nextRun, clock.wall() + 8000);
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
