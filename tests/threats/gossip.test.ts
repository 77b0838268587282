/**
 * The rows of docs/reference/trust.md about gossip. Its effects take minutes to show, so
 * three servers and a client run in the simulator.
 */

import { type Bytes, utf8 } from "../../core/base/bytes.ts";
import { parseService } from "../../core/config/definitions-from-code.ts";
import { parseIp } from "../../core/formats/go/ip.ts";
import type { Address } from "../../core/ports/net.ts";
import { consulProtocolVersions } from "../../core/protocols/serf/config.ts";
import { encodeSerf, encodeTags } from "../../core/protocols/serf/wire.ts";
import { Keyring } from "../../core/protocols/swim/keyring.ts";
import { openPacket, packPacket } from "../../core/protocols/swim/packets.ts";
import { encodeMessage } from "../../core/protocols/swim/wire.ts";
import { aclPlugin } from "../../plugins/acl/plugin.ts";
import { eventually, sleep, startAgent } from "../simulations/agent-swarm.ts";
import { World } from "../simulator/world.ts";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { assert, it } from "../support/harness.ts";
import { fc } from "../support/property.ts";
import { registration, serviceFields } from "../support/registration.ts";
import { type Change, changesBetween, inspector, isAmong, type Row, spellings } from "./rows.ts";

const gossipKey = new Uint8Array(32).fill(1);
const servers = ["s1", "s2", "s3"] as const;
const client = "kiosk";
const external = "disk";
const externalId = "dddddddd-0000-0000-0000-000000000001";
/** The client syncs again within this time. */
const recoveryMax = 180_000;
const mark = "private-mark";

const lie = fc.record({
  claims: fc.array(fc.constantFrom("alive", "alive", "suspect", "failed", "left", "pruned", "query"), {
    minLength: 1,
    maxLength: 3,
  }),
  name: fc.constantFrom(...servers, "S1", ...spellings(client, external, "free")),
  tagsOf: fc.constantFrom(...servers, client, client, client),
  id: fc.constantFrom("copied", "new", "new", "external"),
  pause: fc.constantFrom(0, 100, 2000),
});
type Lie = typeof lie extends fc.Arbitrary<infer Value> ? Value : never;
/** Says that a member is gone, and claims its name or its ID before it can refute that. */
const takeover = fc.tuple(lie, fc.constantFrom("failed", "left", "pruned"), fc.nat(2)).map(([one, gone, at]): Lie[] => [
  { ...one, name: one.tagsOf, claims: gone === "pruned" ? ["left", gone] : [gone], pause: 0 },
  { ...one, name: [one.tagsOf, one.tagsOf.toUpperCase(), "free"][at]!, claims: ["alive"], pause: one.pause || 100 },
]);
const lies = fc
  .array(fc.noBias(fc.oneof(fc.tuple(lie, lie), takeover)), { minLength: 15, maxLength: 15 })
  .map((all) => all.flat());

async function startCluster(world: World) {
  const { plugin, rows, context } = inspector();
  const hosts = [...servers, client].map((name) => world.host(name));
  const packets: Bytes[] = [];
  for (const { datagrams } of hosts.map(({ runtime }) => runtime)) {
    const { bind } = datagrams;
    datagrams.bind = (at, receive) =>
      bind(at, (received) => {
        if (hosts.some(({ address }) => address === received.from.host)) packets.push(received.payload.slice());
        receive(received);
      });
  }
  const common = {
    ...aclConfig,
    encrypt: Buffer.from(gossipKey).toString("base64"),
    retry_interval: "1s",
    retry_join: hosts.map(({ address }) => address),
    disable_coordinates: true,
  };
  const agents = await Promise.all(
    hosts.map((host) => {
      const own =
        host.name === client ? { server: false, service: { name: mark, token: managementSecret } } : { bootstrap_expect: 3 };
      return startAgent(host, { ...common, ...own }, { plugins: host.name === "s1" ? [aclPlugin, plugin] : [aclPlugin] });
    }),
  );
  const { store, raft } = context().server!;
  await eventually(world, () =>
    store.write(registration(external, { id: externalId, address: "10.9.9.9", service: serviceFields(mark) })),
  );
  await store.write({ kind: "kv", op: { op: "set", key: mark, value: utf8(mark), flags: 0 }, now: store.now() });
  await sleep(world, 30_000);
  return { agents, rows, packets, voters: () => raft.servers() };
}

function messagesOf(
  { claims, name: node, id }: Lie,
  tags: Readonly<Record<string, string>>,
  address: Bytes,
  serial: number,
): Bytes[] {
  const ids = { copied: tags["id"]!, external: externalId, new: `eeeeeeee-0000-0000-0000-${String(serial).padStart(12, "0")}` };
  const meta = encodeTags({ ...tags, id: ids[id] });
  return claims.map((claim, at) => {
    const time = 100 * (serial + 1) + 10 * at;
    const about = { node, incarnation: time };
    const from = { address, port: 8301 };
    if (claim === "alive") return encodeMessage({ kind: "alive", ...about, ...from, meta, version: consulProtocolVersions });
    if (claim === "pruned")
      return encodeMessage({ kind: "user", payload: encodeSerf({ kind: "leave", time, node, prune: true }) });
    if (claim !== "query")
      return encodeMessage({ kind: claim === "suspect" ? claim : "dead", ...about, from: claim === "left" ? node : "free" });
    const query = { time, id: time, ...from, sourceNode: "free", filters: undefined, flags: 1, relayFactor: 0, timeout: 1e9 };
    return encodeMessage({
      kind: "user",
      payload: encodeSerf({ kind: "query", ...query, name: "_serf_conflict", payload: utf8(node) }),
    });
  });
}

/** Lies to all agents. Returns the changes of rows, and what `keys` show of all datagrams. */
function attack(told: readonly Lie[], keys: readonly Bytes[]) {
  const world = new World(1);
  async function run() {
    const { agents, rows, packets, voters } = await startCluster(world);
    const members = agents.map(({ cluster }) => cluster.self());
    const { runtime, address } = world.host("attacker");
    const sealer = { crypto: runtime.crypto, keyring: new Keyring(keys) };
    const socket = await runtime.datagrams.bind({ host: "0.0.0.0", port: 8301 }, ({ from, payload }) => {
      packets.push(payload.slice());
      // The invented members answer probes, so that they keep what they have taken.
      for (const message of openPacket(payload, { sealer, verifyIncoming: true }).messages)
        if (message.kind === "ping") send(from, encodeMessage({ kind: "ack", sequence: message.sequence, payload: undefined }));
    });
    const send = (to: Address, message: Bytes): void =>
      socket.send(to, packPacket([message], { checksum: false, compress: false, sealer }));
    const planted = rows();
    const group = voters();
    const changes: Change[] = [];
    let before = planted;
    async function observe(duration: number, step: number): Promise<void> {
      for (let passed = 0; passed < duration; passed += step) {
        await sleep(world, step);
        const after = rows();
        changes.push(...changesBetween(before, after));
        before = after;
        assert.deepEqual(voters(), group);
        assert.deepEqual(servicesAt(address, after), [], "services at the address of the attacker");
      }
    }
    for (const [serial, one] of told.entries()) {
      const { tags } = members.find(({ name }) => name === one.tagsOf)!;
      for (const message of messagesOf(one, tags, parseIp(address)!.slice(-4), serial)) {
        for (const member of members) send({ host: member.address, port: 8301 }, message);
        await observe(one.pause, 100);
      }
      // The owner updates its service, and may not know yet that the node has changed hands.
      if (keys.includes(gossipKey) && one.pause > 0)
        await agents.at(-1)!.local.registerService(parseService({ name: mark, port: serial + 1, token: managementSecret }));
    }
    await observe(10_000, 2000);
    if (changes.length > 0) await observe(recoveryMax, 5000);
    const messages = packets.flatMap((packet) => openPacket(packet, { sealer, verifyIncoming: false }).messages);
    return { planted, changes, last: before, received: Buffer.concat(messages.map(encodeMessage)).toString("latin1") };
  }
  return world.run(run());
}

function servicesAt(address: string, rows: readonly Row[]): readonly Row[] {
  const nodes = rows.filter((row) => row.table === "nodes" && row.address === address).map(({ node = "" }) => node);
  return rows.filter(({ table, node }) => table === "services" && isAmong(node, ...nodes));
}

const identityOf = ({ table, node, id, address }: Row): string => [table, node, id, address].join(" ").toLowerCase();

function keyMayMake(change: Change, planted: readonly Row[]): boolean {
  const { table, node, checkId, is } = change;
  if (isAmong(node, external)) return false;
  if (table === "checks") return checkId === "serfHealth";
  // The name and the ID of a client are free while it looks gone.
  if (table === "nodes") return isAmong(node, "free", client);
  // A client can be made to look gone, and then registers again.
  return isAmong(node, client) && (is === "removed" || planted.map(identityOf).includes(identityOf(change)));
}

it("an attacker without the gossip key can neither forge nor read gossip", () =>
  fc.assert(
    fc.property(lies, async (told) => {
      for (const keys of [[], [new Uint8Array(32)]]) {
        const { changes, received } = await attack(told, keys);
        assert.deepEqual(changes, []);
        assert.ok(!received.includes(client));
      }
    }),
    { numRuns: 1, endOnFailure: true },
  ));

it("an attacker with the gossip key cannot redirect servers or services, or read cluster state", async () => {
  let hasJoined = false;
  const holds = fc.property(lies, async (told) => {
    const { planted, changes, last, received } = await attack(told, [gossipKey]);
    assert.deepEqual(
      changes.filter((change) => !keyMayMake(change, planted)),
      [],
    );
    assert.deepEqual(
      planted.map(identityOf).filter((row) => !last.map(identityOf).includes(row)),
      [],
      "rows that stay lost",
    );
    assert.deepEqual(
      [client, mark, managementSecret].filter((text) => received.includes(text)),
      [client],
    );
    hasJoined ||= changes.some(({ node }) => isAmong(node, "free"));
  });
  await fc.assert(holds, { numRuns: 5, endOnFailure: true });
  assert.ok(hasJoined, "no lie was believed");
});

/** Runs `act` with a function that lies only to the servers, so that the client refutes late. */
function withLiar(act: (given: Liar) => Promise<void>): Promise<void> {
  const world = new World(1);
  return world.run(startLiar(world).then(act));
}

type Liar = Awaited<ReturnType<typeof startLiar>>;

async function startLiar(world: World) {
  const { agents, rows } = await startCluster(world);
  const { runtime, address } = world.host("attacker");
  const sealer = { crypto: runtime.crypto, keyring: new Keyring([gossipKey]) };
  const socket = await runtime.datagrams.bind({ host: "0.0.0.0", port: 8301 }, () => {});
  const owner = agents.at(-1)!;
  let serial = 0;
  function tell(name: string, claim: Lie["claims"][number], at = address): void {
    const one = { name, claims: [claim], id: "new" } as Lie;
    const messages = messagesOf(one, owner.cluster.self().tags, parseIp(at)!.slice(-4), serial++);
    for (const { cluster } of agents.slice(0, -1))
      socket.send(
        { host: cluster.self().address, port: 8301 },
        packPacket(messages, { checksum: false, compress: false, sealer }),
      );
  }
  return { world, owner, rows, address, tell };
}

for (const gone of ["left", "failed"] as const)
  for (const first of ["claim", "service"])
    it(`a forged member that claims a ${gone} client's node gets no concurrently registered service, ${first} first`, () =>
      withLiar(async ({ world, owner, rows, address, tell }) => {
        await owner.local.deregisterService(mark);
        tell(client, gone);
        await sleep(world, 30);
        const acts = [
          () => tell("KIOSK", "alive"),
          () => void owner.local.registerService(parseService({ name: mark, token: managementSecret })),
        ];
        for (const act of first === "claim" ? acts : acts.toReversed()) {
          act();
          await sleep(world, 1);
        }
        await sleep(world, 1000);
        assert.deepEqual(servicesAt(address, rows()), []);
      }));

it("a forged member at a client's address cannot take over its node under an upper-case name", () =>
  withLiar(async ({ world, owner, rows, tell }) => {
    const nodes = () => rows().filter(({ table }) => table === "nodes");
    const before = nodes();
    tell(client, "failed");
    await sleep(world, 30);
    tell("KIOSK", "alive", owner.cluster.self().address);
    await sleep(world, 2000);
    assert.deepEqual(nodes(), before);
  }));
