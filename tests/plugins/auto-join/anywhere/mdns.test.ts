import dnsPacket, { type Answer, type Packet } from "dns-packet";
import type { Address, Datagrams } from "../../../../core/ports/mod.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { announce } from "../../../../plugins/auto-join/mdns/announce.ts";
import { interfaceAddressesFor } from "../../../../plugins/auto-join/mdns/mdns.ts";
import { provider } from "../../../../plugins/auto-join/providers/mdns.ts";
import { openJoinAddressSource } from "../../../../plugins/auto-join/source.ts";
import { configHost } from "../../../core/config/host.ts";
import { World } from "../../../simulator/world.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { find, play, runtime, together } from "./scene.ts";

describe("provider=mdns on loopback", () => {
  play("provider=mdns joins three agents on the LAN, and another datacenter only over the WAN", async (scene) => {
    // Other runs of this test share the port.
    const entries = [`provider=mdns service=_${crypto.randomUUID()}._tcp`];
    const server = { bootstrap: true, retry_join: entries, retry_join_wan: entries };
    const [own, foreign] = await Promise.all([scene.agent(server), scene.agent({ ...server, datacenter: "dc2" })]);
    const clients = await Promise.all([1, 2].map(() => scene.agent({ server: false, retry_join: entries })));
    await together([own, ...clients]);
    await together([own, foreign], "wan");
    const received = [own, ...clients].flatMap(({ api }) =>
      api.discovered().flatMap(({ pool, addresses }) => (pool === "lan" ? addresses : [])),
    );
    assert.ok(received.length > 0);
    for (const address of received)
      assert.ok(
        [own, ...clients].some(({ joinAddress }) => joinAddress === address),
        address,
      );
  });

  it("provider=mdns names the option that has an invalid value", async () => {
    for (const keys of ["timeout=5", "timeout=1h", "v6=maybe", "v4=false v6=0", "service=a..b"])
      await assert.rejects(find(`provider=mdns ${keys}`), new RegExp(`mdns: ${keys.split("=")[0]} `));
  });
});

const service = "_consul._tcp.local";
const neighbour = { host: "10.0.0.2", port: 5353 };
const machine = configHost({}, ["10.0.0.1"]);

/** A link in virtual time. `react` sees each packet that is sent to it. */
class Lan {
  readonly sent: { readonly to: Address; readonly packet: Packet }[] = [];
  readonly members = new Set<Parameters<Datagrams["bind"]>[1]>();
  readonly interfaces = machine.interfaces().filter(({ internal }) => !internal);
  readonly runtime;
  readonly #world = new World("mdns");

  constructor(react: (packet: Packet, lan: Lan) => void = () => {}) {
    const joinGroup: Datagrams["joinGroup"] = async (local, _via, receive) => {
      this.members.add(receive);
      const send = (to: Address, payload: Uint8Array): void => {
        const packet = dnsPacket.decode(Buffer.from(payload));
        this.sent.push({ to, packet });
        react(packet, this);
      };
      return { local, send, close: async () => void this.members.delete(receive) };
    };
    const host = { ...runtime.host, interfaces: () => this.interfaces };
    this.runtime = {
      ...runtime,
      clock: this.#world.host("a").runtime.clock,
      host,
      datagrams: { ...runtime.datagrams, joinGroup },
    };
  }

  deliver(packet: Packet | Uint8Array, from = neighbour): void {
    const payload = packet instanceof Uint8Array ? packet : dnsPacket.encode({ type: "response", ...packet });
    for (const receive of this.members) receive({ from, payload, receivedAt: this.runtime.clock.monotonic() });
  }

  find(keys = ""): Promise<readonly string[]> {
    const source = openJoinAddressSource(`provider=mdns ${keys}`, [provider], {
      runtime: this.runtime,
      logger: runtime.logger,
      pool: "lan",
    });
    return this.#world.run(source.find(new CancelSource()));
  }
}

function instance(label: string, hosts: readonly string[], { ttl = 10, txt = "a=b", of = service } = {}): Answer[] {
  const name = `${label}.${of}`;
  const target = `${label}.local`;
  return [
    ...hosts.map((data): Answer => ({ type: data.includes(":") ? "AAAA" : "A", name: target, ttl, data })),
    { type: "TXT", name, ttl, data: txt },
    { type: "SRV", name, ttl, data: { target, port: 81 } },
    { type: "PTR", name: of, ttl, data: name },
  ];
}

describe("mDNS queries", () => {
  it("provider=mdns sends follow-up queries for missing records and prefers IPv6", async () => {
    const records = instance("a", ["10.0.0.2", "fe80::2", "fd00::2"]);
    const lan = new Lan(({ questions: [question] = [] }, link) =>
      link.deliver({ answers: records.filter(({ name, type }) => name === question?.name && type === question.type) }),
    );
    assert.deepEqual(await lan.find(), ["[fd00::2]:81"]);
    assert.deepEqual(await lan.find("v6=false"), ["10.0.0.2:81"]);
  });

  it("provider=mdns gives up after three queries, names the interface and closes its sockets", async () => {
    const lan = new Lan();
    await assert.rejects(lan.find(), /no agent responded for _consul._tcp.local on eth0/);
    assert.deepEqual([lan.sent.length, lan.members.size], [3, 0]);
  });

  it("provider=mdns finds the valid instance among malformed, off-link and unrelated packets", async () => {
    const lan = new Lan((_packet, link) => {
      link.deliver(new Uint8Array(500).fill(0xc0));
      link.deliver({ answers: instance("far", ["10.6.0.1"]) }, { ...neighbour, host: "10.0.1.2" });
      link.deliver({ answers: instance("port", ["10.6.0.2"]) }, { ...neighbour, port: 53 });
      link.deliver({ answers: instance("query", ["10.6.0.3"]), type: "query" });
      link.deliver({ answers: instance("gone", ["10.6.0.4"], { ttl: 0 }) });
      link.deliver({ answers: instance("wan", ["10.6.0.5"], { txt: "pool=wan" }) });
      link.deliver({ answers: instance("printer", ["10.6.0.6"], { of: "_ipp._tcp.local" }) });
      link.deliver({ answers: instance("inward", ["127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0", "224.0.0.1"]) });
      link.deliver({ answers: instance("honest", ["10.0.0.2"]) });
    });
    assert.deepEqual(await lan.find(), ["10.0.0.2:81"]);
  });

  it("provider=mdns stops reading after a burst of large packets", async () => {
    const lan = new Lan((_packet, link) => {
      for (let count = 0; count < 8; count++) link.deliver(new Uint8Array(9000));
      link.deliver({ answers: instance("late", ["10.0.0.2"]) });
    });
    await assert.rejects(lan.find(), /no agent responded/);
  });

  it("provider=mdns keeps at most 256 instances from a flood of responses", async () => {
    const lan = new Lan((_packet, link) => {
      for (let packet = 0; packet < 30; packet++)
        link.deliver({
          answers: Array.from({ length: 20 }, (_, at) => instance(`n${packet}-${at}`, [`10.1.${packet}.${at}`])).flat(),
        });
    });
    assert.equal((await lan.find()).length, 256);
  });
});

describe("the mDNS responder", () => {
  it("the mDNS responder answers only on-link queries for its service, rate-limited, until stopped", async () => {
    const lan = new Lan();
    const cancel = new CancelSource();
    await announce(
      lan.runtime,
      lan.interfaces,
      { service, address: { host: "10.0.0.1", port: 81 }, tags: { dc: "dc1" } },
      cancel,
    );
    const query: Packet = { type: "query", id: 7, questions: [{ name: service, type: "PTR" }] };
    lan.deliver({ ...query, type: "response" });
    lan.deliver({ ...query, questions: [{ name: "_ipp._tcp.local", type: "PTR" }] });
    lan.deliver(query, { host: "203.0.113.1", port: 80 });
    lan.deliver(query, { ...neighbour, port: 4000 });
    assert.deepEqual(
      lan.sent.map(({ to, packet }) => `${to.host}:${to.port} ${packet.id}`),
      ["224.0.0.251:5353 0", "10.0.0.2:4000 7"],
    );
    for (let count = 0; count < 1000; count++) lan.deliver(query);
    assert.equal(lan.sent.length, 1 + 32);
    cancel.abort();
    assert.equal(lan.members.size, 0);
  });

  it("mDNS interfaceAddressesFor picks the network interface that has the agent's address", () => {
    const names = (host: string): string =>
      interfaceAddressesFor(configHost({}, ["10.0.0.1", "fd00::1"]), { host, port: 1 })
        .map(({ name }) => name)
        .join();
    assert.deepEqual(["127.0.0.7", "::1", "10.0.0.1", "fd00::1", "203.0.113.1"].map(names), [
      "lo",
      "lo",
      "eth0",
      "eth1",
      "eth0,eth1",
    ]);
  });
});
