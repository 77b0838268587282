/**
 * An agent that runs only while it is needed. Its timers would keep the object in memory, which the
 * platform charges for.
 *
 *   asleep ──request or alarm──► starts, and does all that is overdue ──► awake ──idle──► asleep
 */
import type { Clock, Timer } from "../../core/ports/clock.ts";
import { withTimeout } from "../../core/time/with-timeout.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";
import type { AgentHandle } from "../compose/embed.ts";
import type { SqlAlarms } from "./sql-alarms.ts";

/** How long the agent may take for all that is overdue, and the polling interval. */
const catchUpMax: Millis = 10_000;
const catchUpPause: Millis = 2;

export interface OnDemandAgentOptions {
  readonly clock: Clock;
  readonly alarms: SqlAlarms;
  readonly idleTime: Millis;
  readonly start: () => Promise<AgentHandle>;
}

export class OnDemandAgent {
  readonly #options: OnDemandAgentOptions;
  #agent: Promise<AgentHandle> | undefined;
  /** Resolves when the last agent has let go of the storage. */
  #stopped: Promise<void> = Promise.resolve();
  #uses = 0;
  #idle: Timer | undefined;

  constructor(options: OnDemandAgentOptions) {
    this.#options = options;
  }

  fetch(request: Request): Promise<Response> {
    return this.#use(async (agent) => {
      const response = await agent.fetch(request);
      if (response.body === null || response.headers.has("content-length")) return response;
      // A stream keeps the agent awake, but only as long as a blocking query may: the platform
      // notices a lost client at the next write, and a quiet stream has none.
      const { readable, writable } = new TransformStream();
      const release = this.#hold();
      withTimeout(this.#options.clock, agent.config.maxQueryTime, response.body.pipeTo(writable)).then(release, release);
      return new Response(readable, response);
    });
  }

  async onAlarm(): Promise<void> {
    const { alarms, clock } = this.#options;
    if (alarms.firstDue <= clock.wall()) await this.#use(async () => {});
    alarms.setAlarm();
  }

  /** After a failure, the next use starts a new agent from the storage. */
  async #use<Result>(act: (agent: AgentHandle) => Promise<Result>): Promise<Result> {
    const { alarms, start } = this.#options;
    const release = this.#hold();
    this.#agent ??= this.#stopped.then(() => alarms.droppingUnclaimed(start));
    const starting = this.#agent;
    try {
      const agent = await starting;
      await this.#catchUp(agent);
      return await act(agent);
    } catch (error) {
      if (this.#agent === starting) this.#sleep();
      throw error;
    } finally {
      release();
    }
  }

  /** An alarm may come late. No client may see a lock or a healthy service whose time is over. */
  async #catchUp(agent: AgentHandle): Promise<void> {
    const { alarms, clock } = this.#options;
    const begun = clock.wall();
    if (alarms.firstDue > begun) return;
    const deadline = clock.monotonic() + catchUpMax;
    while (alarms.firstDue <= begun) {
      if (clock.monotonic() > deadline)
        throw new AgentError("timeout", { message: "The agent is still expiring overdue sessions and checks. Try again" });
      await new Promise<void>((resolve) => void clock.after(catchUpPause, resolve));
    }
    await agent.ready(); // the catalog now has the results of the checks
  }

  /** Keeps the agent awake until the returned function is called. */
  #hold(): () => void {
    const { clock, idleTime } = this.#options;
    this.#uses++;
    this.#idle?.cancel();
    return () => {
      if (--this.#uses === 0) this.#idle = clock.after(idleTime, () => this.#sleep());
    };
  }

  #sleep(): void {
    if (this.#agent === undefined) return;
    this.#stopped = this.#agent
      .then((agent) => agent.stop())
      .catch((error: unknown) => console.error(`The agent failed: ${messageOf(error)}`));
    this.#agent = undefined;
  }
}
