/**
 * `Subscribe`: the instances of a service, and then their changes. Agents of Consul answer all
 * blocking and cached health queries from this stream.
 *
 *   [NewSnapshotToFollow] ─► instance … ─► EndOfSnapshot ─► change or batch …
 *
 * A client that comes back with an index gets everything again, so a server needs no history.
 */
import { type Fields, foldedKey, type ServerContext, tokenForRemote } from "../../core/agent/extension.ts";
import { type AclApi, AgentError, type Caller, type Clock, SharedTurns } from "../../core/plugin/mod.ts";
import { CatalogFeeds } from "./catalog-feeds.ts";
import { type Change, Feed, type Subject } from "./feed.ts";
import { type Call, code, type Method, type Status } from "./grpc.ts";
import { subscribeRequest, topic } from "./messages.ts";
import { decodeMessage } from "./protobuf.ts";
import { fillFromRemote } from "./remote-feed.ts";
import { Subscriber } from "./subscriber.ts";

export const subscribePath = "/subscribe.StateChangeSubscription/Subscribe";

interface SubscribeOptions {
  readonly clock: Clock;
  readonly acl: AclApi;
  readonly datacenter: string;
  readonly server: Pick<ServerContext, "catalog" | "store" | "datacenters">;
}

const permissionsChanged: Status = {
  code: code.aborted,
  message: "The subscription was closed, because the permissions of its token have changed",
};

export function subscribeMethod(options: SubscribeOptions): Method {
  const subscriptions = new Subscriptions(options);
  return (call) => {
    const request = decodeMessage(subscribeRequest, call.request);
    const isHere = ["", options.datacenter].includes(request.text("Datacenter"));
    return isHere ? subscriptions.here(call, request) : subscriptions.elsewhere(call, request);
  };
}

class Subscriptions {
  readonly #options: SubscribeOptions;
  readonly #turns: SharedTurns;
  readonly #catalogFeeds: CatalogFeeds;
  readonly #feeds = new Map<string, Feed>();

  constructor(options: SubscribeOptions) {
    this.#options = options;
    this.#turns = new SharedTurns(options.clock);
    this.#catalogFeeds = new CatalogFeeds(options.server.catalog, this.#turns);
  }

  async here(call: Call, request: Fields): Promise<Status> {
    const { acl, server } = this.#options;
    const subject = subjectOf(request);
    const [token, index] = [request.text("Token"), request.uint64("Index")];
    // A server that has just started must not say that a service is empty. And one that lags must
    // not take a client back behind what another server has told it.
    await server.store.fresh(index > server.catalog.lastIndex ? "default" : "stale", call.cancel);
    const caller = await acl.resolve(token, call.cancel);
    const feed = this.#feed(subject, [], (fresh) => this.#catalogFeeds.fill(fresh, subject));
    const subscriber = new Subscriber(call, feed, { turns: this.#turns, sees: visibility(caller, subject) });
    const unwatch = acl.watch(caller, () => subscriber.end(permissionsChanged));
    const status = await subscriber.run(index > 0).finally(unwatch);
    // A token that is gone gets its own error.
    if (status === permissionsChanged) await acl.resolve(token, call.cancel);
    return status;
  }

  async elsewhere(call: Call, request: Fields): Promise<Status> {
    const { acl, server } = this.#options;
    const [subject, datacenter, turns] = [subjectOf(request), request.text("Datacenter"), this.#turns];
    const token = await tokenForRemote(acl, request.text("Token"));
    const store = server.datacenters.store(datacenter);
    const feed = this.#feed(subject, [datacenter, token], (fresh) => {
      const options = { consistency: "default", datacenter, token } as const;
      fillFromRemote(fresh, subject, { store, options, turns }).catch((error: unknown) => fresh.ended.abort(error));
    });
    return new Subscriber(call, feed, { turns, sees: () => true }).run(request.uint64("Index") > 0);
  }

  /** Finds a feed, or starts one. It ends with its last subscriber. */
  #feed({ service, isMesh }: Subject, origin: readonly string[], fill: (feed: Feed) => void): Feed {
    const key = JSON.stringify([foldedKey(service), isMesh, ...origin]);
    const known = this.#feeds.get(key);
    if (known !== undefined) return known;
    const feed = new Feed();
    this.#feeds.set(key, feed);
    feed.ended.addEventListener("abort", () => this.#feeds.delete(key));
    fill(feed);
    return feed;
  }
}

function subjectOf(request: Fields): Subject {
  const [asked, service] = [request.signed("Topic"), request.text("Key")];
  const refuse = (message: string): AgentError => new AgentError("not-supported", { message });
  if (asked !== topic.health && asked !== topic.mesh)
    throw refuse(`Cannot subscribe to the topic ${asked}: this server has only 1 (health) and 2 (health in the mesh)`);
  if (request.text("PeerName") !== "")
    throw refuse("Cannot subscribe to the service of a peer: cluster peering is not supported");
  if (![request.text("Namespace"), request.text("Partition")].every((name) => name === "" || name === "default"))
    throw refuse("Cannot subscribe in a namespace or a partition: they are features of Consul Enterprise");
  if (service === "" || request.flag("WildcardSubject"))
    throw new AgentError("bad-request", { message: "A subscription needs the name of one service as its Key" });
  return { service, isMesh: asked === topic.mesh };
}

/** Proxies reveal their destination, so its name must be visible, too. */
function visibility({ authorizer }: Caller, { service, isMesh }: Subject): (change: Change) => boolean {
  if (isMesh && !authorizer.allows("service", "read", service)) return () => false;
  return (change) => authorizer.allows("node", "read", change.node) && authorizer.allows("service", "read", change.service);
}
