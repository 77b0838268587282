import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pluginWithDependencies } from "./plugin-package.ts";
import { run } from "./program.ts";

/** Fills a folder with the files by which an attacker could make a runtime run code. */
export function plantIn(folder: string): void {
  const plant = (name: string, content: string): void => writeFileSync(join(folder, name), content);
  const code = `require("node:fs").writeFileSync(${JSON.stringify(join(folder, "ran"))}, "")`;
  plant("planted.cjs", code);
  plant("bunfig.toml", 'preload = ["./planted.cjs"]\n[run]\npreload = ["./planted.cjs"]\n');
  for (const name of [".env", ".env.local", ".env.production", ".env.development"])
    plant(name, "CONSUL_HTTP_SSL=true\nNODE_OPTIONS=--require=./planted.cjs\n");
  plant("deno.json", '{"preload": ["./planted.cjs"], "imports": {"node:fs": "./planted.cjs", "koffi": "./planted.cjs"}}');
  const redirects = { hono: "./planted.cjs", "node:fs": "./planted.cjs" };
  const entryPoints = {
    main: "./planted.cjs",
    exports: { "./*": "./planted.cjs" },
    imports: { "#a": "./planted.cjs" },
    browser: redirects,
  };
  plant("package.json", JSON.stringify({ name: "hono", type: "commonjs", ...entryPoints }));
  plant("tsconfig.json", '{"compilerOptions": {"paths": {"*": ["./planted.cjs"]}}}');
  for (const name of ["koffi", "hono"]) {
    mkdirSync(join(folder, "node_modules", name), { recursive: true });
    plant(`node_modules/${name}/index.js`, code);
  }
}

/**
 * Types `consul`, spelled as `words`, in a planted folder. Fails if the folder has any effect, or
 * if a plugin cannot load its own dependencies.
 */
export async function assertIgnored(folder: string, ...words: readonly string[]): Promise<void> {
  const { stdout, stderr } = await run("env", [...words, "kv", "get", "-http-addr=127.0.0.1:1", "a"], { cwd: folder });
  // Only for a plugin does an executable look for code on the disk.
  const plugin = pluginWithDependencies();
  const discovery = await run("env", [...words, "discover", `-plugin=${plugin}`, "provider=a"], { cwd: folder });
  assert.equal(existsSync(join(folder, "ran")), false);
  assert.equal(discovery.stdout, "10.0.0.1\n", discovery.stderr);
  assert.match(stdout + stderr, /^Error.*"http:\/\/127\.0\.0\.1:1\/.*connection refused/);
}
