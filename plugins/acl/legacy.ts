/** Tokens as the API from before Consul 1.4 shows them. Their secret is their only name. */

import type { StructReader } from "../../core/acl/structs.ts";
import type { TokenRecord } from "../../core/catalog/model/acl-records.ts";
import type { Indexed } from "../../core/catalog/model/records.ts";

export interface LegacyDraft {
  /** Any text. A draft with "" gets a random one. */
  readonly secret: string;
  readonly name: string;
  /** "client" or "management". */
  readonly type: string;
  readonly rules: string;
}

export type LegacyToken = LegacyDraft & Indexed;

/** Leaves out the tokens that the old API cannot express. */
export function toLegacyTokens(tokens: readonly (TokenRecord | undefined)[]): readonly LegacyToken[] {
  return tokens.flatMap((token) => {
    if (token?.legacy === undefined) return [];
    const { secret, description: name, createIndex, modifyIndex } = token;
    return { secret, name, ...token.legacy, createIndex, modifyIndex };
  });
}

/** Consul's struct, for JSON and for RPC. */
export function encodeLegacyToken({
  secret,
  name,
  type,
  rules,
  createIndex = 0,
  modifyIndex = 0,
}: LegacyDraft & Partial<Indexed>) {
  return { ID: secret, Name: name, Type: type, Rules: rules, CreateIndex: createIndex, ModifyIndex: modifyIndex };
}

export function decodeLegacyDraft(from: Pick<StructReader, "text">): LegacyDraft {
  return { secret: from.text("ID"), name: from.text("Name"), type: from.text("Type"), rules: from.text("Rules") };
}
