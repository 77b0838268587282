// Decides which tests each tier runs, and on which runtimes. tests/README.md explains the folders.
import { gates } from "../gates/gates.ts";
import { runtimeNames } from "../setup/runtimes.mjs";

/** Each tier includes those before it. */
const tiers = ["default", "all", "long"] as const;
type Tier = (typeof tiers)[number];

/**
 * `tier` is the first tier that runs a folder's files, on the calling runtime. `everywhere` is the
 * first that runs them on all three. Tests that mostly wait come first, so that those which compute
 * fill the cores at the end.
 */
const folders: Record<string, { readonly tier: Tier; readonly everywhere?: Tier }> = {
  systems: { tier: "long" },
  history: { tier: "long" },
  "power-cut": { tier: "long" },
  soak: { tier: "long" },
  kubernetes: { tier: "long" },
  deployments: { tier: "all" },
  interop: { tier: "all" },
  targets: { tier: "all" },
  ui: { tier: "all" },
  threats: { tier: "all" },
  fuzz: { tier: "all" },
  recordings: { tier: "all", everywhere: "long" },
  docs: { tier: "all" },
  clusters: { tier: "all" },
  program: { tier: "all", everywhere: "long" },
  runtimes: { tier: "all", everywhere: "all" },
  embedded: { tier: "all", everywhere: "all" },
  client: { tier: "all", everywhere: "all" },
  tutorials: { tier: "default", everywhere: "all" },
  simulations: { tier: "all" },
  adapters: { tier: "default", everywhere: "all" },
  plugins: { tier: "default", everywhere: "long" },
  core: { tier: "default", everywhere: "long" },
  restrictions: { tier: "default", everywhere: "long" },
  library: { tier: "default", everywhere: "long" },
  bench: { tier: "default", everywhere: "long" },
};

/** A subfolder with one of these names, at any depth, replaces the tier of its top-level folder. */
const subfolders: Record<string, Tier> = { quick: "default", slow: "all", long: "long" };

/**
 * The default tests of each of these folders share a process, because loading the code takes longer
 * than most of them. The first two often wait. The longest of the others comes next, because it
 * would otherwise keep one core busy at the end.
 */
const groups = [
  "plugins/auto-join",
  "adapters",
  "plugins",
  "core",
  "restrictions",
  "core/agent",
  "simulations/quick",
  // These replace the global timers, so they share no process with tests that have real sockets.
  "adapters/client/scripted",
  "library",
  "bench",
];

/** How a runtime handles sockets, files and signals matters to these, so --all tries all three. */
const everywhereInAll = [
  /^program\/(?:server|process|lock|terminal|encoding|log|plugins|plugin-commands|shortage|hostile-tls|many-addresses)$/,
  /^program\/(?:every-address|interfaces|other-user|root-and-links|data-directory|hanging-disk|unix-socket|dig)$/,
  /^program\/client-(?:shutdown|restart)$|^clusters\/crashes$/,
  // These prove that the other simulations would be the same on every runtime.
  /^simulations\/quick\/(?:.*determinism|seeds)$/,
];
/** These run on all three runtimes in --long only, whatever their folder says. */
const everywhereInLong = [
  /^clusters\/(?:pauses|disks|misconfigurations)$|^runtimes\/disk-faults$|^power-cut\/agents$/,
  /^simulations\/(?:gossip|simulate)$|^docs\/tutorial$|^interop\/long\/(?:nomad|vault)$/,
];
/** These need Node's own tools, or start the other runtimes themselves. */
const onlyOnNode =
  /^(?:systems|fuzz)\/|^soak\/short-run$|^targets\/long\/bundlers$|^clusters\/runtimes$|^program\/client-(?:network|environment|predecessors)$/;
const onlyOnDeno = /^program\/deno-/;

/** These run on Node, and start `consul` on the job's runtime. All others run on that runtime. */
const drivenByNode = /^(?:program|clusters|deployments|interop|ui|targets|kubernetes|power-cut)\/|^(?:docs|history)\/(?!quick\/)/;
/** These use every core, or have a load that does not slow down on a busy machine. */
const runsAlone = /^systems\/.*-tests$|^soak\/short-run$|^program\/long\/hostile-peers$/;
/** These download packages, possibly through a proxy with a private certificate authority. */
const downloads =
  /^(?:targets|kubernetes|systems)\/|^docs\/(?:readme|examples|long\/frameworks)$|^program\/(?:package|plugin-examples|deno-publish)$|docs-site$|workerd$|^deployments\/edge$/;

/** These also run with single executables. They cover what such a file could lack. */
const ofExecutables = /^program\/(?:server|plugins|console-page|process|data-directory)$/;
/** In --long, these also run with the released executable, whose machine code may have faults. */
const ofReleasedExecutable =
  /^program\/(?:long\/)?(?:hostile-.*|memory-limit|large-lists|shortage|hanging-disk)$|^clusters\/crashes$/;

/** The jobs of --all that CI runs for every commit. docs/internals/testing.md has the rule. */
const ciJobs = [
  ...[
    // Servers on Node, Bun and Deno in one cluster, and the package as a user installs it.
    ["clusters/runtimes", "program/package", "targets/launcher"],
    // No acknowledged write is lost.
    ["clusters/crashes", "clusters/cluster", "clusters/upgrade", "program/data-format"],
    // The wire protocols work with real Consul.
    ["interop/serf", "interop/rpc-server", "interop/client-agent"],
    // Security.
    ["threats/callers", "program/tls-init", "embedded/audit", "embedded/agent-tokens"],
    // What operators and applications use most.
    ["clusters/doctor", "program/reload", "program/client-shutdown"],
  ].flatMap((names) => names.map((name) => `${name} (node)`)),
  // The contracts of the ports. The default tier has already run them on Node.
  ...["runtimes", "tls", "storage", "http-limits"].flatMap((name) => [
    `runtimes/quick/${name} (bun)`,
    `runtimes/quick/${name} (deno)`,
  ]),
];

const defaultGates = ["types", "lint", "style"];

/**
 * How many seconds one test may take. That is far more than a busy machine needs, because the
 * timeout only stops tests that hang. A test with real processes gets more than `waitLimit`, so
 * that the wait fails first and says what it was waiting for.
 */
const timeouts = { unit: 120, process: 300, download: 600, gate: 600, long: 3600 };

/** One process, which runs either a static check or test files. */
export interface Job {
  readonly title: string;
  readonly timeoutSeconds: number;
  readonly gate?: string;
  /** The names of its files, such as "core/formats/go/text". */
  readonly tests: readonly string[];
  /** The runtime under test. */
  readonly runtime: string;
  /** The runtime that runs the files. */
  readonly runner?: string;
  /** The folder whose files share this process. */
  readonly group?: string | undefined;
  readonly runsAlone?: boolean;
  readonly downloads?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

interface Choice {
  readonly tier: Tier | "ci";
  /** Parts of paths. With the default tier, they choose files of any tier. */
  readonly filters: readonly string[];
  readonly runtime: string;
}

/** Returns the jobs of a run, in their order. Throws if a filter finds nothing. */
export function chooseJobs(tests: readonly string[], { tier, filters, runtime }: Choice): Job[] {
  const matches = (test: string, filter: string) => `tests/${test}.test.ts`.includes(filter);
  const chosen = tests.filter((test) => filters.length === 0 || filters.some((filter) => matches(test, filter)));
  const testJobs = mergeGroups(
    chosen.flatMap((test) => {
      if (tier === "ci") return jobsOf(test, "all", "node").filter(({ title }) => ciJobs.includes(title));
      if (tier === "default" && filters.length > 0) return [jobOf(test, tierOf(test), onlyRuntimeOf(test) ?? runtime)];
      return jobsOf(test, tier, runtime);
    }),
  );

  const idle = filters.find((filter) => !testJobs.some((job) => job.tests.some((test) => matches(test, filter))));
  if (idle !== undefined) throw new Error(`no test file ${tier === "default" ? "" : "of this tier "}has "${idle}" in its path`);
  if (filters.length > 0) return testJobs;

  const missing = tier === "ci" && ciJobs.find((title) => !testJobs.some((job) => job.title === title));
  if (missing) throw new Error(`--all has no job "${missing}"; correct ciJobs in scripts/testing/tiers.ts`);
  const names = Object.keys(gates).filter((gate) => (defaultGates.includes(gate) ? tier !== "ci" : tier !== "default"));
  return [
    ...names.map((gate) => ({ title: `check ${gate}`, gate, tests: [], runtime, timeoutSeconds: timeouts.gate })),
    ...testJobs,
  ];
}

const topFolderOf = (test: string) => test.split("/")[0] as string;
const onlyRuntimeOf = (test: string) => (onlyOnNode.test(test) ? "node" : onlyOnDeno.test(test) ? "deno" : undefined);

/** The first tier that runs a file. */
function tierOf(test: string): Tier {
  const folder = folders[topFolderOf(test)];
  if (folder === undefined) throw new Error(`tests/${test}.test.ts is in no tier; add its folder to scripts/testing/tiers.ts`);
  const subfolder = test
    .split("/")
    .slice(0, -1)
    .findLast((name) => Object.hasOwn(subfolders, name));
  return subfolders[subfolder ?? ""] ?? folder.tier;
}

function everywhereFrom(test: string): Tier | undefined {
  if (everywhereInAll.some((pattern) => pattern.test(test))) return "all";
  if (everywhereInLong.some((pattern) => pattern.test(test))) return "long";
  return folders[topFolderOf(test)]?.everywhere;
}

/** The jobs in which a tier runs one file. */
function jobsOf(test: string, tier: Tier, runtime: string): Job[] {
  const reaches = (first: Tier | undefined) => first !== undefined && tiers.indexOf(first) <= tiers.indexOf(tier);
  if (!reaches(tierOf(test))) return [];

  const only = onlyRuntimeOf(test);
  const runtimes: string[] = only === undefined && reaches(everywhereFrom(test)) ? runtimeNames : [only ?? runtime];
  // The search for the rarest planted errors needs this many seeds.
  const env = tier === "long" ? { MUTATION_SEEDS: process.env.MUTATION_SEEDS ?? "4000" } : {};
  const isOfRelease = tier === "long" && ofReleasedExecutable.test(test);
  const executables: string[] = ofExecutables.test(test) ? runtimeNames : isOfRelease ? ["bun"] : [];
  return [
    ...runtimes.map((name) => jobOf(test, tier, name, env)),
    ...executables.map((name) => ({
      ...jobOf(test, tier, name, { ...env, CONSUL_AS_EXECUTABLE: "1" }),
      title: `${test} (executable of ${name})`,
    })),
  ];
}

function jobOf(test: string, tier: Tier, runtime: string, env = {}): Job {
  const enclosing = tierOf(test) === "default" ? groups.filter((group) => test.startsWith(`${group}/`)) : [];
  const group = enclosing.sort().at(-1);
  const kind = downloads.test(test) ? "download" : group === undefined ? "process" : "unit";
  return {
    title: `${test} (${runtime})`,
    timeoutSeconds: timeouts[tier === "long" ? "long" : kind],
    tests: [test],
    runtime,
    runner: drivenByNode.test(test) ? "node" : runtime,
    group,
    runsAlone: runsAlone.test(test),
    downloads: kind === "download",
    env: { TEST_TIER: tier, ...env },
  };
}

/** Merges the jobs of each group and runtime. The jobs without a group come first. */
function mergeGroups(jobs: readonly Job[]): Job[] {
  const order = [...Object.keys(folders), ...groups.map((group) => `${group}/`)];
  const rankOf = ({ group, title }: Job) => order.indexOf(group === undefined ? topFolderOf(title) : `${group}/`);
  const sorted = jobs.toSorted((left, right) => rankOf(left) - rankOf(right));
  const byTitle = Map.groupBy(sorted, ({ group, runtime, title }) => (group === undefined ? title : `${group} (${runtime})`));
  return [...byTitle].flatMap(([title, members]) =>
    members.length === 1 ? members : { ...(members[0] as Job), title, tests: members.flatMap(({ tests }) => tests) },
  );
}
