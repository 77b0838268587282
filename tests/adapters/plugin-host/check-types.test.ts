/** The runs of a plugin's check type, in virtual time. */
import { addCheckType, type CheckType } from "../../../adapters/plugin-host/extensions/check-types.ts";
import type { PluginScope } from "../../../adapters/plugin-host/support/scope.ts";
import { StatusTracker } from "../../../adapters/plugin-host/support/status.ts";
import { PluginCheckTypes } from "../../../core/agent/checks/plugin-types.ts";
import { checkDefinition } from "../../../core/config/definitions/defaults.ts";
import { checkTypes, type InternalCheckType } from "../../../core/interfaces/plugin/check-types.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { Bench } from "../../core/agent/checks/bench.ts";
import { loggerInto } from "../../core/agent/local/fixture.ts";
import { assert, describe, it } from "../../support/harness.ts";

const probe = { id: "c", type: "probe", interval: 1000 };
const pass = () => ({ status: "passing", output: "fine" }) as const;
const hang = () => new Promise<never>(() => {});

function setUp(run: CheckType["run"], more: Partial<CheckType> = {}) {
  const types: InternalCheckType[] = [];
  const pluginTypes = new PluginCheckTypes({ types: () => types, allowedRemotely: ["probe"] });
  const bench = new Bench({ pluginTypes });
  const runtime = { clock: bench.clock, logger: loggerInto([]) };
  const status = new StatusTracker({ name: "acme", source: "" }, runtime);
  status.state = "running";

  const stopping = new CancelSource();
  const internals = { runtime, extensions: () => types, extend: (_point: unknown, type: InternalCheckType) => types.push(type) };
  const scope = {
    internals,
    status,
    stopping,
    waitUntilRunning: async () => status.state === "running",
  } as unknown as PluginScope;
  const signals: AbortSignal[] = [];
  addCheckType(scope, {
    name: "probe",
    ...more,
    run(settings, context) {
      signals.push(context.signal);
      return run(settings, context);
    },
  });
  return { bench, scope, status, stopping, signals, pluginTypes };
}

describe("addCheckType", () => {
  for (const [given, message] of [
    [{ name: "probe", run: pass }, /"probe" already exists/],
    [{ name: "docker", run: pass }, /cannot be "docker"/],
    [{ name: "session", run: pass }, /cannot be "session"/],
    [{ name: "My Check", run: pass }, /name must begin with a letter/],
    [{ name: "a" }, /run is required/],
    [{ name: "a", run: pass, settings: {} }, /settings must be a Standard Schema/],
    [{ name: "a", run: pass, allowRemoteRegistration: "no" }, /must be a boolean/],
  ] as const)
    it(`addCheckType refuses ${JSON.stringify(given)}`, () => {
      assert.throws(() => addCheckType(setUp(pass).scope, given as never), message);
    });

  it("a plugin's check counts as replaced when only the port of its service changes", async () => {
    const removals: AbortSignal[] = [];
    const { scope, pluginTypes } = setUp((_settings, { check }) => {
      removals.push(check.removed);
      return pass();
    });
    const service = { id: "web", service: "web", address: "10.0.0.1", port: 0, tags: [] };
    Object.assign(scope.internals, { agent: { local: { services: new Map([["web", { service }]]) } } });
    const check = checkDefinition({ ...probe, serviceId: "web" });

    for (const port of [1, 1, 2]) {
      service.port = port;
      await pluginTypes.run(check, { timeout: 1000, outputBytesMax: 100, cancel: new CancelSource() });
    }
    assert.equal(removals[0], removals[1]);
    assert.deepEqual(
      removals.map(({ aborted }) => aborted),
      [true, true, false],
    );
  });

  it("a plugin's check runs at its interval with the schema's output, and its output is cut", async () => {
    const { bench } = setUp((settings) => ({ status: "warning", output: `${settings}` }), {
      settings: { parse: async () => "abcdef" },
    });
    await bench.once({ ...probe, outputMaxSize: 3 });
    await bench.clock.advance(1000);
    assert.deepEqual(bench.results, new Array(2).fill("c warning abc ... (captured 3 of 6 bytes)"));
  });

  it("a plugin cannot change the settings in a check's definition", async () => {
    const settings = { port: 1 };
    await setUp((given) => Object.assign(given as object, pass())).bench.once({ ...probe, settings });
    assert.deepEqual(settings, { port: 1 });
  });

  it("errors and timeouts of a run count towards the threshold, and not against the plugin", async () => {
    const runs = [pass, hang, () => Promise.reject(new Error("redis://me:secret@db is down"))];
    const { bench, status } = setUp(() => runs.shift()!());
    await bench.once({ ...probe, timeout: 100, failuresBeforeCritical: 2 });
    await bench.clock.advance(2500);
    assert.deepEqual(bench.results, ["c passing fine", "c critical redis://db is down"]);
    assert.equal(status.current().errorCount, 0);
  });

  for (const result of [undefined, null, "passing", { status: "ok" }, { status: "passing", output: 1 }])
    it(`the result ${JSON.stringify(result)} is critical, and an error of the plugin`, async () => {
      const { bench, status } = setUp(() => result as never);
      assert.match(`${await bench.once(probe)}`, /^c critical The plugin "acme" failed in a check of type "probe": result/);
      assert.equal(status.current().errorCount, 1);
    });

  it("runs that hang are aborted after 10 s and do not pile up, and the check recovers when one ends", async () => {
    const finishers: (() => void)[] = [];
    const { bench, signals } = setUp(() =>
      finishers.length < 2 ? new Promise((resolve) => finishers.push(() => resolve(pass()))) : pass(),
    );
    bench.add(probe);
    await bench.clock.advance(60_000);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true, true],
    );
    assert.equal(bench.results[0], "c critical Timed out (10s) running check");
    assert.match(`${bench.results.at(-1)}`, /^c critical .*still running/);

    finishers[0]?.();
    await bench.clock.advance(2000);
    assert.equal(bench.results.at(-1), "c passing fine");
  });

  it("a plugin's hanging checks do not keep other checks from running", async () => {
    const { bench } = setUp(hang);
    for (let count = 0; count < 300; count++) bench.add({ ...probe, id: `hanging-${count}`, timeout: 100 });
    await bench.once({ tcp: "web:80" });
    await bench.clock.advance(200);
    assert.ok(bench.results.includes("c passing TCP connect web:80: Success"));
  });

  it("removing a plugin's check aborts its run", async () => {
    const { bench, signals } = setUp(hang);
    await bench.once(probe);
    bench.runner.remove("c");
    assert.equal(signals[0]?.aborted, true);
  });

  it("stopping a plugin aborts its runs without making their checks critical", async () => {
    const { bench, signals, status, stopping } = setUp(hang);
    await bench.once(probe);
    status.state = "stopped";
    stopping.abort();
    await bench.clock.advance(3000);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true],
    );
    assert.deepEqual(bench.results, []);
  });

  it("a check keeps its status while its plugin starts, and is critical after ten skipped runs", async () => {
    const { bench, signals, status } = setUp(pass);
    status.state = "starting";
    await bench.once(probe);
    await bench.clock.advance(8000);
    assert.equal(bench.results.length, 0);

    await bench.clock.advance(1000);
    assert.match(bench.results.join(), /^c critical The plugin "acme".* is still starting/);
    assert.deepEqual(signals, []);
  });

  it("a schema that hangs for 5 s is an error of the plugin, not of the settings", async () => {
    const { bench, pluginTypes, status } = setUp(pass, { settings: { parse: hang } });
    const check = checkDefinition(probe);
    const problems = pluginTypes.problems([check]);
    await bench.clock.advance(5000);
    assert.equal((await problems).get(check)?.kind, "unavailable");
    assert.match(`${status.current().lastError?.message}`, /failed to validate.*timed out/);
  });
});

describe("the safeguards of a plugin's check type", () => {
  const limits = () => ({ timeout: 1000, outputBytesMax: 4096, cancel: new CancelSource() });
  const typeOf = ({ scope }: ReturnType<typeof setUp>) => scope.internals.extensions(checkTypes)[0]!;

  it("a check type allows remote registration only if it says so", () => {
    const allows = (more: Partial<CheckType>) => typeOf(setUp(pass, more)).allowRemoteRegistration;
    assert.deepEqual([allows({}), allows({ allowRemoteRegistration: true })], [false, true]);
  });

  it("wrong settings are refused and never run, and the message hides each value of four or more characters", async () => {
    const settings = { a: "pass", b: { c: ["password", 'quo"ted', 12345] }, d: "abc", e: true, f: null };
    const context = setUp(pass, { settings: { parse: (given) => assert.fail(`${JSON.stringify(given)} quo"ted`) } });
    const check = checkDefinition({ ...probe, settings });
    const hidden = '{"a":"***","b":{"c":["***","***",***]},"d":"abc","e":true,"f":null} ***';
    const message = `Wrong settings for the check type "probe": ${hidden}`;
    assert.deepEqual(await typeOf(context).validate?.(check), { kind: "invalid", message });
    assert.deepEqual(await typeOf(context).run(check, limits()), { status: "critical", output: message, certain: true });
    assert.deepEqual(context.signals, []);
  });

  it("valid settings are parsed once for all runs of a check, and a result needs no output", async () => {
    let parses = 0;
    const type = typeOf(setUp(() => ({ status: "passing" }), { settings: { parse: () => parses++ } }));
    const check = checkDefinition(probe);
    await type.run(check, limits());
    assert.deepEqual([await type.run(check, limits()), parses], [{ status: "passing", output: "", certain: false }, 1]);
    assert.equal(await type.validate?.(check), undefined);
  });

  it("a critical result is the service's, and no error of the plugin", async () => {
    const context = setUp(() => ({ status: "critical", output: "down" }));
    const outcome = await typeOf(context).run(checkDefinition(probe), limits());
    assert.deepEqual([outcome, context.status.current().errorCount], [{ status: "critical", output: "down", certain: false }, 0]);
  });

  it("a check that is removed before its run or during its validation does not run", async () => {
    const given = limits();
    const context = setUp(pass, { settings: { parse: () => given.cancel.abort() } });
    for (let attempt = 0; attempt < 2; attempt++) await typeOf(context).run(checkDefinition(probe), given);
    await context.bench.clock.advance(0);
    assert.deepEqual([context.signals, context.bench.clock.pending], [[], 0]);
  });

  for (const [state, reruns] of [
    ["failed", ["own"]],
    ["stopped", []],
  ] as const)
    it(`the checks of a plugin that has ${state} say so, without the plugin's error`, async () => {
      const context = setUp(pass);
      const rerun: string[] = [];
      const checks = new Map([
        ["own", { check: probe }],
        ["other", { check: { type: "x" } }],
      ]);
      Object.assign(context.scope.internals, { agent: { local: { checks, runCheck: async (id: string) => rerun.push(id) } } });
      context.status.reportError("failed to start", "s3cret");
      context.status.state = state;
      context.stopping.abort();

      const output = `The plugin "acme", which provides the check type "probe", has ${state}. Run "consul plugin list" for details`;
      const outcome = await typeOf(context).run(checkDefinition(probe), limits());
      assert.deepEqual([outcome, rerun], [{ status: "critical", output, certain: true, isExcused: state !== "failed" }, reruns]);
      const problem = await typeOf(context).validate?.(checkDefinition(probe));
      assert.deepEqual(problem, state === "failed" ? { kind: "unavailable", message: output } : undefined);
    });
});
