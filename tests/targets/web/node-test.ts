/** Stands in for node:test where there is none. It collects tests, and runs them one by one. */

export interface Outcome {
  readonly name: string;
  /** Left out if the test passed. */
  readonly failure?: string;
}

const path: string[] = [];
const collected: { readonly name: string; readonly body: () => unknown }[] = [];

export function describe(name: string, body: () => void): void {
  path.push(name);
  body();
  path.pop();
}

export function it(name: string, body: () => unknown): void {
  collected.push({ name: [...path, name].join(": "), body });
}

export async function runCollected(): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const { name, body } of collected.splice(0)) {
    try {
      await body();
      outcomes.push({ name });
    } catch (error) {
      outcomes.push({ name, failure: (error as Error).stack ?? String(error) });
    }
  }
  return outcomes;
}
