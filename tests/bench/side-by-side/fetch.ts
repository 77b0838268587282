/** Measures how much longer a call by service name takes than `fetch` with an address. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root, runtimeProgram, temporaryFolder } from "../../support/program.ts";
import { type Figure, median } from "./figures.ts";
import { type BenchOptions, put, startServer } from "./options.ts";

/** The two take turns this often, because the machine drifts by more than they differ. */
const callsPerTurn = 50;
const instance = `const server = require("node:http").createServer((_, response) => response.end("ok"));
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
process.stdin.resume().on("end", () => process.exit());`;
/** It imports the package by its name, so each runtime gets the build that its users get. */
const caller = `import { createClient } from "proconsul/client";
const [agent, instance, seconds] = process.argv.slice(2);
const consul = createClient(agent);
const turn = async (call) => {
  const began = performance.now();
  for (let at = 0; at < ${callsPerTurn}; at++) await (await call()).text();
  return (1000 * (performance.now() - began)) / ${callsPerTurn};
};
const turns = [];
const plain = () => turn(() => fetch(instance));
const named = () => turn(() => consul.fetch("http://web/"));
// In a fixed order, even two equal calls have differed by 4 %.
for (const end = performance.now() + 2000 * seconds; performance.now() < end; )
  turns.push(Math.random() < 0.5 ? { plain: await plain(), named: await named() } : { named: await named(), plain: await plain() });
console.log(JSON.stringify(turns));
await consul.close();`;

export async function* fetchByName(options: BenchOptions): AsyncGenerator<Figure> {
  const agent = await startServer(options, undefined, "connect { enabled = true }");
  const Port = Number(`${await once(spawn(process.execPath, ["-e", instance]).stdout, "data")}`);
  await put(
    agent,
    "/v1/catalog/register",
    JSON.stringify({ Node: "n", Address: "127.0.0.1", Service: { Service: "web", Port } }),
  );
  const folder = temporaryFolder();
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/proconsul"));
  writeFileSync(join(folder, "package.json"), '{ "dependencies": { "proconsul": "*" } }');
  writeFileSync(join(folder, "caller.mjs"), caller);
  const runtime = (process.env["CONSUL_RUNTIME"] || "node") as "node" | "bun" | "deno";
  const flags = runtime === "deno" ? ["run", "--allow-all"] : [];
  const args = [...flags, "caller.mjs", `127.0.0.1:${agent.ports.http}`, `http://127.0.0.1:${Port}/`, `${options.seconds}`];
  const { stdout } = await promisify(execFile)(runtimeProgram(runtime), args, { cwd: folder });
  const turns: { readonly plain: number; readonly named: number }[] = JSON.parse(stdout);
  const warm = turns.slice(turns.length >> 1);
  yield { name: "fetch by service name, one call", unit: "µs", value: median(warm.map(({ named }) => named))! };
  const more = median(warm.map(({ plain, named }) => 100 * (named / plain - 1)))!;
  yield { name: "fetch by service name, more time than plain fetch", unit: "%", value: more };
}
