/**
 * Lists and changes the keys that encrypt gossip, in all pools at once, from one server.
 *
 *   operator ──► this server ──query──► everyone in the WAN pool
 *                     │      ──query──► everyone in this datacenter's LAN pool
 *                     └──Internal.KeyringOperation, forwarded──► a server of each other datacenter ──query──► its LAN pool
 *
 * The WAN pool comes first; the LAN pools follow together (Consul 1.8,
 * agent/consul/internal_endpoint.go). If some members of a pool fail, its answer has an `error`,
 * and is among the answers like the others, because the other members have changed. Every operation
 * can be repeated without harm.
 */

import { fromBase64 } from "../../base/bytes.ts";
import { AgentError, messageOf, rejected } from "../../base/errors/errors.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AclApi } from "../../interfaces/api/acl.ts";
import type { KeyringApi, KeyringRequest, KeyringResponse } from "../../interfaces/api/keyring.ts";
import { tokenForRemote } from "../../interfaces/operations/remote-datacenter.ts";
import type { KeySummary } from "../../protocols/serf/keys.ts";
import type { Pool } from "../../protocols/serf/pool.ts";
import type { Members } from "./members.ts";

export interface KeyringOptions {
  readonly acl: AclApi;
  readonly config: Pick<AgentConfig, "datacenter">;
  readonly members: Pick<Members, "lan" | "wan">;
  readonly datacenters: {
    /** All datacenters, including this one. */
    names(): readonly string[];
    /**
     * Returns the answers of another datacenter's LAN pool. Rejects with `no-datacenter`, or with
     * the error of the server there.
     */
    keyring(datacenter: string, request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  };
}

export class KeyringOperations implements KeyringApi {
  readonly #options: KeyringOptions;

  constructor(options: KeyringOptions) {
    this.#options = options;
  }

  async run(request: KeyringRequest): Promise<readonly KeyringResponse[]> {
    const { members, datacenters } = this.#options;
    const { datacenter } = this.#options.config;
    const { lan, wan } = members;
    if (request.localOnly && request.operation !== "list")
      throw rejected("argument error: LocalOnly can only be used for List operations");
    if (lan === undefined) throw rejected("keyring operations need gossip, and this agent runs without sockets");
    if (request.localOnly || request.forwarded === true || wan === undefined)
      return [await inPool(lan, false, datacenter, request)];
    const token = await tokenForRemote(this.#options.acl, request.token);
    const everyone = await inPool(wan, true, datacenter, request);
    const others = datacenters.names().filter((name) => name !== datacenter);
    const responses = await Promise.all([
      inPool(lan, false, datacenter, request).then((response) => [response]),
      ...others.map((other) => datacenters.keyring(other, { ...request, token, forwarded: true })),
    ]);
    return [everyone, ...responses.flat()];
  }
}

/** Does not reject if members fail or do not answer. */
async function inPool(pool: Pool, wan: boolean, datacenter: string, request: KeyringRequest): Promise<KeyringResponse> {
  const { operation, key, relayFactor } = request;
  const poolFields = { wan, datacenter, segment: "" };
  const decoded = fromBase64(operation === "list" ? "" : key);
  if ("badAt" in decoded) return { ...poolFields, ...nothing, error: `illegal base64 data at input byte ${decoded.badAt}` };
  try {
    return { ...poolFields, ...counted(await pool.keys(operation, decoded.bytes, { relayFactor })), error: "" };
  } catch (error) {
    const summary =
      error instanceof AgentError && error.code === "rejected" ? (error.cause as KeySummary | undefined) : undefined;
    if (summary === undefined) throw error;
    return { ...poolFields, ...counted(summary), error: messageOf(error) };
  }
}

const nothing = { messages: {}, keys: {}, primaryKeys: {}, nodes: 0 } as const;

function counted({ messages, keys, primaryKeys, nodes }: KeySummary): Pick<KeyringResponse, keyof typeof nothing> {
  return { messages, keys, primaryKeys, nodes };
}
