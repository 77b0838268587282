/**
 * The client before a living agent. The cases use only the standards of the web, because they also
 * run in workerd and Chromium. Exact times are the subject of tests/adapters/client/scripted.
 */
import { type Client, type ClientOptions, type ConsulError, createClient, type Watch } from "../../../adapters/client/client.ts";
import { waitLimit } from "../../support/wait-limit.ts";

/** The agent under test needs this configuration. */
export const suiteConfig = { session_ttl_min: "100ms" };
/** Nothing listens there. */
const deadAddress = "127.0.0.1:2";
/** A starved machine does not lose such a lock. */
const lasting = { ttl: 60_000 };

function same(actual: unknown, expected: unknown): void {
  const [is, wanted] = [actual, expected].map((value) => JSON.stringify(value));
  if (is !== wanted) throw new Error(`${is} should be ${wanted}`);
}

const connect = (options: ClientOptions): Client => createClient({ timeout: waitLimit, onError() {}, ...options });
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "no error",
    (error: ConsulError) => error.code,
  );
const aborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => (signal.aborted ? resolve(0) : signal.addEventListener("abort", resolve)));

async function until<State>(watch: Watch<State>, holds: (state: State) => boolean): Promise<State> {
  for await (const state of watch) if (holds(state)) return state;
  throw new Error("the watch ended");
}

/** A client whose requests and answers are lost while `isCut` says so. */
function behindCable(address: string, isCut: () => boolean, options?: ClientOptions): Client {
  return connect({
    ...options,
    address,
    async fetch(url, init) {
      const response = isCut() ? undefined : await fetch(url, init);
      if (response === undefined || isCut()) throw new TypeError("the cable is cut");
      return response;
    },
  });
}

const cases: Record<string, (consul: Client, address: string) => Promise<void>> = {
  async "proconsul/client KV stores text, JSON, bytes and empty values, also under keys with special characters"({ kv }) {
    const odd = "values/ü ?#%2F&+";
    await kv.put(odd, "价格 🚀");
    await kv.put("values/json", { a: [1] });
    await kv.put("values/bytes", new Uint8Array([9, 0, 255, 128]).subarray(1));
    await kv.put("values/empty", "");
    const [bytes, empty, json, text] = await kv.list("values/");
    same([[...bytes!.bytes()], empty?.text, json?.json(), text?.key], [[0, 255, 128], "", { a: [1] }, odd]);
    same((await kv.get(odd, { consistency: "stale" }))?.text, "价格 🚀");
    await kv.delete("values/", { recurse: false });
    same((await kv.list("values/")).length, 4);
    await kv.delete("values/", { recurse: true });
    same([await kv.get(odd), await kv.list("values/")], [undefined, []]);
  },

  async "proconsul/client KV honours cas, and kv.update loses no concurrent update"({ kv }) {
    same([await kv.put("count", 0, { cas: 0 }), await kv.put("count", 9, { cas: 0 })], [true, false]);
    await Promise.all([1, 2, 4].map((step) => kv.update("count", (entry) => entry!.json<number>() + step)));
    const { text, index } = (await kv.get("count"))!;
    same([text, await kv.delete("count", { cas: index - 1 }), await kv.delete("count", { cas: index })], ["7", false, true]);
  },

  async "proconsul/client KV stores a Blob, and keeps a value when the function of kv.update returns nothing"({ kv }) {
    await kv.put("blob", new Blob(["hello"]));
    same([await codeOf(kv.update("blob", () => undefined as never)), (await kv.get("blob"))?.text], ["invalid", "hello"]);
  },

  async "proconsul/client register() sends weights and check definitions, and updates a TTL check without an ID"(consul) {
    const common = { interval: "1h", timeout: 1500, tls_skip_verify: true, successBeforePassing: 1, failuresBeforeCritical: 2 };
    const checks = [
      { ...common, id: "by-http", http: `http://${deadAddress}`, method: "POST", header: { a: ["b"] }, body: "c" },
      { ...common, id: "by-tcp", tcp: deadAddress, deregisterCriticalServiceAfter: "2h" },
      { ...common, id: "by-grpc", grpc: deadAddress, grpcUseTls: true },
    ];
    const options = { name: "checked", port: "80", weights: { passing: 5 }, check: { ttl: "1h" }, checks };
    const { id, deregister } = await consul.register({ ...options, deregisterCriticalServiceAfter: "never" });
    const listed = await consul.request<Record<string, { Type: string; Status: string }>>("/v1/agent/checks");
    same([...checks.map(({ id }) => listed[id]?.Type), listed[`service:${id}`]?.Status], ["http", "tcp", "grpc", "passing"]);
    const { Port, Weights } = await consul.request<Record<string, unknown>>(`/v1/agent/service/${id}`);
    same([Port, Weights], [80, { Passing: 5, Warning: 1 }]);
    await deregister();
  },

  async "proconsul/client register() counts a failed Response, an Error and null from its check as critical"(consul) {
    const failures = [new Response(null, { status: 500 }), new Error("down"), null, "critical"];
    for (const [status, results] of Object.entries({ critical: failures, passing: [new Response(), undefined, "PONG"] }))
      for (const result of results) {
        const { id, deregister } = await consul.register({ name: "result", ttl: "1h", check: () => result });
        same((await consul.request<Record<string, { Status: string }>>("/v1/agent/checks"))[`service:${id}`]?.Status, status);
        await deregister();
      }
  },

  async "proconsul/client reports invalid paths, unknown datacenters and missing instances by error code"(consul) {
    same(await codeOf(consul.kv.put("", "")), "invalid");
    for (const path of ["/v1/kv/a//b", "/v1/kv/../agent/self", "/v1/kv/a/%2E", "/v1/kv/a\\b", "/v1/kv/a#b"])
      same(await codeOf(consul.request(path)), "invalid");
    same(await codeOf(connect({ address: "http://proxy.test/consul" }).kv.get("../acl/tokens")), "invalid");
    same(await codeOf(consul.request(".example.com/")), "invalid");
    same(await codeOf(consul.watch("/v1/status/leader").next()), "invalid");
    same(await codeOf(consul.watch("/v1/nothing").next()), "refused");
    same(await codeOf(consul.kv.get("a", { datacenter: "nowhere" })), "unavailable");
    same(await codeOf(consul.service("nothing").pick()), "no-instance");
  },

  async "proconsul/client reads, writes and watches through the next address when the first agent is down"(_, address) {
    const fresh = () => connect({ address: [deadAddress, address] }).kv;
    same(await fresh().put("past", "dead", { cas: 0 }), true);
    same((await fresh().get("past"))?.text, "dead");
    same((await until(fresh().watch("past"), () => true))?.text, "dead");
  },

  async "proconsul/client kv.watch yields a key's creation and deletion, and can end during a blocking query"({ kv }) {
    const watch = kv.watch("door");
    same(await watch.next(), { done: false });
    same((await Promise.all([watch.next(), kv.put("door", "open")]))[0].value?.text, "open");
    same((await Promise.all([watch.next(), kv.delete("door")]))[0], { done: false });
    same(await Promise.all([watch.next(), watch.return()]), [{ done: true }, { done: true }]);
  },

  async "proconsul/client kv.watchList retries and yields what was written while it was disconnected"({ kv }, address) {
    let failures = 0;
    let isCut = false;
    const watch = behindCable(address, () => isCut && failures < 2, { onError: () => failures++ }).kv.watchList("cut/");
    same((await watch.next()).value, []);
    isCut = true;
    await kv.put("cut/a", "last");
    same([(await until(watch, () => true))[0]?.text, failures], ["last", 2]);
  },

  async "proconsul/client register() reports its check's result and re-registers an instance that was removed"(consul) {
    let isWell = true;
    const instance = { address: "::1", port: 80, tags: ["a", "b"], meta: { v: "2" } };
    const { id, deregister } = await consul.register({ name: "web", ...instance, ttl: 300, check: () => isWell });
    const counted = (count: number) => until(consul.service("web").watch(), ({ length }) => length === count);
    const { host, tags, meta } = (await counted(1))[0]!;
    same([host, tags, meta], ["[::1]:80", instance.tags, instance.meta]);
    isWell = false;
    await counted(0);
    await consul.request(`/v1/agent/service/deregister/${id}`, { method: "PUT" });
    isWell = true;
    await counted(1);
    await deregister();
    same(id in (await consul.request<object>("/v1/agent/services")), false);
  },

  async "proconsul/client service() selects instances by tags or filter, and defaults to the node's address"(consul) {
    const register = (port: number, tags: string[]) => consul.register({ name: "db", port, tags, ttl: waitLimit });
    const registrations = [await register(1, ["a"]), await register(2, ["a", "b"])];
    await until(consul.service("db").watch(), ({ length }) => length === 2);
    same(
      (await consul.service("db", { tags: ["a", "b"] }).healthy()).map(({ id }) => id),
      [registrations[1]!.id],
    );
    same((await consul.service("db", { filter: "Service.Port == 1" }).pick()).host, "127.0.0.1:1");
    for (const { deregister } of registrations) await deregister();
  },

  async "proconsul/client lock() runs holders one at a time with rising fencing tokens, and leaves no session"(consul) {
    const steps: number[] = [];
    const work = (value: string) => async (_: AbortSignal, fence: number) => {
      steps.push(fence);
      same((await consul.kv.get("turns"))?.text, value);
      steps.push(fence);
      return value;
    };
    const names = ["a", "b", "c"];
    same(await Promise.all(names.map((value) => consul.lock("turns", work(value), { ...lasting, value }))), names);
    same([steps, new Set(steps).size], [steps.toSorted((left, right) => left - right), 3]);
    same(
      (await consul.request<{ Name: string }[]>("/v1/session/list")).filter(({ Name }) => Name === "turns"),
      [],
    );
  },

  async "proconsul/client lock() stays held until cancelled work settles, and is released when the work throws"(consul) {
    const cancel = new AbortController();
    const tryOnce = () => codeOf(consul.lock("once", () => {}, { ...lasting, wait: 0 }));
    const work = async (signal: AbortSignal) => {
      cancel.abort("enough");
      same(await tryOnce(), "contended");
      signal.throwIfAborted();
    };
    same(await consul.lock("once", work, { ...lasting, signal: cancel.signal }).catch(String), "enough");
    same(await tryOnce(), "no error");
  },

  async "proconsul/client lock() aborts the holder with lock-lost when its key is deleted"(consul) {
    const work = (signal: AbortSignal) => consul.kv.delete("deleted").then(() => aborted(signal));
    same(await codeOf(consul.lock("deleted", work, lasting)), "lock-lost");
  },

  async "proconsul/client lock() aborts a disconnected holder whose session is destroyed before the next starts"(
    consul,
    address,
  ) {
    let isCut = false;
    let seenByNext: unknown;
    const work = async (signal: AbortSignal, fence: number) => {
      isCut = true;
      const { session } = (await consul.kv.get("split"))!;
      if (session) await consul.request(`/v1/session/destroy/${session}`, { method: "PUT" });
      seenByNext = await consul.lock("split", (_, next) => [signal.aborted, next > fence], lasting);
    };
    same(await codeOf(behindCable(address, () => isCut).lock("split", work, { ttl: 900 })), "lock-lost");
    same(seenByNext, [true, true]);
  },
};

export const caseNames = Object.keys(cases);

/** Rejects if the case fails. Each case can run once against an agent. */
export function runCase(name: string, address: string): Promise<void> {
  return cases[name]!(connect({ address }), address);
}
