/**
 * Three voters and a read replica whose processes are paused again and again, and whose wall clocks
 * are set by hours. Each timeout must end within the bounds of docs/reference/limits.md. The
 * rules have these names:
 *
 *   no monotonic clock goes back
 *   a TTL ends                       of a check and of a session: not early, and not too late
 *   a lock-delay lasts its duration  also while the leadership moves
 *   a pause ends no TTL              if the renewal waits in a socket
 *   a suspicion ends                 the others declare a machine without power failed
 *   an election ends
 *   followers forget a silent leader
 */

import { utf8 } from "../../core/base/bytes.ts";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { checkDefinition } from "../../core/config/definitions/defaults.ts";
import { pauseAwareClock } from "../../core/ports/clock.ts";
import { type Random, randomBelow, randomBetween } from "../../core/ports/random.ts";
import { check, Violation } from "../simulator/checkers/violation.ts";
import type { SimHost } from "../simulator/host.ts";
import { eventually, put, sleep } from "./agent-swarm.ts";
import { Datacenter, type Machine } from "./identity-swarm.ts";
import type { Catch } from "./mutants.ts";

/** How long a process runs, and how long it is paused then. The seed chooses one. */
const patterns = [
  { running: 500, paused: 500 },
  { running: 50, paused: 450 },
  { running: 20, paused: 700 },
  { running: 3000, paused: 200 },
] as const;

const ttl: Millis = 10_000;
const lockDelay: Millis = 30_000;
/** Raft's heartbeat timeout with the default `raft_multiplier`. */
const heartbeatTimeout: Millis = 5000;
const pollInterval: Millis = 100;

class Scenario {
  readonly datacenter: Datacenter;
  readonly random: Random;
  readonly pattern: (typeof patterns)[number];
  machines: Machine[] = [];
  #isOverloaded = false;
  #sessions = 0;

  constructor(seed: number) {
    this.datacenter = new Datacenter(seed);
    this.random = this.datacenter.world.random.fork("timeouts");
    this.pattern = patterns[seed % patterns.length] as (typeof patterns)[number];
  }

  get now(): Millis {
    return this.datacenter.world.now;
  }

  /** The most by which pauses delay a TTL. */
  get lateness(): Millis {
    return 1000 + 4 * this.pattern.paused;
  }

  /** The time for a write to be committed, and to be seen, by processes that are paused. */
  get writeTime(): Millis {
    return 500 + 4 * this.pattern.paused;
  }

  get leader(): Machine | undefined {
    return this.machines.find(({ host, agent }) => host.up && agent.cluster.isLeader());
  }

  sleep(duration: Millis): Promise<void> {
    return sleep(this.datacenter.world, duration);
  }

  /** Pauses all processes, and sets their wall clocks, while `work` runs. */
  async overloaded(work: () => Promise<unknown>): Promise<void> {
    this.#isOverloaded = true;
    const faults = this.machines.map(({ host }) => this.#overload(host));
    await Promise.all([work().finally(() => (this.#isOverloaded = false)), ...faults]);
  }

  async #overload(host: SimHost): Promise<void> {
    const clock = pauseAwareClock(host.runtime.clock);
    await this.sleep(randomBetween(this.random, 0, 1000));
    for (let before = 0; this.#isOverloaded && host.up;) {
      host.pause();
      await this.sleep(this.pattern.paused);
      if (randomBelow(this.random, 5) === 0) host.wallOffset = (randomBelow(this.random, 7) - 3) * 3_600_000;
      host.resume();
      for (const share of [0, 1]) {
        await this.sleep(share * this.pattern.running);
        check(clock.monotonic() >= before, "no monotonic clock goes back", () => `that of ${host.name} does`);
        before = clock.monotonic();
      }
    }
  }

  /** Checks that `isOver` becomes true between `min` and `max` after `begun`. */
  async ends(rule: string, bounds: { begun: Millis; min?: Millis; max: Millis }, isOver: () => boolean | Promise<boolean>) {
    const { begun, min = 0, max } = bounds;
    while (!(await isOver())) {
      check(this.now - begun <= max, rule, () => `it is not over after ${this.now - begun} ms`);
      await this.sleep(pollInterval);
    }
    check(Math.round(this.now - begun) >= min, rule, () => `it is over after ${this.now - begun} ms, before ${min} ms`);
  }

  async createSession(machine: Machine, fields: { readonly ttl: string; readonly lockDelay: Millis }): Promise<string> {
    const id = `5e551011-0000-0000-0000-${String(++this.#sessions).padStart(12, "0")}`;
    const rest = { name: "", behavior: "release", nodeChecks: [], serviceChecks: undefined, checks: undefined } as const;
    const session = { id, node: machine.agent.config.nodeName, ...fields, ...rest };
    await request(machine, ({ store }) => store.write({ kind: "sessionCreate", session, now: store.now() }));
    while (!(await hasSession(machine, id))) await this.sleep(pollInterval);
    return id;
  }
}

/** Calls an agent as a request does, which waits in a socket while the process is paused. */
function request<Result>({ host, agent }: Machine, act: (agent: Machine["agent"]) => Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => host.deliver(() => void act(agent).then(resolve, reject)));
}

async function acquire(machine: Machine, session: string): Promise<boolean> {
  const op = { op: "acquire", key: "lock", value: utf8(""), flags: 0, session } as const;
  const result = await request(machine, ({ store }) => store.write({ kind: "kv", op, now: store.now() }));
  return result.kind === "conditional" && result.isApplied;
}

async function hasSession({ agent }: Machine, id: string): Promise<boolean> {
  return (await agent.store.read<"session">({ kind: "session", id }, { consistency: "stale" })).result !== undefined;
}

const pass = (machine: Machine): Promise<void> => request(machine, ({ local }) => local.updateTtl("ttl", "passing", ""));
const isCritical = ({ agent }: Machine): boolean => agent.local.checks.get("ttl")?.check.status === "critical";

async function ttlsEnd(scenario: Scenario, machine: Machine): Promise<void> {
  const { lateness, writeTime, pattern } = scenario;
  const begun = scenario.now;
  const ofCheck = async (): Promise<void> => {
    void pass(machine);
    await scenario.sleep(pattern.paused + pollInterval);
    await scenario.ends("a TTL ends", { begun, min: ttl, max: pattern.paused + ttl + lateness }, () => isCritical(machine));
  };
  const ofSession = async (): Promise<void> => {
    const id = await scenario.createSession(machine, { ttl: `${ttl}ms`, lockDelay: 0 });
    const bounds = { begun, min: 2 * ttl, max: scenario.now - begun + 2 * ttl + lateness + writeTime };
    await scenario.ends("a TTL ends", bounds, async () => !(await hasSession(machine, id)));
  };
  await Promise.all([ofCheck(), ofSession()]);
}

async function lockDelayLasts(scenario: Scenario, machine: Machine): Promise<void> {
  const { world } = scenario.datacenter;
  const old = await scenario.createSession(machine, { ttl: "", lockDelay });
  const next = await scenario.createSession(machine, { ttl: "", lockDelay: 0 });
  await acquire(machine, old);
  const begun = scenario.now;
  await request(machine, ({ store }) => store.write({ kind: "sessionDestroy", id: old, now: store.now() }));
  const max = scenario.now - begun + lockDelay + 2 * scenario.writeTime;
  const transfer = async (): Promise<void> => {
    await scenario.sleep(lockDelay / 2);
    await eventually(world, () =>
      request(scenario.leader as Machine, async ({ cluster }) => cluster.transferLeadership?.(undefined)),
    );
  };
  const isFree = (): Promise<boolean> => acquire(machine, next).catch(() => false);
  await Promise.all([transfer(), scenario.ends("a lock-delay lasts its duration", { begun, min: lockDelay, max }, isFree)]);
}

/** The leader is paused for less than an election timeout, just before two TTLs end. */
async function pauseEndsNoTtl(scenario: Scenario): Promise<void> {
  const leader = scenario.leader as Machine;
  const id = await scenario.createSession(leader, { ttl: `${ttl}ms`, lockDelay: 0 });
  await scenario.sleep(ttl);
  await pass(leader);
  await scenario.sleep(ttl - 1000);
  leader.host.pause();
  const renewals = Promise.all([request(leader, ({ store }) => store.renewSession(id)), pass(leader)]);
  let wasCritical = false;
  const stop = leader.agent.local.follow(() => (wasCritical ||= isCritical(leader)));
  await scenario.sleep(randomBetween(scenario.random, 1500, 4000));
  leader.host.resume();
  const [session] = await renewals;
  stop();
  const isRenewed = session !== undefined;
  check(isRenewed && !wasCritical, "a pause ends no TTL", () => `the ${isRenewed ? "check" : "session"} has ended`);
}

async function leaderIsReplaced(scenario: Scenario): Promise<void> {
  const lost = scenario.leader as Machine;
  const others = scenario.machines.filter((machine) => machine !== lost);
  const begun = scenario.now;
  lost.host.crash("power");
  const hasFailed = ({ agent }: Machine): boolean =>
    agent.cluster.members("lan").some(({ name, status }) => name === lost.agent.config.nodeName && status !== "alive");
  const stalls = 4 * (scenario.pattern.paused + 500);
  // A member probes the three others in turn, each for up to 8 s. A suspicion lasts up to 24 s.
  const suspicionMax = 3 * 8000 + stalls + 24_000 + stalls;
  await Promise.all([
    scenario.ends("a suspicion ends", { begun, max: suspicionMax }, () => others.every(hasFailed)),
    // The first round may split the vote.
    scenario.ends(
      "an election ends",
      { begun, max: 6 * heartbeatTimeout + scenario.writeTime },
      () => scenario.leader !== undefined,
    ),
  ]);
}

async function leaderIsForgotten(scenario: Scenario): Promise<void> {
  const begun = scenario.now;
  (scenario.leader as Machine).host.crash("power");
  const left = scenario.machines.filter(({ host }) => host.up);
  const knowsLeader = async ({ agent }: Machine): Promise<boolean> =>
    (await agent.store.read<"nodes">({ kind: "nodes" }, { consistency: "stale" })).meta.knownLeader;
  const max = 2 * heartbeatTimeout + 2 * scenario.pattern.paused + 500;
  await scenario.ends(
    "followers forget a silent leader",
    { begun, max },
    async () => !(await Promise.all(left.map(knowsLeader))).includes(true),
  );
}

/** Rejects with the first rule that is broken. */
export function runTimeoutSwarm(seed: number): Promise<void> {
  const scenario = new Scenario(seed);
  const { datacenter, random } = scenario;
  const run = async (): Promise<void> => {
    const voters = await datacenter.found({ autopilot: { cleanup_dead_servers: false } });
    scenario.machines = [...voters, await datacenter.start(datacenter.host(), "r1", { read_replica: true })];
    for (const { agent } of scenario.machines) {
      await eventually(datacenter.world, () => put(agent, "ready", ""));
      await agent.local.registerCheck(checkDefinition({ id: "ttl", name: "ttl", ttl }));
    }
    await pauseEndsNoTtl(scenario);
    await scenario.overloaded(async () => {
      await ttlsEnd(scenario, scenario.machines[randomBelow(random, 4)] as Machine);
      await lockDelayLasts(scenario, scenario.machines[randomBelow(random, 4)] as Machine);
      await leaderIsReplaced(scenario);
      await leaderIsForgotten(scenario);
    });
  };
  return datacenter.world.run(run(), 900_000);
}

/** Returns the first seed that breaks a rule. */
export async function huntTimeouts(seeds: number): Promise<Catch | undefined> {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await runTimeoutSwarm(seed);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { seed, failure: { checker: error.checker, message: messageOf(error) } };
    }
  }
  return undefined;
}
