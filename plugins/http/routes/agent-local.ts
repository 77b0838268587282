/**
 * /v1/agent/services, /v1/agent/service/ and /v1/agent/checks: what was registered with this agent.
 */

import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { flattened, sortByBytes } from "../../../core/formats/go/json-write.ts";
import { untilPermissionsChange } from "../../../core/interfaces/api/acl.ts";
import type { LocalApi, LocalCheck } from "../../../core/interfaces/api/local.ts";
import { effectiveWait } from "../../../core/interfaces/api/store.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import { turnAfterWait } from "../../../core/scheduling/limits/scheduler.ts";
import { inTurns } from "../../../core/scheduling/limits/turns.ts";
import type { Caller } from "../../../core/state/acl/acl.ts";
import type { CheckRecord, ServiceFields } from "../../../core/state/catalog/model/records.ts";
import { aclFilteredHeaders, callerOf, canReadCheck } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { permissionForLocalService } from "../local-access.ts";
import { isPretty, parseWait, refuseNamespace } from "../query.ts";
import { HttpError, jsonHeaders, jsonReply } from "../reply.ts";
import { callerIpOf } from "../route.ts";
import { agentServiceJson, checkJson } from "../shapes.ts";
import { encodeJsonListInSteps } from "../shared.ts";
import { contentHash } from "./content-hash.ts";
import { checkFilter, serviceFilter } from "./filters.ts";

export function localServiceCheckReadRoutes(context: ApiContext): readonly Route[] {
  const { agent } = context;
  const changes = new LocalChanges(agent.local, context.clock);
  return [
    { path: "/v1/agent/services", methods: ["GET"], handle: (request) => services(context, request) },
    { path: "/v1/agent/service/", methods: ["GET"], handle: (request) => service(context, changes, request) },
    { path: "/v1/agent/checks", methods: ["GET"], handle: (request) => checks(context, request) },
  ];
}

/** The JSON of each service and check that was listed. A change replaces the object. */
const serviceTexts = new WeakMap<ServiceFields, string>();
const checkTexts = new WeakMap<LocalCheck["check"], string>();

function services(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  refuseNamespace(request);
  const keep = serviceFilter(request.query.get("filter"));
  const write = (fields: ServiceFields): string => flattened(agentServiceJson(fields, { datacenter: agent.config.datacenter }));
  return listReply(context, request, {
    entries: agent.local.services,
    isVisible: ({ authorizer }, entry) => authorizer.allows("service", "read", entry.service.service),
    keep: ({ service: fields }) => keep?.(fields) ?? true,
    write: ([, entry]) => serviceTexts.getOrInsertComputed(entry.service, write),
  });
}

async function service(context: ApiContext, changes: LocalChanges, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  refuseNamespace(request);
  const id = request.rest;
  const hash = request.query.get("hash");
  const { config } = agent;
  const wait = hash === "" ? 0 : effectiveWait(config, parseWait(request.query.get("wait")));
  const deadline = changes.now() + wait;
  for (;;) {
    const caller = await callerOf(agent, request);
    const version = agent.local.version;
    const entry = agent.local.services.get(id);
    if (entry === undefined) throw new HttpError(404, `unknown service ID: ${id}`);
    agent.acl.demand(caller, permissionForLocalService(agent, "read", id));
    const current = contentHash(entry.service);
    if (current !== hash || changes.now() >= deadline || request.cancel.aborted) {
      return jsonReply(
        agentServiceJson(entry.service, { datacenter: config.datacenter, contentHash: current }),
        isPretty(request, agent),
        200,
        ["X-Consul-Contenthash", current],
      );
    }
    await untilPermissionsChange(agent.acl, request, caller, (cancel) => changes.wait(version, deadline, cancel));
    await turnAfterWait(context.clock, { source: callerIpOf(request) });
  }
}

function checks(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  refuseNamespace(request);
  const keep = checkFilter(request.query.get("filter"));
  const node = agent.config.nodeName;
  const write = (check: LocalCheck["check"]): string => flattened(checkJson({ node, createIndex: 0, modifyIndex: 0, ...check }));
  return listReply(context, request, {
    entries: agent.local.checks,
    isVisible: (caller, { check }) => canReadCheck(agent, caller, check.checkId),
    keep: ({ check }) => keep?.({ ...check, node, createIndex: 0, modifyIndex: 0 } satisfies CheckRecord) ?? true,
    write: ([, { check }]) => checkTexts.getOrInsertComputed(check, write),
  });
}

interface Listing<Entry> {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly isVisible: (caller: Caller, entry: Entry) => boolean;
  readonly keep: (entry: Entry) => boolean;
  readonly write: (entry: readonly [id: string, entry: Entry]) => string;
}

/** An agent may have any number of services, and a filter may take long, so this works in turns. */
async function listReply<Entry>(
  { agent, clock }: ApiContext,
  request: HttpRequest,
  { entries, isVisible, keep, write }: Listing<Entry>,
): Promise<HttpReply> {
  const caller = await callerOf(agent, request);
  const { authorizer } = caller;
  const seesAll = authorizer.allowsAll("service", "read") && authorizer.allowsAll("node", "read");
  const all = sorted(entries);
  const visible = seesAll ? all : all.filter(([, entry]) => isVisible(caller, entry));
  const headers = [...jsonHeaders, ...aclFilteredHeaders(caller, visible.length < entries.size)];
  const shown = (function* () {
    for (const entry of visible) yield keep(entry[1]) ? entry : undefined;
  })();
  const steps = encodeJsonListInSteps(shown, { write, nameOf: ([id]) => id }, isPretty(request, agent));
  return { status: 200, headers, body: await inTurns(clock, steps) };
}

function sorted<Entry>(entries: ReadonlyMap<string, Entry>): [string, Entry][] {
  const ids = [...entries.keys()];
  sortByBytes(ids);
  return ids.map((id) => [id, entries.get(id) as Entry]);
}

/** Waits for a change of the agent's own services and checks, for /v1/agent/service/:id?hash=. */
class LocalChanges {
  readonly #local: LocalApi;
  readonly #clock: Clock;

  constructor(local: LocalApi, clock: Clock) {
    this.#local = local;
    this.#clock = clock;
  }

  now(): Millis {
    return this.#clock.monotonic();
  }

  /**
   * Resolves after a change since `version`, at the deadline, or when cancelled. The memory for
   * connections bounds the number of waiting requests.
   */
  wait(version: number, deadline: Millis, cancel: Cancel): Promise<void> {
    if (this.#local.version !== version || cancel.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        unfollow();
        timer.cancel();
        cancel.removeEventListener("abort", done);
        resolve();
      };
      const unfollow = this.#local.follow(done);
      const timer = this.#clock.after(Math.max(0, deadline - this.now()), done);
      cancel.addEventListener("abort", done);
    });
  }
}
