/** The two users of the lock protocol behind one interface, in virtual time over a real catalog. */
import { createClient } from "../../../adapters/client/fetch/fetch.ts";
import type { LockOptions, WorkContext } from "../../../adapters/client/types.ts";
import { text } from "../../../core/base/bytes.ts";
import type { Timer } from "../../../core/ports/clock.ts";
import { replace } from "../../adapters/client/scripted/virtual-time.ts";
import { done, httpClientOf, lock, type Network, quiet } from "../../plugins/cli/lock-fixture.ts";
import { type AgentUnderTest, createAgentUnderTest } from "../../plugins/http/agent-under-test.ts";
import { assert, type Cleanup } from "../../support/harness.ts";

export interface Contender {
  readonly network: Network;
  state(): "waiting" | "working" | "stopping" | "succeeded" | "failed";
  fence(): number;
  /** The message with which it has failed. */
  error(): string;
  /** Ends the work. */
  finish(): Promise<void>;
}

export type LockUser = (agent: AgentUnderTest, name: string, limit: number) => Contender;

/** Creates an agent whose clock also drives the timers of the JavaScript client. */
export async function createAgent(test: Cleanup): Promise<AgentUnderTest> {
  const agent = await createAgentUnderTest();
  const { clock } = agent;
  replace(test, globalThis, {
    setTimeout: (fire: () => void, delay: number) => clock.after(delay, fire),
    clearTimeout: (timer?: Timer) => timer?.cancel(),
  });
  replace(test, performance, { now: () => clock.monotonic() });
  return agent;
}

export function command(agent: AgentUnderTest, name: string, limit: number): Contender {
  const { children, network, state, host } = lock(agent, `-n=${limit}`, name, "work");
  return {
    network,
    state() {
      if (state.code !== undefined) return state.code === 0 ? "succeeded" : "failed";
      if (children[0] === undefined) return "waiting";
      return children[0].signals.length === 0 ? "working" : "stopping";
    },
    fence: () => Number(children[0]?.command.env["CONSUL_LOCK_FENCE"]),
    error: () => host.written.stderr,
    finish() {
      assert.ok(children[0], "the work has not begun");
      children[0].end(done);
      return quiet();
    },
  };
}

export function client(agent: AgentUnderTest, name: string, limit: number, options: LockOptions = {}): Contender {
  return contendWith(connect(agent), name, limit, options);
}

export function connect(agent: AgentUnderTest) {
  const network: Network = { hanging: 0 };
  const http = httpClientOf(agent, [], network);
  async function fetch(url: string, init: RequestInit): Promise<Response> {
    const request = new Request(url, init);
    const body = request.method === "GET" ? {} : { body: await request.bytes() };
    const response = await http.request({ method: request.method, url, headers: {}, cancel: init.signal!, ...body });
    const headers = { "x-consul-default-acl-policy": "allow", ...response.headers };
    return new Response(text(response.body), { status: response.status, headers });
  }

  return { network, consul: createClient({ address: "127.0.0.1", fetch, handleSignals: false, onError() {} }) };
}

export function contendWith(
  { network, consul }: ReturnType<typeof connect>,
  name: string,
  limit: number,
  options: LockOptions = {},
): Contender {
  const finished = Promise.withResolvers<void>();
  let context: WorkContext | undefined;
  let outcome: "succeeded" | "failed" | undefined;
  let error = "";
  const work = (given: WorkContext): Promise<void> => {
    context = given;
    return finished.promise;
  };
  consul.lock(name, work, { ...options, ...(limit > 1 && { limit }) }).then(
    () => {
      outcome = "succeeded";
    },
    ({ code, message }) => {
      outcome = "failed";
      error = `${code}: ${message}`;
    },
  );
  return {
    network,
    state() {
      if (outcome !== undefined) return outcome;
      if (context === undefined) return "waiting";
      return context.signal.aborted ? "stopping" : "working";
    },
    fence: () => Number(context?.fence),
    error: () => error,
    finish() {
      assert.ok(context, "the work has not begun");
      finished.resolve();
      return quiet();
    },
  };
}
