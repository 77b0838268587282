/** The key-value store. */
import assert from "node:assert/strict";
import type { Api } from "../api.ts";
import { hasCount } from "../checks.ts";
import type { Key } from "../data.ts";
import type { Harness } from "../harness.ts";
import { cycle } from "../lists.ts";
import { setKeys, stampKey, transact } from "../writes.ts";
import type { Scene } from "./loading.ts";

/** A prime, so that consecutive reads visit all keys in a scattered order. */
const stride = 7919;

export async function kvRows(harness: Harness, scene: Scene): Promise<void> {
  await singleKeyRows(harness, scene);
  await largeValueRows(harness, scene);
  await listRows(harness, scene);
  await manyKeyRows(harness, scene);
}

export async function readKey(api: Api, { Key, Value }: Key): Promise<void> {
  const [found] = await api.read<readonly Key[]>(`kv/${Key}`);
  assert.equal(found?.Value, Value);
}

async function singleKeyRows(harness: Harness, { server, client, https, data: { keys, scratch } }: Scene): Promise<void> {
  const key = keys[0]!;
  const put = (api: Api) => (at: number) => api.write(`kv/${scratch}/value`, String(at));
  const get = (api: Api) => (at: number) => readKey(api, cycle(keys, at * stride));
  const isKey = ([found]: readonly Key[]): void => assert.equal(found?.Value, key.Value);

  await harness.row("kv: put", put(server));
  await harness.row("kv: put via client", put(client));
  await harness.row("kv: get, different keys", get(server));
  await harness.row("kv: get via client, different keys", get(client));
  await harness.read("kv: get", server, `kv/${key.Key}`, isKey, stampKey(server, key));
  await harness.row("https: kv get, new connection", get(https));
  await harness.row("https: kv put, new connection", put(https));
}

async function largeValueRows(harness: Harness, { server, client, data: { largeValue, scratch } }: Scene): Promise<void> {
  const path = `kv/${scratch}/large`;
  const encoded = btoa(largeValue);
  const put = (api: Api) => (at: number) => api.write(`kv/${scratch}/value`, `${largeValue}${at}`);
  const stampValue = (stamp: string) => server.write(`${path}?flags=${stamp}`, largeValue);
  // `assert.equal` would put both values into its message.
  const isValue = ([found]: readonly Key[]): void => assert(found?.Value === encoded, "the value differs");

  await stampValue("0");
  await harness.row("kv: put 400 kB", put(server), { operationsMax: 30 });
  await harness.row("kv: put 400 kB via client", put(client), { operationsMax: 30 });
  await harness.read("kv: get 400 kB", server, path, isValue, stampValue);
  await harness.read("kv: get 400 kB via client", client, path, isValue);
  await harness.read("kv: get 400 kB, gzip", server.with({ acceptsGzip: true }), path, isValue);
  await harness.row("kv: get 400 kB, raw", async () => {
    const { text } = await server.get(`${path}?raw`);
    assert(text === largeValue, "the value differs");
  });
}

async function listRows(harness: Harness, { server, client, data: { tree, folders, keys } }: Scene): Promise<void> {
  // A list of names can show a stamp only in a name, so each write renames this extra key.
  let marker = `${tree}/marker`;
  await setKeys(server, [{ Key: marker }]);
  const renameMarker = (stamp: string) => {
    const deletion = { Verb: "delete", Key: marker };
    marker = `${tree}/marker-${stamp}`;
    return transact(server, [deletion, { Verb: "set", Key: marker }]);
  };
  const stampFirst = stampKey(server, keys[0]!);
  const hasAll = hasCount(keys.length + 1);
  const hasFolders = hasCount(folders.length + 1);
  const hasOneFolder = hasCount(Math.ceil(keys.length / folders.length));
  const compressed = client.with({ acceptsGzip: true });

  await harness.read("kv: keys", server, `kv/${tree}/?keys`, hasAll, renameMarker);
  await harness.read("kv: keys with separator", server, `kv/${tree}/?keys&separator=/`, hasFolders, renameMarker);
  await harness.read("kv: recurse, one folder", server, `kv/${tree}/${folders[0]}/?recurse`, hasOneFolder, stampFirst);
  await harness.read("kv: recurse", server, `kv/${tree}/?recurse`, hasAll, stampFirst);
  await harness.read("kv: recurse via client, gzip", compressed, `kv/${tree}/?recurse`, hasAll, stampFirst);
  await server.delete(`kv/${marker}`);
}

async function manyKeyRows(harness: Harness, { server, data: { amounts, keys, scratch } }: Scene): Promise<void> {
  const batch = keys.slice(0, 50);
  const gets = batch.map(({ Key }) => ({ Verb: "get", Key }));
  const valuesOf = (some: readonly Key[]): string[] => some.map(({ Value }) => Value);
  await harness.row("kv: txn of 50 gets", async () => assert.deepEqual(valuesOf(await transact(server, gets)), valuesOf(batch)));

  const withFlags = (Flags: number) => batch.map((key) => ({ ...key, Flags }));
  await harness.row("kv: txn of 50 sets", (at) => setKeys(server, withFlags(at + 1)), { operationsMax: 100 });

  const prefix = `${scratch}/deleted/`;
  const copies = keys.slice(0, 2 * amounts.importedKeys).map(({ Key, Value }) => ({ Key: prefix + Key, Value }));
  await harness.row("kv: delete tree", () => server.delete(`kv/${prefix}?recurse`), {
    before: () => setKeys(server, copies),
    after: () => server.with({ status: 404 }).get(`kv/${prefix}?keys`),
    batchMax: 1,
  });
}
