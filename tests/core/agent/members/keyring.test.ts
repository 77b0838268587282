/**
 * The keys of two datacenters in virtual time. There is one WAN pool, and each datacenter has a LAN
 * pool. One of those has a client.
 */

import { createRandom, seedOf } from "../../../../adapters/ports/portable/crypto/random.ts";
import { KeyringOperations } from "../../../../core/agent/members/keyring.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, type Encodable, encode, Malformed } from "../../../../core/formats/codec/msgpack.ts";
import { disabledAclApi } from "../../../../core/interfaces/api/acl.ts";
import type { KeyringRequest, KeyringResponse } from "../../../../core/interfaces/api/keyring.ts";
import {
  decodeKeyringRequest,
  decodeKeyringResponses,
  encodeKeyringRequest,
  encodeKeyringResponses,
  keyringHandlers,
} from "../../../../core/interfaces/endpoints/keyring.ts";
import { createPool, type Pool } from "../../../../core/protocols/serf/pool.ts";
import { Keyring } from "../../../../core/protocols/swim/keyring.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { VirtualWorld } from "../../../support/virtual.ts";
import { platformCrypto } from "../../protocols/swim/support.ts";

const key = (fill: number): string => new Uint8Array(32).fill(fill).toBase64();
const silent = { log() {}, enabled: () => false, child: () => silent };
const list: KeyringRequest = { operation: "list", key: "", relayFactor: 0, localOnly: false };

interface Server {
  readonly keyring: KeyringOperations;
  readonly lan: Pool;
  readonly wan: Pool | undefined;
}

class Federation {
  readonly world = new VirtualWorld();
  readonly servers = new Map<string, Server>();
  /** Datacenters that cannot be reached. */
  readonly lost = new Set<string>();
  #hosts = 0;

  async pool(
    kind: "lan" | "wan",
    name: string,
    keys: readonly Uint8Array[],
  ): Promise<{ readonly pool: Pool; readonly at: string }> {
    const host = `10.0.0.${++this.#hosts}`;
    const pool = createPool({
      clock: this.world.clock,
      random: createRandom(seedOf(host)),
      crypto: platformCrypto,
      datagrams: this.world.datagrams(),
      streams: this.world.streams(host),
      logger: silent,
      kind,
      name,
      bind: { host, port: 8301 },
      tags: {},
      gossip: {
        gossipNodes: 3,
        gossipInterval: 200,
        probeInterval: 1000,
        probeTimeout: 500,
        suspicionMult: 4,
        retransmitMult: 4,
      },
      keyring: new Keyring(keys),
      onEvent: () => {},
    });
    await pool.start();
    return { pool, at: host };
  }

  async join(pool: Pool, at: string): Promise<void> {
    await this.world.settle(pool.join([at]));
  }

  server(datacenter: string, lan: Pool, wan: Pool | undefined): KeyringOperations {
    const keyring: KeyringOperations = new KeyringOperations({
      acl: disabledAclApi,
      config: { datacenter },
      members: { lan, wan },
      datacenters: {
        names: () => [...this.servers.keys()].sort(),
        keyring: async (other, request) => {
          const there = this.servers.get(other);
          if (there === undefined || this.lost.has(other))
            throw new AgentError("no-datacenter", { message: "No path to datacenter" });
          const handler = new Map(keyringHandlers(there.keyring)).get("Internal.KeyringOperation");
          const args = new Fields(decode(encode(encodeKeyringRequest(request, other))));
          return decodeKeyringResponses(decode(encode((await handler?.(args, {} as never)) as Encodable)));
        },
      },
    });
    this.servers.set(datacenter, { keyring, lan, wan });
    return keyring;
  }
}

async function federation(keys: readonly Uint8Array[] = [new Uint8Array(32).fill(1)]) {
  const all = new Federation();
  const lan1 = await all.pool("lan", "s1", keys);
  const wan1 = await all.pool("wan", "s1.dc1", keys);
  const lan2 = await all.pool("lan", "s2", keys);
  const wan2 = await all.pool("wan", "s2.dc2", keys);
  const client = await all.pool("lan", "c1", keys);
  await all.join(wan2.pool, wan1.at);
  await all.join(client.pool, lan1.at);
  await all.world.pass(3000);
  const keyring = all.server("dc1", lan1.pool, wan1.pool);
  all.server("dc2", lan2.pool, wan2.pool);
  const run = (request: KeyringRequest) => all.world.settle(keyring.run(request));
  return { all, run, rings: () => [lan1, wan1, client, lan2, wan2].map(({ pool }) => pool.ownKeys()) };
}

const brief = ({ wan, datacenter, keys, nodes, error }: KeyringResponse) =>
  `${wan ? "WAN" : datacenter} ${Object.values(keys).join("+")}/${nodes}${error === "" ? "" : ` ${error}`}`;

describe("KeyringOperations", () => {
  it("keyring list reports the WAN pool, the local datacenter, then the other datacenters", async () => {
    const { run } = await federation();
    const responses = await run(list);
    assert.deepEqual(responses.map(brief), ["WAN 2/2", "dc1 2/2", "dc2 1/1"]);
    assert.deepEqual(responses[1], {
      wan: false,
      datacenter: "dc1",
      segment: "",
      messages: {},
      keys: { [key(1)]: 2 },
      primaryKeys: { [key(1)]: 2 },
      nodes: 2,
      error: "",
    });
    assert.deepEqual((await run({ ...list, localOnly: true })).map(brief), ["dc1 2/2"]);
    assert.deepEqual((await run({ ...list, forwarded: true })).map(brief), ["dc1 2/2"]);
  });

  it("keyring install, use and remove rotate the key in every pool, including on clients", async () => {
    const { run, rings } = await federation();
    for (const [operation, of] of [
      ["install", 2],
      ["use", 2],
      ["remove", 1],
    ] as const) {
      const responses = await run({ ...list, operation, key: key(of) });
      assert.deepEqual(
        responses.map(({ error }) => error),
        ["", "", ""],
      );
    }
    assert.deepEqual(
      rings(),
      Array.from({ length: 5 }, () => [key(2)]),
    );
  });

  it("keyring remove of the primary key reports the failures per pool and member", async () => {
    const { run, rings } = await federation();
    const responses = await run({ ...list, operation: "remove", key: key(1) });
    assert.deepEqual(responses.map(brief), [
      "WAN /2 2/2 nodes reported failure",
      "dc1 /2 2/2 nodes reported failure",
      "dc2 /1 1/1 nodes reported failure",
    ]);
    assert.deepEqual(responses[1]?.messages, {
      c1: "Removing the primary key is not allowed",
      s1: "Removing the primary key is not allowed",
    });
    assert.deepEqual(rings()[0], [key(1)]);
  });

  it("keyring operations return Serf's error messages when encryption is disabled", async () => {
    const { run } = await federation([]);
    const said = (responses: readonly KeyringResponse[]) => new Set(responses.flatMap(({ messages }) => Object.values(messages)));
    assert.deepEqual(said(await run(list)), new Set(["Keyring is empty (encryption not enabled)"]));
    const install = await run({ ...list, operation: "install", key: key(2) });
    assert.deepEqual(said(install), new Set(["No keyring to modify (encryption not enabled)"]));
  });

  it("keyring install rejects a key that is not base64 without contacting any member", async () => {
    const { run, rings } = await federation();
    const responses = await run({ ...list, operation: "install", key: "zz" });
    assert.deepEqual(responses.map(brief), [
      "WAN /0 illegal base64 data at input byte 0",
      "dc1 /0 illegal base64 data at input byte 0",
      "dc2 /0 illegal base64 data at input byte 0",
    ]);
    assert.deepEqual(rings()[3], [key(1)]);
  });

  it("keyring list fails when a datacenter is unreachable, unless it is local-only", async () => {
    const { all, run } = await federation();
    all.lost.add("dc2");
    assert.equal(await run(list).catch(messageOf), "No path to datacenter");
    assert.equal((await run({ ...list, localOnly: true })).length, 1);
  });

  it("keyring use rejects LocalOnly, which is valid only for list", async () => {
    const { run } = await federation();
    const refused = await run({ ...list, operation: "use", key: key(1), localOnly: true }).catch(messageOf);
    assert.equal(refused, "argument error: LocalOnly can only be used for List operations");
  });

  it("keyring list covers only the LAN without a WAN pool, and fails without gossip", async () => {
    const all = new Federation();
    const { pool } = await all.pool("lan", "s1", [new Uint8Array(16)]);
    assert.deepEqual((await all.world.settle(all.server("dc1", pool, undefined).run(list))).map(brief), ["dc1 1/1"]);
    const none = new KeyringOperations({
      acl: disabledAclApi,
      config: { datacenter: "dc1" },
      members: { lan: undefined, wan: undefined },
      datacenters: { names: () => ["dc1"], keyring: () => assert.fail() },
    });
    assert.match(await none.run(list).then(() => "listed", messageOf), /need gossip/);
  });
});

describe("Internal.KeyringOperation", () => {
  it("Internal.KeyringOperation requests and responses round-trip through msgpack", () => {
    const request: KeyringRequest = { operation: "use", key: key(1), relayFactor: 3, localOnly: false, forwarded: true };
    assert.deepEqual(decodeKeyringRequest(new Fields(decode(encode(encodeKeyringRequest(request, "dc2"))))), request);
    const response: KeyringResponse = {
      wan: true,
      datacenter: "dc1",
      segment: "",
      messages: JSON.parse(`{"__proto__":"x","a":"truncated"}`),
      keys: { [key(1)]: 2 },
      primaryKeys: {},
      nodes: 2,
      error: "1/2 nodes reported failure",
    };
    assert.deepEqual(decodeKeyringResponses(decode(encode(encodeKeyringResponses([response, response])))), [response, response]);
  });

  it("Internal.KeyringOperation decoders throw only Malformed for invalid or random fields", async () => {
    const malformed = (fields: Record<string, unknown>) => decodeKeyringRequest(new Fields(decode(encode(fields as never))));
    assert.throws(() => malformed({ Operation: "drop" }), Malformed);
    assert.throws(() => malformed({}), Malformed);
    assert.throws(() => malformed({ Operation: "list", RelayFactor: 256 }), Malformed);
    const value = fc.oneof(fc.string(), fc.integer(), fc.boolean(), fc.constant(null), fc.dictionary(fc.string(), fc.integer()));
    const fields = fc.record(
      {
        Responses: fc.array(fc.dictionary(fc.constantFrom("Keys", "Messages", "NumNodes", "WAN", "Error", "PrimaryKeys"), value)),
      },
      { requiredKeys: [] },
    );
    await fc.assert(
      fc.property(fields, (random) => {
        try {
          decodeKeyringResponses(decode(encode(random as never)));
        } catch (error) {
          assert.ok(error instanceof Malformed, String(error));
        }
      }),
    );
  });
});
