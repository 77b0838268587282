// Builds the playground into docs/playground.html, and opens it in a browser.
// usage: playground.mjs [FILE]     (with FILE: writes that file, and opens nothing)
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { installPackages } from "./setup/packages.mjs";
import { findProgram, root } from "./setup/process.mjs";
import { runScript } from "./setup/runtimes.mjs";

await runScript("playground", async () => {
  const [given] = parseArgs({ allowPositionals: true }).positionals;
  const file = resolve(given ?? join(root, "docs/playground.html"));
  await installPackages();
  process.chdir(root);
  console.error("playground: building...");
  const { html } = await import("./build/playground.mjs");
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, html);
  console.log(`${file}: ${Math.round(Buffer.byteLength(html) / 1000)} kB`);
  if (given === undefined) open(pathToFileURL(file).href);
});

function open(url) {
  const { BROWSER, DISPLAY, WAYLAND_DISPLAY } = process.env;
  const name = BROWSER || { darwin: "open", win32: "explorer" }[process.platform] || ((DISPLAY || WAYLAND_DISPLAY) && "xdg-open");
  const program = name && (basename(name) === name ? findProgram(name, [".exe", ""]) : name);
  const advise = () => console.log(`No browser could be started. Open this address in one: ${url}`);
  if (!program) return advise();
  console.log(`Opening ${url}`);
  // A browser that was not running yet would keep this script waiting until it is closed.
  spawn(program, [url], { detached: true, stdio: "ignore" }).on("error", advise).unref();
}
