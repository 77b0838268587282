/** Clients that change keys, tokens and services, and remember what must be kept. */
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Random, randomBelow } from "../../core/ports/random.ts";
import type { Response } from "../support/program.ts";
import { type Machine, readJson, send } from "./cluster.ts";

/** The version of each item that exists, by its name. Every write has a new version. */
export type Versions = ReadonlyMap<string, string>;

/** One kind of data, as one client sees it. */
export interface Collection {
  readonly title: string;
  readonly names: readonly string[];
  put(name: string, version: string, exists: boolean): Promise<Response>;
  remove?(name: string): Promise<Response>;
  read(): Promise<Versions>;
}

/** Changes the items of a collection, one request at a time. */
export class Writer {
  readonly #collection: Collection;
  readonly #random: Random;
  #acknowledged = new Map<string, string>();
  /** Writes that failed or got no response. They may take effect until the power is cut. */
  #uncertain: { readonly name: string; readonly version: string | undefined }[] = [];
  #acknowledgedCount = 0;

  constructor(collection: Collection, random: Random) {
    this.#collection = collection;
    this.#random = random.fork(collection.title);
  }

  get title(): string {
    return this.#collection.title;
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  /** Creates, updates or removes an item. Returns true if that was acknowledged. */
  async write(): Promise<boolean> {
    const { names, put, remove } = this.#collection;
    const name = names[randomBelow(this.#random, names.length)] as string;
    const exists = this.#acknowledged.has(name);
    const removes = remove !== undefined && exists && randomBelow(this.#random, 4) === 0;
    const version = randomUUID();

    const response = await (removes ? remove(name) : put(name, version, exists)).catch(() => undefined);
    if (response?.status !== 200) {
      this.#uncertain.push({ name, version: removes ? undefined : version });
      return false;
    }

    if (removes) this.#acknowledged.delete(name);
    else this.#acknowledged.set(name, version);
    this.#acknowledgedCount++;
    return true;
  }

  /** Throws if an acknowledged write is lost. What it finds must be kept from now on, too. */
  async check(): Promise<void> {
    const found = await this.read();
    for (const name of this.#collection.names) {
      const actual = found.get(name);
      const expected = this.#acknowledged.get(name);
      if (actual === expected) continue;
      if (this.#uncertain.some((write) => write.name === name && write.version === actual)) continue;
      const versions = `${name} is ${actual ?? "absent"} instead of ${expected ?? "absent"}`;
      throw new Error(`an acknowledged write to the ${this.title} is lost: ${versions}`);
    }
    this.expect(found);
  }

  async read(): Promise<Versions> {
    const { names, read } = this.#collection;
    return new Map([...(await read())].filter(([name]) => names.includes(name)));
  }

  /** Replaces all expectations, as after a restore. */
  expect(versions: Versions): void {
    this.#acknowledged = new Map(versions);
    this.#uncertain = [];
  }
}

const itemsPerCollection = 16;
/** With values of this size, a segment of the WAL is full after about a hundred writes. */
const paddingLength = 40_000;

function namesWith(prefix: string): string[] {
  return Array.from({ length: itemsPerCollection }, (_, at) => `${prefix}-${at}`);
}

export function keys(machine: Machine, prefix: string): Collection {
  return {
    title: `keys below ${prefix}`,
    names: namesWith(`${prefix}/key`),
    put: (name, version) => send(machine, "PUT", `/v1/kv/${name}`, version + " ".repeat(paddingLength)),
    remove: (name) => send(machine, "DELETE", `/v1/kv/${name}`),
    async read() {
      const entries = await readJson<{ Key: string; Value: string }[]>(machine, `/v1/kv/${prefix}/?recurse&consistent`);
      return new Map(entries.map(({ Key, Value }) => [Key, atob(Value).trimEnd()]));
    },
  };
}

export function aclTokens(machine: Machine): Collection {
  return {
    title: `ACL tokens of ${machine.name}`,
    names: Array.from({ length: itemsPerCollection }, () => randomUUID()),
    put(AccessorID, Description, exists) {
      const path = exists ? `/v1/acl/token/${AccessorID}` : "/v1/acl/token";
      return send(machine, "PUT", path, JSON.stringify({ AccessorID, Description }));
    },
    remove: (name) => send(machine, "DELETE", `/v1/acl/token/${name}`),
    async read() {
      const tokens = await readJson<{ AccessorID: string; Description: string }[]>(machine, "/v1/acl/tokens?consistent");
      return new Map(tokens.map(({ AccessorID, Description }) => [AccessorID, Description]));
    },
  };
}

export function services(machine: Machine): Collection {
  return {
    title: `services of ${machine.name}`,
    names: namesWith("service"),
    put: (Name, version) => send(machine, "PUT", "/v1/agent/service/register", JSON.stringify({ Name, Meta: { version } })),
    remove: (name) => send(machine, "PUT", `/v1/agent/service/deregister/${name}`),
    async read() {
      const found = await readJson<Record<string, { Meta: { version: string } }>>(machine, "/v1/agent/services");
      return new Map(Object.entries(found).map(([name, { Meta }]) => [name, Meta.version]));
    },
  };
}

/** The primary datacenter does not use the replication token, so it can have any value. */
export function agentTokens(machine: Machine): Collection {
  const path = join(machine.disk.folder, "acl-tokens.json");
  return {
    title: `agent tokens of ${machine.name}`,
    names: ["replication"],
    put: (name, Token) => send(machine, "PUT", `/v1/agent/token/${name}`, JSON.stringify({ Token })),
    // No endpoint returns these tokens.
    async read() {
      const text = existsSync(path) ? readFileSync(path, "utf8") : "";
      const [, token] = /"replication":\s*"([^"]+)"/.exec(text) ?? [];
      return new Map(token === undefined ? [] : [["replication", token]]);
    },
  };
}
