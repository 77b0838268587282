import { createTelemetry } from "../../../adapters/shared/telemetry.ts";
import { receiveTelemetry, telemetryOver } from "../../../adapters/compose/thread-telemetry.ts";
import { simThreads } from "../../../adapters/sim/threads.ts";
import { Link } from "../../../core/threads/link.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualWorld } from "../../support/virtual.ts";

function agent() {
  const world = new VirtualWorld();
  const { clock } = world;
  const lines: string[] = [];
  const main = createTelemetry({ clock, level: "info", json: false, sink: (line) => lines.push(line.replace(/^\S+ /, "")) });
  const startThread = async () => {
    let inside: ReturnType<typeof telemetryOver> | undefined;
    const threads = simThreads(clock, (channel) => {
      inside = telemetryOver(new Link(channel, clock), clock);
      return () => {};
    });
    const link = new Link(threads.start(1), clock);
    const { collect } = receiveTelemetry(link, main);
    await world.pass(50);
    assert.ok(inside !== undefined);
    return { ...inside, link, collect: () => world.settle(collect()) };
  };
  return { world, main, lines, startThread };
}

describe("the telemetry of a thread", () => {
  it("adds its numbers to those of the main thread, by itself or when asked", async () => {
    const { world, main, startThread } = agent();
    const { metrics, collect } = await startThread();
    const counter = metrics.counter("reads");
    main.metrics.counter("reads").add(1);
    for (let count = 0; count < 10_000; count++) counter.add(2);
    await world.pass(200);
    assert.equal(main.metrics.snapshot().counters[0]?.sum, 20_001);
    metrics.sample("time", { path: "kv" }).observe(2.5);
    counter.add(4);
    await collect();
    const { counters, samples } = main.metrics.snapshot();
    assert.deepEqual([counters[0]?.sum, samples[0]?.sum, samples[0]?.labels], [20_005, 2.5, { path: "kv" }]);
  });

  it("counts in a gauge for as long as the thread lives", async () => {
    const { world, main, startThread } = agent();
    const [first, second] = [await startThread(), await startThread()];
    for (const value of [50, 10]) first.metrics.gauge("waiting").set(value);
    second.metrics.gauge("waiting").set(100);
    await world.pass(200);
    main.metrics.gauge("waiting").set(1);
    assert.equal(main.metrics.snapshot().gauges[0]?.value, 111);
    first.link.close();
    await first.collect();
    assert.equal(main.metrics.snapshot().gauges[0]?.value, 101);
  });

  it("logs the same lines as the main thread, also for fields that cannot be cloned", async () => {
    const { main, lines, startThread } = agent();
    const thread = await startThread();
    const fields = { error: new Error("no luck"), list: ["a b", 1], big: 7n, none: undefined, odd: { size: 1, act() {} } };
    for (const { logger } of [main, thread]) logger.child("agent").child("http").log("warn", "Failed", fields);
    await thread.collect();
    assert.deepEqual(lines, [lines[0], lines[0]]);
  });

  it("follows the level of the log and of monitors", async () => {
    const { world, main, startThread } = agent();
    const { logger } = await startThread();
    const lowest = async () => {
      await world.pass(50);
      return (["trace", "debug", "info", "warn"] as const).find((level) => logger.enabled(level));
    };
    main.logger.setLevel("warn");
    assert.equal(await lowest(), "warn");
    const endMonitor = main.logger.addSink(() => {}, { level: "debug" });
    assert.equal(await lowest(), "debug");
    endMonitor();
    assert.equal(await lowest(), "warn");
  });

  it("drops what the main thread does not take, and says how much", async () => {
    const { world, main, lines, startThread } = agent();
    const counter = (await startThread()).metrics.counter("reads");
    for (let count = 0; count < 300_000; count++) counter.add(1);
    await world.pass(200);
    assert.equal(Number(/dropped=(\d+)/.exec(lines.join())?.[1]), 300_000 - (main.metrics.snapshot().counters[0]?.sum ?? 0));
  });
});
