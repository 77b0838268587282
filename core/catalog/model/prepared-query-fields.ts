/** A prepared query under Consul's field names. JSON, the wire and snapshots share them. */

import type { JsonObject, StringMap } from "../../types/json.ts";
import { compareAsUtf8 } from "../../values/bytes.ts";
import type { PreparedQuery, ServiceQuery } from "./connect-records.ts";
import type { Indexed } from "./records.ts";

type Members = Readonly<Record<string, unknown>>;

const membersOf = (value: unknown): Members => (typeof value === "object" && value !== null ? (value as Members) : {});
const text = (value: unknown): string => (typeof value === "string" ? value : "");
const texts = (value: unknown): readonly string[] | null => (Array.isArray(value) ? value.map(text) : null);

export function preparedQueryToJson(query: PreparedQuery & Partial<Indexed>): JsonObject {
  const { type, regexp, removesEmptyTags } = query.template;
  return {
    ID: query.id,
    Name: query.name,
    Session: query.session,
    Token: query.token,
    Template: { Type: type, Regexp: regexp, RemoveEmptyTags: removesEmptyTags },
    Service: serviceFields(query.service),
    DNS: { TTL: query.dnsTtl },
    CreateIndex: query.createIndex ?? 0,
    ModifyIndex: query.modifyIndex ?? 0,
  };
}

/** Consul always shows its fields for peers and sameness groups. Here they are always empty. */
function serviceFields({ Service, Failover, Connect, ...criteria }: ServiceQuery): JsonObject {
  const Targets = Failover.Targets?.map((target) => ({ Peer: "", ...target })) ?? null;
  return { Service, SamenessGroup: "", Failover: { ...Failover, Targets }, ...criteria, Connect, Peer: "" };
}

/** A field of another type counts as absent. */
export function preparedQueryFromJson(fields: unknown): PreparedQuery {
  const { ID, Name, Session, Token, Template, Service, DNS } = membersOf(fields);
  const { Type, Regexp, RemoveEmptyTags } = membersOf(Template);
  return {
    id: text(ID),
    name: text(Name),
    session: text(Session),
    token: text(Token),
    template: { type: text(Type), regexp: text(Regexp), removesEmptyTags: RemoveEmptyTags === true },
    service: serviceQueryFromJson(Service),
    dnsTtl: text(membersOf(DNS)["TTL"]),
  };
}

/** Returns the stored form, whose fields are in the order of Consul's JSON. */
export function serviceQueryFromJson(fields: unknown): ServiceQuery {
  const { Service, Failover, OnlyPassing, IgnoreCheckIDs, Near, Tags, NodeMeta, ServiceMeta, Connect } = membersOf(fields);
  const { NearestN, Datacenters, Targets } = membersOf(Failover);
  const targets = Array.isArray(Targets) ? Targets.map((target) => ({ Datacenter: text(membersOf(target)["Datacenter"]) })) : [];
  return {
    Service: text(Service),
    Failover: {
      NearestN: Number.isSafeInteger(NearestN) ? (NearestN as number) : 0,
      Datacenters: texts(Datacenters),
      ...(targets.length > 0 && { Targets: targets }),
    },
    OnlyPassing: OnlyPassing === true,
    IgnoreCheckIDs: texts(IgnoreCheckIDs),
    Near: text(Near),
    Tags: texts(Tags),
    NodeMeta: textMap(NodeMeta),
    ServiceMeta: textMap(ServiceMeta),
    Connect: Connect === true,
  };
}

/** The datacenters that a failover names, in either of its two forms. */
export function failoverDatacenters({ Datacenters, Targets }: ServiceQuery["Failover"]): readonly string[] | null {
  return Targets?.map(({ Datacenter }) => Datacenter) ?? Datacenters;
}

function textMap(value: unknown): StringMap | null {
  if (value === undefined || value === null) return null;
  const pairs = Object.entries(membersOf(value)).sort(([left], [right]) => compareAsUtf8(left, right));
  return Object.fromEntries(pairs.map(([key, item]) => [key, text(item)]));
}
