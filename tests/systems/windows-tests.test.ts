import { it } from "../support/harness.ts";
import { needsWine, Wine } from "../support/wine.ts";
import { assertTestsPassed, cloneOnWindows } from "./clone.ts";

it("`npm test` passes in a fresh clone under Wine, and skips fewer than 3 %", needsWine, async () => {
  const wine = new Wine();
  const options = { cwd: cloneOnWindows(wine), env: { CI: "true" }, hasConsole: true };
  assertTestsPassed("under Wine", await wine.run(["cmd", "/c", "npm test"], options));
});
