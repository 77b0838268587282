/**
 * Every write that a server accepts survives save, restore and restart. The test takes a valid
 * request of each kind, and puts each extreme value into each of its fields, over HTTP and RPC.
 */
import { generateKeyPairSync } from "node:crypto";
import { gunzipSync } from "node:zlib";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { type Encodable, Float } from "../../core/formats/codec/msgpack.ts";
import { dryRunRestore, verifyArchive, verifyBackup } from "../../core/interfaces/archive/verify.ts";
import { encodeTime } from "../../core/interfaces/endpoints/wire/values.ts";
import { RpcClient } from "../../core/protocols/rpc/client.ts";
import { aclConfig, managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { temporaryFolder } from "../support/program.ts";
import { waitLimit } from "../support/wait-limit.ts";

const runtime = createRuntime({});
const headers = { "X-Consul-Token": managementSecret };

/** A request over HTTP and the same over RPC. Either may be missing. */
interface Write {
  readonly http?: readonly [line: string, body: unknown];
  readonly rpc?: readonly [method: string, args: object];
}

const node = (name: string) => ({ Node: name, Address: "10.0.0.1", TaggedAddresses: { wan: "10.0.0.2" } });
const service = (name: string) => ({
  ID: name,
  Service: "web",
  Tags: ["a"],
  Port: 1,
  Meta: { a: "b" },
  Weights: { Passing: 1, Warning: 1 },
  TaggedAddresses: { wan: { Address: "10.0.0.2", Port: 1 } },
});
const check = (name: string) => ({ Node: "base", CheckID: name, Name: "c", Status: "passing", ServiceID: "", Output: "" });
const publicKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
const authMethod = (Name: string) => ({ Name, Type: "jwt", Config: { JWTValidationPubKeys: [publicKey], ClockSkewLeeway: 1 } });
const inBoth = (line: string, body: object, method: string, args: object): Write => ({ http: [line, body], rpc: [method, args] });
const aclWrite = (path: string, method: string, field: string, record: object): Write =>
  inBoth(`PUT acl/${path}`, record, `ACL.${method}Set`, { [field]: record });
const entryWrite = (Kind: string, Name: string, fields: object): Write =>
  inBoth("PUT config", { Kind, Name, ...fields }, "ConfigEntry.Apply", {
    Op: "upsert",
    EntryKind: Kind,
    Entry: { Name, ...fields },
  });

/** Each call gets a new name, so that no write hides an earlier one. */
const writes: Readonly<Record<string, (name: string) => Write>> = {
  key: (Key) => ({ rpc: ["KVS.Apply", { Op: "set", DirEnt: { Key, Value: "eA==", Flags: 1, LockIndex: 0, Session: "" } }] }),
  "key in a transaction"(Key) {
    const DirEnt = { Key, Value: "eA==", Flags: 1 };
    return inBoth("PUT txn", [{ KV: { Verb: "set", ...DirEnt } }], "Txn.Apply", { Ops: [{ KV: { Verb: "set", DirEnt } }] });
  },
  "node and check in a transaction"(name) {
    const Ops = [{ Node: { Verb: "set", Node: node(name) } }, { Check: { Verb: "set", Check: check(name) } }];
    return inBoth("PUT txn", Ops, "Txn.Apply", { Ops });
  },
  "service in a transaction"(name) {
    const Ops = [{ Service: { Verb: "set", Node: "base", Service: service(name) } }];
    return inBoth("PUT txn", Ops, "Txn.Apply", { Ops });
  },
  registration(name) {
    const proxy = { DestinationServiceName: "db", Config: { a: 1 }, Upstreams: [{ DestinationName: "x", LocalBindPort: 1 }] };
    const Definition = { HTTP: "http://a", Interval: 1e9, TTL: 1e9, OutputMaxSize: 1, Header: { a: ["b"] } };
    const Check = { ExposedPort: 1, ...check("c"), Node: "", Definition };
    const body = { ...node(name), Service: { ...service(name), Kind: "connect-proxy", Proxy: proxy }, Check };
    return inBoth("PUT catalog/register", body, "Catalog.Register", body);
  },
  session(Name) {
    const Session = { Name, Node: "base", LockDelay: 1e9, Behavior: "delete", TTL: "1h", NodeChecks: ["alive"] };
    return inBoth("PUT session/create", Session, "Session.Apply", { Op: "create", Session });
  },
  "prepared query"(Name) {
    const Service = { Service: "web", Tags: ["a"], NodeMeta: { a: "b" }, Failover: { NearestN: 1, Datacenters: ["dc2"] } };
    const Query = { Name, Session: "", Service, DNS: { TTL: "1s" }, Template: { Type: "name_prefix_match", Regexp: "a" } };
    return inBoth("POST query", Query, "PreparedQuery.Apply", { Op: "create", Query });
  },
  intention(SourceName) {
    const Intention = { SourceName, DestinationName: SourceName, Action: "allow", Meta: { a: "b" }, DefaultPort: 1 };
    return inBoth("POST connect/intentions", Intention, "Intention.Apply", { Op: "create", Intention });
  },
  "service-defaults": (name) => entryWrite("service-defaults", name, { Protocol: "tcp", Meta: { a: "b" } }),
  "service-resolver": (name) =>
    entryWrite("service-resolver", name, { ConnectTimeout: 1e9, Subsets: { a: { OnlyPassing: true } } }),
  "service-splitter": (name) => entryWrite("service-splitter", name, { Splits: [{ Weight: 100, Service: "web" }] }),
  "service-router": (name) =>
    entryWrite("service-router", name, {
      Routes: [
        { Match: { HTTP: { PathPrefix: "/" } }, Destination: { NumRetries: 1, RequestTimeout: 1e9, RetryOnStatusCodes: [1] } },
      ],
    }),
  "ingress-gateway": (name) =>
    entryWrite("ingress-gateway", name, { Listeners: [{ Port: 1, Protocol: "http", Services: [{ Name: "web" }] }] }),
  "terminating-gateway": (name) => entryWrite("terminating-gateway", name, { Services: [{ Name: name, SNI: "" }] }),
  "service-intentions": (Name) => {
    const Permissions = [{ Action: "allow", HTTP: { PathExact: "/", Methods: ["GET"] } }];
    const Intention = { SourceName: "a", DestinationName: Name, Permissions };
    const entry = { Kind: "service-intentions", Name, Sources: [{ Name: "a", Permissions }] };
    return inBoth("PUT config", entry, "Intention.Apply", { Op: "upsert", Intention });
  },
  "auth method": (Name) =>
    aclWrite("auth-method", "AuthMethod", "AuthMethod", { ...authMethod(Name), MaxTokenTTL: 60e9, TokenLocality: "" }),
  "binding rule": (BindName) =>
    aclWrite("binding-rule", "BindingRule", "BindingRule", { AuthMethod: "base", BindType: "service", BindName, Selector: "" }),
  policy: (Name) => aclWrite("policy", "Policy", "Policy", { Name, Description: "", Rules: "", Datacenters: ["dc1"] }),
  role: (Name) => aclWrite("role", "Role", "Role", { Name, ServiceIdentities: [{ ServiceName: "a", Datacenters: ["dc1"] }] }),
  token: (Description) =>
    aclWrite("token", "Token", "ACLToken", { Description, Local: false, ExpirationTime: null, ExpirationTTL: 0 }),
};

/** There is one row of each of these, so the snapshot is checked after each write. */
const overwrites: Readonly<Record<string, () => Write>> = {
  autopilot() {
    const Config = { MaxTrailingLogs: 1, MinQuorum: 1, LastContactThreshold: 1e9 };
    return inBoth(
      "PUT operator/autopilot/configuration",
      { ...Config, LastContactThreshold: "1s" },
      "Operator.AutopilotSetConfiguration",
      { Config },
    );
  },
  "the CA"() {
    const Config = { Provider: "consul", Config: { LeafCertTTL: "72h", CSRMaxPerSecond: 1 }, State: null };
    return inBoth("PUT connect/ca/configuration", Config, "ConnectCA.ConfigurationSet", { Config });
  },
  "proxy-defaults": () => entryWrite("proxy-defaults", "global", { Config: { protocol: "http", a: 1 } }),
};

/** As JSON texts, because JavaScript cannot hold or write some of them. */
const jsonExtremes = [
  ...["null", "[]", "[null]", "{}", '{"__proto__":"a"}', '""', '"\\u0000\\ud800"', "-1", "0.5", "1e308"],
  ...["9007199254740993", "9223372036854775807", "18446744073709551615", '"-1s"', '"2562047h"', '"0001-01-01T00:00:01Z"'],
];
const wireExtremes: readonly Encodable[] = [
  ...[null, [], [null], {}, new Map([["__proto__", "a"]]), "", Uint8Array.of(0, 0xff), -1],
  ...[0.5, 2 ** 60, 1e308, Number.NaN].map((number) => new Float(number)),
  ...[2n ** 63n - 1n, 2n ** 64n - 1n, -(2n ** 63n), encodeTime(-1000)],
];

type Path = readonly string[];

/** The paths of all values inside `value`. */
function pathsOf(value: unknown): readonly Path[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) => [[key], ...pathsOf(item).map((path) => [key, ...path])]);
}

function replaced(value: unknown, [key, ...rest]: Path, replacement: unknown): unknown {
  if (key === undefined) return replacement;
  const copy = (Array.isArray(value) ? [...value] : { ...(value as object) }) as Record<string, unknown>;
  copy[key] = replaced(copy[key], rest, replacement);
  return copy;
}

/** Resolves with the reason of a refusal, or with undefined. */
type Attempt = () => Promise<string | undefined>;

class Server {
  readonly agent: AgentHandle;
  readonly #rpc = new RpcClient(runtime);
  #names = 0;

  constructor(agent: AgentHandle) {
    this.agent = agent;
  }

  static async start(dataDir?: string): Promise<Server> {
    const config = { ...aclConfig, node_name: "s1", connect: { enabled: true } };
    return new Server(await createAgent({ config, ...(dataDir !== undefined && { dataDir }) }));
  }

  async http(line: string, body: string | Uint8Array<ArrayBuffer>): Promise<string | undefined> {
    const [method = "", path] = line.split(" ");
    const response = await this.agent.fetch(`/v1/${path}`, { method, headers, body });
    return response.ok ? undefined : response.text();
  }

  rpc(method: string, args: unknown): Promise<string | undefined> {
    const address = { host: "127.0.0.1", port: Number(this.agent.cluster.members("lan")[0]!.tags["port"]) };
    const whole = { ...(args as object), Datacenter: "dc1", Token: managementSecret };
    return this.#rpc.call(address, method, whole, { timeout: waitLimit }).then(() => undefined, String);
  }

  /** The valid requests, and then one for each field and extreme value. */
  attempts(write: (name: string) => Write): { valid: Attempt[]; extreme: Attempt[] } {
    const next = () => write(`n${this.#names++}`);
    const overHttp = (path?: Path, json = ""): Attempt => {
      const [line, body] = next().http!;
      return () => this.http(line, JSON.stringify(path ? replaced(body, path, "HERE") : body).replace('"HERE"', json));
    };
    const overRpc = (path?: Path, value?: Encodable): Attempt => {
      const [method, args] = next().rpc!;
      return () => this.rpc(method, path ? replaced(args, path, value) : args);
    };
    const { http, rpc } = next();
    return {
      valid: [...(http ? [overHttp()] : []), ...(rpc ? [overRpc()] : [])],
      extreme: [
        ...pathsOf(http?.[1]).flatMap((path) => jsonExtremes.map((json) => overHttp(path, json))),
        ...pathsOf(rpc?.[1]).flatMap((path) => wireExtremes.map((value) => overRpc(path, value))),
      ],
    };
  }

  /** Rejects if a restore would refuse the snapshot. */
  async save(): Promise<Uint8Array<ArrayBuffer>> {
    const file = new Uint8Array(await (await this.agent.fetch("/v1/snapshot", { headers })).arrayBuffer());
    async function* archive() {
      yield new Uint8Array(gunzipSync(file));
    }
    await dryRunRestore(runtime.crypto, archive, await verifyArchive(runtime.crypto, archive));
    await verifyBackup(runtime.crypto, archive);
    return file;
  }

  /** Everything that was written, as clients see it. The server's own node changes by itself. */
  async content(): Promise<readonly unknown[]> {
    const entries = Object.keys(writes).filter((kind) => /^service-|-gateway$/.test(kind));
    const lists = ["kv/?recurse", "internal/ui/nodes", "session/list", "query", "connect/intentions"];
    const paths = [
      ...lists,
      ...["policies", "roles", "tokens", "auth-methods", "binding-rules"].map((kind) => `acl/${kind}`),
      ...entries.map((kind) => `config/${kind}`),
    ];
    const read = async (path: string): Promise<unknown> => {
      const response = await this.agent.fetch(`/v1/${path}`, { headers });
      assert.equal(response.status, 200, path);
      return ((await response.json()) as { Node?: string }[]).filter(({ Node }) => Node !== "s1");
    };
    return Promise.all(paths.map(read));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#rpc.close();
    await this.agent.stop();
  }
}

const parallelMax = 64;

async function writeExtremes(server: Server): Promise<void> {
  const base = { ...node("base"), Check: check("alive") };
  await server.http("PUT catalog/register", JSON.stringify(base));
  await server.http("PUT acl/auth-method", JSON.stringify(authMethod("base")));
  await server.http("PUT config", JSON.stringify({ Kind: "proxy-defaults", Config: { protocol: "http" } }));
  for (const [kind, write] of Object.entries(writes)) {
    const { valid, extreme } = server.attempts(write);
    for (const attempt of valid) assert.equal(await attempt(), undefined, kind);
    while (extreme.length > 0) await Promise.all(extreme.splice(0, parallelMax).map((attempt) => attempt()));
  }
}

describe("accepted writes with extreme values", () => {
  it("every accepted write with extreme field values survives a restart and a snapshot save and restore", async () => {
    const dataDir = temporaryFolder();
    let written: readonly unknown[];
    {
      await using server = await Server.start(dataDir);
      await writeExtremes(server);
      written = await server.content();
    }
    await using restarted = await Server.start(dataDir);
    assert.deepEqual(await restarted.content(), written);
    await using other = await Server.start();
    assert.equal(await other.http("PUT snapshot", await restarted.save()), undefined);
    assert.deepEqual(await other.content(), written);
  });

  it("snapshots stay restorable after extreme values are written to autopilot, CA or proxy-defaults settings", async () => {
    await using server = await Server.start();
    for (const [kind, write] of Object.entries(overwrites)) {
      const { valid, extreme } = server.attempts(write);
      for (const attempt of valid) assert.equal(await attempt(), undefined, kind);
      for (const attempt of extreme) if ((await attempt()) === undefined) await server.save();
    }
  });

  it("store.write() rejects KV flags that are negative, fractional or an unsafe integer", async () => {
    await using agent = await createAgent({ listen: "none" });
    for (const flags of [-1, 0.5, 2 ** 60]) {
      const op = { op: "set", key: "a", value: Uint8Array.of(1), flags } as const;
      await assert.rejects(agent.store.write({ kind: "kv", op, now: 0 }), /command\.op\.flags must be an integer from 0/);
    }
  });
});
