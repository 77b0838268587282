/**
 * Replays the recordings of Consul 2.1 and 1.21 in tests/vectors against our agents.
 *
 *   const replay = new Replay({ "health: body.0.Node.Meta": "the reason why ours differs" });
 *   await replay.http(client.fetch, httpRecording("2.1/http/calls"));
 *   replay.finish();
 *
 * A difference is named "STEP: PATH". STEP is the `name` of an exchange (or else "GET /v1/…"), or
 * "DURING/METHOD" for an RPC call. PATH is `status`, `error`, `index`, `reply`, `headers.NAME` or
 * `body.FIELD.0.FIELD`. A listed name covers all below it, and `*` stands for any text.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { existsSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { decodeAll, type Encodable, encode, isMap, Malformed, type Value } from "../../core/formats/codec/msgpack.ts";
import type { Address } from "../../core/ports/net.ts";
import { firstByte } from "../../core/protocols/rpc/first-byte.ts";
import { packValues } from "../../core/protocols/rpc/packed.ts";
import type { Fetch } from "./acl.ts";
import { createAgent } from "./embedded.ts";
import { assert } from "./harness.ts";
import { type Mismatch, ResponseDiff, withoutEmpty } from "./response-diff.ts";
import { root } from "./system.ts";

export interface Exchange {
  readonly name?: string;
  readonly request: { readonly method: string; readonly path: string; readonly token?: string; readonly body?: unknown };
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly text?: string;
}

export interface RecordedCall {
  readonly during: string;
  readonly answered_during?: string;
  readonly method: string;
  readonly request: { readonly hex: string; readonly body: Readonly<Record<string, unknown>> };
  readonly reply?: { readonly hex: string };
}

/** The first one is the control. */
export const recordedVersions = ["2.1", "1.21"] as const;
export type RecordedVersion = (typeof recordedVersions)[number];

/** `name` begins with the version of Consul, as in "2.1/commands/flags.tsv". */
export function recordingPath(name: string): string {
  return join(root, `tests/vectors/consul-${name}`);
}

/** `name` is without ".json" or ".json.gz", such as "2.1/rpc/serf-tags". */
export function recording<Content>(name: string): Content {
  const path = recordingPath(`${name}.json`);
  const bytes = existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`));
  return JSON.parse(bytes.toString());
}

/** Leaves out the steps that are not HTTP, such as a DNS question. */
export function httpRecording(name: string): readonly Exchange[] {
  return recording<Exchange[]>(name).filter(({ request }) => request?.path !== undefined);
}

/** Leaves out what is no call of a method, such as the request for a snapshot. */
export function rpcRecording(name: string): readonly RecordedCall[] {
  return recording<{ calls: RecordedCall[] }>(name).calls.filter(({ method }) => /^\w+\.\w+$/.test(method));
}

/** The ID of the CA's cluster, which the certificate requests among these calls name. */
export function clusterIdIn(calls: readonly RecordedCall[]): string {
  const roots = calls.find(({ method, reply }) => method === "ConnectCA.Roots" && reply !== undefined);
  const id = /[0-9a-f-]{36}(?=\.consul)/.exec(Buffer.from(roots?.reply?.hex ?? "", "hex").toString("latin1"))?.[0];
  assert.ok(id, "the calls do not ask for the roots");
  return id;
}

const recordedAcl = { enabled: true, default_policy: "deny", tokens: { initial_management: "root", agent: "root" } };

/** A server in this process, set up as the recorded ones were. `rpc` is its server port. */
export async function recordedServer(config: object = {}) {
  const server = await createAgent({ config: { node_name: "s", acl: recordedAcl, ...config } });
  await server.fetch("/v1/kv/ready", { method: "PUT", headers: { "X-Consul-Token": "root" }, body: "1" });
  const [host = "", port] = ((await (await server.fetch("/v1/status/leader")).json()) as string).split(":");
  return { server, rpc: { host, port: Number(port) } satisfies Address };
}

/** A client of `server` in this process, set up as the recorded ones were. */
export function recordedClient(server: { readonly joinAddress: string | undefined }, config: object = {}) {
  const acl = { ...recordedAcl, tokens: { agent: "root" } };
  return createAgent({
    config: { node_name: "c", server: false, retry_join: [server.joinAddress], acl, ...config },
  });
}

/** Adds the recorded client's node as the leader would, for a replay of that client's RPC calls. */
export async function registerRecordedClient(server: { readonly fetch: Fetch }, node: object = {}): Promise<void> {
  const Check = { CheckID: "serfHealth", Name: "Serf Health Status", Status: "passing", Output: "Agent alive and reachable" };
  const body = JSON.stringify({ Node: "c", Address: "127.0.0.2", Check, ...node });
  const response = await server.fetch("/v1/catalog/register", { method: "PUT", headers: { "X-Consul-Token": "root" }, body });
  assert.ok(response.ok, await response.text());
}

/** Callers recognise these errors by their text. Of all others, only their presence counts. */
const knownErrors = /ACL not found|Permission denied|can't find (?:method|service)/;
const varyingHeaders = /^x-consul-(?:index|lastcontact|contenthash)$|^age$/;

/**
 * One run against fresh agents. It remembers which live IDs and indexes stand for recorded ones.
 */
export class Replay {
  readonly #intended: Readonly<Record<string, string>>;
  readonly #diff = new ResponseDiff();
  readonly #found: Mismatch[] = [];
  /** The last indexes of each read. */
  readonly #reads = new Map<string, { readonly recorded: number; readonly live: number }>();

  /** `intended` has the reason for each intended difference, by its name. */
  constructor(intended: Readonly<Record<string, string>> = {}) {
    this.#intended = intended;
  }

  /** Sends the requests in order. A body that is a `Uint8Array` or a string is sent as it is. */
  async http(fetch: Fetch, exchanges: readonly Exchange[]): Promise<void> {
    for (const exchange of exchanges) {
      const { method, path, token, body } = exchange.request;
      const live = (text: string): string => this.#diff.withLiveIds(text);
      const target = live(path).replace(/(?<=[?&](?:cas|index)=)\d+/g, (index) => `${this.#diff.liveIndex(Number(index))}`);
      const sent = body instanceof Uint8Array ? body : live(typeof body === "string" ? body : (JSON.stringify(body) ?? ""));
      const response = await fetch(target, {
        method,
        headers: token ? { "X-Consul-Token": live(token) } : {},
        ...(sent.length > 0 && { body: sent as BodyInit }),
      });
      this.#compareHttp(exchange, response, await response.text());
    }
  }

  /**
   * Sends the calls in order, each on its own connection. A call that blocked stays open meanwhile.
   * If it never got a reply, it must not have one after the last call.
   */
  async rpc(server: Address, calls: readonly RecordedCall[], beforeEach?: (call: RecordedCall) => Promise<void>): Promise<void> {
    const sockets: Socket[] = [];
    let hasEnded = false;
    const woken: Promise<void>[] = [];
    try {
      for (const call of calls) {
        await beforeEach?.(call);
        const { MinQueryIndex: _index, MaxQueryTime: _wait, ...query } = call.request.body ?? {};
        const read = `${call.method} ${JSON.stringify(query)}`;
        const compared = send(server, this.#liveRequest(call, read), sockets).then((reply) => {
          if (!hasEnded) this.#compareRpc(call, read, reply);
        });
        if (call.answered_during !== undefined) woken.push(compared);
        else if (call.reply !== undefined) await compared;
      }
      await Promise.all(woken);
    } finally {
      hasEnded = true;
      for (const socket of sockets) socket.destroy();
    }
  }

  /** Compares JSON that the test has fetched by itself. */
  compare(step: string, recorded: unknown, live: unknown): void {
    this.#found.push(...this.#diff.compare(`${step}: body`, recorded, live));
  }

  /** Fails for each difference that is not listed, and for each listed one that did not occur. */
  finish(): void {
    const patterns = Object.keys(this.#intended).map((name) => {
      const pattern = name.replace(/[^\w\s*]/g, "\\$&").replaceAll("*", ".*");
      return { name, covers: new RegExp(`^${pattern}(?:$|[.:])`) };
    });
    const shown = (value: unknown): string => JSON.stringify(value)?.slice(0, 300) ?? "nothing";
    const mismatches = [
      ...this.#found
        .filter(({ path }) => !patterns.some(({ covers }) => covers.test(path)))
        .map(({ path, recorded, live }) => `${path}: Consul has ${shown(recorded)}, we have ${shown(live)}`),
      ...patterns
        .filter(({ covers }) => !this.#found.some(({ path }) => covers.test(path)))
        .map(({ name }) => `${name}: is listed as a difference, but did not occur`),
    ];
    assert.ok(mismatches.length === 0, `${mismatches.length} faults:\n${mismatches.join("\n")}`);
  }

  #compareHttp(exchange: Exchange, response: Response, text: string): void {
    const { method, path, token } = exchange.request;
    const step = exchange.name ?? `${method} ${path}`;
    if (response.status !== exchange.status)
      return void this.#found.push({ path: `${step}: status`, recorded: exchange.status, live: `${response.status} ${text}` });
    if (response.status >= 400) return;
    const recorded = new Headers(exchange.headers);
    const names = new Set([...recorded.keys(), ...[...response.headers.keys()].filter((name) => name.startsWith("x-consul-"))]);
    for (const name of names) {
      const theirs = recorded.get(name);
      const ours = response.headers.get(name);
      if (varyingHeaders.test(name) ? (theirs === null) !== (ours === null) : theirs !== ours)
        this.#found.push({ path: `${step}: headers.${name}`, recorded: theirs, live: ours });
    }
    const isJson = "body" in exchange && response.headers.get("content-type")?.includes("json") && text !== "";
    if (!exchange.text?.startsWith("("))
      this.compare(step, "body" in exchange ? exchange.body : exchange.text, isJson ? JSON.parse(text) : text);
    const indexOf = (headers: Headers): number => Number(headers.get("x-consul-index"));
    this.#compareIndex(step, `${path} ${token}`, indexOf(recorded), indexOf(response.headers));
  }

  #compareRpc(call: RecordedCall, read: string, reply: readonly Value[]): void {
    const step = `${call.during}/${call.method}`;
    const [header, body] = reply.map(plain) as [{ Error?: string; Seq?: number }, { Index?: number }?];
    if (call.reply === undefined)
      return void this.#found.push({ path: `${step}: reply`, recorded: "none", live: [header, body] });
    const [theirHeader, theirBody] = decodeAll(Buffer.from(call.reply.hex, "hex")).map(plain) as [typeof header, typeof body];
    assert.equal(header.Seq, theirHeader.Seq, `${step} echoes Seq`);
    const kindOf = (error = ""): string | boolean => knownErrors.exec(error)?.[0] ?? error !== "";
    if (kindOf(header.Error) !== kindOf(theirHeader.Error))
      return void this.#found.push({ path: `${step}: error`, recorded: theirHeader.Error, live: header.Error });
    if (header.Error) return;
    this.compare(step, withoutEmpty(theirBody), withoutEmpty(body));
    this.#compareIndex(step, read, indexIn(theirBody), indexIn(body));
  }

  /** The index of a read must rise where the recorded one rose, and stay where that stayed. */
  #compareIndex(step: string, read: string, recorded: number, live: number): void {
    if (recorded === 0 || live === 0) return;
    const last = this.#reads.get(read);
    if (last !== undefined && Math.sign(recorded - last.recorded) !== Math.sign(live - last.live))
      this.#found.push({ path: `${step}: index`, recorded: [last.recorded, recorded], live: [last.live, live] });
    this.#reads.set(read, { recorded, live });
    this.#diff.learnIndex(recorded, live, { isWeak: true });
  }

  /** The recorded bytes with live IDs. They are encoded anew only if an index has to change. */
  #liveRequest({ request }: RecordedCall, read: string): Uint8Array {
    const bytes = Buffer.from(this.#diff.withLiveIds(Buffer.from(request.hex, "hex").toString("latin1")), "latin1");
    const last = this.#reads.get(read);
    let hasChanged = false;
    const mapped = (value: Value, field = ""): Encodable => {
      if (isMap(value)) return new Map([...value].map(([name, inner]) => [name, mapped(inner, name)]));
      if (Array.isArray(value)) return value.map((inner) => mapped(inner));
      if (typeof value !== "number" || !/^(?:MinQuery|Modify)Index$/.test(field)) return value;
      const index = field === "MinQueryIndex" && last?.recorded === value ? last.live : this.#diff.liveIndex(value);
      hasChanged ||= index !== value;
      return index;
    };
    const [header = null, args = null] = decodeAll(bytes);
    const live = args instanceof Uint8Array ? packValues(...decodeAll(args).map((inner) => mapped(inner))) : mapped(args);
    return hasChanged ? Buffer.concat([encode(header), encode(live)]) : bytes;
  }
}

/** A packed reply has its meta data in its last value. */
function indexIn(body: unknown): number {
  const { Index, QueryMeta } = (Array.isArray(body) ? body.at(-1) : body) ?? {};
  return Index ?? QueryMeta?.Index ?? 0;
}

/** Resolves with the header and the body of the reply. */
function send(server: Address, request: Uint8Array, sockets: Socket[]): Promise<readonly Value[]> {
  return new Promise((resolve) => {
    const socket = connect(server);
    let received = Buffer.alloc(0);
    sockets.push(socket);
    socket.write(Buffer.concat([Uint8Array.of(firstByte.consul), request]));
    socket.on("data", (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      const values = valuesIn(received);
      if (values?.length !== 2) return;
      resolve(values);
      socket.destroy();
    });
    // "close" follows, and the comparison then fails for lack of `Seq`.
    socket.on("error", () => {});
    socket.on("close", () => resolve([new Map()]));
  });
}

/** Undefined unless the bytes are whole msgpack values. */
function valuesIn(bytes: Uint8Array): readonly Value[] | undefined {
  try {
    return decodeAll(bytes);
  } catch (error) {
    if (error instanceof Malformed) return undefined;
    throw error;
  }
}

/** Turns msgpack into JSON. Packed values become a list, and a time becomes text, or "" if zero. */
function plain(value: Value, field?: string | number): unknown {
  if (isMap(value)) return Object.fromEntries([...value].map(([name, inner]) => [name, plain(inner, name)]));
  if (Array.isArray(value)) return value.map(plain);
  if (!(value instanceof Uint8Array)) return typeof value === "bigint" ? Number(value) : value;
  const bytes = Buffer.from(value);
  // The random bytes of a hash may happen to be msgpack.
  if (field === "Hash") return bytes.toString("hex");
  if (bytes.length === 15 && bytes[0] === 1 && bytes[1] === 0)
    return bytes.readBigInt64BE(1) === 0n ? "" : "2000-01-01T00:00:00Z";
  if (isUtf8(bytes)) return bytes.toString();
  const values = valuesIn(value);
  return values?.some((inner) => isMap(inner)) ? values.map(plain) : bytes.toString("hex");
}
