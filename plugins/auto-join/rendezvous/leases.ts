/** A lease lists an agent's address until it expires, or until its token is revoked. */
import type { Context } from "hono";
import { parseSocketIp } from "../../../core/go/ip.ts";
import type { EpochMillis } from "../../../core/types/ids.ts";
import type { JsonObject } from "../../../core/types/json.ts";
import type { App, Parts } from "./parts.ts";
import { bearerOf, bodyOf, refusal, textField } from "./request.ts";
import { hashOf } from "./secrets.ts";
import type { Table } from "./table.ts";
import type { Tokens } from "./tokens.ts";

/** The agents that meet each other. The pool "wan" spans an infrastructure's datacenters. */
interface Scope {
  readonly infrastructure: string;
  readonly pool: string;
  readonly datacenter: string;
}

interface Registration extends Scope {
  readonly node: string;
  readonly address: string;
  readonly role: string;
  readonly tokenId: string;
}

interface Lease extends Registration {
  readonly beganAt: EpochMillis;
  readonly expiresAt: EpochMillis;
}

/** One address that answers is enough to join. */
const addressesMax = 16;
/** More than one, so that ended leases go faster than new ones come. No timer is needed. */
const sweptPerWriteMax = 2;

export class Leases {
  readonly #parts: Parts;
  readonly #tokens: Tokens;
  readonly #table: Table<Lease>;

  constructor(parts: Parts, tokens: Tokens, table: Table<Lease>) {
    this.#parts = parts;
    this.#tokens = tokens;
    this.#table = table;
  }

  /** Servers come first, then the latest to arrive. Renewals do not change the answer. */
  addresses({ infrastructure, pool, datacenter }: Scope): readonly string[] {
    const leases = this.#current()
      .filter((lease) => lease.infrastructure === infrastructure && lease.pool === pool)
      .filter((lease) => pool === "wan" || lease.datacenter === datacenter)
      .sort((a, b) => Number(b.role === "server") - Number(a.role === "server") || b.beganAt - a.beganAt);
    return [...new Set(leases.map(({ address }) => address))].slice(0, addressesMax);
  }

  /** Call it within `serially`. */
  async register(registration: Registration): Promise<"begun" | "renewed"> {
    const { tokenId, pool, datacenter, node, address } = registration;
    const id = await hashOf(JSON.stringify([tokenId, pool, datacenter, node]));
    const now = this.#parts.now();
    const ended = [...this.#table.rows].filter(([, lease]) => !this.#holds(lease, now));
    for (const [endedId] of ended.slice(0, sweptPerWriteMax)) await this.#table.delete(endedId);
    const before = this.#table.rows.get(id);
    const held = before !== undefined && this.#holds(before, now);
    if (!held) this.#refuseIfFull(registration);
    const renewed = held && before.address === address;
    const expiresAt = now + this.#parts.limits.leaseTime;
    await this.#table.put(id, { ...registration, beganAt: renewed ? before.beganAt : now, expiresAt });
    return renewed ? "renewed" : "begun";
  }

  #refuseIfFull({ infrastructure }: Scope): void {
    const { leasesMax, leasesPerInfrastructureMax } = this.#parts.limits;
    const all = this.#current();
    const own = all.filter((lease) => lease.infrastructure === infrastructure);
    if (all.length >= leasesMax || own.length >= leasesPerInfrastructureMax)
      throw refusal(409, "The meeting point has no room for another lease. The agent can still join those that are listed.");
  }

  #current(): readonly Lease[] {
    const now = this.#parts.now();
    return [...this.#table.rows.values()].filter((lease) => this.#holds(lease, now));
  }

  #holds({ expiresAt, tokenId }: Lease, now: EpochMillis): boolean {
    return now < expiresAt && this.#tokens.has(tokenId);
  }
}

export function leaseRoutes(app: App, { audit, serially, limits }: Parts, tokens: Tokens, leases: Leases): void {
  const authorize = async (context: Context): Promise<Pick<Registration, "infrastructure" | "tokenId">> => {
    const infrastructure = `${context.req.param("owner")}/${context.req.param("name")}`;
    return { infrastructure, tokenId: await tokens.authorize({ token: bearerOf(context), infrastructure }) };
  };
  app.get("/v1/infrastructures/:owner/:name/addresses", async (context) => {
    const { infrastructure } = await authorize(context);
    return context.json({ addresses: leases.addresses(scopeOf(infrastructure, context.req.query())) });
  });
  app.put("/v1/infrastructures/:owner/:name/lease", async (context) => {
    const { infrastructure, tokenId } = await authorize(context);
    const body = await bodyOf(context);
    const agent = {
      ...scopeOf(infrastructure, body),
      node: textField(body, "node", /^\P{C}{1,255}$/u, "one line of 1 to 255 characters"),
      address: textField(body, "address", { test: isIpAndPort }, 'an IP address and a port, such as "10.0.0.1:8301"'),
      role: textField(body, "role", /^(?:server|client)$/, '"server" or "client"'),
    };
    const outcome = await serially(() => leases.register({ ...agent, tokenId }));
    if (outcome === "begun") audit("join", { ...agent, token_id: tokenId, from: context.env.from });
    return context.json({ leaseTime: limits.leaseTime });
  });
}

function scopeOf(infrastructure: string, fields: JsonObject): Scope {
  return {
    infrastructure,
    pool: textField(fields, "pool", /^[lw]an$/, '"lan" or "wan"'),
    datacenter: textField(fields, "datacenter", /^[\w-]{1,128}$/, 'a name such as "dc1"').toLowerCase(),
  };
}

function isIpAndPort(address: string): boolean {
  const [, ipv6, ipv4, port] = /^(?:\[([\da-f]*:[\da-f:.]+)\]|([\d.]+)):([1-9]\d{0,4})$/i.exec(address) ?? [];
  return Number(port) <= 65_535 && parseSocketIp(ipv6 ?? ipv4 ?? "") !== undefined;
}
