/**
 * Everything that a client agent needs to reach its servers: the list of servers from gossip,
 * connections, calls, and the store on top of them.
 */

import { type AgentError, dialPrefix, hasErrorCode, isServerOutageError } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { nodeSessions } from "../../interfaces/endpoints/session.ts";
import { leaderCall, raftStatsCall } from "../../interfaces/endpoints/status.ts";
import { pauseAwareClock } from "../../ports/clock.ts";
import {
  type ByteStream,
  type Clock,
  formatAddress,
  type Logger,
  type Metrics,
  type Random,
  type Streams,
} from "../../ports/mod.ts";
import { RpcClient } from "../../protocols/rpc/client.ts";
import type { ResponseBudget } from "../../scheduling/limits/response-budget.ts";
import { withTimeout } from "../../scheduling/time/with-timeout.ts";
import type { ServerAvailability } from "../acl/remote-resolver.ts";
import { probeAvailability } from "./availability.ts";
import { noServersError, ServerCalls } from "./calls.ts";
import { ClientStore, type ClientStoreOptions } from "./client-store.ts";
import { type KnownServer, ServerList } from "./server-list.ts";
import { candidatesMax, isCurrent, ServerMonitor } from "./server-monitor.ts";
import { SilenceDetector } from "./silence-detector.ts";
import { WriteMonitor } from "./write-monitor.ts";

export interface ClientRpcStackOptions extends Pick<ClientStoreOptions, "usesViews" | "hasAcls" | "cacheBudget"> {
  readonly streams: Streams;
  readonly responses?: ResponseBudget;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly config: () => AgentConfig;
  /** Returns the number of members in the pool, including this agent. */
  readonly clusterSize: () => number;
  readonly metrics?: Metrics;
  /** How long connections are kept. By default, as client agents keep them. */
  readonly connections?: { readonly idleTimeout: Millis; readonly idleStreamsMax: number };
  /** See {@link ServerCalls}. */
  readonly rejectReason?: () => AgentError | undefined;
  /** Called when the last server was removed. */
  readonly onEmpty?: () => void;
}

export interface ConnectionFailure {
  /** Undefined if gossip no longer names the server. */
  readonly serverOffersTls: boolean | undefined;
  readonly error: AgentError;
  /** Names the server, its address and the reason. */
  readonly description: string;
}

const pingTimeout: Millis = 5000;
/** A server that sends nothing for this long after a question about its state counts as silent. */
const statsTimeout: Millis = 2000;
const dialTimeout: Millis = 10_000;

export class ClientRpcStack {
  readonly store: ClientStore;
  readonly calls: ServerCalls;
  readonly #clock: Clock;
  readonly #client: RpcClient;
  readonly #servers: ServerList;
  readonly #monitor: ServerMonitor;
  readonly #silence: SilenceDetector;
  readonly #writes: WriteMonitor;
  readonly #streams: Streams;
  /** The last time that all servers had failed. It lasts until the count of responses changes. */
  #outage: { readonly failures: readonly ConnectionFailure[]; readonly responseCount: number } | undefined;

  constructor(options: ClientRpcStackOptions) {
    const { streams, clock, random, logger, config, clusterSize, connections, metrics, rejectReason, onEmpty } = options;
    const client = new RpcClient({ streams, clock: pauseAwareClock(clock), ...connections });
    const ping = async ({ address }: KnownServer): Promise<boolean> => {
      try {
        await client.call(address, "Status.Ping", {}, { timeout: pingTimeout });
        return true;
      } catch (error) {
        // A server that is behind refuses, but it runs and answers stale reads.
        return hasErrorCode(error, "no-leader");
      }
    };
    let lastLeader = "";
    const leaderOf = async ({ address }: KnownServer): Promise<string> => {
      const leader = await client
        .call(address, leaderCall.method, {}, { timeout: pingTimeout })
        .then(leaderCall.result)
        .catch(() => "");
      if (leader !== "") lastLeader = leader;
      return leader;
    };
    const activityOf = ({ address }: KnownServer): number => client.activityOf(address);
    const onRemoved = ({ address }: KnownServer): void => {
      if (servers.size === 0) onEmpty?.();
      // Blocking queries at a server that hangs would wait until the connection times out.
      client.disconnect(address);
    };
    const servers: ServerList = new ServerList({
      clock,
      random: random.fork("servers"),
      logger,
      ping,
      leaderOf,
      isCurrent: (server) => this.#ageOf(server).then(isCurrent),
      clusterSize,
      onRemoved,
    });
    const holdTimeout = (): Millis => config().rpcHoldTimeout;
    this.#clock = pauseAwareClock(clock);
    this.#monitor = new ServerMonitor({ clock, servers, holdTimeout, ageOf: (server) => this.#ageOf(server) });
    this.#silence = new SilenceDetector({
      clock,
      activityOf,
      ping,
      findAlternative: (server) => this.#findAlternative(server),
      onSilent: (server, alternative) => {
        logger.log("warn", "server does not respond, moving to another one", { server: server.name, next: alternative.name });
        servers.replace(server, alternative);
        this.#monitor.onSilent(server);
      },
    });
    this.#writes = new WriteMonitor({
      clock: this.#clock,
      servers,
      silence: this.#silence,
      activityOf,
      leaderOf,
      lastLeader: () => lastLeader,
      holdTimeout,
    });
    this.calls = new ServerCalls({
      client,
      servers,
      monitor: this.#monitor,
      responses: options.responses,
      silence: this.#silence,
      writes: this.#writes,
      clock,
      random: random.fork("calls"),
      logger,
      holdTimeout,
      ...(metrics === undefined ? {} : { metrics }),
      rejectReason,
    });
    this.#streams = streams;
    this.#client = client;
    this.#servers = servers;
    this.store = new ClientStore({
      calls: this.calls,
      clock,
      random: random.fork("views"),
      config,
      cacheBudget: options.cacheBudget,
      usesViews: options.usesViews,
      hasAcls: options.hasAcls,
      clusterSize: options.clusterSize,
      probe: () => this.#probe(config()),
    });
  }

  /** Asks in the order of the list, which is random, so that the agents spread over the servers. */
  async #findAlternative(silent: KnownServer): Promise<KnownServer | undefined> {
    const others = this.#servers.all().filter((server) => server !== silent);
    for (const server of others.slice(0, candidatesMax)) if (isCurrent(await this.#ageOf(server))) return server;
    return undefined;
  }

  /** See {@link ServerMonitorOptions.ageOf}. */
  async #ageOf(server: KnownServer): Promise<Millis | undefined> {
    const { address } = server;
    const before = this.#client.activityOf(address);
    try {
      // The timeout of a call does not cover the wait for its connection.
      const reply = this.#client.call(address, raftStatsCall.method, {}, { timeout: pingTimeout });
      const { lastContact } = raftStatsCall.result(await withTimeout(this.#clock, statsTimeout, reply));
      // A server of Consul passes reads on to its leader, so its own state does not matter.
      return this.#servers.runsConsul(server) ? 0 : lastContact;
    } catch {
      // On a slow link, the answer may wait behind a long one, which a move would only restart.
      return this.#client.activityOf(address) > before ? 0 : undefined;
    }
  }

  /**
   * Asks one server after the other for a stale read that needs no permission. A ping would not
   * do: a server that has found no leader since its start answers pings, but no reads.
   */
  async #probe({ datacenter, nodeName }: AgentConfig): Promise<boolean> {
    const args = { Datacenter: datacenter, Node: nodeName, AllowStale: true };
    for (let left = this.#servers.size; left > 0; left--) {
      const server = this.#servers.first();
      if (server === undefined) break;
      const call = this.#client.call(server.address, nodeSessions.method, args, { timeout: pingTimeout });
      if (!(await call.then(() => false, isServerOutageError))) return true;
      this.#servers.failed(server);
    }
    return false;
  }

  /** Finds out whether the servers, which are those of `datacenter`, can look up tokens. */
  checkAvailability(datacenter: string): Promise<ServerAvailability> {
    const addresses = this.#servers.all().map(({ address }) => address);
    return probeAvailability({ client: this.#client, clock: this.#clock, datacenter }, addresses);
  }

  /** Takes over the servers that may be asked. Called for each change of a member. */
  set(servers: readonly KnownServer[]): void {
    const before = this.#servers.size;
    this.#servers.set(servers);
    if (this.#servers.size <= before) return;

    this.store.views.stale.serverAdded();
    if (this.#outage !== undefined) this.checkServers();
  }

  /** The number of servers that gossip names, or that still answer. */
  get size(): number {
    return this.#servers.size;
  }

  /** True if no server answered when they were last asked. */
  get offline(): boolean {
    return this.#servers.offline;
  }

  /**
   * Why each server cannot be reached. Empty until all have failed since the last response. Only a
   * response empties it again, because a new server may be just as unreachable.
   */
  connectionFailures(): readonly ConnectionFailure[] {
    const { responseCount } = this.#client;
    const failures = this.#failuresOfAllServers();
    if (failures.length > 0) this.#outage = { failures, responseCount };
    else if (this.#servers.size === 0 || this.#outage?.responseCount !== responseCount) this.#outage = undefined;
    return this.#outage?.failures ?? [];
  }

  /** Empty if a server has not failed since the last response. */
  #failuresOfAllServers(): readonly ConnectionFailure[] {
    const failures: ConnectionFailure[] = [];
    for (const server of this.#servers.all().slice(0, candidatesMax)) {
      const error = this.#client.failureOf(server.address);
      if (error === undefined) return [];
      failures.push({ serverOffersTls: this.#servers.offersTls(server), error, description: describeFailure(server, error) });
    }
    // The order of the list changes with each failure.
    return failures.sort((left, right) => (left.description < right.description ? -1 : 1));
  }

  /** Asks all servers soon how current they are, and lets later calls go to the best one. */
  checkServers(): void {
    this.#monitor.suspect();
  }

  /** Called when gossip reports that a server is back. */
  revived(): void {
    this.#servers.revived();
  }

  /**
   * Called when gossip reports that a server has failed. Asks the other servers and this one
   * whether they answer. If none does, ends all waiting calls now. Otherwise, calls over a
   * connection that is cut off would wait for up to a minute.
   */
  failed(name: string): void {
    void this.#servers.rebalance(name).then(() => {
      if (this.#servers.offline) this.#client.disconnect();
    });
  }

  /**
   * Opens a separate connection to a server, for transfers that are no calls. Rejects with Consul's
   * text if no server can be reached.
   */
  async connect(): Promise<ByteStream> {
    const server = this.#servers.first();
    if (server === undefined) throw noServersError();
    try {
      return await this.#streams.connect(server.address, { timeout: dialTimeout, endsWithoutAlert: true });
    } catch (error) {
      this.#servers.failed(server);
      throw error;
    }
  }

  /** Ends all waiting calls with `reason`. By default, the reason is that the agent is closing. */
  async stop(reason?: AgentError): Promise<void> {
    this.store.stop(reason);
    this.#monitor.stop();
    this.#silence.stop();
    this.#writes.stop();
    this.#servers.stop();
    await this.#client.close();
  }
}

function describeFailure(server: KnownServer, error: AgentError): string {
  const reason = error.message.replace(dialPrefix, "").replace("failed to get conn: ", "");
  return `no connection to the server ${server.name} at ${formatAddress(server.address)}: ${reason}`;
}
