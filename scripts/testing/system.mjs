// Installs the programs that --ci, --all and --long need beyond npm's packages.
import { spawnSync } from "node:child_process";
import { run } from "../setup/process.mjs";
import { runtimeNames, runtimePath } from "../setup/runtimes.mjs";

export async function runtimeVersions() {
  const programs = await Promise.all(runtimeNames.map(runtimePath));
  return programs.map((program) => run(program, ["--version"])).join("");
}

const ofAll = ["consul", "go-client", "promtool", "minio"];
/** The scripts in scripts/peers that each tier needs, besides `programs`. */
const peerScripts = {
  ci: ["consul"],
  all: [...ofAll, "kubernetes --helm"],
  long: [...ofAll, "nomad-and-vault", "integrations", "kubernetes", "wine"],
};

/** Each script says what it is about to install. If one fails, its tests are skipped. */
export async function installSystemPrograms(tier) {
  for (const name of runtimeNames) await runtimePath(name);
  for (const script of [`programs --${tier}`, ...peerScripts[tier]])
    if (spawnSync(`scripts/peers/${script}`, { shell: true, stdio: ["ignore", "ignore", "inherit"] }).status !== 0)
      console.error(`test: scripts/peers/${script} failed; the tests that need its programs are skipped`);
}
