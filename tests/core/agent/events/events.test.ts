import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Events, type FireEventOptions } from "../../../../core/agent/events/events.ts";
import { decodeUserEvent, encodeUserEvent } from "../../../../core/agent/events/payload.ts";
import { fromHex, text, utf8 } from "../../../../core/base/bytes.ts";
import type { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { Malformed } from "../../../../core/formats/codec/msgpack.ts";
import type { EventToFire, UserEvent } from "../../../../core/interfaces/api/events.ts";
import type { LocalService } from "../../../../core/interfaces/api/local.ts";
import type { Crypto, Logger } from "../../../../core/ports/mod.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { root } from "../../../support/system.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

interface Sent {
  readonly name: string;
  readonly payload: Uint8Array;
  readonly where: FireEventOptions;
}

/**
 * Creates an agent "web-1" with the service "api-1". The service has the name "api" and the tags
 * "v1" and "blue".
 */
function createEvents(serviceId = "api-1", onEvent: (event: UserEvent) => void = () => {}) {
  const sent: Sent[] = [];
  const lines: string[] = [];
  let ids = 0;
  const logger = { log: (level: string, message: string) => lines.push(`${level} ${message}`) } as unknown as Logger;
  const service = { service: { id: "api-1", service: "api", tags: ["v1", "blue"] } } as unknown as LocalService;
  const events = new Events({
    config: () => ({ nodeName: "web-1" }) as AgentConfig,
    local: { services: new Map([[serviceId, service]]) },
    crypto: { randomBytes: (length: number) => new Uint8Array(length).fill(++ids) } as unknown as Crypto,
    logger,
    send: async (name, payload, where) => void sent.push({ name, payload, where }),
    onEvent,
    clock: new VirtualClock(),
  });
  return { events, sent, lines };
}

const plain: EventToFire = { name: "deploy", payload: undefined, nodeFilter: "", serviceFilter: "", tagFilter: "" };
const id = "cd6d758d-2ca6-5b6f-9f7e-c0b9f281ff23";

function encodedEvent(change: Partial<UserEvent>): Uint8Array {
  return encodeUserEvent({ ...plain, id, version: 1, time: 0, ...change });
}

describe("an expensive user event filter", () => {
  it("Events.receive drops an event whose filter is longer than any agent can fire", () => {
    const { events, lines } = createEvents();
    events.receive(encodedEvent({ nodeFilter: "()".repeat(257) }), 1);
    assert.deepEqual(events.list(), []);
    assert.deepEqual(lines, ["error Failed to parse node filter for event"]);
  });

  it("Events.receive drops an event and logs an error when its filter is too expensive", () => {
    const { events, lines } = createEvents("x".repeat(5_000_000));
    events.receive(encodedEvent({ serviceFilter: "(a|x)*~|[a-z]+[0-9]" }), 1);
    assert.deepEqual(events.list(), []);
    assert.deepEqual(lines, ["error Failed to apply the filters of an event"]);
  });
});

describe("the payload of a user event", () => {
  for (const name of ["098-consul-event-deploy", "099-consul-event-plain", "100-consul-event-rexec"])
    it(`Consul's user event payload ${name} decodes and re-encodes to the same bytes`, () => {
      const vector = JSON.parse(readFileSync(join(root, `tests/vectors/${name}.json`), "utf8"));
      const { inner } = vector.decoded;
      const told = inner.serf.body.Payload.consulUserEvent;
      const whole = vector.hex as string;
      // The payload is the last field. Its own map begins with the key "ID".
      const hex = whole.slice(whole.lastIndexOf("a24944d924") - 2);
      const event = decodeUserEvent(fromHex(hex) as Uint8Array, 7);
      assert.deepEqual(
        { ...event, payload: event.payload && text(event.payload) },
        {
          id: told.ID,
          name: told.n,
          payload: told.p,
          nodeFilter: told.nf ?? "",
          serviceFilter: told.sf ?? "",
          tagFilter: told.tf ?? "",
          version: 1,
          time: 7,
        },
      );
      assert.equal(encodeUserEvent(event).toHex(), hex);
    });

  it("decodeUserEvent rejects an ID that is not a UUID", () => {
    assert.throws(() => decodeUserEvent(encodedEvent({ id: "x" }), 1), Malformed);
  });

  it("decodeUserEvent throws only Malformed for random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          decodeUserEvent(bytes, 1);
        } catch (error) {
          assert.ok(error instanceof Malformed);
        }
      }),
    );
  });
});

describe("Events.fire", () => {
  it("Events.fire assigns an ID and sends the event with the given datacenter and token", async () => {
    const { events, sent } = createEvents();
    const fired = await events.fire({ ...plain, payload: utf8("1.2") }, { datacenter: "dc2", token: "t" });
    assert.equal(fired.id, "01010101-0101-4101-8101-010101010101");
    assert.equal(fired.time, 0);
    const { name, payload, where } = sent[0] as Sent;
    assert.deepEqual([name, where], ["deploy", { datacenter: "dc2", token: "t" }]);
    assert.equal(text(decodeUserEvent(payload, 0).payload as Uint8Array), "1.2");
    assert.deepEqual(events.list(), [], "it is heard when gossip brings it, not before");
  });

  const refused: readonly (readonly [string, Partial<EventToFire>, string])[] = [
    ["no name", { name: "" }, "User event missing name"],
    ["a tag without a service", { tagFilter: "a" }, "Cannot provide tag filter without service filter"],
    ["a broken filter", { nodeFilter: "(" }, "Invalid node filter: error parsing regexp: missing closing ): `(`"],
  ];
  it("Events.fire rejects a filter that no event can carry, without compiling it", async () => {
    const { events } = createEvents();
    await assert.rejects(events.fire({ ...plain, nodeFilter: "(".repeat(513) }), {
      message: "Invalid node filter: it has 513 characters, but a whole event may have only 512 bytes",
    });
  });

  for (const [what, change, message] of refused)
    it(`Events.fire rejects an event with ${what}, using Consul's error message`, async () => {
      const { events, sent } = createEvents();
      await assert.rejects(events.fire({ ...plain, ...change }), (error: AgentError) => {
        assert.deepEqual([error.code, error.message], ["rejected", message]);
        return true;
      });
      assert.equal(sent.length, 0);
    });
});

describe("Events.receive", () => {
  const cases: readonly (readonly [Partial<UserEvent>, boolean])[] = [
    [{}, true],
    [{ nodeFilter: "^web" }, true],
    [{ nodeFilter: "^db" }, false],
    [{ serviceFilter: "^api-1$" }, true],
    [{ serviceFilter: "^api$" }, false],
    [{ serviceFilter: "api", tagFilter: "^v" }, true],
    [{ serviceFilter: "api", tagFilter: "^green" }, false],
    [{ nodeFilter: "web", serviceFilter: "nothing" }, false],
    [{ nodeFilter: "(" }, false],
    [{ version: 2 }, true],
  ];
  for (const [change, concerns] of cases)
    it(`Events.receive on web-1 with service api-1 ${concerns ? "keeps" : "ignores"} event ${JSON.stringify(change)}`, () => {
      const { events } = createEvents();
      events.receive(encodedEvent(change), 3);
      assert.equal(events.list().length, concerns ? 1 : 0);
    });

  it("Events keeps the last 256 user events, oldest first, and notifies listeners of each", () => {
    const { events } = createEvents();
    let calls = 0;
    const unfollow = events.follow(() => calls++);
    for (let time = 1; time <= 300; time++) events.receive(encodedEvent({}), time);
    assert.equal(events.list().length, 256);
    assert.equal(events.list()[0]?.time, 45);
    assert.equal(events.list().at(-1)?.time, 300);
    unfollow();
    events.receive(encodedEvent({}), 301);
    assert.equal(calls, 300);
  });

  it("Events.list returns a list that later events do not change", () => {
    const { events } = createEvents();
    events.receive(encodedEvent({}), 1);
    const before = events.list();
    events.receive(encodedEvent({}), 2);
    assert.equal(before.length, 1);
  });

  it("Events.receive logs and ignores an undecodable payload", () => {
    const { events, lines } = createEvents();
    events.receive(utf8("nonsense"), 1);
    assert.deepEqual(events.list(), []);
    assert.deepEqual(lines, ["error Failed to decode event"]);
  });

  it("Events passes a _rexec event to plugins but does not list it", () => {
    const told: string[] = [];
    const { events } = createEvents("api-1", ({ name }) => told.push(name));
    for (const name of ["_rexec", "deploy"]) events.receive(encodedEvent({ name }), 1);
    assert.deepEqual([told, events.list().map(({ name }) => name)], [["_rexec", "deploy"], ["deploy"]]);
  });
});
