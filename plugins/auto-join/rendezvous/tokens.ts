/** A token is `ID.SECRET`, and opens one infrastructure. Logs and lists show the ID. */

import type { EpochMillis } from "../../../core/base/types/ids.ts";
import { infrastructureNamePattern } from "../../../core/config/atlas-names.ts";
import type { App, RouteDependencies } from "./parts.ts";
import { bodyOf, httpException, textField } from "./request.ts";
import { hashOf, matchesHash, randomHex } from "./secrets.ts";
import type { Table } from "./table.ts";

/** Describes a token of a rendezvous server, without its secret. */
export interface TokenInfo {
  /** The part of the token before the dot: 16 hexadecimal digits. It is safe to log. */
  readonly id: string;
  /** The only infrastructure to which the token grants access, such as "me/infrastructure". */
  readonly infrastructure: string;
  /** A note from the token's creator: one line of at most 200 characters. */
  readonly description: string;
  /** Milliseconds since 1970, by the rendezvous server's clock. */
  readonly createTime: number;
}

/** A token as it is stored. */
interface TokenRow extends Omit<TokenInfo, "createTime"> {
  readonly createdAt: EpochMillis;
  readonly hash: string;
}

type TokenTable = Table<TokenRow>;

function describeToken({ id, infrastructure, description, createdAt }: TokenRow): TokenInfo {
  return { id, infrastructure, description, createTime: createdAt };
}

const idBytes = 8;
const secretBytes = 24;

export class Tokens {
  readonly #parts: RouteDependencies;
  readonly #table: TokenTable;

  constructor(parts: RouteDependencies, table: TokenTable) {
    this.#parts = parts;
    this.#table = table;
  }

  /** Call it within `serially`. The result is the only place that ever has the token itself. */
  async create(wanted: Pick<TokenInfo, "infrastructure" | "description">): Promise<TokenInfo & { readonly token: string }> {
    const { limits, now } = this.#parts;
    if (this.#table.rows.size >= limits.tokensMax)
      throw httpException(409, `There are ${limits.tokensMax} tokens. Revoke some first.`);
    const id = randomHex(idBytes);
    const token = `${id}.${randomHex(secretBytes)}`;
    const row = { id, ...wanted, createdAt: now(), hash: await hashOf(token) };
    await this.#table.put(id, row);
    return { ...describeToken(row), token };
  }

  /** Call it within `serially`. */
  async revoke(id: string): Promise<void> {
    if (!this.has(id)) throw httpException(404, 'No token has this ID. "consul rendezvous token list" shows the IDs.');
    await this.#table.delete(id);
  }

  has(id: string): boolean {
    return this.#table.rows.has(id);
  }

  /** The oldest first. */
  list(): readonly TokenInfo[] {
    return [...this.#table.rows.values()].map(describeToken).sort((a, b) => a.createTime - b.createTime);
  }

  /** Resolves with the token's ID. The refusal does not reveal which infrastructures exist. */
  async authorize({ token, infrastructure }: { readonly token: string; readonly infrastructure: string }): Promise<string> {
    const row = this.#table.rows.get(token.slice(0, 2 * idBytes));
    if ((await matchesHash(token, row?.hash)) && row?.infrastructure === infrastructure) return row.id;
    const mend = 'The admin of the rendezvous server makes one with "consul rendezvous token create".';
    throw httpException(401, `The token is unknown, revoked, or for another infrastructure. ${mend}`);
  }
}

/** @internal */
export function tokenRoutes(app: App, { audit, serially }: RouteDependencies, tokens: Tokens): void {
  app.get("/v1/admin/tokens", (context) => context.json({ tokens: tokens.list() }));
  app.post("/v1/admin/tokens", async (context) => {
    const body = await bodyOf(context);
    const infrastructure = textField(body, "infrastructure", infrastructureNamePattern, 'a name such as "me/infrastructure"');
    const description = textField(body, "description", /^\P{C}{0,200}$/u, "one line of at most 200 characters");
    const created = await serially(() => tokens.create({ infrastructure, description }));
    audit("token created", { infrastructure, token_id: created.id, from: context.env.from });
    return context.json(created, 201);
  });
  app.delete("/v1/admin/tokens/:id", async (context) => {
    const id = context.req.param("id");
    await serially(() => tokens.revoke(id), "revocation");
    audit("token revoked", { token_id: id, from: context.env.from });
    return context.json({ id });
  });
}
