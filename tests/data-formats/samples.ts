/**
 * The samples in tests/vectors/data-formats, and agents that run on them. A sample is named after
 * its store and after the release or commit that wrote it, and is never recorded again.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { extract } from "tar";
import { connectPlugin, preparedQueriesPlugin } from "../../adapters/composition/features.ts";
import type { KeyValueStore } from "../../adapters/ports/portable/storage/key-value-store.ts";
import { Consul } from "../../adapters/runtimes/edge/edge.ts";
import type { DurableObjectContext } from "../../adapters/runtimes/edge/platform.ts";
import { createAgent } from "../../adapters/runtimes/web/embed.ts";
import { assert } from "../support/harness.ts";
import { root, temporaryFolder } from "../support/system.ts";
import type { Get, Views } from "./views.ts";

export const samplesDirectory = join(root, "tests/vectors/data-formats");
export const token = "11111111-2222-4333-8444-555555555555";

/** "agents" has a backup, and the directories of a server, a client and a rendezvous server. */
export type Store = "agents" | "browser" | "edge";

export interface Expected {
  readonly server: Views;
  readonly client?: Views;
  readonly rendezvousToken?: string;
}

export function samplesOf(store: Store): readonly string[] {
  const files = readdirSync(samplesDirectory).filter((name) => name.startsWith(`${store}-`) && name.endsWith(".tar.gz"));
  return files.map((name) => name.slice(0, -".tar.gz".length));
}

export async function unpack(sample: string): Promise<{ readonly folder: string; readonly expected: Expected }> {
  const folder = temporaryFolder();
  await extract({ file: join(samplesDirectory, `${sample}.tar.gz`), cwd: folder, preserveOwner: false, strict: true });
  return { folder, expected: JSON.parse(readFileSync(join(samplesDirectory, `${sample}.json`), "utf8")) };
}

export interface Api {
  readonly get: Get;
  /** Rejects unless the status is 200. A body that is not a string is sent as JSON. */
  send(method: string, path: string, body?: unknown): ReturnType<Get>;
}

export function apiOver(fetch: (request: Request) => Promise<Response>, origin = "http://consul"): Api {
  async function send(method: string, path: string, body?: unknown): ReturnType<Get> {
    const content = body === undefined || typeof body === "string" ? body : JSON.stringify(body);
    const headers = { "X-Consul-Token": token };
    const response = await fetch(new Request(`${origin}/v1/${path}`, { method, headers, body: content ?? null }));
    const text = await response.text();
    assert.equal(response.status, 200, `${method} ${path}: ${text}`);
    return text === "" ? undefined : JSON.parse(text);
  }
  return { send, get: (path) => send("GET", path) };
}

/** The records of an IndexedDB database, which a user's own storage has too. */
export type Cells = Map<string, Uint8Array>;

export function readCells(folder: string): Cells {
  const stored: Record<string, string> = JSON.parse(readFileSync(join(folder, "cells.json"), "utf8"));
  return new Map(Object.entries(stored).map(([name, content]) => [name, new Uint8Array(Buffer.from(content, "base64"))]));
}

export function storeOver(cells: Cells): KeyValueStore {
  const names = (prefix: string) => [...cells.keys()].filter((name) => name.startsWith(prefix)).sort();
  return {
    get: async (name) => cells.get(name),
    names: async (prefix) => names(prefix),
    contents: async (prefix) => names(prefix).map((name) => cells.get(name) as Uint8Array),
    async change(changes) {
      for (const [name, content] of changes) {
        if (content === undefined) cells.delete(name);
        else cells.set(name, content.slice());
      }
    },
    async close() {},
  };
}

export async function startBrowserAgent(cells: Cells, config: object = {}): Promise<Api & { stop(): Promise<void> }> {
  const storage = async () => storeOver(cells);
  const agent = await createAgent({ dataDir: "demo", storage, config: { node_name: "page", ...config } });
  return { ...apiOver((request) => agent.fetch(request)), stop: () => agent.stop() };
}

/** workerd names the file after the object's ID. */
export function databasePath(folder: string): string {
  const name = readdirSync(join(folder, "data")).find((each) => /^[0-9a-f]+\.sqlite$/.test(each));
  return join(folder, "data", name ?? "0.sqlite");
}

/** A Durable Object's storage on a real SQLite database. `onStatement` may throw. */
export function storageOver(database: DatabaseSync, onStatement = () => {}): DurableObjectContext["storage"] {
  function exec<Row>(query: string, ...values: unknown[]) {
    onStatement();
    const rows = database.prepare(query).all(...(values as string[]));
    return { toArray: () => rows as Row[] };
  }
  function transactionSync<Result>(act: () => Result): Result {
    database.exec("BEGIN");
    try {
      const result = act();
      database.exec("COMMIT");
      return result;
    } catch (error) {
      database.exec("ROLLBACK");
      throw error;
    }
  }
  const unused = () => assert.fail("only the rendezvous server uses this method");
  return { sql: { exec }, transactionSync, setAlarm: async () => {}, list: unused, put: unused, delete: unused };
}

/** The agent stops by itself when it is idle. */
export function startDurableObject(database: DatabaseSync): Api {
  const state = { storage: storageOver(database), blockConcurrencyWhile: <Result>(act: () => Promise<Result>) => act() };
  const plugins = [connectPlugin, preparedQueriesPlugin];
  const object = new Consul(state, { CONSUL_HTTP_TOKEN: token }, { plugins, idleTimeout: 200 });
  return apiOver((request) => object.fetch(request));
}
