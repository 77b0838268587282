/** Access tokens of OAuth 2 (RFC 6749). */
import type { StringMap } from "../../../core/plugin/mod.ts";
import { badResponseError, type FetchContext, fetchJson, type ProviderRequest } from "../request.ts";
import { encodeForm, type FormFields, formHeaders } from "./cloud.ts";
import { textAt } from "./fields.ts";

/** The headers that present `token`. */
export function bearerHeaders(token: string): StringMap {
  return { authorization: `Bearer ${token}` };
}

/** Rejects if the answer has no token. */
export async function fetchToken(caller: FetchContext, request: ProviderRequest): Promise<string> {
  const token = textAt(await fetchJson(caller, request), "access_token");
  if (token === undefined) throw badResponseError(request, "the response has no access_token");
  return token;
}

/** Trades `grant` for a token. */
export function exchangeGrant(caller: FetchContext, url: string, grant: FormFields): Promise<string> {
  return fetchToken(caller, { url, headers: formHeaders, body: encodeForm(grant) });
}
