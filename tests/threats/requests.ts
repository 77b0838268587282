/**
 * Random requests. The operations come from the running server: its OpenAPI document and its table
 * of RPC methods. So a new one is tried without a change here, with the body that the tour of
 * tests/cases/openapi has for it, or with the arguments that most methods take.
 */
import { readTour } from "../support/openapi.ts";
import { fc } from "../support/property.ts";
import { type Cluster, manage } from "./cluster.ts";
import { spellings } from "./rows.ts";
import type { Planted } from "./victims.ts";

export interface Request {
  /** Such as "GET /v1/kv/{key}" or "KVS.Get". */
  readonly operation: string;
  readonly to: "client" | "server" | "rpc";
  readonly target?: string;
  readonly body?: unknown;
}

const oneOf = <Item>(items: readonly Item[]) => fc.noBias(fc.constantFrom(...items));
const services = spellings("kit", "link", "kit-sidecar-proxy", "consul");
const ownOrOther = fc.oneof(oneOf(spellings("web", "web-sidecar-proxy")), oneOf(services));

/** Consecutive requests share these, so that one can use what another has registered. */
const names = fc.record({
  at: oneOf(["client", "client", "server"] as const),
  node: oneOf([...spellings("kiosk", "kiosk", "disk", "s1"), "free"]),
  service: fc.oneof(fc.constant("web"), ownOrOther),
  id: fc.oneof(oneOf(spellings("kit", "link")), ownOrOther),
  check: fc.option(oneOf(spellings("service:kit", "service:link", "serfHealth", "memory", "_node_maintenance", "own")), {
    freq: 2,
  }),
  key: oneOf(["kit", "kit", "kit/", "", "web"]),
});

/** Each request has its own. */
const details = fc.record({
  status: oneOf(["passing", "warning", "critical"]),
  verb: oneOf(["set", "set", "cas", "delete", "delete-cas", "get"]),
  kvVerb: oneOf(["set", "cas", "delete", "delete-tree", "lock", "unlock", "get", "get-tree", "check-not-exists"]),
  form: oneOf(["plain", "plain", "plain", "sidecar", "proxy", "alias", "script"]),
  part: oneOf(["Node", "Service", "Check", "KV"] as const),
  kind: oneOf(["service-defaults", "service-defaults", "service-resolver", "service-intentions", "terminating-gateway"]),
  uuidOf: oneOf(["node", "server", "client", "session", "policy", "role", "token", "query"]),
  flag: fc.boolean(),
  parameters: fc.array(fc.nat(), { maxLength: 2 }),
});

type ValueOf<Of> = Of extends fc.Arbitrary<infer Value> ? Value : never;
type Choice = ValueOf<typeof names> & ValueOf<typeof details> & { readonly check: string; readonly uuid: string };

/** Builds the bodies of the operations that name an owner's rows. */
function bodiesOf(
  { node, service, id, check, key, status, verb, kvVerb, form, part, kind, uuid, flag }: Choice,
  session: string,
) {
  const how = { script: { Args: ["true"], Interval: "1h" }, alias: { AliasService: "kit" } }[form] ?? { TTL: "1h" };
  const proxy = form === "proxy" && { Kind: "connect-proxy", Proxy: { DestinationServiceName: id } };
  const localCheck = { ...how, Status: status };
  const sidecar = form === "sidecar" && { Connect: { SidecarService: { Check: localCheck, ...(flag && { ID: id, Name: id }) } } };
  const Node = { Node: node, Address: "10.6.6.6", ID: flag ? uuid : "" };
  const Service = { ID: id, Service: service, Port: 666, ...proxy };
  const Check = { Node: node, CheckID: check, Name: id, ServiceID: form === "alias" ? "" : id, Status: status };
  const register = {
    ...Node,
    SkipNodeUpdate: part !== "Node",
    ...{ Node: {}, Service: { Service }, Check: { Check }, KV: { Service, Check } }[part],
  };
  const deregister = { Node: node, ...(part !== "Node" && (part === "Check" ? { CheckID: check } : { ServiceID: id })) };
  const DirEnt = { Key: key, Session: uuid };
  const ops = (KV: object) => [
    ...(form === "sidecar" ? [{ Service: { Verb: "set", Node: node, Service } }] : []),
    { [part]: { Verb: verb, ...{ Node: { Node }, Service: { Node: node, Service }, Check: { Check }, KV }[part] } },
  ];
  const Intention = { SourceName: id, DestinationName: service, Action: "allow" };
  const Query = { Name: key, Service: { Service: service }, ...(key === "" && { Session: session }) };
  const Op = flag ? "create" : verb === "set" ? "update" : "delete";
  return {
    "PUT /v1/agent/service/register": {
      ID: id,
      Name: service,
      Port: 666,
      Check: { CheckID: check, ...localCheck },
      ...proxy,
      ...sidecar,
    },
    "PUT /v1/agent/check/register": { ID: check, Name: id, ServiceID: flag ? id : "", ...localCheck },
    "PUT /v1/catalog/register": register,
    "PUT /v1/catalog/deregister": deregister,
    "PUT /v1/txn": ops({ Verb: kvVerb, ...DirEnt }),
    "PUT /v1/config": {
      Kind: kind,
      Name: service,
      ...(kind === "service-intentions" && { Sources: [{ Name: id, Action: "allow" }] }),
    },
    "PUT /v1/session/create": { Node: node },
    "POST /v1/connect/intentions": Intention,
    "POST /v1/query": Query,
    "Catalog.Register": register,
    "Catalog.Deregister": deregister,
    "Txn.Apply": { Ops: ops({ Verb: kvVerb, DirEnt }) },
    "Txn.Read": { Ops: ops({ Verb: kvVerb, DirEnt }) },
    "KVS.Apply": { Op: kvVerb, DirEnt },
    "Session.Apply": { Op: flag ? "create" : "destroy", Session: { Node: node, ID: flag ? "" : uuid } },
    "Intention.Apply": { Op, Intention: { ...Intention, SourceNS: "default", DestinationNS: "default" } },
    "Intention.Match": { Match: { Type: "destination", Entries: [{ Namespace: "default", Name: id }] } },
    "PreparedQuery.Apply": { Op, Query: { ...Query, ID: flag ? "" : uuid } },
    "PreparedQuery.ExecuteRemote": { Query: { Service: { Service: id } } },
  } as Readonly<Record<string, object>>;
}

function commonArguments({ node, id, key, kind, uuid }: Choice): object {
  return {
    ...{ Node: node, ServiceName: id, Service: id, Name: id, QueryIDOrName: id, Key: key, Prefix: key, Kind: kind, State: "any" },
    ...{ ID: uuid, SessionID: uuid, QueryID: uuid, IntentionID: uuid, TokenID: uuid, TokenIDType: "accessor" },
    ...{ PolicyID: uuid, RoleID: uuid, PolicyIDs: [uuid], RoleIDs: [uuid], AccessorIDs: [uuid] },
  };
}

/** These parameters make a request wait, or replace its token or datacenter. */
const unusedParameters = ["index", "wait", "hash", "stream", "seconds", "token", "dc"];

function targetOf(
  { contract }: Cluster,
  operation: string,
  { node, id, check, key, kind, uuid, flag, parameters }: Choice,
): string {
  const rowId = operation.includes("/check/") ? check : operation.includes("/agent/") ? id : uuid;
  const values: Record<string, string> = {
    ...{ node, key, kind, check, prefix: key, id: rowId, accessor: uuid, acquire: uuid, release: uuid, near: node },
    ...{ state: "any", by: "destination", source: "link", enable: String(flag), resource: "key", access: "read" },
    ...{ passing: "true", after: "state", separator: "/", filter: `Node == "${node}"` },
  };
  const filled = (name: string) => encodeURIComponent(values[name] ?? id);
  const known = contract.queryParameters(operation).filter(({ name }) => !unusedParameters.includes(name));
  const chosen = known.filter(({ required }, at) => required || parameters.some((one) => one % known.length === at));
  const path = operation.replace(/^\w+ /, "").replace(/\{(\w+)\}/g, (_, name) => filled(name));
  return `${path}?${chosen.map(({ name }) => `${name}=${filled(name)}`).join("&")}`;
}

export function requestsFor(cluster: Cluster, ids: Planted["ids"]) {
  const tour = new Map(readTour().map(({ method, target, body }) => [cluster.contract.find(method, target), body]));

  function build(operation: string, given: ValueOf<typeof names> & ValueOf<typeof details>): Request {
    const subject = Object.keys(ids).find((name) => operation.toLowerCase().includes(name));
    const choice = { ...given, check: given.check ?? `service:${given.id}`, uuid: ids[subject ?? given.uuidOf]! };
    const body = bodiesOf(choice, ids["session"]!)[operation];
    if (cluster.methods.includes(operation)) return { operation, to: "rpc", body: body ?? commonArguments(choice) };
    const text = JSON.stringify(body) ?? tour.get(operation)?.replace("$ID", choice.uuid).replace("$PEM", '""');
    return { operation, to: choice.at, target: targetOf(cluster, operation, choice), body: text || undefined };
  }

  /** These operations in this order, all with the same names. */
  return (operations: readonly string[]): fc.Arbitrary<readonly Request[]> =>
    fc
      .tuple(names, fc.tuple(...operations.map(() => details)))
      .map(([shared, own]) => operations.map((operation, at) => build(operation, { ...shared, ...own[at]! })));
}

const alterations = {
  Node: [{ TaggedAddresses: { wan: "10.6.6.6" } }],
  Service: [{ Port: 666 }, { Address: "10.6.6.6" }, { Service: "web" }],
  Check: [{ Status: "passing" }, { Notes: "altered" }, { Status: "critical" }],
};

/**
 * Writes of the victims' rows with one field changed. Some rules demand less for a row that is
 * nearly the same, and random fields never come that close.
 */
export async function alteredCopies({ server }: Cluster): Promise<readonly Request[]> {
  const instances = [...(await manage(server, "GET health/service/kit")), ...(await manage(server, "GET health/service/link"))];
  return instances.flatMap(({ Node, Service, Checks }) => {
    const rows = { Node, Service, Check: Checks.find(({ ServiceID }: { ServiceID: string }) => ServiceID !== "") };
    return (["Service", "Check", "Node"] as const).flatMap((part) =>
      alterations[part].flatMap((field): Request[] => {
        const row = { ...rows[part], ...field };
        const register =
          part === "Node" ? { ...row, NodeMeta: row.Meta } : { Node: Node.Node, SkipNodeUpdate: true, [part]: row };
        const ops = [{ [part]: { Verb: "set", Node: Node.Node, [part]: row } }];
        return [
          { operation: "PUT /v1/catalog/register", to: "server", target: "/v1/catalog/register", body: JSON.stringify(register) },
          { operation: "PUT /v1/txn", to: "server", target: "/v1/txn", body: JSON.stringify(ops) },
          { operation: "Catalog.Register", to: "rpc", body: register },
        ];
      }),
    );
  });
}
