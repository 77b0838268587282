/**
 * A server whose process has ended is declared failed early (core/swim/probe.ts). Each fault runs
 * on equal seeds with connections that are refused, and with connections that only fail. memberlist
 * makes no difference between the two.
 */
import { poolOf } from "../../adapters/sim/gossip/experiments.ts";
import type { GossipHost } from "../../adapters/sim/gossip/host.ts";
import { calmLinks } from "../../adapters/sim/gossip/network.ts";
import type { GossipWorld } from "../../adapters/sim/gossip/world.ts";
import type { Millis } from "../../core/types/ids.ts";
import { assert, describe, it } from "../support/harness.ts";

interface Trial {
  readonly fault: (world: GossipWorld, victim: GossipHost) => void;
  readonly members?: number;
  readonly seeds?: number;
  readonly isRefused?: boolean;
  readonly isDoubted?: boolean;
}

/** The virtual time until the first member is declared failed, for each seed in which it is. */
function alarms({ fault, members = 3, seeds = 5, isRefused = true, isDoubted = true }: Trial): readonly Millis[] {
  const times: Millis[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const { world } = poolOf({ seed, members });
    const [victim, ...servers] = world.hosts.slice(0, 3) as [GossipHost, ...GossipHost[]];
    const started = world.now;
    let time: Millis | undefined;
    world.observe = (_by, what) => {
      if (what.kind === "failed" && what.about === victim.name) time ??= world.now - started;
    };
    world.network.streams = false;
    world.network.refuses = (_from, to) => isRefused && to === victim.number;
    fault(world, victim);
    if (isDoubted) for (const server of servers) world.feed(server, { kind: "doubt", node: victim.name });
    world.pass(10_000, () => time !== undefined);
    if (time !== undefined) times.push(time);
  }
  return times;
}

const crash: Trial["fault"] = (world, victim) => world.crash(victim);

describe("a server whose process has ended", () => {
  it("is declared failed in half the time of a silent one", () => {
    for (const members of [3, 10]) {
      const [ended = [], silent = []] = [true, false].map((isRefused) => alarms({ fault: crash, members, isRefused }));
      assert.deepEqual([ended.length, silent.length], [5, 5]);
      assert.ok(Math.max(...ended) < 0.52 * Math.min(...silent), `${ended} against ${silent}`);
      assert.ok(Math.min(...ended) > 0.48 * Math.min(...silent), `${ended} against ${silent}`);
    }
  });

  it("keeps the whole time without a doubt, without a helper, or if its accusers were paused", () => {
    const crashAndStall: Trial["fault"] = (world, victim) => {
      world.crash(victim);
      for (const host of world.hosts) world.at(1200, () => world.pause(host, 600));
    };
    for (const trial of [{ isDoubted: false }, { members: 2 }, { fault: crashAndStall }]) {
      const times = alarms({ fault: crash, ...trial });
      assert.ok(times.length === 5 && Math.min(...times) > 4900, `${Object.keys(trial)}: ${times}`);
    }
  });

  it("is not declared failed if it is back within two seconds", () => {
    const fault: Trial["fault"] = (world, victim) => {
      world.crash(victim);
      world.at(1900, () => world.restart(victim));
    };
    assert.deepEqual(alarms({ fault }), []);
  });
});

describe("a living server behind a firewall that begins to refuse connections", () => {
  const seeds = Number(process.env["GOSSIP_SEEDS"] ?? 12);
  const cuts: Readonly<Record<string, (from: number, to: number) => boolean>> = {
    "no link is cut": () => false,
    "one accuser cannot reach it": (from, to) => from === 2 && to === 1,
    "one accuser hears nobody": (_from, to) => to === 2,
  };
  for (const [name, cut] of Object.entries(cuts)) {
    it(`is never declared failed early if packets are lost and ${name}`, () => {
      for (const lossPerMille of [0, 100, 250]) {
        const fault: Trial["fault"] = ({ network }) => {
          network.faults = { ...calmLinks, lossPerMille };
          network.cut = cut;
        };
        const [refused = [], failed = []] = [true, false].map((isRefused) => alarms({ fault, seeds, isRefused }));
        const early = refused.filter((time) => time < 4900).length;
        console.log(`${name}, loss ${lossPerMille / 10} %: ${refused.length} alarms (${early} early) against ${failed.length}`);
        // The later alarms are those of any suspicion. They differ by chance, in both directions.
        assert.equal(early, 0);
      }
    });
  }
});
