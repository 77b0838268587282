// Decides which tests each tier runs, and on which runtimes. docs/internals/testing.md explains the
// tiers.
import { gates } from "../gates/gates.ts";
import { runtimeNames } from "../setup/runtimes.mjs";

const tiers = ["default", "all", "long"];

/** The patterns in this file know a test by its name without the folder of its tier. */
const plain = (name) => name.replace(/\/(?:quick|slow|long)\//, "/");

/** These tests need the executable that the variable RECENT_CONSUL names. */
const ofRecentConsul = /^interop\/recent-consul\//;

/**
 * The first row that matches the name of a test file decides. `once` is the first tier that runs
 * the file, on the calling runtime or the one in `only`. `everywhere` is the first tier that runs
 * it on all three. Tests that mostly wait come first, so that those which compute fill the cores at
 * the end. The files of a `group` share one process, because loading and compiling the code under
 * test takes longer than most unit tests.
 */
const rows = [
  // These run the whole default tier, which uses every core.
  { files: /^systems\/.*-tests$/, once: "long", only: "node", runsAlone: true },
  // Only this tier installs Wine.
  { files: /^systems\//, once: "long", only: "node" },
  { files: /^history\/checkers$/, once: "default" },
  { files: /^history\//, once: "long" },
  // Only this tier installs the programs for its file systems.
  { files: /^power-cut\/agents$/, once: "long", everywhere: "long" },
  { files: /^power-cut\//, once: "long" },
  { files: /^soak\/verdict$/, once: "default" },
  // Its load does not slow down on a busy machine, and no request may time out.
  { files: /^soak\//, once: "long", only: "node", runsAlone: true },
  // Only this tier installs the two programs, which are large.
  { files: /^interop\/(?:nomad|vault)$/, once: "long", everywhere: "long" },
  { files: ofRecentConsul, once: "long" },
  // Only this tier installs Kubernetes and the programs that build images.
  { files: /^kubernetes\//, once: "long" },
  // These are the slowest files whose subject also has a quicker test in --all.
  { files: /^interop\/(?:go-client|shop|gossip-encryption|metrics|federation|two-datacenters|move-and-undo)$/, once: "long" },
  { files: /^ui\/(?:keys|night|traps|limits)$/, once: "long" },
  // It installs VitePress, and builds the whole site.
  { files: /^ui\/docs-site$/, once: "long" },
  { files: /^clusters\/(?:tutorials|large-writes|identity|procedures)$/, once: "long" },
  // Rollup and webpack take long for the whole package. program/package covers esbuild in --all.
  { files: /^targets\/bundlers$/, once: "long", only: "node" },
  // It builds everything, and each part has a test in --all.
  { files: /^targets\/release$/, once: "long" },

  { files: /^deployments\/(?:development|client-agent)$/, once: "default" },
  { files: /^deployments\//, once: "all" },
  { files: /^(?:interop|targets)\//, once: "all" },
  { files: /^ui\//, once: "all" },
  { files: /^threats\/table$/, once: "default" },
  { files: /^threats\//, once: "all" },
  // Only Node can count the blocks of code that ran.
  { files: /^fuzz\//, once: "all", only: "node" },
  { files: /^recordings\//, once: "all", everywhere: "long" },

  { files: /^docs\/translations$/, once: "default" },
  { files: /^docs\/(?:guides|frameworks)$/, once: "long" },
  // Only this tier installs the programs of its examples.
  { files: /^docs\/integrations$/, once: "long" },
  { files: /^docs\/tutorial$/, once: "all", everywhere: "long" },
  { files: /^docs\//, once: "all" },

  // How a runtime handles sockets, files and signals matters to these.
  { files: /^clusters\/runtimes$/, once: "all", only: "node" },
  { files: /^clusters\/crashes$/, once: "all", everywhere: "all" },
  { files: /^clusters\/(?:pauses|disks|misconfigurations)$/, once: "all", everywhere: "long" },
  { files: /^clusters\//, once: "all" },
  { files: /^program\/client-(?:shutdown|restart)$/, once: "all", everywhere: "all" },
  { files: /^program\/deno-/, once: "all", only: "deno" },
  // These start all three runtimes themselves.
  { files: /^program\/client-(?:network|environment|predecessors)$/, once: "all", only: "node" },
  { files: /^program\/(?:memory|memory-limit|large-lists)$/, once: "long", everywhere: "long" },
  // Its attacks do not slow down on a busy machine, and no TLS handshake may time out.
  { files: /^program\/hostile-peers$/, once: "long", everywhere: "long", runsAlone: true },
  {
    files:
      /^program\/(?:server|process|lock|terminal|encoding|log|plugins|plugin-commands|shortage|hostile-tls|many-addresses|every-address|interfaces|other-user|root-and-links|data-directory|hanging-disk|unix-socket|dig)$/,
    once: "all",
    everywhere: "all",
  },
  { files: /^program\//, once: "all", everywhere: "long" },

  // These are the contracts of the ports.
  {
    files: /^runtimes\/(?:runtimes|tls|storage|http-limits|shortage|paused|keep-alive|early-reset|stop-events)$/,
    once: "default",
    everywhere: "all",
  },
  { files: /^runtimes\/disk-faults$/, once: "all", everywhere: "long" },
  { files: /^embedded\/embed$/, once: "default", everywhere: "all" },
  { files: /^(?:runtimes|embedded|client)\//, once: "all", everywhere: "all" },
  { files: /^tutorials\/auto-join$/, once: "all", everywhere: "all" },
  { files: /^tutorials\//, once: "default", everywhere: "all" },

  // A simulated history is the same on every runtime, which the tests of determinism prove.
  { files: /^simulations\/(?:(?:gossip-)?determinism|seeds)$/, once: "default", everywhere: "all", group: "simulations" },
  { files: /^simulations\/mutants-fit$/, once: "default" },
  { files: /^simulations\/(?:.*mutations|log|effects|command|warning-storm-5000)$/, once: "long" },
  { files: /^simulations\/(?:gossip|simulate)$/, once: "all", everywhere: "long" },
  { files: /^simulations\//, once: "all" },

  // These replace the global timers, so they share no process with tests that have real sockets.
  { files: /^adapters\/client\/scripted\//, once: "default", everywhere: "all", group: "adapters/client" },
  // It runs five agents in real time.
  { files: /^adapters\/playground-shell$/, once: "all", everywhere: "all" },
  { files: /^adapters\//, once: "default", everywhere: "all", group: "adapters" },

  // These search hundreds of random histories, or build lists of many thousand rows.
  {
    files: /^core\/(?:protocols\/raft\/cluster|protocols\/serf\/simulation|.*\/properties|.*\/long-(?:lists|answers))$/,
    once: "all",
    everywhere: "long",
  },
  // It compiles some hundred schemas, and makes every request of the API.
  { files: /^plugins\/openapi\/answers$/, once: "all", everywhere: "long" },
  // It tries each fault with the API of each cloud.
  { files: /^plugins\/auto-join\/cloud\/faults$/, once: "all", everywhere: "long" },
  // It needs dnsmasq.
  { files: /^plugins\/auto-join\/anywhere\/srv-and-dns$/, once: "all", everywhere: "long" },
  ...["plugins/auto-join", "plugins", "core/agent", "core"].map((group) => ({
    files: new RegExp(`^${group}/`),
    once: "default",
    everywhere: "long",
    group,
  })),
  { files: /^restrictions\//, once: "default", everywhere: "long", group: "restrictions" },
  { files: /^(?:library|bench)\//, once: "default", everywhere: "long", group: "library" },
];

/**
 * The first two groups often wait. The others compute, and the longest comes first, because it
 * would otherwise keep one core busy after all else has ended.
 */
const groupOrder = [
  "plugins/auto-join",
  "adapters",
  "plugins",
  "core",
  "restrictions",
  "core/agent",
  "simulations",
  "adapters/client",
  "library",
];

/** These tests run on Node, and start `consul` on the job's runtime. All others run on it. */
const drivenByNode =
  /^(?:program|clusters|deployments|interop|ui|targets|kubernetes|power-cut)\/|^docs\/(?!translations)|^history\/(?!checkers)/;

/** These tests also run with single executables. They cover what such a file could lack. */
const ofExecutables = /^program\/(?:server|plugins|console-page|process|data-directory)$/;

/**
 * In the tier --long, these also run with the released executable. It is compiled to machine code,
 * so it can have faults, and needs for memory, that Bun itself does not have.
 */
const ofReleasedExecutable = /^program\/(?:hostile-.*|memory-limit|large-lists|shortage|hanging-disk)$|^clusters\/crashes$/;

/** These tests start `consul` on all three runtimes at once. */
const mixesRuntimes = /^(?:history\/(?:proconsul|upgrade)|soak\/short-run|clusters\/runtimes)$/;

/** These tests download packages, possibly through a proxy with a private certificate authority. */
const downloads =
  /^(?:targets|kubernetes|systems)\/|^docs\/(?:readme|examples|frameworks)$|^program\/(?:package|plugin-examples)$|docs-site$|workerd$|^deployments\/edge$/;

const defaultGates = ["types", "lint", "style"];

/**
 * The jobs of --all that CI runs for every commit. They are chosen by how many fixes of the product
 * came with a change to their file, and by their time. docs/internals/testing.md has the limit.
 */
const ciTests = [
  // Servers on Node, Bun and Deno in one cluster, and the package as a user installs it.
  { names: ["clusters/runtimes", "program/package", "targets/launcher"] },
  // No acknowledged write is lost.
  { names: ["clusters/crashes", "clusters/cluster", "clusters/upgrade", "program/data-format"] },
  // The wire protocols work with real Consul.
  { names: ["interop/serf", "interop/rpc-server", "interop/client-agent"] },
  // Security.
  { names: ["threats/callers", "program/tls-init", "embedded/audit", "embedded/agent-tokens"] },
  // What operators and applications use most.
  { names: ["clusters/doctor", "program/reload", "program/client-shutdown"] },
  // The contracts of the ports. The default tier has already run them on Node.
  { names: ["runtimes", "tls", "storage", "http-limits"].map((name) => `runtimes/quick/${name}`), runtimes: ["bun", "deno"] },
];

/**
 * How many seconds one test may take. That is far more than a busy machine needs, because the
 * timeout only stops tests that hang. A test with real processes gets more than `waitLimit`, so
 * that the wait fails first and says what it was waiting for.
 */
const timeouts = { unit: 120, process: 300, download: 600, gate: 600, long: 3600 };

/**
 * Returns the jobs of a run. A job has `title`, `runtime` and either `gate`, the name of a static
 * check, or `name` and `tests`, the names of its files such as "core/formats/go/text". Throws if a
 * filter finds nothing.
 */
export function chooseJobs(tests, options) {
  const { tier, filters, runtime, shard } = options;
  const testJobs = tier === "ci" ? ciTestJobs(tests, options) : tierTestJobs(tests, options);

  const idle = filters.find((filter) => !testJobs.some((job) => job.tests.some((test) => matches(test, filter))));
  if (idle !== undefined) throw new Error(`no test file ${tier === "default" ? "" : "of this tier "}has "${idle}" in its path`);

  const gateJobs = filters.length > 0 ? [] : gatesOf(tier).map((gate) => gateJob(gate, runtime));
  const all = [...gateJobs, ...testJobs];
  if (shard.count > all.length) throw new Error(`--shard cannot split ${all.length} jobs into ${shard.count} parts`);
  // The split comes first, so that it is the same on every machine.
  return all.filter((job, at) => at % shard.count === shard.index - 1 && isAvailable(job));
}

const matches = (test, filter) => `tests/${test}.test.ts`.includes(filter);
const isChosen = (test, filters) => filters.length === 0 || filters.some((filter) => matches(test, filter));

function gatesOf(tier) {
  if (tier === "default") return defaultGates;
  return Object.keys(gates).filter((gate) => tier !== "ci" || !defaultGates.includes(gate));
}

function ciTestJobs(tests, options) {
  const candidates = tierTestJobs(tests, { ...options, tier: "all", filters: [], runtime: "node" });
  const titles = ciTests.flatMap(({ names, runtimes = ["node"] }) =>
    names.flatMap((name) => runtimes.map((runtime) => `${name} (${runtime})`)),
  );
  const missing = titles.find((title) => !candidates.some((job) => job.title === title));
  if (missing !== undefined) throw new Error(`--all has no job "${missing}"; correct ciTests in scripts/testing/tiers.mjs`);
  return candidates.filter(({ title, name }) => titles.includes(title) && isChosen(name, options.filters));
}

function tierTestJobs(tests, { tier, filters, runtime, watch }) {
  const rowByTest = new Map(tests.map((test) => [test, rows.findIndex(({ files }) => files.test(plain(test)))]));
  const unknown = tests.find((test) => rowByTest.get(test) === -1);
  if (unknown !== undefined) throw new Error(`tests/${unknown}.test.ts is in no tier; add a row to scripts/testing/tiers.mjs`);
  const reaches = (first) => first !== undefined && tiers.indexOf(first) <= tiers.indexOf(tier);
  const takesAnyTier = filters.length > 0 && tier === "default";

  const chosen = tests.filter((test) => isChosen(test, filters));
  const jobs = rows.flatMap(({ once, everywhere, only = runtime, group, runsAlone }, at) => {
    const files = chosen.filter((test) => rowByTest.get(test) === at);
    const isUnit = group !== undefined;
    const isGrouped = isUnit && files.length > 1 && !takesAnyTier && !watch;
    const suites = isGrouped
      ? [{ name: group, tests: files, isUnit }]
      : files.map((name) => ({ name, tests: [name], isUnit, runsAlone }));
    if (takesAnyTier) return suites.map((suite) => testJob(suite, only, once));
    if (!reaches(once)) return [];
    const runtimes = reaches(everywhere) ? runtimeNames : [only];
    return suites.flatMap((suite) => [...runtimes.map((name) => testJob(suite, name, tier)), ...executableJobs(suite, tier)]);
  });
  // The search for the rarest planted errors needs this many seeds. A file of this tier that a
  // filter has chosen without --long keeps its own default.
  if (tier === "long") for (const { env } of jobs) env.MUTATION_SEEDS = process.env.MUTATION_SEEDS ?? "4000";
  // Single files have the index -1, and so come first.
  return jobs.sort((left, right) => groupOrder.indexOf(left.name) - groupOrder.indexOf(right.name));
}

/** Deno downloads the runtime of its executables from its makers, unless DENORT_BIN names it. */
const isAvailable = ({ runtime, env }) => !(runtime === "deno" && env?.CONSUL_AS_EXECUTABLE && !process.env.DENORT_BIN);

const gateJob = (gate, runtime) => ({ title: `check ${gate}`, gate, runtime, timeoutSeconds: timeouts.gate });

function timeoutOf({ name, isUnit }, tier) {
  if (tier === "long") return timeouts.long;
  if (downloads.test(plain(name))) return timeouts.download;
  return isUnit ? timeouts.unit : timeouts.process;
}

function testJob(suite, runtime, tier) {
  return {
    ...suite,
    title: `${suite.name} (${runtime})`,
    runtime,
    runner: drivenByNode.test(plain(suite.name)) ? "node" : runtime,
    programs: mixesRuntimes.test(plain(suite.name)) ? runtimeNames : [runtime],
    needsRecentConsul: ofRecentConsul.test(plain(suite.name)),
    downloads: downloads.test(plain(suite.name)),
    timeoutSeconds: timeoutOf(suite, tier),
    env: { TEST_TIER: tier },
  };
}

function executableJobs(suite, tier) {
  const isOfRelease = tier === "long" && ofReleasedExecutable.test(plain(suite.name));
  return runtimeNames
    .filter((name) => ofExecutables.test(plain(suite.name)) || (isOfRelease && name === "bun"))
    .map((name) => testJob(suite, name, tier))
    .map((job) => ({
      ...job,
      title: `${suite.name} (executable of ${job.runtime})`,
      env: { ...job.env, CONSUL_AS_EXECUTABLE: "1" },
    }));
}
