/** Lists that are too large to be held, at a server, a client agent and another datacenter. */
import { randomBytes } from "node:crypto";
import { after, before } from "node:test";
import { gunzipSync } from "node:zlib";
import { heldResponseBytesMax } from "../../../core/scheduling/limits/work-limits.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../../support/program.ts";
import { openChanges, take } from "../../support/server-sent-events.ts";
import { waitFor } from "../../support/wait-limit.ts";

type Pair = { readonly Key: string; readonly Value: string; readonly ModifyIndex: number };

const value = randomBytes(300_000).toString("base64");
const keys = Array.from({ length: Math.ceil(heldResponseBytesMax / value.length) + 3 }, (_, at) => `app/${100 + at}`);
const acl = '-hcl=primary_datacenter = "dc1" acl { enabled = true default_policy = "allow" tokens { master = "root" } }';
const agents: RunningAgent[] = [];

async function start(...args: readonly string[]): Promise<RunningAgent> {
  const common = [`-node=n${agents.length}`, "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`, acl];
  const agent = await RunningAgent.start({ args: [...common, ...args], ready: /agent running/ });
  agents.push(agent);
  await waitFor(
    () => agent.request("PUT", "/v1/kv/ready?dc=dc1", ""),
    ({ status }) => status === 200,
  );
  return agent;
}

function urlOf(agent: RunningAgent, path: string): string {
  return `http://${agent.address}:${agent.ports.http}${path}${path.includes("?") ? "&" : "?"}dc=dc1`;
}

/** The keys whose values have arrived intact. */
const intact = (pairs: readonly Pair[]) => pairs.filter(({ Value }) => atob(Value) === value).map(({ Key }) => Key);

describe("a list that is too large to be held", () => {
  let restricted = "";
  before(async () => {
    const serving = ["-server", "-bootstrap"];
    const server = await start(...serving);
    await start(`-retry-join=127.0.0.1:${server.ports.serfLan}`);
    const far = await start(...serving, "-datacenter=dc2", `-retry-join-wan=127.0.0.1:${server.ports.serfWan}`);
    await start("-datacenter=dc2", `-retry-join=127.0.0.1:${far.ports.serfLan}`);
    for (const key of keys) await server.request("PUT", `/v1/kv/${key}`, value);
    const create = async (what: string, body: object) =>
      JSON.parse((await server.request("PUT", `/v1/acl/${what}`, JSON.stringify(body), { "x-consul-token": "root" })).body);
    await create("policy", { Name: "some", Rules: `key "${keys[1]}" { policy = "deny" }` });
    restricted = (await create("token", { Policies: [{ Name: "some" }] })).SecretID;
  });
  after(() => Promise.all(agents.map((agent) => agent.stop())));

  for (const [at, where] of ["a server", "a client agent", "a server of another datacenter", "its client agent"].entries()) {
    const get = (path: string, init?: RequestInit) => fetch(urlOf(agents[at] as RunningAgent, path), init);
    const plain = { "accept-encoding": "identity" };

    it(`a large list of keys at ${where} is streamed whole, with its index, and blocks until it changes`, async () => {
      const response = await get("/v1/kv/app/?recurse", { headers: plain });
      const pairs = (await response.json()) as Pair[];
      const index = Math.max(...pairs.map(({ ModifyIndex }) => ModifyIndex));
      const headers = ["transfer-encoding", "x-consul-index", "vary", "content-type"].map((name) => response.headers.get(name));
      assert.deepEqual([intact(pairs), headers], [keys, ["chunked", String(index), "Accept-Encoding", "application/json"]]);
      const waiting = get(`/v1/kv/app/?recurse&index=${index}`);
      await get(`/v1/kv/${keys[0]}?flags=${at + 1}`, { method: "PUT", body: value });
      const changed = await waiting;
      const later = (await changed.json()) as Pair[];
      const said = ["x-consul-index", "content-encoding"].map((name) => changed.headers.get(name));
      assert.deepEqual([intact(later), said], [keys, [String(later[0]?.ModifyIndex), "gzip"]]);
      assert.ok((later[0]?.ModifyIndex ?? 0) > index);
    });

    it(`a large list of keys at ${where} leaves out what the token may not read`, async () => {
      const response = await get("/v1/kv/app/?recurse&pretty", { headers: { ...plain, "x-consul-token": restricted } });
      assert.deepEqual(
        intact((await response.json()) as Pair[]),
        keys.filter((key) => key !== keys[1]),
      );
      assert.equal(response.headers.get("x-consul-results-filtered-by-acls"), "true");
    });

    it(`a large tree of a transaction and a large state of changes at ${where} are streamed whole`, async () => {
      const body = JSON.stringify([{ KV: { Verb: "get-tree", Key: "app/" } }]);
      const { Results } = (await (await get("/v1/txn", { method: "PUT", body, headers: plain })).json()) as {
        Results: { KV: Pair }[];
      };
      assert.deepEqual(intact(Results.map(({ KV }) => KV)), keys);
      const path = "/v1/changes?after=state&kind=key&prefix=app/";
      const listed = (await (await get(path, { headers: plain })).json()) as unknown[];
      const events = await openChanges(`${urlOf(agents[at] as RunningAgent, path)}&stream`);
      assert.ok(listed.length > keys.length);
      const streamed = await take(events, listed.length);
      const keysIn = (changes: unknown) => JSON.stringify(changes).match(/"Key":"app[^"]*"/g);
      assert.deepEqual([keysIn(streamed), new Set(keysIn(listed)).size], [keysIn(listed), keys.length]);
    });

    it(`a large snapshot at ${where} is streamed whole`, async () => {
      const response = await get("/v1/snapshot?stale", { headers: { "x-consul-token": "root" } });
      assert.equal(response.headers.get("transfer-encoding"), "chunked");
      assert.ok(gunzipSync(await response.arrayBuffer()).includes("SHA256SUMS"));
    });
  }
});
