/** The client has no ports, so its tests replace the globals that it uses. */
import { type Cleanup, itWithCleanup } from "../../../support/harness.ts";
import { settle } from "../../../support/virtual-clock.ts";

const turnsMax = 20_000;
const timers = new Map<object, { readonly at: number; fire(): void }>();
let time = 0;

export const now = (): number => time;
export const pendingTimers = (): number => timers.size;
export const sleep = (millis: number) => new Promise<undefined>((resolve) => schedule(() => resolve(undefined), millis));
/** Lets time pass as in a frozen process: no timer fires. */
export const freeze = (millis: number): number => (time += millis);

export async function durationOf(work: unknown): Promise<number> {
  const began = time;
  await work;
  return time - began;
}

export function replace(test: Cleanup, owner: object, values: Record<PropertyKey, unknown>): void {
  for (const name of Reflect.ownKeys(values)) {
    const saved = Object.getOwnPropertyDescriptor(owner, name);
    Object.defineProperty(owner, name, { value: values[name], configurable: true, writable: true });
    test.after(() => (saved ? Object.defineProperty(owner, name, saved) : Reflect.deleteProperty(owner, name)));
  }
}

/** As in the runtimes, a timer with a delay beyond 31 bits fires at once. */
function schedule(fire: () => void, delay: number, handle: object = { unref: () => handle }): object {
  timers.set(handle, { at: time + (delay > 0 && delay < 2 ** 31 ? delay : 0), fire });
  return handle;
}

function repeat(fire: () => void, delay: number, handle = {}): object {
  return schedule(() => repeat(fire, delay, handle) && fire(), delay, handle);
}

/** Time begins at 0, and jumps to the next timer whenever all promises have settled that can. */
export function itInVirtualTime(name: string, body: (test: Cleanup) => Promise<unknown>): void {
  itWithCleanup(name, async (test) => {
    const cancel = (handle: object) => timers.delete(handle);
    let seed = 12_345;
    const nextSeed = () => (seed = (seed * 48_271) % 0x7fffffff);
    time = 0;
    timers.clear();
    replace(test, globalThis, { setTimeout: schedule, setInterval: repeat, clearTimeout: cancel, clearInterval: cancel });
    replace(test, performance, { now });
    replace(test, Math, { random: () => nextSeed() / 0x7fffffff });
    let isOver = false;
    const result = body(test).finally(() => (isOver = true));
    result.catch(() => {});
    for (let turn = 0; turn < turnsMax; turn++) {
      await settle();
      if (isOver) return result;
      if (timers.size === 0) continue;
      const [handle, { at, fire }] = [...timers].reduce((first, each) => (each[1].at < first[1].at ? each : first));
      timers.delete(handle);
      time = Math.max(time, at);
      fire();
    }
    throw new Error(`The test still waits after ${time} ms of virtual time`);
  });
}
