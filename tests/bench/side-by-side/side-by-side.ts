/**
 * Compares Proconsul on each runtime with the real Consul. All are measured in turn on the same
 * machine, because only such figures can be compared.
 *
 *   round 1: write: node, bun, Consul   watch: node, bun, Consul   …   round 2: …   ──► medians, ratios, a table
 *              └─ measure.ts, a process of its own: it starts the servers, loads them, and leaves nothing behind
 *
 * Run by scripts/bench. The table goes to standard output, progress and failures go to standard
 * error.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { on, once } from "node:events";
import { writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { messageOf } from "../../../core/base/errors/errors.ts";
import { findEtcd, findNewestConsul } from "../../support/peer.ts";
import { findProgram, root } from "../../support/system.ts";
import { type Size, sizes } from "./features/data.ts";
import type { RowResult } from "./features/harness.ts";
import { installCommand } from "./features/installed.ts";
import { FeatureReport } from "./features/report.ts";
import { type Figure, Figures } from "./figures.ts";
import type { BenchOptions } from "./options.ts";
import { plot } from "./plot.ts";
import { instancesPerNode, nodesAtScaleOne } from "./production/catalog.ts";

const scaled = ["production-cluster", "production-servers", "production-restricted", "production-agent"] as const;
/** The parts of the family `production`. Each is a measurement of its own. */
const production = [...scaled, "production-connect"] as const;
/** These families take gigabytes, so they run only if they are named. */
const large = ["large-fleet", "large-fleet-subscriptions", "scale"] as const;
/** These families also measure etcd, and so have a table of their own. */
const withEtcd: readonly FamilyName[] = ["etcd", "failover"];
/** These families send one request at a time, and need no load generator. */
const sequential = ["features", "interfaces"] as const;
const families = [
  ...sequential,
  ...production,
  "write",
  "limit",
  "watch",
  "churn",
  "changes",
  "follow",
  "acl",
  "fairness",
  "cluster",
  "etcd",
  "failover",
  "fleet",
  "idle",
  ...large,
] as const;
export type FamilyName = (typeof families)[number];
const runtimes = ["node", "bun", "deno"] as const;
const executables = ["node-executable", "bun-executable"] as const;

/**
 * The time limit for a measurement in seconds, without its periods of load. A measurement that
 * exceeds it hangs. No family has more than `loadsMax` periods of load.
 */
const besidesMax = 600;
const loadsMax = 40;
/** The production workload has a fixed amount of work instead, which is large at scale 1. */
const productionSecondsMax = 2400;
const peerName = "Consul";
const countMax = 9999;

interface Subject {
  readonly name: string;
  readonly command: string;
  readonly environment: Readonly<Record<string, string>>;
}

const running = new Set<ChildProcess>();
let interrupted = false;
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.once(signal, () => {
    interrupted = true;
    for (const measurement of running) end(measurement);
  });
}

/**
 * Ends a measurement together with its load generator. The measurement stops its servers and
 * removes its files itself.
 */
function end(measurement: ChildProcess): void {
  try {
    process.kill(-(measurement.pid as number), "SIGTERM");
  } catch {
    // The process has already ended.
  }
}

/**
 * Yields whenever the measurement waits for its turn: around the warm-up of `production`, and
 * before each row of `features`. Returns the reason if the measurement failed.
 */
async function* measure(
  family: FamilyName,
  subject: Subject,
  options: Omit<BenchOptions, "command">,
  take: (result: Figure | RowResult) => void,
): AsyncGenerator<void, string | undefined> {
  const program = join(dirname(fileURLToPath(import.meta.url)), "measure.mjs");
  const child = spawn(process.execPath, [program, family, JSON.stringify({ ...options, command: subject.command })], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
    env: { ...process.env, ...subject.environment, CONSUL_AS_BUILT: "1" },
    // The measurement gets its own process group. So its load generator ends together with it,
    // and Ctrl-C reaches it only through this process.
    detached: true,
  });
  const error = await once(child, "spawn").then(() => undefined, messageOf);
  if (error !== undefined) return error;
  running.add(child);
  let said = "";
  let late = false;
  const secondsMax =
    family.startsWith("production") || family.startsWith("large-fleet") || family === "churn"
      ? productionSecondsMax + options.warmUpSeconds
      : besidesMax + loadsMax * options.seconds;
  const endLate = (): void => {
    late = true;
    end(child);
  };
  let timer = setTimeout(endLate, secondsMax * 1000);
  child.stderr?.on("data", (chunk) => (said += chunk));
  const closed = new Promise<number | null>((resolve) => child.once("close", resolve));
  for await (const [message] of on(child, "message", { close: ["close"] })) {
    if (message !== "waiting") take(message);
    else {
      // Another subject's time must not count against this one.
      clearTimeout(timer);
      yield;
      timer = setTimeout(endLate, secondsMax * 1000);
      // If the process has ended meanwhile, its exit code reports that.
      child.send("continue", () => {});
    }
  }
  const code = await closed;
  clearTimeout(timer);
  running.delete(child);
  if (late) return `it did not end within ${secondsMax} s`;
  return code === 0 ? undefined : said.trim() || `it ended with code ${code}`;
}

function refuse(reason: string): never {
  console.error(`bench: ${reason}`);
  process.exit(1);
}

function options() {
  const text = { type: "string" } as const;
  try {
    const options = {
      runtimes: text,
      only: text,
      rounds: text,
      seconds: text,
      scale: text,
      seed: text,
      sizes: text,
      rows: text,
      effort: text,
      plot: text,
      consul: text,
      "join-rate": text,
      "warm-up": text,
      "warm-up-together": { type: "boolean" } as const,
    };
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

function chosen<Name extends string>(option: string, all: readonly Name[], names: string | undefined): readonly Name[] {
  if (names === undefined) return all;
  const wrong = names.split(",").find((name) => !(all as readonly string[]).includes(name));
  if (wrong !== undefined) refuse(`--${option}: '${wrong}' is none of ${all.join(", ")}`);
  return all.filter((name) => names.split(",").includes(name));
}

function count(option: string, value: string): number {
  return /^[1-9]\d{0,3}$/.test(value) ? Number(value) : refuse(`--${option}: '${value}' is not a number from 1 to ${countMax}`);
}

function factor(option: string, value: string): number {
  const number = Number(value);
  return number >= 0.01 && number <= 10 ? number : refuse(`--${option}: '${value}' is not a number from 0.01 to 10`);
}

function pattern(option: string, source: string): string {
  try {
    return new RegExp(source).source;
  } catch (error) {
    return refuse(`--${option}: ${messageOf(error)}`);
  }
}

const given = options();
const rounds = count("rounds", given.rounds ?? "3");
const seconds = count("seconds", given.seconds ?? "5");
const givenSeed = given.seed === undefined ? undefined : count("seed", given.seed);
const measuredSizes = chosen("sizes", sizes, given.sizes);
const rows = pattern("rows", given.rows ?? "");
const effort = factor("effort", given.effort ?? "1");
const joinsPerSecond = count("join-rate", given["join-rate"] ?? "40");
const warmUpSeconds = given["warm-up"] === "0" ? 0 : count("warm-up", given["warm-up"] ?? "600");
const scales = given.scale
  ?.split(",")
  .map((scale) => factor("scale", scale))
  .toSorted((left, right) => left - right);
const productionScales = scales ?? [0.2, 1];
const only = given.only?.split(",").flatMap((name) => (name === "production" ? production : [name]));
const isLarge = (family: FamilyName): boolean => large.some((name) => name === family);
const wanted = chosen("only", families, only?.join(",")).filter((family) => !isLarge(family) || only !== undefined);
const original = consulSubject(given.consul);
const measured = original.isCurrent ? wanted : withoutFeatures(wanted);
if (given.plot !== undefined && !measured.includes("production-cluster")) refuse("--plot needs the family production-cluster");
const missingGenerator = ["wrk", "dnsperf"].find((program) => findProgram(program) === undefined);
if (missingGenerator !== undefined && !measured.every((family) => sequential.some((name) => name === family)))
  refuse(`${missingGenerator} is missing (Debian: apt-get install ${missingGenerator})`);
const ourNames = chosen("runtimes", [...runtimes, ...executables], given.runtimes ?? runtimes.join(","));
const subjects = [...ourNames.map(buildSubject), original];
if (measured.includes("features") && runtimes.some((name) => ourNames.includes(name))) installCommand();
const hasEtcd = (family: FamilyName): boolean => withEtcd.includes(family);
const etcd = measured.some(hasEtcd) ? etcdSubject() : undefined;

function buildSubject(name: string): Subject {
  const runtime = name.replace(/-executable$/, "");
  const environment = { CONSUL_RUNTIME: runtime };
  const env = { ...process.env, ...environment };
  execFileSync(join(root, "scripts/prepare"), { env, stdio: ["ignore", 2, 2] });
  if (name === runtime) return { name, command: join(root, "scripts/consul"), environment };
  const path = execFileSync(join(root, "scripts/executable"), [runtime], { env, encoding: "utf8", stdio: ["ignore", "pipe", 2] });
  // Like Consul, an executable runs no scripts, so it has no rows for a bare socket.
  return { name, command: path.trim(), environment: { CONSUL_RUNTIME: "" } };
}

function consulSubject(path: string | undefined): Subject & { readonly isCurrent: boolean } {
  const peer = path === undefined ? findNewestConsul() : { path };
  if ("missing" in peer) refuse(peer.missing);
  const command = resolve(peer.path);
  const { stdout, error } = spawnSync(command, ["version"], { encoding: "utf8" });
  const [version, major, minor] =
    /^Consul v?(\d+)\.(\d+).*/.exec(stdout ?? "") ?? refuse(`--consul: ${command} is not Consul. ${error?.message ?? ""}`);
  console.error(`comparing with ${version}`);
  const isAtLeast = (minorMin: number): boolean => Number(major) > 1 || Number(minor) >= minorMin;
  const hasGrpcTls = isAtLeast(14);
  const environment = { CONSUL_RUNTIME: "", ...(hasGrpcTls && { TEST_GRPC_TLS_PORT: "1" }) };
  return { name: peerName, command, environment, isCurrent: isAtLeast(21) };
}

/** The rows of `features` use settings and endpoints that old releases of Consul lack. */
function withoutFeatures(named: readonly FamilyName[]): readonly FamilyName[] {
  const reason = "the family features needs Consul 2.1 or 1.21. Name its executable with --consul";
  if (only?.includes("features")) refuse(reason);
  if (only === undefined) console.error(`SKIPPED: ${reason}`);
  return named.filter((family) => family !== "features");
}

function etcdSubject(): Subject {
  if ("missing" in findEtcd()) spawnSync(join(root, "scripts/peers/kubernetes"), { stdio: ["ignore", 2, 2] });
  const peer = findEtcd();
  if ("missing" in peer) refuse(peer.missing);
  return { name: "etcd", command: peer.path, environment: {} };
}

function subjectsOf(family: FamilyName): readonly Subject[] {
  return hasEtcd(family) && etcd !== undefined ? [...subjects, etcd] : subjects;
}

interface Measurement {
  readonly family: FamilyName;
  readonly scale: number;
  readonly size: Size;
  readonly seed: number;
  /** Begins the names of the figures. */
  readonly prefix: string;
}

function measurementsOf(family: FamilyName, round: number): Measurement[] {
  const plain: Measurement = { family, scale: 1, size: "small", seed: givenSeed ?? 1, prefix: "" };
  if (family === "features") {
    const seed = givenSeed === undefined ? randomInt(1, countMax) : givenSeed + round - 1;
    return measuredSizes.map((size) => ({ ...plain, size, seed, prefix: `${size}, seed ${seed}, ` }));
  }

  const isScaleOneByDefault = isLarge(family) || family === "fleet";
  if (!isScaleOneByDefault && !scaled.some((name) => name === family)) return [plain];
  return (isScaleOneByDefault ? (scales ?? [1]) : productionScales).map((scale) => ({
    ...plain,
    scale,
    prefix: `scale ${scale}, `,
  }));
}

const names = subjects.map(({ name }) => name);
const figures = new Figures();
const figuresBesideEtcd = new Figures();
const featureReport = new FeatureReport(names, peerName);
let failures = 0;

async function* measureAndReport(round: number, measurement: Measurement, subject: Subject): AsyncGenerator<void> {
  const { family, prefix, ...amounts } = measurement;
  if (interrupted || (family === "scale" && subject.name === peerName)) return;
  const title = `${family}, ${prefix}${subject.name}`;
  console.error(`round ${round} of ${rounds}: ${title}`);

  const fail = (reason: string): void => {
    failures++;
    console.error(`FAILED ${title}: ${reason}`);
  };
  const takeRow = (row: RowResult): void => {
    featureReport.add({ subject: subject.name, size: amounts.size, round }, row);
    if ("error" in row.outcome) fail(`${row.name} (${row.phase}): ${row.outcome.error}`);
  };
  const table = hasEtcd(family) ? figuresBesideEtcd : figures;
  const take = (result: Figure | RowResult): void => {
    if ("outcome" in result) takeRow(result);
    else table.add(subject.name, { ...result, name: prefix + result.name });
  };

  const common = { consul: original.command, seconds, warmUpSeconds, joinsPerSecond, rows, effort };
  const failure = yield* measure(family, subject, { ...common, ...amounts, isEtcd: subject === etcd }, take);
  if (failure !== undefined && !interrupted) fail(failure);
}

/** Gives each one turn after the other. The order reverses each time, which cancels a drift. */
async function runInLockstep(measurements: readonly AsyncGenerator<void>[]): Promise<void> {
  let unfinished = measurements;
  while (unfinished.length > 0) {
    const waiting: AsyncGenerator<void>[] = [];
    for (const one of unfinished) if (!(await one.next()).done) waiting.push(one);
    unfinished = waiting.toReversed();
  }
}

async function runOneByOne(measurements: readonly AsyncGenerator<void>[]): Promise<void> {
  if (given["warm-up-together"]) {
    for (const one of measurements) await one.next();
    await Promise.all(measurements.map((one) => one.next()));
  }
  for (const one of measurements) while (!(await one.next()).done);
}

for (let round = 1; round <= rounds; round++) {
  for (const measurement of measured.flatMap((family) => measurementsOf(family, round))) {
    // Each round begins with another subject, so that none always has idle clusters beside it.
    const compared = subjectsOf(measurement.family);
    const first = (round - 1) % compared.length;
    const order = [...compared.slice(first), ...compared.slice(0, first)];
    const all = order.map((subject) => measureAndReport(round, measurement, subject));
    await (measurement.family === "features" ? runInLockstep(all) : runOneByOne(all));
  }
}
if (measured.includes("features")) console.log(`${featureReport.format()}\n`);
if (measured.some((family) => family !== "features" && !hasEtcd(family))) console.log(figures.table(names, peerName));
if (etcd !== undefined) console.log(`\n${figuresBesideEtcd.table([...names, etcd.name], peerName, etcd.name)}`);
if (given.plot !== undefined) {
  const pointsOf = (name: string) =>
    productionScales.flatMap((scale) => {
      const cost = figures.shown(`scale ${scale}, mixed load: CPU of all five agents (s)`, name);
      return cost === undefined ? [] : { instances: scale * nodesAtScaleOne * instancesPerNode, cost };
    });
  const lines = names.map((name) => ({ name, points: pointsOf(name) }));
  writeFileSync(given.plot, plot("CPU seconds of three servers and two client agents, in 30 s of mixed load", lines));
}
if (failures > 0) console.error(`${failures} measurements failed`);
process.exitCode = interrupted ? 130 : failures > 0 ? 1 : 0;
