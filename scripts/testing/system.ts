// Installs the programs that --ci, --all and --long need beyond npm's packages.
import { spawnSync } from "node:child_process";
import { runtimeNames, runtimePath } from "../setup/runtimes.mjs";

const ofAll = ["consul", "go-client", "promtool", "minio"];
/** The scripts in scripts/peers that each tier needs, besides `programs`. */
const peerScripts = {
  ci: ["consul"],
  all: [...ofAll, "kubernetes --helm"],
  long: [...ofAll, "nomad-and-vault", "integrations", "kubernetes", "wine"],
};

/** Each script says what it is about to install. If one fails, its tests are skipped. */
export async function installSystemPrograms(tier: keyof typeof peerScripts): Promise<void> {
  for (const name of runtimeNames) await runtimePath(name);
  for (const script of [`programs --${tier}`, ...peerScripts[tier]])
    if (spawnSync(`scripts/peers/${script}`, { shell: true, stdio: ["ignore", "ignore", "inherit"] }).status !== 0)
      console.error(`test: scripts/peers/${script} failed; the tests that need its programs are skipped`);
}
