import { run } from "../setup/process.mjs";

/** Deno downloads its runtime "denort" from its makers, unless DENORT_BIN names that file. */
export function buildWithDeno({ output }) {
  const flags = ["--allow-all", "--no-check", "--no-config", "--no-lock", "--no-npm", `--output=${output}`];
  run(process.execPath, ["compile", ...flags, "dist/consul-deno.mjs"]);
}
