/** /v1/event/: fires user events, and lists the latest ones that concern this agent. */

import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { flattened, jsonArray } from "../../../core/formats/go/json-write.ts";
import { parseUint64 } from "../../../core/formats/go/numbers.ts";
import { untilPermissionsChange } from "../../../core/interfaces/api/acl.ts";
import type { UserEvent } from "../../../core/interfaces/api/events.ts";
import { turnAfterWait } from "../../../core/scheduling/limits/scheduler.ts";
import { aclFilteredHeaders, callerOf } from "../access.ts";
import { optionalBody } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, parseWait, parseWriteOptions, refuseUnprintableName } from "../query.ts";
import { HttpError, jsonReply } from "../reply.ts";
import { callerIpOf } from "../route.ts";
import { eventJson } from "../shapes.ts";

/**
 * The maximum size of a payload that is read. Gossip allows much less, and refuses a larger event
 * with Consul's text.
 */
const payloadBytesMax = 512 * 1024;
/** The maximum wait, and the default. */
const waitMax: Millis = 600_000;

export function eventRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/event/fire/", methods: ["PUT"], handle: (request) => fire(context, request) },
    { path: "/v1/event/list", methods: ["GET"], handle: (request) => list(context, request) },
  ];
}

async function fire({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  if (request.rest === "") throw new HttpError(400, "Missing name");
  refuseUnprintableName(request, agent.config);
  const where = parseWriteOptions(request, agent);
  // The server checks the token too, but only after this agent has compiled the filters. Another
  // datacenter may have tokens that are unknown here.
  if (where.datacenter === undefined)
    agent.acl.demand(await callerOf(agent, request), { resource: "event", action: "write", name: request.rest });

  const event = await agent.events.fire(
    {
      name: request.rest,
      payload: await optionalBody(request, payloadBytesMax),
      nodeFilter: request.query.get("node"),
      serviceFilter: request.query.get("service"),
      tagFilter: request.query.get("tag"),
    },
    where,
  );
  return jsonReply(eventJson(event), isPretty(request, agent));
}

async function list(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const wait = parseWait(request.query.get("wait"));
  const seen = readIndex(request);
  const name = request.query.get("name");
  let caller = await callerOf(agent, request);
  const named = (): readonly UserEvent[] => agent.events.list().filter((event) => name === "" || event.name === name);
  const find = (): readonly UserEvent[] => named().filter((event) => caller.authorizer.allows("event", "read", event.name));
  // Indexes are not ordered here. There is a new event if the index differs.
  const hasNewEvent = (): boolean => indexOf(find()) !== seen;
  if (seen !== 0n && !hasNewEvent()) {
    await untilPermissionsChange(agent.acl, request, caller, (cancel) =>
      waitForNewEvent(context, cancel, Math.min(wait || waitMax, waitMax), hasNewEvent),
    );
    await turnAfterWait(context.clock, { source: callerIpOf(request) });
    caller = await callerOf(agent, request);
  }
  const events = find();
  // With a name, the header would reveal whether that specific event was fired.
  const isFiltered = name === "" && events.length < named().length;
  const index = indexOf(events);
  const headers = ["X-Consul-Index", String(index === 0n ? 1n : index), ...aclFilteredHeaders(caller, isFiltered)];
  return jsonReply(jsonArray(events, listedEventJson), isPretty(request, agent), 200, headers);
}

/** Each new event makes its watchers read all the earlier ones again. */
const eventTexts = new WeakMap<UserEvent, string>();

function listedEventJson(event: UserEvent): string {
  return eventTexts.getOrInsertComputed(event, () => flattened(eventJson(event)));
}

/** 0 if the request does not block. */
function readIndex(request: HttpRequest): bigint {
  const given = request.query.get("index");
  if (given === "") return 0n;
  const parsed = parseUint64(given, 10);
  if ("error" in parsed) throw new HttpError(400, "Invalid index");
  return BigInt(parsed.value);
}

/** Combines both halves of the newest event's ID into 64 bits. Returns 1 if there is no event. */
function indexOf(events: readonly UserEvent[]): bigint {
  const last = events.at(-1);
  if (last === undefined) return 1n;
  const digits = last.id.replaceAll("-", "");
  return BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
}

/**
 * Resolves when `hasNewEvent` returns true, on timeout, or when cancelled. Calls `hasNewEvent`
 * after each event.
 */
function waitForNewEvent({ agent, clock }: ApiContext, cancel: Cancel, wait: Millis, hasNewEvent: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer.cancel();
      unfollow();
      cancel.removeEventListener("abort", done);
      resolve();
    };
    const timer = clock.after(wait, done);
    const unfollow = agent.events.follow(() => {
      if (hasNewEvent()) done();
    });
    cancel.addEventListener("abort", done);
    if (cancel.aborted) done();
  });
}
