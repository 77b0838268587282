/**
 * Blocking requests for events, in virtual time. tests/cases/http/event.txt has the replies
 * themselves.
 */

import { assert, describe, it } from "../../support/harness.ts";
import { settle } from "../../support/virtual-clock.ts";
import { type AgentUnderTest, createAgentUnderTest } from "./agent-under-test.ts";

const from = { host: "127.0.0.1", port: 40_000 };

async function send({ app }: AgentUnderTest, target: string, init: RequestInit = {}): Promise<Response> {
  return app.fetch(new Request(`http://127.0.0.1${target}`, init), from);
}

const fire = (agent: AgentUnderTest, name: string): Promise<Response> => send(agent, `/v1/event/fire/${name}`, { method: "PUT" });

/** Fires an event and returns the new index. */
async function indexAfter(agent: AgentUnderTest, name: string): Promise<string> {
  await fire(agent, name);
  return (await send(agent, "/v1/event/list")).headers.get("x-consul-index") as string;
}

/** Sends a request, and shows the reply as soon as there is one. */
function watch(agent: AgentUnderTest, target: string, signal?: AbortSignal) {
  const state: { names?: readonly string[]; index?: string | null } = {};
  void send(agent, target, signal === undefined ? {} : { signal }).then(async (response) => {
    state.index = response.headers.get("x-consul-index");
    state.names = ((await response.json()) as readonly { readonly Name: string }[]).map(({ Name }) => Name);
  });
  return state;
}

describe("/v1/event/list", () => {
  it("GET /v1/event/list derives its index from the newest event's ID, or returns 1 without events", async () => {
    const agent = await createAgentUnderTest();
    assert.equal((await send(agent, "/v1/event/list")).headers.get("x-consul-index"), "1");
    const { ID } = (await (await fire(agent, "a")).json()) as { readonly ID: string };
    const digits = ID.replaceAll("-", "");
    const folded = BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
    assert.equal((await send(agent, "/v1/event/list")).headers.get("x-consul-index"), String(folded));
  });

  it("GET /v1/event/list blocks for the next event only when given the current index", async () => {
    const agent = await createAgentUnderTest();
    const index = await indexAfter(agent, "first");
    const behind = watch(agent, "/v1/event/list?index=99");
    const waiting = watch(agent, `/v1/event/list?index=${index}`);
    await settle();
    await settle();
    assert.deepEqual(behind.names, ["first"]);
    assert.equal(waiting.names, undefined);
    await fire(agent, "second");
    await settle();
    assert.deepEqual(waiting.names, ["first", "second"]);
    assert.notEqual(waiting.index, index);
  });

  it("GET /v1/event/list?name keeps blocking when an event of another name is fired", async () => {
    const agent = await createAgentUnderTest();
    const waiting = watch(agent, "/v1/event/list?name=wanted&index=1");
    await settle();
    await fire(agent, "other");
    await settle();
    assert.equal(waiting.names, undefined);
    await fire(agent, "wanted");
    await settle();
    assert.deepEqual(waiting.names, ["wanted"]);
  });

  it("GET /v1/event/list blocks for ?wait, with a default and maximum of 10 minutes", async () => {
    for (const [wait, millis] of [
      ["&wait=2s", 2000],
      ["", 600_000],
      ["&wait=20m", 600_000],
    ] as const) {
      const agent = await createAgentUnderTest();
      const waiting = watch(agent, `/v1/event/list?index=1${wait}`);
      await settle();
      await agent.clock.advance(millis - 1);
      assert.equal(waiting.names, undefined);
      await agent.clock.advance(1);
      assert.deepEqual(waiting.names, []);
    }
  });

  it("GET /v1/event/list cancels its timer when a blocked client disconnects", async () => {
    const agent = await createAgentUnderTest();
    const before = agent.clock.pending;
    const client = new AbortController();
    void send(agent, "/v1/event/list?index=1", { signal: client.signal }).catch(() => {});
    await settle();
    assert.equal(agent.clock.pending, before + 1);
    client.abort();
    await settle();
    assert.equal(agent.clock.pending, before);
  });
});
