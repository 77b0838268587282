/** Each checker of the history test accepts a right history, and finds the planted anomalies. */
import { assert, describe, it } from "../../support/harness.ts";
import { type Check, checkers } from "../checkers.ts";
import type { F, FaultKind, History, Impairment, Input, Op, Value } from "../history.ts";

type Span = readonly [invoke: number, complete: number];

function ok<Name extends F>([invoke, complete]: Span, f: Name, input: Input<Name>, value: Value<Name>): Op {
  return { process: 0, node: "s1", invoke, complete, f, input, type: "ok", value } as Op;
}
const info = (op: Op): Op => ({ ...op, type: "info", error: "no answer" });
const fail = (op: Op): Op => ({ ...op, type: "fail", error: "No cluster leader" });

/** `accepts` and `rejects` have histories by their description. */
function specify(check: Check, { accepts, rejects }: Record<"accepts" | "rejects", Record<string, History>>): void {
  describe(`the checker "${check}"`, () => {
    for (const [name, history] of Object.entries(accepts))
      it(`checker "${check}" accepts ${name}`, () => assert.deepEqual(checkers[check](history).anomalies, []));
    for (const [name, history] of Object.entries(rejects))
      it(`checker "${check}" rejects ${name}`, () => assert.notDeepEqual(checkers[check](history).anomalies, []));
  });
}

/** An operation that overlaps no other. */
const at = (time: number): Span => [time, time + 0.5];
const key = "k";
const write = (time: number, value: string) => ok(at(time), "write", { key, value }, true);
const remove = (time: number) => ok(at(time), "delete", { key }, true);
const cas = (time: number, expected: string | null, took: boolean) =>
  ok(at(time), "cas", { key, value: `cas ${time}`, expected }, took);
const read = (time: number, value: string | null) => ok(at(time), "read", { key, consistency: "consistent" }, value);
const readDefault = (time: number, value: string) => ok(at(time), "read", { key, consistency: "default" }, value);
const save = (span: Span) => ok(span, "save", 1, null);
const restore = (span: Span) => ok(span, "restore", 1, null);
const fault = (span: Span, kind: FaultKind) => ok(span, "fault", { kind, nodes: ["s1"] }, null);

specify("keys are linearizable with consistent reads", {
  accepts: {
    "writes, check-and-sets and deletes in order": [
      write(1, "a"),
      cas(2, "a", true),
      cas(3, "a", false),
      remove(4),
      read(5, null),
    ],
    "an indeterminate write that takes effect late": [info(write(1, "a")), write(2, "b"), read(3, "b"), read(4, "a")],
    "an indeterminate write that never takes effect": [info(write(1, "a")), read(2, null)],
    "a stale default read": [write(1, "a"), write(2, "b"), readDefault(3, "a")],
    "a restore of the saved value": [write(1, "a"), save(at(2)), write(3, "b"), restore(at(4)), read(5, "a")],
    "a snapshot with a write that was concurrent with it": [save([1, 3]), write(2, "a"), restore(at(4)), read(5, "a")],
    "an indeterminate restore without effect": [save(at(1)), write(2, "a"), info(restore(at(3))), read(4, "a")],
  },
  rejects: {
    "a stale read": [write(1, "a"), write(2, "b"), read(3, "a")],
    "a lost write": [write(1, "a"), read(2, null)],
    "a deleted value that returns": [write(1, "a"), remove(2), read(3, "a")],
    "the value of a failed write": [fail(write(1, "a")), read(2, "a")],
    "a write that takes effect twice": [info(write(1, "a")), read(2, "a"), write(3, "b"), read(4, "a")],
    "two check-and-sets of one value": [write(1, "a"), cas(2, "a", true), cas(3, "a", true)],
    "a check-and-set that is refused without reason": [write(1, "a"), cas(2, "a", false)],
    "a restore without effect": [save(at(1)), write(2, "a"), restore(at(3)), read(4, "a")],
    "a snapshot that lacks an earlier write": [write(1, "a"), write(2, "b"), save(at(3)), restore(at(4)), read(5, "a")],
    "a restore that undoes a later write": [save(at(1)), restore(at(2)), write(3, "a"), read(4, null)],
    "a restore that takes effect twice": [
      save(at(1)),
      restore([2, 9]),
      write(3, "a"),
      read(4, null),
      write(5, "b"),
      read(6, null),
    ],
  },
});

specify("keys are linearizable with default reads, too", {
  accepts: { "a current default read": [write(1, "a"), write(2, "b"), readDefault(3, "b")] },
  rejects: { "a stale default read": [write(1, "a"), write(2, "b"), readDefault(3, "a")] },
});

const acquire = (time: number, session: string, took = true) => ok(at(time), "acquire", { key, session }, took);
const release = (time: number, session: string, took = true) => ok(at(time), "release", { key, session }, took);
const destroy = (time: number, session: string) => ok(at(time), "destroy-session", { key, session }, true);
const readLock = (time: number, holder: string | null, lockIndex: number) =>
  ok(at(time), "read-lock", { key }, { holder, lockIndex });

specify("a lock has one holder at a time, and its LockIndex counts them", {
  accepts: {
    "a holder after a release": [acquire(1, "a"), acquire(2, "b", false), release(3, "a"), acquire(4, "b"), readLock(5, "b", 2)],
    "a holder after a destroyed session": [acquire(1, "a"), destroy(2, "a"), acquire(3, "b"), release(4, "a", false)],
    "a holder after an indeterminate release": [acquire(1, "a"), info(release(2, "a")), acquire(3, "b")],
    "a holder that a restore brings back": [acquire(1, "a"), save(at(2)), release(3, "a"), restore(at(4)), readLock(5, "a", 1)],
  },
  rejects: {
    "two holders": [acquire(1, "a"), acquire(2, "b")],
    "a holder after a failed release": [acquire(1, "a"), fail(release(2, "a")), acquire(3, "b")],
    "a LockIndex that does not grow": [acquire(1, "a"), release(2, "a"), acquire(3, "b"), readLock(4, "b", 1)],
    "a lock that is lost without reason": [acquire(1, "a"), readLock(2, null, 1)],
    "a release by another session": [acquire(1, "a"), release(2, "b")],
    "a destroyed session that keeps its lock": [acquire(1, "a"), destroy(2, "a"), readLock(3, "a", 1)],
  },
});

specify("a lock stays free for the lock-delay of a destroyed session", {
  accepts: {
    "a holder after the delay": [acquire(1, "a"), destroy(2, "a"), acquire(500, "b", false), acquire(1002, "b")],
    "an early holder if the lock may have been released": [
      acquire(1, "a"),
      info(release(2, "a")),
      destroy(3, "a"),
      acquire(4, "b"),
    ],
    "an early holder after a restore": [save(at(0)), acquire(1, "a"), destroy(2, "a"), restore(at(3)), acquire(4, "b")],
  },
  rejects: {
    "a holder within the delay": [acquire(1, "a"), destroy(2, "a"), acquire(900, "b")],
    "an early holder after a refused release": [acquire(1, "a"), destroy(2, "a"), release(3, "a", false), acquire(4, "b")],
  },
});

const id = "web-1";
const register = (time: number, port: number) => ok(at(time), "register", { id, port }, null);
const deregister = (time: number) => ok(at(time), "deregister", { id }, null);
const discover = (time: number, port: number | null) => ok(at(time), "discover", { id }, port);
const quiet = ok([0, 100_000], "quiet", null, null);

specify("an acknowledged registration is in the next read", {
  accepts: {
    "reads that show each change": [quiet, register(1, 80), discover(2, 80), deregister(3), discover(4, null)],
    "an indeterminate change that takes effect late": [quiet, info(register(1, 80)), register(2, 81), discover(3, 80)],
    "a missing instance during a fault": [register(1, 80), discover(2, null)],
    "a missing instance during an election": [fail(quiet), register(1, 80), discover(2, null)],
  },
  rejects: {
    "a missing instance": [quiet, register(1, 80), discover(2, null)],
    "an earlier registration": [quiet, register(1, 80), register(2, 81), discover(3, 80)],
    "a deregistered instance": [quiet, register(1, 80), deregister(2), discover(3, 80)],
    "an indeterminate change of long ago": [quiet, info(register(1, 80)), register(60_000, 81), discover(60_001, 80)],
  },
});

const converge = (after: FaultKind, ports: Record<string, number> = {}) => ok(at(9), "converge", { after }, ports);

/** A deregistration gets no response, and a minute later it undoes a newer registration. */
const lateDeregistration = [info(deregister(2)), register(60_000, 81), ok(at(60_001), "converge", { after: "pause-leader" }, {})];
const pausedForAMinute = ok([1, 59_999], "impair", { impairment: "paused", role: "voter" }, null);

specify("an agent keeps the registrations that it has acknowledged", {
  accepts: {
    "the last registration": [register(1, 80), register(2, 81), converge("kill-all", { [id]: 81 })],
    "the effect of an indeterminate deregistration": [register(1, 80), info(deregister(2)), converge("kill-all")],
    "a deregistration that waited for a paused agent": [pausedForAMinute, ...lateDeregistration],
  },
  rejects: {
    "a late deregistration while another agent was paused": [{ ...pausedForAMinute, node: "s2" }, ...lateDeregistration],
    "a lost registration": [register(1, 80), converge("kill-all")],
    "a deregistration that was undone": [register(1, 80), deregister(2), converge("kill-all", { [id]: 80 })],
  },
});

specify("the catalog agrees with the agents after a fault", {
  accepts: { "a catalog that is wrong only after a restore": [converge("kill-all"), fail(converge("restore"))] },
  rejects: { "a catalog that stays wrong": [fail(converge("kill-all"))] },
});

specify("the catalog agrees with the agents after a restore", {
  accepts: { "a catalog that is wrong only after another fault": [fail(converge("kill-all")), converge("restore")] },
  rejects: { "a catalog that stays wrong": [fail(converge("restore"))] },
});

const fullDisks = fault([10, 20], "fill-all-disks");
const resolve = (span: Span, isFound = true) => ok(span, "resolve", null, isFound);

specify("DNS and stale reads go on while disks are full", {
  accepts: { "a failure during another fault": [fault([0, 5], "kill-all"), fail(resolve(at(1))), fullDisks, resolve(at(11))] },
  rejects: {
    "a failed query": [fullDisks, resolve(at(11)), fail(resolve(at(12)))],
    "a failed stale read": [fullDisks, resolve(at(11)), fail(ok(at(12), "read-stale", null, true))],
    "an empty answer": [fullDisks, resolve(at(11), false)],
    "an answer that waits for free space": [fullDisks, resolve([11, 21])],
  },
});

const recover = ok(at(1), "recover", { after: "kill-all" }, null);

specify("writes resume through every agent after a fault", {
  accepts: { "a recovery": [recover] },
  rejects: { "writes that keep failing": [fail(recover)] },
});

/** The histories of the checks of liveness count in seconds. */
const seconds = (invoke: number, complete = invoke): Span => [invoke * 1000, complete * 1000];
const roleOf = (node: string) => (node.startsWith("s") ? "voter" : node === "replica" ? node : "client");
const impair = (node: string, impairment: Impairment, span: Span): Op => ({
  ...ok(span, "impair", { impairment, role: roleOf(node) }, null),
  node,
});
const twoVoters = (impairment: Impairment, span: Span) => [impair("s1", impairment, span), impair("s2", impairment, span)];
const change = ok(seconds(1), "change", { version: 2 }, null);
const watch = (span: Span, version: number, node = "s1"): Op => ({
  ...ok(span, "watch", { kind: "default", role: roleOf(node) }, version),
  node,
});

specify("a watcher gets an acknowledged change or an error in time", {
  accepts: {
    "the change after 20 s": [change, watch(seconds(0, 21), 2)],
    "a later change": [change, watch(seconds(0, 2), 3), watch(seconds(2, 99), 4)],
    "the change before its acknowledgement": [
      ok(seconds(1, 3), "change", { version: 2 }, null),
      watch(seconds(0, 2), 2),
      watch(seconds(2, 99), 3),
    ],
    "an error after 20 s": [change, fail(watch(seconds(0, 21), 0)), watch(seconds(21, 99), 2)],
    "silence after an indeterminate change": [info(change), watch(seconds(0, 99), 1)],
    "the change 20 s after a pause of its agent": [change, impair("s1", "paused", seconds(5, 30)), watch(seconds(0, 50), 2)],
    "silence at a client agent without a majority": [
      change,
      ...twoVoters("disk", seconds(2, 30)),
      watch(seconds(0, 31), 2, "c1"),
    ],
    "silence at a client agent that is cut off": [
      change,
      impair("c1", "cut-off", seconds(0, 30)),
      watch(seconds(0, 31), 2, "c1"),
    ],
  },
  rejects: {
    "the change after 21 s": [change, watch(seconds(0, 22), 2)],
    "an error after 21 s": [change, fail(watch(seconds(0, 22), 0))],
    "old values without an error": [change, watch(seconds(0, 10), 1), watch(seconds(10, 22), 1)],
    "silence after an error that preceded the change": [change, fail(watch(seconds(0), 0)), watch(seconds(0, 30), 2)],
    "silence at one agent of two": [change, watch(seconds(0, 2), 2, "c1"), watch(seconds(0, 30), 2)],
    "silence of one kind of watcher": [
      change,
      watch(seconds(0, 2), 2),
      ok(seconds(0, 30), "watch", { kind: "changes", role: "voter" }, 2),
    ],
    "silence at a server whose disk hangs": [change, impair("s1", "disk", seconds(0, 30)), watch(seconds(0, 30), 2)],
    "silence at a server without a majority": [change, ...twoVoters("disk", seconds(2, 30)), watch(seconds(0, 31), 2, "s3")],
    "silence at a client agent while one voter is impaired": [
      change,
      impair("s1", "disk", seconds(0, 30)),
      watch(seconds(0, 30), 2, "c1"),
    ],
    "silence at a server that is cut off": [change, impair("s1", "cut-off", seconds(0, 30)), watch(seconds(0, 30), 2)],
    "silence while another agent is paused": [change, impair("s2", "paused", seconds(0, 30)), watch(seconds(0, 30), 2)],
    "a pause that begins after the bound": [change, impair("s1", "paused", seconds(22, 30)), watch(seconds(0, 30), 2)],
  },
});

const writesAt = (...times: readonly number[]) => times.map((time) => ok(seconds(time), "write", { key, value: "a" }, true));

specify("a write succeeds in time while a majority is intact", {
  accepts: {
    "writes that are 20 s apart": writesAt(0, 20, 40),
    "a write 20 s after a majority is back": [...twoVoters("killed", seconds(1, 60)), ...writesAt(0, 80)],
    "no write during two different impairments": [
      impair("s1", "disk", seconds(1, 60)),
      impair("s2", "killed", seconds(2, 50)),
      ...writesAt(0, 70),
    ],
    "a write 90 s after a majority has moved": [...twoVoters("moved", seconds(1, 10)), ...writesAt(0, 100)],
  },
  rejects: {
    "writes that are 21 s apart": writesAt(0, 21),
    "writes that fail until the end": [...writesAt(0), ...writesAt(10, 21).map(fail)],
    "only indeterminate writes": [...writesAt(0, 30), ...writesAt(15).map(info)],
    "no write while one voter is down": [impair("s1", "killed", seconds(1, 30)), ...writesAt(0, 30)],
    "no write while one voter has two impairments": [
      impair("s1", "disk", seconds(1, 30)),
      impair("s1", "slow-link", seconds(1, 30)),
      ...writesAt(0, 30),
    ],
    "no write while a voter and the replica are down": [
      impair("s1", "killed", seconds(1, 30)),
      impair("replica", "killed", seconds(1, 30)),
      ...writesAt(0, 30),
    ],
    "a write 21 s after a majority is back": [...twoVoters("powered-off", seconds(1, 60)), ...writesAt(0, 81)],
    "a write 91 s after a majority has moved": [...twoVoters("moved", seconds(1, 10)), ...writesAt(0, 101)],
    "writes that wait for a lost voter": [
      impair("s1", "powered-off", seconds(1, 180)),
      impair("s2", "moved", seconds(2, 5)),
      ...writesAt(0, 181),
    ],
    "a pause of writes after the recovery from a move": [...twoVoters("moved", seconds(1, 10)), ...writesAt(0, 11, 40)],
  },
});

const lockFreeAt = (time: number): Op => ({ ...ok(seconds(0, time), "await-lock", { key }, null), node: "c1" });
const holderOffUntil = (time: number) => impair("c1", "powered-off", seconds(0, time));

specify("a lock is free in time after its holder's machine has lost power", {
  accepts: {
    "a free lock 90 s after the loss": [holderOffUntil(200), lockFreeAt(90)],
    "a free lock 45 s after the boot": [holderOffUntil(5), lockFreeAt(50)],
    "a free lock 90 s after the loss if the machine has moved": [impair("c1", "moved", seconds(0, 5)), lockFreeAt(90)],
    "a free lock 45 s after writes have resumed": [
      holderOffUntil(5),
      ...twoVoters("moved", seconds(0, 10)),
      ...writesAt(70),
      lockFreeAt(115),
    ],
  },
  rejects: {
    "a free lock 91 s after the loss": [holderOffUntil(200), lockFreeAt(91)],
    "a free lock 46 s after the boot": [holderOffUntil(5), lockFreeAt(51)],
    "a lock that survives the reboot": [holderOffUntil(5), fail(lockFreeAt(51))],
    "a lock that survives the reboot of all machines": [
      holderOffUntil(20),
      ...twoVoters("powered-off", seconds(0, 10)),
      ...writesAt(15),
      fail(lockFreeAt(66)),
    ],
  },
});

specify("no process exits by itself", {
  accepts: { "a kill": [fault([0, 5], "kill-all")] },
  rejects: { "an exit": [fullDisks, ok(at(11), "exit", { code: 1, signal: null }, null)] },
});

const hold = (span: Span, limit: number, fence: number, requested = span[0]) =>
  ok(span, "hold", { name: key, limit, user: "client.lock", fence, requested }, null);

specify("no more holders work at once than a lock's limit", {
  accepts: {
    "holders in turn": [hold([1, 2], 1, 1), hold([2, 3], 1, 2)],
    "two holders of two slots": [hold([1, 5], 2, 1), hold([2, 3], 2, 2), hold([3, 4], 2, 3)],
    "a second holder after a restore": [hold([1, 5], 1, 1), restore(at(2)), hold([3, 4], 1, 2)],
  },
  rejects: {
    "two holders of a lock": [hold([1, 3], 1, 1), hold([2, 4], 1, 2)],
    "three holders of two slots": [hold([1, 5], 2, 1), hold([2, 5], 2, 2), hold([3, 4], 2, 3)],
    "two holders that both came after a restore": [restore(at(1)), hold([2, 5], 1, 1), hold([3, 4], 1, 2)],
  },
});

specify("each holder's fencing token is greater than those of earlier holders", {
  accepts: {
    "rising tokens": [hold([1, 2], 1, 1), hold([2, 3], 1, 2)],
    "a holder of a slot that starts late": [hold([1, 2], 2, 2), hold([3, 4], 2, 1, 0)],
  },
  rejects: {
    "a lower token of a lock": [hold([1, 2], 1, 2), hold([3, 4], 1, 1, 0)],
    "a lower token of a semaphore": [hold([1, 2], 2, 2), hold([3, 4], 2, 1)],
    "a token that two holders share": [hold([1, 3], 2, 1), hold([2, 4], 2, 1)],
  },
});
