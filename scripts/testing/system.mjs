// Installs the programs that the tiers --all and --long need beyond npm's packages.
import { spawnSync } from "node:child_process";
import { run } from "../setup/process.mjs";
import { runtimeNames, runtimePath } from "../setup/runtimes.mjs";

export async function runtimeVersions() {
  const programs = await Promise.all(runtimeNames.map(runtimePath));
  return programs.map((program) => run(program, ["--version"])).join("");
}

/** Each script says what it is about to install. If one fails, its tests are skipped. */
export async function installSystemPrograms(tier) {
  for (const name of runtimeNames) await runtimePath(name);
  const ofTier = tier === "long" ? ["nomad-and-vault", "integrations", "kubernetes", "wine"] : ["kubernetes --helm"];
  const programs = tier === "long" ? "programs --long" : "programs";
  for (const script of [programs, "consul", "go-client", "promtool", "minio", ...ofTier])
    if (spawnSync(`scripts/peers/${script}`, { shell: true, stdio: ["ignore", "ignore", "inherit"] }).status !== 0)
      console.error(`test: scripts/peers/${script} failed; the tests that need its programs are skipped`);
}
