/**
 * How long to wait for something that never happens, in milliseconds. That is far more than a
 * machine needs, even if it is starved and is paused for seconds now and then. It measures
 * nothing, and no test takes longer because of it.
 */
export const waitLimit = 180_000;
/** Pause between two attempts if the first one returned at once. */
const breath = 50;

/**
 * Repeats `act` until `holds` accepts the outcome, and returns that. If that never happens, rejects
 * with the text of `describe` for the last outcome.
 */
export async function waitFor<Outcome>(
  act: () => Promise<Outcome>,
  holds: (outcome: Outcome) => boolean,
  describe: (outcome: Outcome) => string = (outcome) => JSON.stringify(outcome),
  limit = waitLimit,
): Promise<Outcome> {
  const deadline = performance.now() + limit;
  for (;;) {
    const attemptedAt = performance.now();
    const outcome = await act();
    if (holds(outcome)) return outcome;
    const now = performance.now();
    if (now > deadline) throw new Error(`it stayed ${describe(outcome)}`);
    if (now - attemptedAt < breath) await new Promise((resolve) => setTimeout(resolve, breath));
  }
}

/**
 * Settles as the promise does. If that takes far longer than a slow machine needs, rejects with the
 * text of `tell`.
 */
export async function withWaitLimit<Value>(promise: Promise<Value>, tell: () => string): Promise<Value> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(tell())), waitLimit);
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
