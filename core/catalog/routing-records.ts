/** The records, commands and queries of routing.ts. */
import type { ConfigEntry, EntryKind } from "../connect/config-entries.ts";
import type { ChainRequest, DiscoveryChain } from "../connect/discovery-chain.ts";
import type { GatewayLink } from "../connect/gateways.ts";
import type { Ends, Intention, IntentionEnd, Side } from "../connect/intentions.ts";
import type { ServiceConfig } from "../connect/service-config.ts";
import { AgentError } from "../types/errors.ts";
import type { LogIndex } from "../types/ids.ts";
import type { JsonObject } from "../types/json.ts";
import type { CaFields, CaRootRecord, EarlyCaFields } from "./ca-records.ts";
import type { CheckedInstance, Indexed } from "./records.ts";

/** Absent texts are "". */
export interface PreparedQuery {
  readonly id: string;
  readonly name: string;
  /** The query ends with this session. */
  readonly session: string;
  /** A secret. The query runs with its rights instead of the caller's. */
  readonly token: string;
  readonly template: { readonly type: string; readonly regexp: string; readonly removesEmptyTags: boolean };
  /** Consul's Service object under Consul's key names, because a template fills in its texts. */
  readonly service: JsonObject;
  /** As given ("10s"). */
  readonly dnsTtl: string;
}
export interface PreparedQueryRecord extends PreparedQuery, Indexed {}

export interface ConfigEntryRecord extends Indexed {
  readonly entry: ConfigEntry;
}

/** Both indexes are the ModifyIndex of the gateway's entry. */
export interface GatewayLinkRecord extends Indexed {
  readonly link: GatewayLink;
}

export interface GatewayInstance extends GatewayLinkRecord {
  /** Absent if the linked service has none. */
  readonly instance?: CheckedInstance;
}

interface EntryTerms {
  /** The ModifyIndex that the entry must have; 0 for none. */
  readonly index?: LogIndex;
  /** Replication skips the checks across entries, because the primary datacenter has made them. */
  readonly isCopy?: true;
}

export interface IntentionRecord extends Intention, Indexed {}

export type RoutingCommand =
  | { readonly kind: "preparedQueryPut"; readonly mode: "create" | "update"; readonly query: PreparedQuery }
  | { readonly kind: "preparedQueryDelete"; readonly id: string }
  | ({ readonly kind: "configEntryPut"; readonly entry: ConfigEntry } & EntryTerms)
  | ({ readonly kind: "configEntryDelete"; readonly entryKind: EntryKind; readonly name: string } & EntryTerms)
  /** Of an intention between the same services, "upsert" keeps the ID. "copy" is for replication. */
  | { readonly kind: "intentionPut"; readonly mode: "create" | "update" | "upsert" | "copy"; readonly intention: Intention }
  | { readonly kind: "intentionDelete"; readonly id: string }
  | ({ readonly kind: "intentionDeleteBetween" } & Ends)
  /** Replaces all intentions to `destination`. `index` is as for an entry. */
  | {
      readonly kind: "intentionsReplace";
      readonly destination: IntentionEnd;
      readonly intentions: readonly Intention[];
      readonly index?: LogIndex;
    }
  | ({ readonly kind: "caCreate" } & EarlyCaFields)
  /** `index` is the ModifyIndex that the record must have. */
  | { readonly kind: "caReplace"; readonly ca: CaFields; readonly index: LogIndex };

export type RoutingCommandOf<Kind extends RoutingCommand["kind"]> = Extract<RoutingCommand, { readonly kind: Kind }>;

export type RoutingQuery =
  | { readonly kind: "preparedQuery"; readonly id: string }
  | { readonly kind: "preparedQueries" }
  | { readonly kind: "configEntry"; readonly entryKind: EntryKind; readonly name: string }
  /** "" selects all kinds. */
  | { readonly kind: "configEntries"; readonly entryKind: EntryKind | ""; readonly filter?: string }
  | ({ readonly kind: "discoveryChain" } & ChainRequest)
  | { readonly kind: "serviceConfig"; readonly name: string; readonly upstreams: readonly string[] }
  | { readonly kind: "intention"; readonly id: string }
  /** `isForEntries` needs a right to the destination. Consul's servers obey only `filter`. */
  | { readonly kind: "intentions"; readonly filter?: string; readonly between?: Ends; readonly isForEntries?: boolean }
  | { readonly kind: "intentionMatch"; readonly side: Side; readonly ends: readonly IntentionEnd[] }
  | ({ readonly kind: "intentionCheck"; readonly defaultAction: Intention["action"] } & Ends)
  | { readonly kind: "caRoots" };

/** "hidden" stands for a record that the reader may not see. Consul denies such a request. */
export interface RoutingAnswers {
  readonly preparedQuery: PreparedQueryRecord | "hidden" | undefined;
  readonly preparedQueries: readonly PreparedQueryRecord[];
  readonly configEntry: ConfigEntryRecord | "hidden" | undefined;
  readonly configEntries: readonly ConfigEntryRecord[];
  readonly discoveryChain: DiscoveryChain;
  readonly serviceConfig: ServiceConfig | "hidden";
  readonly intention: IntentionRecord | "hidden" | undefined;
  readonly intentions: readonly IntentionRecord[];
  /** For each end, the intentions that apply to it, in order of precedence. */
  readonly intentionMatch: readonly (readonly IntentionRecord[])[];
  readonly intentionCheck: boolean;
  /** `activeId` names the root that signs. Both texts are "" while there is none. */
  readonly caRoots: { readonly roots: readonly CaRootRecord[]; readonly activeId: string; readonly trustDomain: string };
}

/** Throws `permission-denied` for "hidden". */
export function unlessHidden<Answer>(answer: Answer | "hidden"): Answer {
  if (answer === "hidden") throw new AgentError("permission-denied", { message: "Permission denied" });
  return answer;
}

/** A query without a name that is no template is protected by its ID alone. */
export function isNamed({ name, template }: PreparedQuery): boolean {
  return name !== "" || template.type !== "";
}
