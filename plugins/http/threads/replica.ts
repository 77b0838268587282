/** A replica's entrance: it answers reads of its own catalog, and forwards all else. */
import type { Listen } from "../../../core/plugin/listening.ts";
import type { DirectAnswer, DirectRequest, HttpServer } from "../../../core/ports/http.ts";
import type { Address } from "../../../core/ports/net.ts";
import type { Link } from "../../../core/threads/link.ts";
import { HttpApp } from "../app.ts";
import type { ReadContext } from "../context.ts";
import { DirectApi } from "../direct.ts";
import type { Route } from "../extension.ts";
import { HotReads } from "../hot-reads.ts";
import { type Entrance, listenOverTcp, type RoutePaths, type Scheme } from "../listener.ts";
import { refuseForeignPage } from "../origin.ts";
import { readDatacenter } from "../query.ts";
import { parseQueryString } from "../query-string.ts";
import { emptyReply, misdirected } from "../reply.ts";
import { storeRoutes } from "../routes/of-store.ts";
import { Forwarder } from "./forward.ts";
import { routePaths } from "./threads.ts";

interface ReplicaParts extends Omit<ReadContext, "hot"> {
  readonly server: HttpServer;
  readonly link: Link;
  readonly isServing: () => boolean;
}

/** Returns the ways in which a replica listens for requests. */
export function httpSocketsOfReplica(parts: ReplicaParts): Readonly<Record<Scheme, Listen>> {
  let made: Promise<Entrance> | undefined;
  const listenWith =
    (scheme: Scheme): Listen =>
    async (at, isShared) => {
      // The main thread knows its routes by the time it offers an address.
      made ??= parts.link.call(routePaths, undefined).then((paths) => new ReplicaEntrance(parts, paths));
      return listenOverTcp({ ...parts, scheme, entrance: await made })(at, isShared);
    };
  return { http: listenWith("http"), https: listenWith("https") };
}

class ReplicaEntrance implements Entrance {
  readonly #context: ReplicaParts & ReadContext;
  readonly #main: Forwarder;
  /** By path. */
  readonly #own: ReadonlyMap<string, Route>;
  readonly #app: HttpApp;
  readonly #direct: DirectApi;

  constructor(parts: ReplicaParts, { all, ofPlugins }: RoutePaths) {
    this.#context = { ...parts, hot: new HotReads() };
    this.#main = new Forwarder(parts.link);
    const own = storeRoutes(this.#context).filter(({ path }) => !ofPlugins.includes(path));
    this.#own = new Map(own.map((route) => [route.path, route]));
    // The router knows the other paths, too, because one of them may lie below one of ours.
    const routes = all.map((path) => this.#own.get(path) ?? { path, methods: [], handle: () => emptyReply(misdirected) });
    this.#app = new HttpApp(this.#context, routes);
    this.#direct = new DirectApi(this.#context, this.#app);
  }

  direct(request: DirectRequest, scheme: Scheme): DirectAnswer {
    // The main thread judges Host and Origin of all that it gets, by the newest configuration.
    if (!this.#isOwn(request)) return this.#main.direct(request, scheme);
    const answer = refuseForeignPage(this.#context.agent.config, request, scheme) ?? this.#direct.handle(request);
    if (!(answer instanceof Promise)) return answer;
    return answer.then((reply) => (reply.status === misdirected ? this.#main.direct(request, scheme) : reply));
  }

  fetch(request: Request, from: Address): Promise<Response> {
    return this.#main.fetch(request, from);
  }

  #isOwn(request: DirectRequest): boolean {
    const { agent, hot, isServing } = this.#context;
    if (request.method !== "GET" || !isServing()) return false;
    if (hot.get(request.target) !== undefined) return true;
    const found = this.#app.find("GET", request.target, request);
    if (found.kind !== "route" || !this.#own.has(found.route.path)) return false;
    const query = parseQueryString(found.rawQuery);
    return query !== undefined && readDatacenter({ query }, agent) === undefined;
  }
}
