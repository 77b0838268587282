// Detects a test that hangs, from the log that tests/support/progress.ts writes.
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";

const pollMillis = 500;

/**
 * Creates the file `log`, and calls `onTimeout` with a message once no test has started or ended
 * for `timeoutSeconds`. That also covers hooks, and a process that does not exit after its tests.
 * Returns a function that stops watching, and removes the file.
 */
export function watchProgress(log: string, timeoutSeconds: number, onTimeout: (message: string) => void): () => void {
  writeFileSync(log, "");
  let lastSize = 0;
  let lastProgressAt = performance.now();

  const timer = setInterval(() => {
    const { size } = statSync(log);
    if (size > lastSize) lastProgressAt = performance.now();
    lastSize = size;
    if (performance.now() - lastProgressAt < timeoutSeconds * 1000) return;

    clearInterval(timer);
    onTimeout(`it timed out after ${timeoutSeconds} s${describePosition(log)}`);
  }, pollMillis);

  return () => {
    clearInterval(timer);
    rmSync(log, { force: true });
  };
}

function describePosition(log: string): string {
  const lines = readFileSync(log, "utf8").split("\n").slice(0, -1);
  const running: string[] = [];
  let lastEnded: string | undefined;
  for (const { event, name } of lines.map((line) => JSON.parse(line))) {
    if (event === "start") running.push(name);
    else if (running.includes(name)) lastEnded = running.splice(running.lastIndexOf(name), 1)[0];
  }

  if (running.length > 0) return ` in ${running.map((name) => `the test "${name}"`).join(" and ")}`;
  if (lastEnded !== undefined) return ` in a hook or at its exit, after the test "${lastEnded}"`;
  return "";
}
