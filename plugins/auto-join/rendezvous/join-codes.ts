/**
 * The rendezvous server as the issuer of join codes. The admin's command makes the code,
 * so the rendezvous server sees neither its secret nor the gossip key. Each use gets its own token.
 */

import type { EpochMillis } from "../../../core/base/types/ids.ts";
import type { JsonObject } from "../../../core/base/types/json.ts";
import { infrastructureNamePattern } from "../../../core/config/atlas-names.ts";
import type { WebCrypto } from "../../../core/ports/web-crypto.ts";
import {
  type JoinCodeRecord,
  joinCodeIdPattern,
  joinCodesMax,
  statusOf,
  toListedJoinCode,
  tooManyJoinCodesMessage,
  validateJoinCodeLimits,
  withJoinCodeUseCounted,
} from "../../../core/state/catalog/model/join-code-records.ts";
import { openRequest, type RedeemResponse, redeemPath, type VerifiedRedeemRequest } from "../../shared/join-code-exchange.ts";
import type { App, RouteDependencies } from "./parts.ts";
import { bodyOf, httpException, textField } from "./request.ts";
import { openTable, type Table } from "./table.ts";
import type { Tokens } from "./tokens.ts";

interface Row extends JoinCodeRecord {
  readonly infrastructure: string;
  /** The datacenter and the gossip key, sealed under the code's secret. */
  readonly deposit: string;
}

interface Records {
  readonly codes: Table<Row>;
  /**
   * By code and claim. A repeated request gets the same answer, so a replay makes no new token.
   * Only the new agent can open an answer.
   */
  readonly responses: Table<RedeemResponse>;
  readonly tokens: Tokens;
}

export async function joinCodeRoutes(
  app: App,
  { storage, now, audit, serially }: RouteDependencies,
  tokens: Tokens,
): Promise<void> {
  const records: Records = { codes: await openTable(storage, "invites"), responses: await openTable(storage, "answers"), tokens };
  const { rows } = records.codes;
  await dropOrphans(records);
  app.get("/v1/admin/invites", (context) =>
    context.json({
      invites: [...rows.values()].map((row) => ({ ...toListedJoinCode(row, now()), Infrastructure: row.infrastructure })),
    }),
  );
  app.post("/v1/admin/invites", async (context) => {
    const row = rowOf(await bodyOf(context), now());
    await serially(() => add(records, row, now()));
    audit("join code created", { infrastructure: row.infrastructure, code_id: row.id, from: context.env.from });
    return context.json({ id: row.id }, 201);
  });
  app.delete("/v1/admin/invites/:id", async (context) => {
    const id = context.req.param("id");
    await serially(() => remove(records, id), "revocation");
    audit("join code revoked", { code_id: id, from: context.env.from });
    return context.json({ id });
  });
  app.post(redeemPath, async (context) => {
    const body = await bodyOf(context);
    const id = textField(body, "ID", joinCodeIdPattern, "12 hex digits");
    const request = await openRequest(crypto as WebCrypto, rows.get(id), textField(body, "Sealed", /^[\da-f]+$/, "in hex"));
    const response = request === undefined ? { Denied: "unknown" } : await serially(() => redeem(records, id, request, now()));
    const who = { code_id: id, node: request?.use.node ?? "", from: context.env.from };
    if ("Denied" in response) audit("join code denied", { ...who, reason: response.Denied });
    else audit("join code redeemed", who);
    return context.json(response);
  });
}

/** Counts first, so that no crash leaves a token that was not counted. */
async function redeem(
  { codes, responses, tokens }: Records,
  id: string,
  request: VerifiedRedeemRequest,
  now: EpochMillis,
): Promise<RedeemResponse> {
  const { claim, node } = request.use;
  const before = codes.rows.get(id);
  const row = withJoinCodeUseCounted(before, request.use, now);
  if (typeof row === "string") return { Denied: row };
  if (row !== before) await codes.put(id, row);
  const given = responses.rows.get(`${id}-${claim}`);
  if (given !== undefined) return given;
  const { infrastructure, deposit } = row;
  const { token, id: tokenId } = await tokens.create({ infrastructure, description: `${node}, by the join code ${id}` });
  const response = await request.respond({ infrastructure, token, deposit });
  await responses.put(`${id}-${claim}`, response).catch(async (error: unknown) => {
    // Otherwise each retry on a full disk would leave another token.
    await tokens.revoke(tokenId);
    throw error;
  });
  return response;
}

async function add(records: Records, row: Row, now: EpochMillis): Promise<void> {
  const { rows } = records.codes;
  if (rows.has(row.id)) throw httpException(409, "A join code with this ID exists.");
  for (const old of [...rows.values()]) if (statusOf(old, now) === "expired") await remove(records, old.id);
  if (rows.size >= joinCodesMax) throw httpException(409, `${tooManyJoinCodesMessage}.`);
  await records.codes.put(row.id, row);
}

async function remove({ codes, responses }: Records, id: string): Promise<void> {
  const row = codes.rows.get(id);
  if (row === undefined) throw httpException(404, 'No join code has this ID. "consul rendezvous invite -list" shows the IDs.');
  await codes.delete(id);
  for (const { claim } of row.uses) await responses.delete(`${id}-${claim}`);
}

/** Finishes a removal that a crash has interrupted. */
async function dropOrphans({ codes, responses }: Records): Promise<void> {
  for (const key of [...responses.rows.keys()]) if (!codes.rows.has(key.slice(0, key.indexOf("-")))) await responses.delete(key);
}

function rowOf(body: JsonObject, now: EpochMillis): Row {
  const { ttl, usesMax } = body;
  if (typeof ttl !== "number" || typeof usesMax !== "number") throw httpException(400, "ttl and usesMax must be numbers.");
  const error = validateJoinCodeLimits({ ttl, usesMax });
  if (error !== undefined) throw httpException(400, `${error}.`);
  const key = (name: string): string => textField(body, name, /^[\da-f]{64}$/, "64 hex digits");
  return {
    id: textField(body, "id", joinCodeIdPattern, "12 hex digits"),
    requestKey: key("requestKey"),
    verifier: key("verifier"),
    expires: now + ttl,
    usesMax,
    uses: [],
    infrastructure: textField(body, "infrastructure", infrastructureNamePattern, 'a name such as "me/infrastructure"'),
    deposit: textField(body, "deposit", /^[\da-f]{1,1024}$/, "at most 1024 hex digits"),
  };
}
