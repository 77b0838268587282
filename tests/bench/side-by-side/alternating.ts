/** Compares two servers whose speeds differ little. */
import { setTimeout as sleep } from "node:timers/promises";
import { processorOf } from "./process.ts";

/** Milliseconds for which one server runs while the other is stopped. */
const slice = 40;

/**
 * Loads both servers, but lets only one run at a time. The machine drifts by more than the
 * difference from one second to the next, and servers that ran together would slow each other.
 * `run` resolves with the number of answers. The rates are per millisecond.
 */
export async function alternating<Server extends { readonly pid: number }>(
  [ours, baseline]: readonly [Server, Server],
  seconds: number,
  run: (agent: Server, seconds: number) => Promise<number>,
) {
  const own = { pid: ours.pid, ran: 0 };
  const other = { pid: baseline.pid, ran: 0 };
  const alternate = async (): Promise<void> => {
    const end = performance.now() + 1000 * seconds;
    // The first turn is poorer, because the load is still starting.
    const order: [typeof own, typeof own] = Math.random() < 0.5 ? [own, other] : [other, own];
    for (let [running, stopped] = order; performance.now() < end; [running, stopped] = [stopped, running]) {
      process.kill(stopped.pid, "SIGSTOP");
      const began = performance.now();
      process.kill(running.pid, "SIGCONT");
      await sleep(Math.min(slice, Math.max(0, end - began)));
      running.ran += performance.now() - began;
    }
    for (const { pid } of [own, other]) process.kill(pid, "SIGCONT");
  };
  const measure = async (agent: Server, turns: { readonly ran: number }) => {
    const before = processorOf(agent.pid);
    const requests = await run(agent, seconds);
    return { rate: requests / turns.ran, processor: (processorOf(agent.pid) - before) / requests };
  };
  return Promise.all([measure(ours, own), measure(baseline, other), alternate()]);
}
