/**
 * `consul lock` and the JavaScript client compete for the same lock and the same semaphore. Both
 * run in the test's process, so that their work is timed by the clock of the history.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createBasicClient } from "../../adapters/client/basic.ts";
import { linkedAbortController, pause, whenAborted } from "../../adapters/client/waiting.ts";
import { createClock } from "../../adapters/runtimes/web/clock.ts";
import { fetchClient } from "../../adapters/runtimes/web/http-client.ts";
import { messageOf } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import type { ProcessRunner } from "../../core/ports/process-runner.ts";
import { type Random, randomBelow } from "../../core/ports/random.ts";
import { command } from "../../plugins/cli/commands/lock.ts";
import type { CliContext } from "../../plugins/cli/context.ts";
import { parseFlags } from "../../plugins/cli/flags.ts";
import { done } from "../plugins/cli/lock-fixture.ts";
import { FakeHost } from "../support/fake-host.ts";
import { assert } from "../support/harness.ts";
import { type Client, json, send } from "./client.ts";
import { type Completion, lockUsers, ok } from "./history.ts";
import { type Generator, pick, put } from "./workloads.ts";

export const limits = [1, 3];

/** Outlasts a lease, so that a holder that is cut off must notice it. */
const longWork: Millis = 14_000;
const shortWorkMax: Millis = 300;
/** The time that work takes to stop. A lease leaves it two seconds. */
const stopping: Millis = 1_000;
/** Of this many holders, one works for long, and one destroys a session. */
const rarity = 40;

interface Contest {
  readonly address: string;
  readonly name: string;
  readonly limit: number;
  readonly stop: AbortSignal;
  work(fence: number, signal: AbortSignal): Promise<unknown>;
}

export class Holders {
  readonly #over: AbortSignal;

  constructor(over: AbortSignal) {
    this.#over = over;
  }

  contender(client: Client, random: Random, limit: number): Generator {
    const name = `holders/${limit}`;
    const step = async (): Promise<Completion<unknown>> => {
      const user = pick(random, lockUsers);
      const requested = performance.now();
      const stop = linkedAbortController(this.#over, client.node.power);
      const contest: Contest = {
        address: `${client.node.machine.address}:8500`,
        name,
        limit,
        stop: stop.signal,
        work: (fence, signal) =>
          client.record("hold", { name, limit, user, fence, requested }, () => work(client, random, name, signal)),
      };
      try {
        return ok(await (user === "consul lock" ? runCommand(contest) : runClient(contest)));
      } catch (error) {
        return { type: "fail", error: messageOf(error) };
      } finally {
        stop.abort();
      }
    };
    return { interval: 500, step };
  }
}

async function work(client: Client, random: Random, name: string, signal: AbortSignal): Promise<Completion<null>> {
  const draw = randomBelow(random, rarity);
  if (draw === 0) void destroySession(client, random, name);
  await pause(draw < 2 ? longWork : 1 + randomBelow(random, shortWorkMax), signal);
  if (signal.aborted) await sleep(stopping);
  return ok(null);
}

/** The session belongs to a holder, or to a contender for a slot. */
async function destroySession({ node }: Client, random: Random, name: string): Promise<void> {
  const parse = (body: Buffer) => (body.length === 0 ? [] : json<{ Session?: string }[]>(body));
  const read = await send(node, { method: "GET", path: `kv/${name}/?recurse`, parse });
  const sessions = read.type === "ok" ? read.value.flatMap(({ Session }) => Session ?? []) : [];
  if (sessions.length > 0) await send(node, put(`session/destroy/${pick(random, sessions)}`, ""));
}

function runClient({ address, name, limit, stop, work }: Contest): Promise<unknown> {
  const consul = createBasicClient({ address, onError() {} });
  return consul.lock(name, ({ fence, signal }) => work(fence, signal), { limit, signal: stop });
}

function runCommand({ address, name, limit, stop, work }: Contest): Promise<number> {
  const words = [`-http-addr=${address}`, `-n=${limit}`, name, "work"];
  const host = new FakeHost({ argv: ["lock", ...words] });
  const processes: ProcessRunner = {
    run: () => assert.fail("a lock starts its child"),
    start({ env }) {
      const signalled = new AbortController();
      const ended = work(Number(env["CONSUL_LOCK_FENCE"]), signalled.signal).then(() => done);
      return { pid: 1, signal: () => signalled.abort(), ended };
    },
  };
  const onSignal = (_name: string, receive: () => void): void => void whenAborted(stop, receive);
  const clock = createClock();
  const context = { argv: host.argv, host: Object.assign(host, { onSignal }), httpClient: fetchClient(clock), clock, processes };
  const parsed = parseFlags(command.flags, words);
  assert.ok(parsed.kind === "parsed");
  return command.run({ ...parsed, context: context as unknown as CliContext, flags: parsed.values, args: parsed.positional });
}
