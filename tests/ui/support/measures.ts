/** Figures that the page takes of itself. They depend on the machine, so they are only printed. */
import { setTimeout as pause } from "node:timers/promises";
import type { Locator, Page } from "playwright-core";
import type { Site } from "./site.ts";

const print = (text: string): void => console.log(`MEASURED: console, ${text}`);

export async function measureOpening(page: Page, occasion: string): Promise<void> {
  const times = await page.waitForFunction(() => {
    const [paint, loaded] = ["first-contentful-paint", "first page loaded"].map((name) => performance.getEntriesByName(name)[0]);
    return paint && loaded && `first paint: ${paint.startTime.toFixed()} ms, page loaded: ${loaded.startTime.toFixed()} ms`;
  });
  print(`${occasion}, ${await times.jsonValue()}`);
}

/** Reads the CPU time of the main thread from now on, and the heap without its garbage. */
async function meterOf(page: Page) {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const read = async (wanted: string) =>
    (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === wanted)!.value;
  return {
    milliseconds: async () => (await read("TaskDuration")) * 1000,
    megabytes: () => session.send("HeapProfiler.collectGarbage").then(async () => (await read("JSHeapUsedSize")) / 2 ** 20),
  };
}

/** Returns a function that ends the trace, and gives the CPU milliseconds of each task. */
async function traceTasks(page: Page): Promise<() => Promise<number[]>> {
  type Traced = { name: string; tid: number; tdur?: number; args?: { name?: string } };
  const browser = page.context().browser()!;
  await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline"] });
  return async () => {
    const events: Traced[] = JSON.parse(String(await browser.stopTracing())).traceEvents;
    const threads = events.filter(({ args }) => args?.name === "CrRendererMain").map(({ tid }) => tid);
    return events.filter(({ name, tid }) => name === "RunTask" && threads.includes(tid)).map(({ tdur = 0 }) => tdur / 1000);
  };
}

export async function measureScrolling(page: Page): Promise<void> {
  const frames = 90;
  const meter = await meterOf(page);
  const span = await page.evaluate(async (frames) => {
    const begun = performance.now();
    for (let frame = frames - 1; frame >= 0; frame--) {
      scrollTo(0, frame * 60);
      await new Promise(requestAnimationFrame);
    }
    return performance.now() - begun;
  }, frames);
  const cost = (await meter.milliseconds()) / frames;
  print(`scrolling: ${((frames * 1000) / span).toFixed()} frames a second, ${cost.toFixed(1)} ms of CPU each`);
}

export async function measureTyping(field: Locator, text: string): Promise<void> {
  // Finding the field is Playwright's work, so it comes before the meter starts.
  const found = (await field.elementHandle())!;
  const meter = await meterOf(field.page());
  const times = await found.evaluate(async (input: HTMLInputElement, text) => {
    const times: number[] = [];
    for (const key of text) {
      const begun = performance.now();
      input.value += key;
      input.dispatchEvent(new Event("input"));
      await new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)));
      times.push(Math.round(performance.now() - begun));
    }
    return times;
  }, text);
  print(`each key of a search: ${times.join(", ")} ms, ${((await meter.milliseconds()) / text.length).toFixed()} ms of CPU each`);
}

/** Writes 1,000 instances a second. `instance` must put the tag `v${round}` on the screen. */
export async function measureChanges(page: Page, instance: (at: number, round: number) => object, site: Site): Promise<void> {
  const rounds = Number(process.env["ROUNDS"] ?? 4);
  const batch = 50;
  const meter = await meterOf(page);
  const drawings = await page.evaluateHandle(() => {
    const seen = { count: 0 };
    new PerformanceObserver((list) => {
      seen.count += list.getEntries().filter(({ name }) => name.includes("ui/nodes")).length;
    }).observe({ type: "resource" });
    return seen;
  });
  const heaps: string[] = [];
  const longest: string[] = [];
  let cost = 0;
  for (let round = 0; round < rounds; round++) {
    const tasks = await traceTasks(page);
    cost -= await meter.milliseconds();
    for (let first = 0; first < 1000; first += batch) {
      const writes = Array.from({ length: batch }, (_, at) => ({ Service: { Verb: "set", ...instance(first + at, round) } }));
      await Promise.all([site.transact(writes), pause(batch)]);
    }
    await page.waitForFunction((tag) => document.querySelector("tbody")?.textContent.includes(tag), `v${round}`);
    cost += await meter.milliseconds();
    longest.push(Math.max(...(await tasks())).toFixed());
    heaps.push((await meter.megabytes()).toFixed(1));
  }
  const { count } = await drawings.jsonValue();
  print(`${rounds} times 1,000 changes in a second: ${count} drawings, ${(cost / count).toFixed()} ms of CPU each`);
  print(`longest task during each 1,000 changes: ${longest.join(", ")} ms of CPU`);
  print(`heap after each 1,000 changes: ${heaps.join(", ")} MB`);
}
