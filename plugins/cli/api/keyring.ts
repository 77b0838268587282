/** The gossip keys in the HTTP API. Each request reaches the pools of all datacenters. */

import { utf8 } from "../../../core/base/bytes.ts";
import type { QueryParameters } from "../../../core/formats/go/url.ts";
import type { Api } from "./api.ts";
import { type Fields, recordListOf } from "./fields.ts";

const path = "/v1/operator/keyring";
const methods = { install: "POST", use: "PUT", remove: "DELETE" } as const;

export interface KeyChange {
  readonly kind: keyof typeof methods;
  readonly key: string;
}

/** Returns each pool with the keys that its members hold. */
export async function listPools(api: Api, query: QueryParameters): Promise<readonly Fields[]> {
  return recordListOf(await api.getJson(path, query));
}

export async function changeKey(api: Api, { kind, key }: KeyChange, query: QueryParameters): Promise<void> {
  await api.request({ method: methods[kind], path, query, body: utf8(JSON.stringify({ Key: key })) });
}
