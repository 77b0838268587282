/**
 * User events: small messages that every agent of the datacenter receives, unless the event's
 * filters exclude it.
 *
 *   fire ──validate──► Role.fireEvent ──(a client: RPC to a server)──► LAN gossip ──► every agent's `receive`
 *   receive ──filters: this node, its services, their tags──► the last 256 ──► followers (blocking readers)
 *                                └─ "_rexec": `consul exec` asks for work; only plugins see it
 *
 *   payload.ts      an event as it travels
 *
 * Events have no answers and are not in the catalog. An agent that is down misses them.
 *
 * Invariant: `list` holds at most `eventsMax` events, oldest first.
 */

import type { Bytes } from "../../base/bytes.ts";
import { messageOf, rejected } from "../../base/errors/errors.ts";
import type { AgentConfig } from "../../config/config.ts";
import { Malformed } from "../../formats/codec/msgpack.ts";
import { compileRegex, type LinearRegex } from "../../formats/go/regexp.ts";
import { type EventsApi, type EventToFire, remoteExecEvent, type UserEvent } from "../../interfaces/api/events.ts";
import type { LocalApi } from "../../interfaces/api/local.ts";
import { type Clock, type Crypto, type Logger, uuid } from "../../ports/mod.ts";
import { WorkQueue } from "../../scheduling/limits/scheduler.ts";
import { userEventFilterBudget } from "../../scheduling/limits/step-budget.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { eventFilterLengthMax } from "../../scheduling/limits/work-limits.ts";
import { decodeUserEvent, encodeUserEvent, userEventVersion } from "./payload.ts";

export interface EventsOptions {
  readonly config: () => AgentConfig;
  readonly local: Pick<LocalApi, "services">;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Gossips an encoded event, on a client agent through a server. `name` is without a prefix. */
  readonly send: (name: string, payload: Bytes, where: FireEventOptions) => Promise<void>;
  /** Called with each event whose filters select this agent. */
  readonly onEvent: (event: UserEvent) => void;
}

export interface FireEventOptions {
  readonly datacenter?: string;
  readonly token?: string;
}

/** How many events an agent remembers. */
const eventsMax = 256;
/** Events that wait until the filters of earlier ones were applied. More are dropped. */
const waitingMax = 1024;

export class Events implements EventsApi {
  readonly #options: EventsOptions;
  readonly #followers = new Set<() => void>();
  /** Filters for services take long where there are many, so they are applied in turns. */
  readonly #filterQueue: WorkQueue;
  /** The filtering of each event, in the order of arrival. */
  readonly #waiting: Steps<void>[] = [];
  #kept: readonly UserEvent[] = [];

  constructor(options: EventsOptions) {
    this.#options = options;
    this.#filterQueue = new WorkQueue(options.clock, "bulk");
  }

  async fire(event: EventToFire, where: FireEventOptions = {}): Promise<UserEvent> {
    const { crypto, send } = this.#options;
    validate(event);
    const fired = { ...event, id: uuid(crypto), version: userEventVersion, time: 0 };
    await send(event.name, encodeUserEvent(fired), where);
    return fired;
  }

  list(): readonly UserEvent[] {
    return this.#kept;
  }

  follow(follower: () => void): () => void {
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  /** Takes an event from gossip. `time` is its Lamport time. */
  receive(payload: Bytes, time: number): void {
    const event = this.#decode(payload, time);
    if (event === undefined) return;
    if (this.#waiting.length >= waitingMax) {
      this.#options.logger.log("warn", "dropping a user event: too many events are queued for filtering", { event: event.id });
      return;
    }
    this.#waiting.push(this.#hear(event));
    if (this.#waiting.length === 1) void this.#filterWaiting();
  }

  async #filterWaiting(): Promise<void> {
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      if (this.#filterQueue.mustWait()) await this.#filterQueue.next();
      if (first.next().done === true) this.#waiting.shift();
    }
  }

  *#hear(event: UserEvent): Steps<void> {
    const { logger, onEvent } = this.#options;
    if (!(yield* this.#concerns(event))) return;
    onEvent(event);
    if (event.name === remoteExecEvent) return;
    logger.log("debug", "new event", { event_name: event.name, event_id: event.id });
    // Makes a new list each time, because readers keep the one they got.
    this.#kept = [...this.#kept.slice(-(eventsMax - 1)), event];
    for (const follower of [...this.#followers]) follower();
  }

  #decode(payload: Bytes, time: number): UserEvent | undefined {
    try {
      return decodeUserEvent(payload, time);
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      this.#options.logger.log("error", "Failed to decode event", { error: error.message });
      return undefined;
    }
  }

  *#concerns(event: UserEvent): Steps<boolean> {
    const { logger } = this.#options;
    if (event.version > userEventVersion)
      logger.log("warn", "Event version may have unsupported features", { version: event.version, event: event.id });
    try {
      return yield* this.#passesFilters(event);
    } catch (error) {
      logger.log("error", "Failed to apply the filters of an event", { event: event.id, error: messageOf(error) });
      return false;
    }
  }

  /** Throws `rejected` if the filters take too long. */
  *#passesFilters(event: UserEvent): Steps<boolean> {
    const { config, local } = this.#options;
    const budget = userEventFilterBudget();
    if (event.nodeFilter !== "") {
      const node = this.#filter("node", event.nodeFilter, event);
      if (node === undefined || !node.test(config().nodeName, budget)) return false;
    }
    if (event.serviceFilter === "") return true;
    const service = this.#filter("service", event.serviceFilter, event);
    const tag = event.tagFilter === "" ? anything : this.#filter("tag", event.tagFilter, event);
    if (service === undefined || tag === undefined) return false;
    // As in Consul, filters see services by their IDs. They ignore a name that differs from the ID.
    for (const [id, { service: fields }] of local.services) {
      budget.begin();
      if (service.test(id, budget) && (tag === anything || fields.tags.some((each) => tag.test(each, budget)))) return true;
      yield;
    }
    return false;
  }

  /**
   * Returns undefined for a text that is no regular expression. The agent that fired the event
   * should have refused it.
   */
  #filter(kind: "node" | "service" | "tag", source: string, event: UserEvent): LinearRegex | undefined {
    const compiled = compileEventFilter(source);
    if ("regex" in compiled) return compiled.regex;
    const fields = { filter: source, event: event.id, error: compiled.error };
    this.#options.logger.log("error", `Failed to parse ${kind} filter for event`, fields);
    return undefined;
  }
}

const anything: LinearRegex = { test: () => true };

/** The limit on the length keeps this cheap, because it runs before the token is checked. */
function compileEventFilter(source: string): ReturnType<typeof compileRegex> {
  if (source.length <= eventFilterLengthMax) return compileRegex(source);
  return { error: `it has ${source.length} characters, but a whole event may have only ${eventFilterLengthMax} bytes` };
}

/** Throws `rejected` in Consul's words. */
function validate({ name, nodeFilter, serviceFilter, tagFilter }: EventToFire): void {
  if (name === "") throw rejected("User event missing name");
  if (tagFilter !== "" && serviceFilter === "") throw rejected("Cannot provide tag filter without service filter");
  const filters = { node: nodeFilter, service: serviceFilter, tag: tagFilter };
  for (const [kind, source] of Object.entries(filters)) {
    const compiled = compileEventFilter(source);
    if ("error" in compiled) throw rejected(`Invalid ${kind} filter: ${compiled.error}`);
  }
}
