/**
 * Sessions with a TTL end after twice that time. No session ends before the time that was promised
 * to its client.
 */
import { SessionTimers } from "../../../../core/agent/leader/sessions.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import { AgentError } from "../../../../core/types/errors.ts";
import { World } from "../../../simulator/world.ts";
import { silent } from "../../../support/raft-driver.ts";
import { assert, describe, it } from "../../../support/harness.ts";

/** `cost` is the time that each look at the clock takes. */
function timers(destroy: (id: string, at: number) => Promise<void>, cost = 0) {
  const world = new World(1);
  const given = world.host("a").runtime.clock;
  let [spent, turns] = [0, 0];
  const clock: Clock = {
    wall: () => given.wall(),
    after: (delay, fire) =>
      given.after(delay, () => {
        turns++;
        fire();
      }),
    monotonic: () => {
      spent += cost;
      return given.monotonic() + spent;
    },
  };
  const sessions = new SessionTimers({
    clock,
    logger: silent,
    destroy: (id) => destroy(id, world.now),
    parseTtl: (ttl) => Number(ttl),
  });
  const until = (at: number): Promise<void> => world.run(new Promise((resolve) => world.at(at - world.now, resolve)));
  return { sessions, until, turns: () => turns };
}

describe("a session with a TTL", () => {
  it("a session expires twice its TTL after its last renewal", async () => {
    const ended: string[] = [];
    const { sessions, until } = timers(async (id, at) => void ended.push(`${id} ${at}`));
    sessions.add({ id: "a", ttl: "100" });
    sessions.add({ id: "b", ttl: "" });
    await until(150);
    assert.equal(sessions.renew("a"), true);
    await until(1000);
    assert.deepEqual(ended, ["a 350"]);
  });

  it("SessionTimers expires 20,000 sessions in deadline order, including renewed ones", async () => {
    const ended: string[] = [];
    const { sessions, until } = timers(async (id) => {
      ended.push(id);
      sessions.remove(id);
    });
    const count = 20_000;
    for (let at = 0; at < count; at++) sessions.add({ id: `s${at}`, ttl: String(1000 + at) });
    await until(1000);
    for (let at = 0; at < count; at += 1000) sessions.renew(`s${at}`);
    await until(1_000_000);
    const end = (at: number): number => 2 * (1000 + at) + (at % 1000 === 0 ? 1000 : 0);
    const expected = Array.from({ length: count }, (_, at) => at).sort((left, right) => end(left) - end(right) || left - right);
    assert.deepEqual(
      ended,
      expected.map((at) => `s${at}`),
    );
    assert.equal(sessions.size, 0);
  });

  it("SessionTimers yields to the event loop when 10,000 sessions expire at once", async () => {
    const { sessions, until, turns } = timers(async (id) => sessions.remove(id), 0.001);
    for (let at = 0; at < 10_000; at++) sessions.add({ id: `s${at}`, ttl: "100" });
    await until(10_000);
    assert.equal(sessions.size, 0);
    assert.ok(turns() > 3, `${turns()} turns`);
  });

  it("a session cannot be renewed once its expiry has been proposed", async () => {
    const { sessions, until } = timers(() => new Promise(() => {}));
    sessions.add({ id: "a", ttl: "100" });
    await until(201);
    assert.equal(sessions.renew("a"), false);
  });

  it("SessionTimers retries a failing session destroy once a minute and rejects renewals", async () => {
    let attempts = 0;
    const { sessions, until } = timers(() => {
      attempts++;
      return Promise.reject(new AgentError("no-leader", { message: "No cluster leader" }));
    });
    sessions.add({ id: "a", ttl: "100" });
    await until(2_000_000);
    const before = attempts;
    assert.equal(sessions.renew("a"), false);
    await until(2_600_000);
    assert.equal(attempts - before, 10);
  });
});
