/**
 * Anti-entropy: syncs the catalog with the services and checks that this agent registered. The
 * agent is authoritative for its node.
 *
 *   idle ──change──► push what is out of sync          (at once, several changes in one turn together)
 *   idle ──every 60 s + a random stagger of up to 60 s × f──► compare everything, then push
 *   failed ──15 s + a random stagger of up to 15 s × f──► compare everything again
 *   a server or a leader appeared, or a snapshot was restored ──up to 3 s × (f − 1)──► compare everything
 *
 * f is 1 up to 128 nodes, then ceil(log2 n − 7) + 1, so large clusters sync more slowly (Consul
 * 1.8, agent/ae). While registrations are being read again, nothing is sent, because a definition
 * that is missing for a moment would be deregistered. Two things belong to the leader and are left
 * alone: the service `consul` on servers, and the check `serfHealth`.
 *
 * Each service and check is sent with its own token, and removed with that of the caller who asked
 * for the removal, if there is one. The agent token reads the catalog, sends the node and removes
 * entries that it does not have locally. A denied write is tried again after the next comparison.
 * Because tokens expire, the agent token also reports a failure or a removal whose own token is
 * denied, but only for that registration's own row (row-owners.ts).
 *
 * A request that has changed something waits in `sent` until the catalog has it (sync-waiters.ts).
 */

import { AgentError, hasErrorCode, messageOf, rejected } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { NameMap, sameName } from "../../base/text/names.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { StringMap } from "../../base/types/json.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import { propertyNamesWhere, recordEqualityFor } from "../../formats/schema/table.ts";
import type { AgentTokensApi } from "../../interfaces/api/acl.ts";
import type { ClusterApi } from "../../interfaces/api/cluster.ts";
import { catalogSyncTokenOf, type LocalCheck, type LocalService } from "../../interfaces/api/local.ts";
import type { StoreApi } from "../../interfaces/api/store.ts";
import { runInMicrotask } from "../../ports/clock.ts";
import type { Clock, Logger, Random, Timer } from "../../ports/mod.ts";
import { randomBetween } from "../../ports/random.ts";
import { checksPerRegistrationMax } from "../../scheduling/limits/work-limits.ts";
import { mapConcurrently } from "../../scheduling/time/map-concurrently.ts";
import { isUnknownTokenError } from "../../state/acl/denial.ts";
import { maintenanceIdOf, serfHealth } from "../../state/catalog/model/check-ids.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import { checkFieldsShape, nodeRecordShape, serviceFieldsShape } from "../../state/catalog/model/record-tables.ts";
import type { CheckRecord, Locality, NodeRecord, ServiceFields, ServiceRecord } from "../../state/catalog/model/records.ts";
import { sizeOf } from "../../state/catalog/model/size.ts";
import { damagedCheckId } from "./damaged-checks.ts";
import { displacedCheckPrefix } from "./displaced-checks.ts";
import { checkKey, type LocalState, type Removal, serviceKey } from "./local.ts";
import { RowOwners } from "./row-owners.ts";
import { SyncWaiters } from "./sync-waiters.ts";
import { SyncWarnings } from "./sync-warnings.ts";

const fullSyncInterval: Millis = 60_000;
const retryInterval: Millis = 15_000;
/**
 * All agents learn of a new leader at once. A random delay keeps them from syncing with it at the
 * same time.
 */
const requestedSyncStagger: Millis = 3000;
/**
 * Any gossip member can forge such an event. After this many in a row, an agent runs at most one
 * full sync per `requestedSyncStagger` × f.
 */
const requestedSyncBurstMax = 5;
/**
 * Only a failure that takes this long suggests an outage. Faster ones, such as a write lost in a
 * leader change, do not.
 */
const slowFailureMin: Millis = 2000;
const nodesWithoutScaling = 128;
const callsMax = 8;
/**
 * The maximum size of the checks in one command: about 70 with short outputs, and far below the
 * size limit of a Raft entry.
 */
const batchBytesMax = 32 * 1024;
/** The total size of the checks that are sent with their service. Any others follow in batches. */
const serviceChecksBytesMax = 256 * 1024;
/**
 * The error that servers return if a token without node:write removes something that is already
 * gone.
 */
const alreadyGone = /Unknown (service|check)/;

interface NodeInfo {
  readonly id: string;
  readonly node: string;
  readonly address: string;
  readonly datacenter: string;
  readonly taggedAddresses: StringMap;
  readonly meta: StringMap;
  readonly locality?: Locality;
}

export interface AntiEntropyOptions {
  readonly state: LocalState;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly node: () => NodeInfo;
  readonly cluster: Pick<ClusterApi, "members">;
  readonly store: Pick<StoreApi, "read" | "write">;
  readonly tokens: Pick<AgentTokensApi, "get">;
  readonly warnings: WarningSink;
}

/** The catalog's records of this node. */
interface Remote {
  readonly node: NodeRecord | undefined;
  readonly services: readonly ServiceRecord[];
  readonly checks: readonly CheckRecord[];
}

/** The reason why ACLs denied a write. Undefined if they did not. */
type Denial = string | undefined;

/** Thrown when registrations are replaced during a sync. The sync then begins again. */
const interrupted = new Error("anti-entropy sync interrupted: the local services and checks are being reloaded");

export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  readonly #state: LocalState;
  readonly #waiters: SyncWaiters;
  readonly #warnings: SyncWarnings;
  readonly #owners = new RowOwners();
  /** The read with which this round has brought `#owners` up to date. */
  #ownersRead: Promise<unknown> | undefined;
  #nodeInSync = false;
  /** The services that this round has sent. The catalog has them, even if they changed again. */
  readonly #sentServices = new Set<string>();
  /** The services that the present servers have accepted, as they were sent. */
  #accepted = new WeakSet<ServiceFields>();
  /** True if the catalog had another ID or address under this name at the last comparison. */
  #isNodeOfOther = false;
  #running = false;
  #wantsFull = false;
  #wantsChanges = false;
  #stopped = true;
  /** Whether requests may wait for a sync. False after `stop`, and during a slow startup. */
  #mayWait = true;
  #pauses = 0;
  /** True from a call of `syncFull` until the next comparison begins. */
  #isFullSyncRequested = false;
  /** The earliest time for the full sync that the last `syncFull` call requested. */
  #requestedSyncAt: Millis = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #timerAt: Millis = Number.POSITIVE_INFINITY;
  #idle: (() => void)[] = [];

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#warnings = new SyncWarnings(options.warnings, options.state);
    this.#waiters = new SyncWaiters(options.clock, (key) => options.state.isUnsent(key));
    this.#waiters.isOutage = true;
  }

  start(): void {
    this.#stopped = false;
    this.#mayWait = true;
    this.#waiters.isOutage = false;
    this.#state.onChange(() => this.#want(false));
    this.#want(true);
  }

  /** Compares everything soon. Called when the catalog may have lost something. */
  syncFull(): void {
    if (this.#stopped) return;
    this.#nodeInSync = false;
    this.#accepted = new WeakSet();
    this.#waiters.isOutage = false;
    // Keep the first random delay. The minimum of many would be about the same on all agents.
    if (this.#isFullSyncRequested) return;
    this.#isFullSyncRequested = true;
    const { random, clock } = this.#options;
    const now = clock.monotonic();
    const interval = requestedSyncStagger * this.#scale();
    this.#requestedSyncAt = Math.max(this.#requestedSyncAt + interval, now - (requestedSyncBurstMax - 1) * interval);
    const stagger = interval === requestedSyncStagger ? 0 : randomBetween(random, 0, interval - requestedSyncStagger);
    const delay = Math.max(0, this.#requestedSyncAt - now) + stagger;
    if (delay === 0) this.#want(true);
    else this.#armFor(delay);
  }

  /** Sends nothing while `act` replaces the registrations. Then compares everything. */
  async pausedFor(act: () => Promise<void>): Promise<void> {
    this.#pauses++;
    try {
      await act();
    } finally {
      this.#pauses--;
      this.#want(true);
    }
  }

  /**
   * Resolves when the catalog has the present or a later state of these services and checks, when
   * sending them has failed, or after a bounded wait. Never rejects.
   */
  async sent(keys: readonly string[]): Promise<void> {
    const unsent = keys.filter((key) => this.#state.isUnsent(key));
    if (unsent.length === 0 || !this.#mayWait) return;
    // An earlier attempt may have failed, and the next one would come too late.
    this.#want(false);
    await this.#waiters.wait(unsent);
    // Startup itself may be blocked here, by a plugin that registers services one after another.
    if (this.#stopped) this.#mayWait = false;
  }

  /** Resolves when each change was sent, or at least tried. */
  settled(): Promise<void> {
    if (!this.#running) return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  /**
   * Ends all work. An agent that leaves also calls this, because a later registration would bring
   * its node back.
   */
  stop(): void {
    this.#stopped = true;
    this.#mayWait = false;
    this.#waiters.release(this.#waiters.latest);
    this.#timer?.cancel();
    this.#state.onChange(() => {});
  }

  #want(full: boolean): void {
    if (this.#stopped) return;
    if (full) this.#wantsFull = true;
    else this.#wantsChanges = true;
    if (this.#running || this.#pauses > 0) return;
    this.#running = true;
    // Defer the sync to a microtask, so that a service and its checks are sent together.
    runInMicrotask(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    while (!this.#stopped && this.#pauses === 0 && (this.#wantsFull || this.#wantsChanges)) {
      const full = this.#wantsFull;
      const begun = clock.monotonic();
      const { latest } = this.#waiters;
      if (full) this.#isFullSyncRequested = false;
      this.#wantsFull = false;
      this.#wantsChanges = false;
      this.#ownersRead = undefined;
      try {
        if (full) await this.#compare();
        await this.#push();
        this.#waiters.release(0);
        this.#warnings.onSyncSucceeded();
      } catch (error) {
        // Resuming after a pause triggers a full sync, which covers the rest of this one.
        if (error === interrupted) continue;
        if (!isRejection(error) && clock.monotonic() - begun >= slowFailureMin) this.#waiters.isOutage = true;
        this.#waiters.release(latest);
        this.#armEvery(retryInterval);
        // Denied writes do not throw. Reads are denied only if the agent token is unknown.
        if (isUnknownTokenError(error)) this.#warnings.onNodeDenied(this.#tokenOf(undefined), messageOf(error));
        this.#warnings.onSyncFailed(messageOf(error));
        const silent = error instanceof AgentError && error.code === "closed";
        if (!silent)
          this.#options.logger
            .child("anti_entropy")
            .log("error", full ? "failed to sync remote state" : "failed to sync changes", {
              error: messageOf(error),
            });
      }
    }
    this.#running = false;
    for (const resolve of this.#idle.splice(0)) resolve();
    this.#armEvery(fullSyncInterval);
  }

  #armEvery(interval: Millis): void {
    if (!this.#stopped) this.#armFor(interval + randomBetween(this.#options.random, 0, interval * this.#scale()));
  }

  /** Compares everything after `delay` at the latest. Changes in between do not postpone it. */
  #armFor(delay: Millis): void {
    const { clock } = this.#options;
    const at = clock.monotonic() + delay;
    if (at >= this.#timerAt) return;
    this.#disarm();
    this.#timerAt = at;
    this.#timer = clock.after(delay, () => {
      this.#disarm();
      this.#want(true);
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
  }

  /** Marks all differences. Records that only the catalog has will be deleted. */
  async #compare(): Promise<void> {
    const remote = await this.#remote();
    this.#waiters.isOutage = false;
    if (this.#pauses > 0 || this.#stopped) throw interrupted;
    this.#nodeInSync = remote.node !== undefined && sameNode(remote.node, this.#options.node(), this.#nodeInSync);
    if (this.#warnings.isNodeDenied) this.#nodeInSync = false;
    const { id, address } = this.#options.node();
    this.#isNodeOfOther =
      remote.node !== undefined && remote.node.id !== "" && (remote.node.id !== id || remote.node.address !== address);
    // Removals stay pending even if the response lacks the record, because ACLs may have hidden it.
    const { removedServices, removedChecks } = this.#state;
    const remoteServices = new NameMap(remote.services.map((service) => [service.id, service]));
    // A denied registration must not prevent the removal of an unknown row that has the same ID.
    for (const id of remoteServices.keys()) {
      const entry = this.#state.services.get(id);
      const isUnknown = entry === undefined || (entry.inSync && this.#owners.ownerOfService(entry.service) === "other");
      if (isUnknown && !sameName(id, "consul")) removedServices.set(id, removedServices.get(id));
    }
    for (const [id, { service }] of this.#state.services) {
      const found = remoteServices.get(id);
      const theirs = found && sameName(found.service, service.service) ? found : undefined;
      if (theirs !== undefined && service.enableTagOverride && !deepEqual(theirs.tags, service.tags))
        this.#state.adoptTags(id, theirs.tags);
      const ours = this.#state.services.get(id)?.service ?? service;
      this.#state.markService(id, theirs !== undefined && sameService(theirs, ours, this.#accepted.has(ours)));
      if (this.#state.services.get(id)?.inSync) this.#warnings.onInSync("service", id);
    }

    const remoteChecks = new NameMap(remote.checks.map((check) => [check.checkId, check]));
    for (const [id, { serviceId }] of remoteChecks) {
      const entry = this.#state.checks.get(id);
      const isUnknown = entry === undefined || (entry.inSync && !sameName(entry.check.serviceId, serviceId));
      if (sameName(id, serfHealth))
        this.#options.logger.log("debug", "Skipping remote check since it is managed automatically", { check: id });
      else if (isUnknown && !sameName(serviceId, "consul")) removedChecks.set(id, removedChecks.get(id));
    }
    for (const [id, entry] of this.#state.checks) {
      const theirs = remoteChecks.get(id);
      this.#state.markCheck(id, theirs !== undefined && sameCheck(theirs, entry, this.#state.deferredOutputs.has(id)));
      if (this.#state.checks.get(id)?.inSync) this.#warnings.onInSync("check", id);
    }
  }

  /**
   * Sends everything that is out of sync. If the catalog refuses something, the rest is still sent.
   * Then throws the first refusal.
   */
  async #push(): Promise<void> {
    const { services, outOfSyncServices, outOfSyncChecks, removedServices, removedChecks } = this.#state;
    // If another agent holds this name, the servers refuse the node, and its services must stay.
    if (this.#isNodeOfOther) await this.#pushNode();
    this.#sentServices.clear();
    let rejection: AgentError | undefined;
    const attempt = async (act: () => Promise<void>): Promise<void> => {
      try {
        await act();
      } catch (error) {
        if (!isRejection(error)) throw error;
        rejection ??= error;
      }
    };
    // Sends the current state, even if it changed since the round began.
    const gone = new Set<string | undefined>();
    await this.#forEach([...removedServices.keys()], async (id) => {
      if (!removedServices.has(id)) return;
      await attempt(() => this.#remove("service", id));
      gone.add(id);
    });
    // The catalog removes checks with their service, whose token could not name them afterwards.
    for (const [id, entry] of removedChecks) {
      if (!gone.has(entry?.check.serviceId)) continue;
      removedChecks.delete(id);
      this.#owners.forget("check", id);
    }
    const removeCheck = async (id: string): Promise<void> => {
      if (removedChecks.has(id)) await attempt(() => this.#remove("check", id));
    };
    const obsolete = [...removedChecks.keys()];
    const obsoleteNow = obsolete.filter((id) => !this.#mayBeReplaced(id));
    await this.#forEach(obsoleteNow, removeCheck);
    // A service must be critical before the catalog gives its check to another one.
    const replacementIds = [...outOfSyncChecks].filter((id) => id.startsWith(displacedCheckPrefix));
    for (const entry of this.#outOfSyncChecks(replacementIds)) await attempt(() => this.#pushCheck(entry.check.checkId, entry));
    await this.#forEach([...outOfSyncServices], async (id) => {
      const entry = services.get(id);
      if (entry?.inSync === false) await attempt(() => this.#pushService(id, entry));
    });
    await this.#forEach(this.#batchesOf([...outOfSyncChecks]), async (ids) => {
      if (await this.#pushTogether(ids)) return;
      for (const id of ids) for (const entry of this.#outOfSyncChecks([id])) await attempt(() => this.#pushCheck(id, entry));
    });
    await this.#forEach(obsolete, removeCheck);
    if (rejection !== undefined) throw rejection;
    await this.#pushNode();
  }

  /**
   * True if a new check may replace this removed one. The new check must reach the catalog first,
   * or the service would be listed as healthy in between. False if both have the same ID, because a
   * later removal would delete the new check.
   */
  #mayBeReplaced(checkId: string): boolean {
    if (this.#state.checks.has(checkId)) return false;

    const removed = this.#state.removedChecks.get(checkId);
    return removed === undefined || this.#state.checksOf(removed.check.serviceId).some(({ inSync }) => !inSync);
  }

  /**
   * Sends several commands at a time, so that the servers commit them together. Begins nothing
   * after a failure, and throws it when the other calls have ended.
   */
  async #forEach<Item>(items: readonly Item[], send: (item: Item) => Promise<void>): Promise<void> {
    const failures: unknown[] = [];
    await mapConcurrently(items, this.#nodeInSync ? callsMax : 1, async (item) => {
      if (failures.length === 0) await send(item).catch((error: unknown) => failures.push(error));
    });
    if (failures.length > 0) throw failures[0];
  }

  async #pushNode(): Promise<void> {
    if (this.#nodeInSync) return;
    const denial = await this.#register(undefined, [], this.#tokenOf(undefined));
    this.#nodeInSync = true;
    if (denial !== undefined) this.#warnings.onNodeDenied(this.#tokenOf(undefined), denial);
    this.#report(denial, { done: "Synced node info", denied: "Node info update" }, {});
  }

  async #remove(kind: "service" | "check", id: string): Promise<void> {
    const { node, clock } = this.#options;
    const isService = kind === "service";
    const removed = isService ? this.#state.removedServices : this.#state.removedChecks;
    const service = this.#state.removedServices.get(id);
    const cause = service === undefined ? "unknown" : service.isReaped && "reaped";
    const failure = isService && cause && ({ recordsOutage: true, cause } as const);
    const subject = { serviceId: isService ? id : undefined, checkId: isService ? undefined : id, ...failure };
    const { latest } = this.#waiters;
    const removeWith = (token: string): Promise<Denial> =>
      this.#write({ kind: "deregister", node: node().node, ...subject, now: clock.wall() }, token).catch((error: unknown) =>
        alreadyGone.test(messageOf(error)) ? undefined : Promise.reject(error),
      );
    const denial = await this.#removeWithAnyToken(removed.get(id), removeWith);
    removed.delete(id);
    if (denial === undefined || !(isService ? this.#state.services : this.#state.checks).has(id)) this.#owners.forget(kind, id);
    // The catalog removes checks with their service, also those of a new service with its ID.
    if (isService)
      for (const { check } of this.#state.checksOf(this.#state.serviceId(id))) this.#state.markCheck(check.checkId, false);
    this.#waiters.release(latest, [isService ? serviceKey(id) : checkKey(id)]);
    const denied = `${isService ? "Service" : "Check"} deregistration`;
    this.#report(denial, { done: `Deregistered ${kind}`, denied }, { [kind]: id });
  }

  /**
   * Tries each token that may remove an entry, because a token may have been deleted together with
   * its service. The servers' audit log names the token, so if a caller has asked for the removal,
   * that of the registration comes last.
   */
  async #removeWithAnyToken(
    entry: ((LocalService | LocalCheck) & Removal) | undefined,
    removeWith: (token: string) => Promise<Denial>,
  ): Promise<Denial> {
    const agentToken = this.#tokenOf(undefined);
    if (entry === undefined) return removeWith(agentToken);

    const { requester } = entry;
    const ownToken = this.#tokenOf(entry);
    const tokens = requester === undefined ? [ownToken, agentToken] : [requester || agentToken, agentToken, ownToken];
    let denial: Denial;
    for (const token of new Set(tokens)) {
      const isFallback = token !== ownToken && token !== requester;
      if (isFallback && (await this.#ownerOf(entry)) !== "same") continue;

      denial = await removeWith(token);
      if (denial === undefined) break;
    }
    return denial;
  }

  /** Returns the owner of the row with a denied registration's ID, which may have changed. */
  async #ownerOf(entry: LocalService | LocalCheck): Promise<"same" | "other" | "unknown"> {
    this.#ownersRead ??= this.#remote();
    await this.#ownersRead;
    return "check" in entry ? this.#owners.ownerOfCheck(entry.check) : this.#owners.ownerOfService(entry.service);
  }

  #tokenOf(entry: LocalService | LocalCheck | undefined): string {
    const { tokens } = this.#options;
    // A maintenance check created through another agent has no token, so it uses that of its
    // service or node. So does the check that stands in for a damaged one.
    const check = entry?.token === "" && "check" in entry ? entry.check : undefined;
    const usesOwnerToken =
      check !== undefined && [maintenanceIdOf(check.serviceId), damagedCheckId(check.serviceId)].includes(check.checkId);
    const registrant = usesOwnerToken ? this.#state.services.get(check.serviceId) : entry;
    return registrant === undefined ? tokens.get("agent") : catalogSyncTokenOf(registrant, tokens);
  }

  #report(denial: Denial, texts: { readonly done: string; readonly denied: string }, subject: StringMap): void {
    const { logger } = this.#options;
    if (denial === undefined) logger.log("info", texts.done, subject);
    else logger.log("warn", `${texts.denied} blocked by ACLs`, { ...subject, error: denial });
  }

  /**
   * Returns those of the checks that can be sent now. A service may have been registered after the
   * services were sent. The catalog does not know it yet, and would refuse its check alone.
   */
  #outOfSyncChecks(ids: readonly string[]): readonly LocalCheck[] {
    const { services, checks } = this.#state;
    const isKnown = (id: string): boolean => services.get(id)?.inSync !== false || this.#sentServices.has(id);
    return ids.flatMap((id) => checks.get(id) ?? []).filter(({ inSync, check }) => !inSync && isKnown(check.serviceId));
  }

  /** Splits checks into lists of IDs that have the same token, and fit into one command. */
  #batchesOf(ids: readonly string[]): readonly (readonly string[])[] {
    const batches: string[][] = [];
    const open = new Map<string, { readonly ids: string[]; bytes: number }>();
    for (const entry of this.#outOfSyncChecks(ids)) {
      const token = this.#tokenOf(entry);
      const bytes = sizeOf(entry.check);
      let batch = open.get(token);
      if (batch === undefined || batch.bytes + bytes > batchBytesMax) {
        batch = { ids: [], bytes: 0 };
        open.set(token, batch);
        batches.push(batch.ids);
      }
      batch.ids.push(entry.check.checkId);
      batch.bytes += bytes;
    }
    return batches;
  }

  /** Returns false if the checks have to be sent one by one. A failed command changes nothing. */
  async #pushTogether(ids: readonly string[]): Promise<boolean> {
    const { latest } = this.#waiters;
    const outOfSync = this.#outOfSyncChecks(ids);
    const token = this.#tokenOf(outOfSync[0]);
    const entries = outOfSync.filter((entry) => this.#tokenOf(entry) === token);
    if (entries.length < 2) return false;
    try {
      if ((await this.#register(undefined, entries, token)) !== undefined) return false;
    } catch (error) {
      if (isRejection(error)) return false;
      throw error;
    }
    for (const entry of entries) {
      const { checkId } = entry.check;
      if (this.#state.checks.get(checkId) === entry) this.#state.markCheck(checkId, true);
      this.#options.logger.log("info", "Synced check", { check: checkId });
    }
    this.#waiters.release(latest, entries.map(keyOfCheck));
    return entries.length === outOfSync.length;
  }

  /** Syncs a service in one command with its out-of-sync checks that have the same token. */
  async #pushService(id: string, entry: LocalService): Promise<void> {
    const { service } = entry;
    const { latest } = this.#waiters;
    const token = this.#tokenOf(entry);
    const pending = this.#state.checksOf(id).filter((check) => !check.inSync && this.#tokenOf(check) === token);
    const checks = checksSentWithService(pending);
    const denial = await this.#register(service, checks, token);
    if (denial === undefined) this.#accepted.add(service);
    this.#sentServices.add(id);
    // The service may have changed meanwhile. Then it is still out of sync.
    if (this.#state.services.get(id)?.service === service) this.#state.markService(id, true);
    for (const sent of checks)
      if (this.#state.checks.get(sent.check.checkId) === sent) this.#state.markCheck(sent.check.checkId, true);
    if (denial !== undefined) this.#warnings.onDenied("service", id, denial);
    this.#report(denial, { done: "Synced service", denied: "Service registration" }, { service: id });
    if (denial !== undefined) for (const check of checks) await this.#pushDenied(check, token);
    this.#waiters.release(latest, [serviceKey(id), ...checks.map(keyOfCheck)]);
  }

  async #pushCheck(id: string, entry: LocalCheck): Promise<void> {
    const { latest } = this.#waiters;
    const token = this.#tokenOf(entry);
    const denial = await this.#register(undefined, [entry], token);
    if (this.#state.checks.get(id) === entry) this.#state.markCheck(id, true);
    if (denial !== undefined) this.#warnings.onDenied("check", id, denial);
    this.#report(denial, { done: "Synced check", denied: "Check registration" }, { check: id });
    if (denial !== undefined) await this.#pushDenied(entry, token);
    this.#waiters.release(latest, [checkKey(id)]);
  }

  /**
   * Sends a check whose own token is denied: with the token of its service, or else a failure with
   * the agent token. If that is denied, too, as by servers of Consul, removes the service of a
   * critical check, which `node:write` allows.
   */
  async #pushDenied(entry: LocalCheck, denied: string): Promise<void> {
    const { checkId, serviceId, status } = entry.check;
    const { logger, node, clock } = this.#options;
    const service = this.#state.services.get(serviceId);
    const agentToken = this.#tokenOf(undefined);
    const remedy = "register the service again with a valid token";
    const isSentWith = async (token: string): Promise<boolean> =>
      token !== denied && (await this.#register(undefined, [entry], token)) === undefined;
    try {
      if (service !== undefined && (await this.#ownerOf(service)) !== "same") return;
      const owner = await this.#ownerOf(entry);
      if (service !== undefined && owner !== "other" && (await isSentWith(this.#tokenOf(service))))
        return logger.log("info", "Synced check with the token of its service", { check: checkId });
      if (status === "passing") return;
      // After a restart every check is critical until it has run, and could not be made passing
      // again.
      if (this.#state.untestedChecks.has(checkId)) return this.#state.markCheck(checkId, false);
      if (owner === "same" && (await isSentWith(agentToken)))
        return logger.log("warn", `Synced a failing check with another token; ${remedy}`, { check: checkId });
      if (status !== "critical" || service === undefined) return;
      const removal = { kind: "deregister", node: node().node, serviceId, checkId: undefined, now: clock.wall() } as const;
      if ((await this.#write({ ...removal, recordsOutage: true }, agentToken)) === undefined)
        logger.log("warn", `Removed a critical service from the catalog; ${remedy}`, { service: serviceId });
    } catch (error) {
      if (!alreadyGone.test(messageOf(error))) throw error;
    }
  }

  async #register(service: ServiceFields | undefined, checks: readonly LocalCheck[], token: string): Promise<Denial> {
    // The token of a service need not have the permission to write the node.
    if (token !== this.#tokenOf(undefined)) await this.#pushNode();
    const { taggedAddresses, meta, ...node } = this.#options.node();
    const command: Command = {
      kind: "register",
      ...node,
      taggedAddresses,
      nodeMeta: meta,
      skipNodeUpdate: this.#nodeInSync,
      service,
      checks: checks.map(({ check: { serviceName: _name, serviceTags: _tags, ...fields } }) => {
        // An output that was truncated in the middle of a character must not keep the status out of
        // the catalog.
        return { ...fields, output: fields.output.toWellFormed() };
      }),
      now: this.#options.clock.wall(),
    };
    const denial = await this.#write(command, token);
    if (denial !== undefined) return denial;
    if (!command.skipNodeUpdate) this.#warnings.onNodeWritten();
    if (service !== undefined) this.#warnings.onInSync("service", service.id);
    const isAgentToken = token === this.#tokenOf(undefined);
    for (const entry of checks) {
      const isFallback = isAgentToken && token !== this.#tokenOf(entry);
      this.#warnings.onCheckSent(entry.check.checkId, isFallback ? "agent" : "registrant");
      this.#warnings.onInSync("check", entry.check.checkId);
    }
    this.#nodeInSync = true;
    this.#owners.note(
      service ? [service] : [],
      checks.map(({ check }) => check),
    );
    return undefined;
  }

  /** Returns the factor for intervals. It is above 1 in a large cluster. */
  #scale(): number {
    return scale(this.#options.cluster.members("lan").length);
  }

  async #remote(): Promise<Remote> {
    const { store, node } = this.#options;
    const name = node().node;
    const options = { consistency: "default", token: this.#tokenOf(undefined) } as const;
    const services = await store.read<"nodeServices">({ kind: "nodeServices", node: name }, options);
    const checks = await store.read<"nodeChecks">({ kind: "nodeChecks", node: name }, options);
    const mine = services.result?.node.node === name ? services.result : undefined;
    this.#owners.note(services.result?.services ?? [], checks.result);
    return { node: mine?.node, services: mine?.services ?? [], checks: checks.result };
  }

  async #write(command: Command, token: string): Promise<Denial> {
    if (this.#pauses > 0 || this.#stopped) throw interrupted;
    try {
      const result = await this.#options.store.write(command, { token });
      this.#waiters.isOutage = false;
      if (result.kind === "rejected") throw rejected(result.message);
      return undefined;
    } catch (error) {
      if (error instanceof AgentError && error.code === "permission-denied") return error.message;
      throw error;
    }
  }
}

function keyOfCheck({ check }: LocalCheck): string {
  return checkKey(check.checkId);
}

/** Whether the error affects only this command. Other errors, such as an outage, would fail all. */
function isRejection(error: unknown): error is AgentError {
  return hasErrorCode(error, "bad-request") || hasErrorCode(error, "rejected");
}

/** Returns 1 for up to 128 nodes, plus 1 for each doubling beyond that, rounded up. */
function scale(nodes: number): number {
  let factor = 1;
  for (let covered = nodesWithoutScaling; covered < nodes; covered *= 2) factor++;
  return factor;
}

const sameNodeFields = recordEqualityFor(
  nodeRecordShape,
  "node",
  "datacenter",
  "locality",
  "taggedAddresses",
  "meta",
  "createIndex",
  "modifyIndex",
);

function sameNode(theirs: NodeRecord, ours: NodeInfo, wasAccepted: boolean): boolean {
  return (
    sameNodeFields(theirs, ours) &&
    (wasAccepted ? isPartOf : deepEqual)(theirs.locality, ours.locality) &&
    deepEqual(theirs.taggedAddresses ?? {}, ours.taggedAddresses) &&
    deepEqual(theirs.meta ?? {}, ours.meta)
  );
}

/**
 * Servers of an earlier Consul drop the fields that they do not know. Once they have accepted the
 * service, it would be useless to send it again for those.
 */
function sameService(theirs: ServiceRecord, ours: ServiceFields, wasAccepted: boolean): boolean {
  // Consul's servers add a virtual IP under such a name.
  const addresses = ({ taggedAddresses = {} }: ServiceFields) =>
    Object.fromEntries(Object.entries(taggedAddresses).filter(([name]) => !name.startsWith("consul-virtual")));
  return (
    sameOldFields(theirs, ours) &&
    deepEqual(addresses(theirs), addresses(ours)) &&
    newerKeys.every((key) => (wasAccepted ? isPartOf : deepEqual)(theirs[key], ours[key]))
  );
}

const newerKeys = [...propertyNamesWhere(serviceFieldsShape, (shape) => shape.isSentOnlyIfSet), "proxy" as const];
const sameOldFields = recordEqualityFor(serviceFieldsShape, "taggedAddresses", ...newerKeys);

/** True if `part` is `whole` with some fields left out, at any depth. */
function isPartOf(part: unknown, whole: unknown): boolean {
  if (typeof part !== "object" || part === null) return part === undefined || part === whole;
  if (Array.isArray(part) && part.length !== Object(whole).length) return false;
  return Object.entries(part).every(([name, value]) => isPartOf(value, Object(whole)[name]));
}

/** Only the catalog API sets `definition` and `exposedPort`. */
const sameCheckFields = recordEqualityFor(checkFieldsShape, "interval", "timeout", "output", "definition", "exposedPort");

function sameCheck(theirs: CheckRecord, ours: LocalCheck, outputMayDiffer: boolean): boolean {
  const { check } = ours;
  return (
    sameCheckFields(theirs, check) &&
    // Servers of Consul 1.8 do not store the interval. Without this exception, an agent would send
    // it again and again.
    (theirs.interval === undefined || theirs.interval === check.interval) &&
    (theirs.timeout === undefined || theirs.timeout === check.timeout) &&
    (outputMayDiffer || theirs.output === check.output)
  );
}

/**
 * Returns the checks that fit into the command that registers their service. If some have to
 * follow, the worst go first, so that the service never looks healthier than it is.
 */
function checksSentWithService(checks: readonly LocalCheck[]): readonly LocalCheck[] {
  const worstFirst = ["critical", "warning", "passing"].flatMap((status) =>
    checks.filter(({ check }) => check.status === status),
  );

  let bytes = 0;
  for (const [count, { check }] of worstFirst.entries()) {
    bytes += sizeOf(check);
    const isFull = count === checksPerRegistrationMax || bytes > serviceChecksBytesMax;
    if (isFull && count > 0) return worstFirst.slice(0, count);
  }
  return checks;
}
