/**
 * The other datacenters: which there are, how far away each is, and how to ask one of its servers.
 *
 *   WAN gossip ──members──► datacenter ──► its servers ──► calls ──RPC──► one of them
 *                               │             ├─ joined, changed    asked in turn
 *                               │             ├─ failed             the others first; do any of them answer?
 *                               │             └─ left, reaped       not asked any more, once it fails to answer
 *                               └─ without servers: forgotten, with its connections
 *
 * The error for an unknown datacenter is `No path to datacenter`. If gossip reports all servers of
 * a datacenter as failed, and none answers a ping, the error is `Remote DC has no server currently
 * reachable` until one comes back. So requests to a datacenter that is cut off fail at once, and
 * not after a timeout. (Consul 1.8, agent/router, takes a few minutes longer.)
 */

import { AgentError, noPathToDatacenter, remoteOutageMessage, withSubcode } from "../../base/errors/errors.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Coordinate } from "../../base/types/coordinate.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { Problem } from "../../base/warnings/group.ts";
import { datacenterUnreachable } from "../../base/warnings/network.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Fields } from "../../formats/codec/fields.ts";
import type { Encodable } from "../../formats/codec/msgpack.ts";
import type { SnapshotApi } from "../../interfaces/api/archive.ts";
import type { DatacenterCoordinates, Member } from "../../interfaces/api/cluster.ts";
import type { KeyringRequest, KeyringResponse } from "../../interfaces/api/keyring.ts";
import { RemoteSnapshotApi } from "../../interfaces/archive/remote.ts";
import { decodeKeyringResponses, encodeKeyringRequest } from "../../interfaces/endpoints/keyring.ts";
import { decodeQueryOptions } from "../../interfaces/endpoints/wire/query-options.ts";
import type { Compression } from "../../ports/compression.ts";
import type { Clock, Logger, Random } from "../../ports/mod.ts";
import { receiveStreamed, StreamedBody } from "../../protocols/rpc/streamed-body.ts";
import { distance } from "../../protocols/serf/coordinates.ts";
import type { MemberEventKind } from "../../protocols/serf/members.ts";
import type { Pool } from "../../protocols/serf/pool.ts";
import { singleTurnBytesMax } from "../../scheduling/limits/work-limits.ts";
import type { ServerAvailability } from "../acl/remote-resolver.ts";
import { blockingCallTimeout, type ClientStore } from "../client/client-store.ts";
import type { ClientRpcStack, ClientRpcStackOptions } from "../client/servers.ts";
import { serverOf } from "../members/servers.ts";

export interface DatacenterRouterOptions {
  /** Returns undefined if other datacenters cannot be reached. */
  readonly serversOf: (datacenter: string, options: Omit<ClientRpcStackOptions, "streams">) => ClientRpcStack | undefined;
  readonly clock: Clock;
  readonly compression?: Compression | undefined;
  readonly random: Random;
  readonly logger: Logger;
  readonly currentConfig: () => AgentConfig;
  /** The WAN pool, with the servers of all datacenters. */
  readonly members: { readonly wan: Pick<Pool, "members" | "coordinate" | "coordinateOf"> | undefined };
}

/** The maximum number of datacenters. No federation has that many. */
const datacentersMax = 512;
/** Consul's servers keep connections to other datacenters for as long. */
const idleTimeout: Millis = 120_000;
const idleStreamsMax = 64;
const areaId = "wan";

export class DatacenterRouter {
  readonly #options: DatacenterRouterOptions;
  readonly #own: string;
  readonly #others = new Map<string, ClientRpcStack>();
  #stopping: Promise<unknown> | undefined;

  constructor(options: DatacenterRouterOptions) {
    this.#options = options;
    this.#own = options.currentConfig().datacenter;
  }

  /** Called when a member of the WAN pool has joined, left, failed or changed. */
  onMember(change: MemberEventKind, member: Member): void {
    const { logger } = this.#options;
    const datacenter = member.tags["dc"] ?? "";
    if (serverOf(member, datacenter) === undefined) {
      logger.log("warn", "Non-server in server-only area", { non_server: member.name, area: areaId });
      return;
    }
    logger.log("info", "Handled event for server in area", { event: `member-${change}`, server: member.name, area: areaId });
    if (this.#stopping !== undefined) return;
    // An update may have taken the member away from another datacenter.
    for (const changed of change === "update" ? new Set([datacenter, ...this.#others.keys()]) : [datacenter])
      if (changed !== this.#own) this.#keepServers(changed);
    const servers = this.#others.get(datacenter);
    if (change === "failed") servers?.failed(member.name);
    else if (change === "join") servers?.revived();
  }

  /**
   * Returns the catalog of another datacenter. Throws `no-datacenter` ("No path to datacenter") if
   * it is unknown, and `rejected` if none of its servers answers.
   */
  store(datacenter: string): ClientStore {
    return this.#servers(datacenter).store;
  }

  /** Finds out whether the servers of another datacenter can look up tokens. Never rejects. */
  async checkAvailability(datacenter: string): Promise<ServerAvailability> {
    // A shutdown forgets all datacenters, which says nothing about them.
    if (this.#stopping !== undefined) return "unknown";
    return this.#others.get(datacenter)?.checkAvailability(datacenter) ?? "down";
  }

  /** Returns the archives of another datacenter. Throws like {@link store}. */
  snapshots(datacenter: string): SnapshotApi {
    const servers = this.#servers(datacenter);
    const { clock, compression } = this.#options;
    return new RemoteSnapshotApi({ clock, compression, connect: () => servers.connect(), datacenter });
  }

  /**
   * Passes on a call to another datacenter, and returns the answer. Neither is changed. Rejects
   * like {@link store}, and with the server's refusal.
   */
  async forward(datacenter: string, method: string, args: Fields, cancel?: Cancel): Promise<Encodable | StreamedBody> {
    const { minIndex, wait } = decodeQueryOptions(args);
    const { defaultQueryTime, maxQueryTime } = this.#options.currentConfig();
    const blocks = minIndex === 0 ? 0 : wait === 0 ? defaultQueryTime : Math.min(wait, maxQueryTime);
    const isRead = args.has("AllowStale") && !notRepeatable.has(method);
    const timeout = blockingCallTimeout(blocks);
    const { calls } = this.#servers(datacenter);
    return receiveStreamed<Encodable | StreamedBody>(
      this.#options.clock,
      (readBody) => calls.receive({ method, args: args.map, isRead, timeout, cancel }, readBody),
      async (reader, handOver) =>
        ((await reader.measure(singleTurnBytesMax)) ?? 0) > singleTurnBytesMax
          ? new StreamedBody(handOver(reader.pieces(Number.POSITIVE_INFINITY)))
          : reader.encoded(singleTurnBytesMax),
    );
  }

  /** Lists or changes the keys of another datacenter's LAN pool. Rejects like {@link forward}. */
  async keyring(datacenter: string, request: KeyringRequest): Promise<readonly KeyringResponse[]> {
    const args = encodeKeyringRequest(request, datacenter);
    const isRead = request.operation === "list";
    const call = { method: "Internal.KeyringOperation", args, isRead, timeout: blockingCallTimeout(0) };
    return decodeKeyringResponses(await this.#servers(datacenter).calls.call(call, (reply) => reply));
  }

  /** Returns the names of all datacenters in the WAN pool, including this one, sorted. */
  names(): readonly string[] {
    const names = new Set([this.#own, ...this.#others.keys()]);
    for (const { datacenter } of this.#present()) names.add(datacenter);
    return [...names].sort();
  }

  /**
   * Returns the names of all datacenters, nearest first. The distance is the median of the round
   * trips to their servers. This datacenter has the distance 0.
   */
  byDistance(): readonly string[] {
    const pool = this.#options.members.wan;
    const trips = new Map<string, number[]>([[this.#own, [0]]]);
    for (const { member, datacenter } of this.#present()) {
      const other = pool?.coordinateOf(member.name);
      const away = datacenter === this.#own ? 0 : secondsBetween(pool?.coordinate(), other);
      const known = trips.get(datacenter);
      if (known === undefined) trips.set(datacenter, [away]);
      else known.push(away);
    }
    for (const datacenter of this.#others.keys()) if (!trips.has(datacenter)) trips.set(datacenter, [Number.POSITIVE_INFINITY]);
    const median = (datacenter: string): number => {
      const sorted = (trips.get(datacenter) as number[]).sort((left, right) => left - right);
      return sorted[Math.floor(sorted.length / 2)] as number;
    };
    const away = new Map([...trips.keys()].map((datacenter) => [datacenter, median(datacenter)]));
    const apart = (left: string, right: string): number => {
      const first = away.get(left) as number;
      const second = away.get(right) as number;
      return first === second ? 0 : first - second;
    };
    // The names are sorted first. Sorting is stable, so datacenters at the same distance stay
    // sorted by name.
    return [...away.keys()].sort().sort(apart);
  }

  /** Returns the servers of each datacenter, with their coordinates if they are known. */
  maps(): readonly DatacenterCoordinates[] {
    const pool = this.#options.members.wan;
    const maps = new Map<string, { readonly node: string; readonly coordinate: Coordinate }[]>();
    for (const { member, datacenter, shortName } of this.#present()) {
      const coordinate = pool?.coordinateOf(member.name);
      if (coordinate === undefined) continue;
      const known = maps.get(datacenter) ?? [];
      maps.set(datacenter, known);
      known.push({ node: shortName, coordinate });
    }
    return [...maps.keys()].sort().map((datacenter) => ({
      datacenter,
      areaId,
      coordinates: maps.get(datacenter) as { node: string; coordinate: Coordinate }[],
    }));
  }

  /** Returns the datacenters of which no server responds, and asks their servers again soon. */
  checkReachability(): readonly Problem[] {
    const problems: Problem[] = [];
    for (const [datacenter, servers] of this.#others) {
      const failures = servers.connectionFailures();
      if (failures.length === 0) continue;
      // Without requests, a repair would go unnoticed for minutes. An offline list pings by itself.
      if (!servers.offline) servers.checkServers();
      const cause = failures.map(({ description }) => description).join("; ");
      problems.push({ type: datacenterUnreachable, cause, subject: datacenter });
    }
    return problems;
  }

  /** Ends all waiting calls. Their error says that the agent is closing. */
  async stop(): Promise<void> {
    this.#stopping ??= Promise.all([...this.#others.values()].map((servers) => servers.stop()));
    this.#others.clear();
    await this.#stopping;
  }

  #servers(datacenter: string): ClientRpcStack {
    const { logger } = this.#options;
    const servers = this.#others.get(datacenter);
    if (servers === undefined) {
      logger.log("warn", "RPC request for DC is currently failing as no path was found", { datacenter });
      throw noPathToDatacenter();
    }
    if (servers.offline) {
      logger.log("warn", "RPC request to DC is currently failing as no server can be reached", { datacenter });
      throw unreachable();
    }
    return servers;
  }

  /**
   * Returns the members to ask. Members that left are not among them, but members that failed are,
   * because they may come back.
   */
  #present(): readonly { readonly member: Member; readonly datacenter: string; readonly shortName: string }[] {
    const members = this.#options.members.wan?.members() ?? [];
    return members.flatMap((member) => {
      const datacenter = member.tags["dc"] ?? "";
      if (member.status === "left" || serverOf(member, datacenter) === undefined) return [];
      const suffix = `.${datacenter}`;
      const shortName = member.name.endsWith(suffix) ? member.name.slice(0, -suffix.length) : member.name;
      return [{ member, datacenter, shortName }];
    });
  }

  /** Takes over the servers of a datacenter from gossip. */
  #keepServers(datacenter: string): void {
    const present = this.#present().flatMap(({ member }) => serverOf(member, datacenter) ?? []);
    const servers = this.#others.get(datacenter) ?? (present.length > 0 ? this.#create(datacenter) : undefined);
    servers?.set(present);
  }

  #create(datacenter: string): ClientRpcStack | undefined {
    const { serversOf, clock, random, logger, currentConfig } = this.#options;
    if (this.#others.size >= datacentersMax) {
      logger.log("error", "too many datacenters: cannot forward requests to this one", {
        datacenter,
        datacenters_max: datacentersMax,
      });
      return undefined;
    }
    const servers: ClientRpcStack | undefined = serversOf(datacenter, {
      clock,
      random: random.fork(`datacenter ${datacenter}`),
      logger,
      config: currentConfig,
      clusterSize: () => this.#present().length,
      connections: { idleTimeout, idleStreamsMax },
      onEmpty: () => {
        this.#others.delete(datacenter);
        void servers?.stop(noPathToDatacenter());
      },
      rejectReason: () =>
        this.#others.get(datacenter) !== servers ? noPathToDatacenter() : servers?.offline ? unreachable() : undefined,
    });
    if (servers !== undefined) this.#others.set(datacenter, servers);
    return servers;
  }
}

/** These methods have the options of a read, but calling them twice would do their work twice. */
const notRepeatable: ReadonlySet<string> = new Set(["Internal.EventFire", "Internal.KeyringOperation"]);

/** Returns the round trip in seconds. Infinity if a coordinate is not known. */
function secondsBetween(from: Coordinate | undefined, to: Coordinate | undefined): number {
  return from === undefined || to === undefined ? Number.POSITIVE_INFINITY : distance(from, to);
}

function unreachable(): AgentError {
  return withSubcode("datacenter-down", new AgentError("unreachable", { message: remoteOutageMessage }));
}
