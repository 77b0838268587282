/**
 * The programs that this one is compared with: real Consul and Serf, from the folder $PEERS or
 * ~/.peers (`scripts/peers/consul` installs them).
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

export type PeerName = "consul" | "serf";

const goSource = "go-client/src/github.com/hashicorp/consul";

type Found = { readonly path: string } | { readonly missing: string };

/** The program's path, or why there is none. On CI (CI=true) a missing program is an error. */
export function findPeer(name: PeerName): Found {
  const missing = `the real ${name === "consul" ? "Consul" : "Serf"} is not there (scripts/peers/consul brings it)`;
  return findAmongPeers([`bin/${name}`, name], missing);
}

/**
 * The executable of Consul 2.1 or 1.21 that the variable RECENT_CONSUL names. No package registry
 * has these, so it may be missing on CI, too. Only tests/interop/long/recent-consul may call this.
 */
export function findRecentConsul(): Found {
  const path = process.env["RECENT_CONSUL"];
  if (path) return { path };
  const missing = "RECENT_CONSUL does not name an executable of Consul 2.1 or 1.21";
  console.log(`SKIPPED: ${missing}`);
  return { missing };
}

/** The executable that RECENT_CONSUL names, or else Consul 1.8.7. */
export function findNewestConsul(): Found {
  return process.env["RECENT_CONSUL"] ? findRecentConsul() : findPeer("consul");
}

/** The major and minor version of a Consul, such as "2.1". Empty if the program is missing. */
export function versionOf(consul: Found): string {
  if ("missing" in consul) return "";
  return /v(\d+\.\d+)/.exec(execFileSync(consul.path, ["version"], { encoding: "utf8" }))?.[1] ?? "";
}

/** Like {@link findPeer}, for the compiled tests of a package of Consul's Go client. */
export function findGoTests(goPackage: string): Found {
  const missing = "the tests of Consul's Go client are not there (scripts/peers/go-client compiles them)";
  return findAmongPeers([`${goSource}/${goPackage}/tests`], missing);
}

/** Like {@link findPeer}, for a file of Consul's source. */
export function findGoSource(file: string): Found {
  return findAmongPeers([`${goSource}/${file}`], "Consul's source is not there (scripts/peers/go-client brings it)");
}

/** Like {@link findPeer}, for two programs that depend on Consul. */
export function findNomadOrVault(name: "nomad" | "vault"): Found {
  return findAmongPeers([`nomad-and-vault/bin/${name}`], `${name} is not there (scripts/peers/nomad-and-vault brings it)`);
}

/** Like {@link findPeer}, for the file that marks a complete installation of other tools. */
export function findIntegrations(): Found {
  const missing = "the tools of the integrations guide are not there (scripts/peers/integrations brings them)";
  return findAmongPeers(["integrations/installed"], missing);
}

/** Like {@link findPeer}, for a server with the API of S3. */
export function findMinio(): Found {
  return findAmongPeers(["minio/bin/minio"], "MinIO is not there (scripts/peers/minio brings it)");
}

/** Like {@link findPeer}, for the program that renders the chart. */
export function findHelm(): Found {
  return findAmongPeers(["kubernetes/bin/helm"], "Helm is not there (scripts/peers/kubernetes --helm brings it)");
}

/** Like {@link findPeer}, for the store that the benchmark compares with. */
export function findEtcd(): Found {
  return findAmongPeers(["kubernetes/bin/etcd"], "etcd is not there (scripts/peers/kubernetes brings it)");
}

/** Like {@link findPeer}, for the program that checks the rules of Prometheus. */
export function findPromtool(): Found {
  return findAmongPeers(["bin/promtool"], "promtool is not there (scripts/peers/promtool brings it)");
}

/** Like {@link findPeer}, for the file that marks a complete installation of Wine. */
export function findWine(): Found {
  return findAmongPeers(["wine/installed"], "Wine is not there (scripts/peers/wine brings it)");
}

function findAmongPeers(candidates: readonly string[], missing: string): Found {
  const folder = process.env["PEERS"] ?? join(homedir(), ".peers");
  const path = candidates.map((candidate) => join(folder, candidate)).find((candidate) => existsSync(candidate));
  if (path !== undefined) return { path };
  if (process.env["CI"] === "true") throw new Error(missing);
  return { missing };
}
