/** Makes the records of tokens, among them those that servers issue to agents. */

import { utf8 } from "../../core/base/bytes.ts";
import { foldCase } from "../../core/base/text/names.ts";
import type { Json } from "../../core/base/types/json.ts";
import { jsonWithSortedKeys } from "../../core/formats/go/json-write.ts";
import { type Clock, type Crypto, uuid } from "../../core/ports/mod.ts";
import { hashSecret } from "../../core/state/acl/secrets.ts";
import type { Catalog } from "../../core/state/catalog/catalog.ts";
import type { TokenRecord, UnindexedAclRecord } from "../../core/state/catalog/model/acl-records.ts";

interface Ports {
  readonly clock: Clock;
  readonly crypto: Crypto;
}

/** An agent that gets its token from a server (`acl.issue_agent_tokens`). */
export interface AgentIdentity {
  /** The roles have separate accessors, so a server never adopts a token that a client knows. */
  readonly role: "server" | "client";
  readonly datacenter: string;
  readonly node: string;
}

/** Completes a new token. An ID or a secret that is missing or "" becomes a random one. */
export function newToken({ crypto, clock }: Ports, fields: Partial<UnindexedAclRecord<"tokens">>): UnindexedAclRecord<"tokens"> {
  const secret = fields.secret || uuid(crypto);
  return withContentHash(crypto, {
    description: "",
    policies: [],
    roles: [],
    serviceIdentities: [],
    nodeIdentities: [],
    templatedPolicies: [],
    isLocal: false,
    authMethod: "",
    created: Math.floor(clock.wall()),
    expires: undefined,
    ...fields,
    id: fields.id || uuid(crypto),
    secret,
    secretHash: hashSecret(crypto, secret),
    hash: "",
  });
}

/**
 * A token that may write one node, and read what DNS shows. Its accessor has a random end, because
 * a secondary datacenter of Consul stops replicating tokens if an accessor gets another secret.
 */
export function newAgentToken(ports: Ports, agent: AgentIdentity, description: string): UnindexedAclRecord<"tokens"> {
  const prefix = agentAccessorPrefix(ports.crypto, agent);
  return newToken(ports, {
    id: prefix + uuid(ports.crypto).slice(prefix.length),
    description,
    nodeIdentities: [{ node: agent.node, datacenter: agent.datacenter }],
    templatedPolicies: [{ template: "builtin/dns", name: "", datacenters: [] }],
  });
}

/** The oldest token that was made for `agent`. So the log decides between two claims to a name. */
export function findAgentToken(
  { catalog, crypto }: { readonly catalog: Pick<Catalog, "evaluate">; readonly crypto: Crypto },
  agent: AgentIdentity,
): TokenRecord | undefined {
  const { result } = catalog.evaluate<"aclTokens">({ kind: "aclTokens", idPrefix: agentAccessorPrefix(crypto, agent) });
  return [...result].sort((left, right) => left.createIndex - right.createIndex)[0];
}

/** True for a token that a server has made for itself. */
export function isServerAgentToken(crypto: Crypto, { id, nodeIdentities }: Pick<TokenRecord, "id" | "nodeIdentities">): boolean {
  return nodeIdentities.some((server) => id.startsWith(agentAccessorPrefix(crypto, { ...server, role: "server" })));
}

/** A hash of the node's name, whose case the catalog ignores, as four groups of a UUID. */
export function agentAccessorPrefix(crypto: Crypto, { role, datacenter, node }: AgentIdentity): string {
  const hash = crypto.sha256().update(utf8(`agent token/${role}/${datacenter}/${foldCase(node)}`));
  return hash
    .digest()
    .subarray(0, 10)
    .toHex()
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/**
 * Sets the hash of a record. It covers every field, so that no change escapes replication
 * (CVE-2020-12797). Only the secret is left out, which never changes: readers who may not see it
 * could otherwise test their guesses.
 */
export function withContentHash<Fields extends { readonly hash: string }>(crypto: Crypto, record: Fields): Fields {
  const content = jsonWithSortedKeys({ ...record, hash: "", secret: "", secretHash: "" } as Json);
  return { ...record, hash: crypto.sha256().update(utf8(content)).digest().toBase64() };
}
