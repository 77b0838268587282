/** Embedded agents redeem join codes over real sockets. Both kinds of issuers pass one suite. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { override, tokens } from "../../adapters/composition/internals/tokens.ts";
import { createCrypto } from "../../adapters/ports/node-api/crypto.ts";
import {
  defaultJoinCodeLimits,
  type JoinCodeLimits,
  type ListedJoinCode,
} from "../../core/state/catalog/model/join-code-records.ts";
import { createRendezvous, memoryStorage } from "../../plugins/auto-join/rendezvous/mod.ts";
import { formatCode, parseCode } from "../../plugins/shared/join-code.ts";
import { createCode, sealGrantForRendezvous } from "../../plugins/shared/join-code-exchange.ts";
import type { AgentHandle, CreateAgentOptions } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { freePorts } from "../support/free-ports.ts";
import { assert, describe, it } from "../support/harness.ts";
import { joinCodesAt } from "../support/join-codes.ts";
import { waitFor } from "../support/wait-limit.ts";

const gossipKey = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const first = { node_name: "first", datacenter: "east", encrypt: gossipKey, bootstrap: true };
const web = createCrypto().web();

/** The agents, listeners and files of one test. */
class Scene {
  readonly folder = mkdtempSync(join(tmpdir(), "proconsul-"));
  readonly #ends: (() => unknown)[] = [];

  async agent(options: CreateAgentOptions): Promise<AgentHandle> {
    const agent = await createAgent(options);
    this.#ends.push(agent.stop);
    return agent;
  }

  join(node_name: string, joinCode: string): Promise<AgentHandle> {
    return this.agent({ joinCode, dataDir: join(this.folder, node_name), config: { node_name } });
  }

  async listen(server: net.Server): Promise<number> {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    this.#ends.push(() => server.close());
    return (server.address() as net.AddressInfo).port;
  }

  async end(): Promise<void> {
    for (const end of this.#ends.reverse()) await end();
    rmSync(this.folder, { recursive: true });
  }
}

const inScene = (test: (scene: Scene) => Promise<void>) => (): Promise<void> => {
  const scene = new Scene();
  return test(scene).finally(() => scene.end());
};

interface Desk {
  readonly port: number;
  create(options?: Partial<JoinCodeLimits>): Promise<{ readonly id: string; readonly code: string }>;
  list(): Promise<readonly ListedJoinCode[]>;
  revoke(id: string): Promise<unknown>;
  restart(): Promise<void>;
  /** The records in which codes are kept. */
  stored(): Promise<string>;
}

async function serverDesk(scene: Scene): Promise<Desk & { server(): AgentHandle }> {
  const [port, serf_lan] = (await freePorts(2)) as [number, number];
  const options = { dataDir: join(scene.folder, "first"), config: { ...first, ports: { server: port, serf_lan } } };
  const log = join(options.dataDir, "raft/wal");
  let agent = await scene.agent(options);
  return {
    port,
    server: () => agent,
    create: (options) => joinCodesAt(agent).create(options),
    list: () => joinCodesAt(agent).list(),
    revoke: (id) => joinCodesAt(agent).revoke(id),
    async restart() {
      await agent.stop();
      agent = await scene.agent(options);
    },
    stored: async () =>
      readdirSync(log)
        .map((name) => readFileSync(join(log, name), "latin1"))
        .join(),
  };
}

async function rendezvousDesk(scene: Scene): Promise<Desk> {
  const options = { storage: memoryStorage(), adminToken: "the-token-of-the-admin", audit: () => {} };
  let point = await createRendezvous(options);
  const send = (method: string, path: string, authorization: string, body: string | undefined) =>
    point.fetch(new Request(`http://point${path}`, { method, headers: { authorization }, body: body || null }));
  const admin = async (method: string, path: string, body?: object) =>
    JSON.parse(await (await send(method, `/v1/admin/${path}`, `Bearer ${options.adminToken}`, JSON.stringify(body))).text());
  const port = await scene.listen(
    createServer(async (request, response) => {
      let body = "";
      for await (const chunk of request) body += chunk;
      const result = await send(request.method ?? "", request.url ?? "", request.headers.authorization ?? "", body);
      response.writeHead(result.status).end(await result.text());
    }),
  );
  const url = `http://127.0.0.1:${port}`;
  const infrastructure = "me/shop";
  const { token } = await admin("POST", "tokens", { infrastructure });
  await scene.agent({
    config: { ...first, atlas_join: true, atlas_endpoint: url, atlas_infrastructure: infrastructure, atlas_token: token },
  });
  return {
    port,
    async create(options) {
      const { code, secret, keys } = await createCode(web, { kind: "rendezvous", url });
      const deposit = await sealGrantForRendezvous(web, secret, { datacenter: "east", gossipKey });
      await admin("POST", "invites", { ...keys, ...defaultJoinCodeLimits, ...options, infrastructure, deposit });
      return { id: keys.id, code };
    },
    async list() {
      const codes: ListedJoinCode[] = (await admin("GET", "invites")).invites;
      const uses = codes.flatMap(({ UsedBy }) => UsedBy).length;
      assert.equal((await admin("GET", "tokens")).tokens.length, 1 + uses, "each use makes one token");
      return codes;
    },
    revoke: (id) => admin("DELETE", `invites/${id}`),
    async restart() {
      point = await createRendezvous(options);
    },
    stored: async () => JSON.stringify([...(await options.storage.list(""))]),
  };
}

/** Leads a code through a proxy that records the traffic, and loses the first grant. */
async function tapped(scene: Scene, desk: Desk, code: string, onLoss: () => void) {
  let received = "";
  let isLost = false;
  const port = await scene.listen(
    net.createServer((near) => {
      const far = net.connect(desk.port, "127.0.0.1");
      near.on("error", () => {}).on("close", () => far.destroy());
      far.on("error", () => {}).on("close", () => near.end());
      near.on("data", (chunk) => {
        received += chunk.toString("latin1");
        far.write(chunk);
      });
      far.on("data", (chunk) => {
        received += chunk.toString("latin1");
        if (isLost || !received.includes("PublicKey")) return void near.write(chunk);
        isLost = true;
        onLoss();
        near.destroy();
      });
    }),
  );
  const { issuer, secret } = parseCode(code);
  const proxy = { ...issuer, address: { host: "127.0.0.1", port }, url: `http://127.0.0.1:${port}` };
  return { code: formatCode({ issuer: proxy, secret }), received: () => received };
}

async function assertJoined(agent: AgentHandle): Promise<void> {
  assert.deepEqual([agent.config.datacenter, agent.config.encrypt, agent.config.server], ["east", gossipKey, false]);
  await waitFor(
    async () => (await agent.fetch("/v1/catalog/nodes")).text(),
    (nodes) => nodes.includes('"first"'),
  );
}

for (const [kind, open] of Object.entries({ server: serverDesk, rendezvous: rendezvousDesk })) {
  describe(`a join code of a ${kind}`, () => {
    it(
      `a ${kind} join code admits one of two agents that race for its last use, and none after a restart`,
      inScene(async (scene) => {
        const desk = await open(scene);
        const { code } = await desk.create({ usesMax: 2 });
        await assertJoined(await scene.join("early", code));
        const racers = [scene.join("a", code), scene.join("b", code)];
        await Promise.allSettled(racers);
        await assert.rejects(Promise.all(racers), /is used up/);
        const winner = await Promise.any(racers);
        const name = winner.config.nodeName;
        await winner.stop();
        await desk.restart();
        await assert.rejects(scene.join(name, formatCode({ ...parseCode(code), secret: new Uint8Array(16) })), /is not known/);
        await assert.rejects(scene.join("thief", code), /is used up/);
        assert.deepEqual(
          (await desk.list()).map(({ UsedBy }) => UsedBy),
          [["early", name]],
        );
      }),
    );

    it(
      `a ${kind} join code is rejected when expired, revoked or mistyped`,
      inScene(async (scene) => {
        const desk = await open(scene);
        const revoked = await desk.create();
        const expired = await desk.create({ ttl: 1 });
        await desk.revoke(revoked.id);
        await waitFor(desk.list, ([only]) => only?.Status === "expired");
        await assert.rejects(scene.join("thief", expired.code), /code has expired/);
        await assert.rejects(scene.join("thief", revoked.code), /is not known/);
        await assert.rejects(scene.join("clumsy", expired.code.slice(1)), /mistyped/);
      }),
    );

    it(
      `a ${kind} join code counts one use despite a lost response, and leaks no secret on the wire or to storage`,
      inScene(async (scene) => {
        const desk = await open(scene);
        const { id, code } = await desk.create();
        const file = join(scene.folder, `new/join-codes/${id}.json`);
        let atLoss = "";
        const tap = await tapped(scene, desk, code, () => {
          atLoss = readFileSync(file, "utf8");
        });
        await assertJoined(await scene.join("new", tap.code));
        assert.match(atLoss, /privateKey/);
        assert.doesNotMatch(readFileSync(file, "utf8"), /privateKey/);
        assert.deepEqual(
          (await desk.list()).map(({ UsedBy }) => UsedBy),
          [["new"]],
        );
        for (const seen of [tap.received(), await desk.stored()]) {
          assert.ok(seen.includes(id));
          for (const secret of [gossipKey, Buffer.from(gossipKey).toString("hex"), code, parseCode(code).secret.toHex()])
            assert.ok(!seen.includes(secret));
        }
      }),
    );
  });
}

describe("the holder of a spent join code", () => {
  it(
    "retrying a used-up join code writes no Raft entry, and its old key pair gets no rotated gossip key",
    inScene(async (scene) => {
      const desk = await serverDesk(scene);
      const { id, code } = await desk.create();
      const file = join(scene.folder, `old/join-codes/${id}.json`);
      let withPair = "";
      const tap = await tapped(scene, desk, code, () => {
        withPair = readFileSync(file, "utf8");
      });
      const old = await scene.join("old", tap.code);
      await assertJoined(old);
      const body = JSON.stringify({ Key: Buffer.alloc(32, 7).toString("base64") });
      for (const method of ["POST", "PUT"])
        assert.equal(await (await desk.server().fetch("/v1/operator/keyring", { method, body })).text(), "");
      await old.stop();
      writeFileSync(file, withPair);
      for (const name of ["old", "thief"]) await assert.rejects(scene.join(name, code), /is used up/);
      assert.equal((await desk.stored()).match(/inviteUse/g)?.length, 1);
    }),
  );
});

describe("a join code during a key rotation", () => {
  const newKey = Buffer.alloc(32, 7).toString("base64");
  const changeKeyring = async (agent: AgentHandle, method: "POST" | "PUT") =>
    (await agent.fetch("/v1/operator/keyring", { method, body: JSON.stringify({ Key: newKey }) })).text();

  it(
    "a client and a server that join by code after `keyring -install` can follow `keyring -use`",
    inScene(async (scene) => {
      const leader = await scene.agent({ config: first });
      const { code: joinCode } = await joinCodesAt(leader).create({ usesMax: 2 });
      assert.equal(await changeKeyring(leader, "POST"), "");
      await assertJoined(await scene.join("client", joinCode));
      await scene.agent({ joinCode, dataDir: join(scene.folder, "server"), config: { node_name: "server", server: true } });

      assert.equal(await changeKeyring(leader, "PUT"), "");
      const wanKeys = JSON.parse(readFileSync(join(scene.folder, "server/serf/remote.keyring"), "utf8"));
      assert.deepEqual(wanKeys.sort(), [gossipKey, newKey].sort());
    }),
  );

  it(
    "the key pair of a used-up join code gets no key that was installed later",
    inScene(async (scene) => {
      const desk = await serverDesk(scene);
      const { id, code } = await desk.create();
      const file = join(scene.folder, `old/join-codes/${id}.json`);
      let withPair = "";
      const tap = await tapped(scene, desk, code, () => {
        withPair = readFileSync(file, "utf8");
      });
      const old = await scene.join("old", tap.code);
      await assertJoined(old);
      assert.equal(await changeKeyring(desk.server(), "POST"), "");
      await old.stop();

      writeFileSync(file, withPair);
      await assert.rejects(scene.join("old", code), /is used up/);
    }),
  );
});

describe("join codes among several servers", () => {
  it(
    "a join code enrolls a second server, and a single-use code admits one agent across both servers",
    inScene(async (scene) => {
      const leader = await scene.agent({ config: first });
      const join_code = (await joinCodesAt(leader).create()).code;
      await assert.rejects(scene.agent({ config: { join_code, server: true, bootstrap: true } }), /begin a new one/);
      const follower = await scene.agent({ config: { join_code, server: true } });
      const { code } = await joinCodesAt(follower).create();
      const atLeader = formatCode({ ...parseCode(code), issuer: parseCode(join_code).issuer });
      const racers = [scene.join("a", code), scene.join("b", atLeader)];
      await Promise.allSettled(racers);
      await assert.rejects(Promise.all(racers), /is used up/);
      const client = await Promise.any(racers);
      await assertJoined(client);
      for (const query of ["uses=0", "uses=x", "ttl=721h", "ttl=soon", "dc=west"])
        assert.equal((await leader.fetch(`/v1/operator/invites?${query}`, { method: "PUT" })).status, 400);
      const joinCode = (await joinCodesAt(leader).create()).code;
      await assert.rejects(scene.agent({ joinCode, config: { datacenter: "west" } }), /for the datacenter "east", not "west"/);
    }),
  );
});

describe("a client agent", () => {
  it("/v1/operator/invites on a client agent creates, lists and revokes join codes", async () => {
    await using server = await createAgent({ config: { node_name: "a" } });
    await using client = await createAgent({ config: { node_name: "b", server: false, retry_join: [server.joinAddress] } });
    const send = (method: string, rest = "") => client.fetch(`/v1/operator/invites${rest}`, { method });
    const { ID, Code } = await (await send("PUT", "?uses=2&ttl=10m")).json();
    await using _enrolled = await createAgent({ joinCode: Code, config: { node_name: "c" } });
    const [{ SecondsLeft, ...listed }] = await (await send("GET")).json();
    assert.deepEqual(listed, { ID, Status: "open", Uses: 2, UsedBy: ["c"] });
    assert.ok(SecondsLeft <= 600);
    assert.equal((await send("DELETE", `/${ID}`)).status, 200);
    assert.deepEqual(await joinCodesAt(server).list(), []);
    assert.deepEqual([(await send("PUT", "?uses=-1")).status, (await send("DELETE", "/none")).status], [400, 404]);
  });
});

describe("an agent without the join-codes plugin", () => {
  const overrides = [override(tokens.plugin("join-codes"), () => undefined)];

  it("an agent without the join-codes plugin fails to start with a join code, and consumes no use", async () => {
    await using server = await createAgent({ config: first });
    const { code } = await joinCodesAt(server).create();
    for (const options of [{ joinCode: code }, { config: { join_code: code } }])
      await assert.rejects(createAgent({ ...options, overrides }), /sets join_code, which needs the plugin "join-codes"/);
    assert.deepEqual((await joinCodesAt(server).list())[0]?.UsedBy, []);
  });

  it("creating a join code returns 501 without the join-codes plugin", async () => {
    await using agent = await createAgent({ overrides });
    await assert.rejects(joinCodesAt(agent).create(), /501 .*"join-codes"/);
  });
});

describe("the addresses that a server's code brings", () => {
  it(
    "a join code passes on the hostnames in the server's retry_join, but not its auto-join providers",
    inScene(async (scene) => {
      const retry_join = ["servers.localhost:1", `provider=file path=${join(scene.folder, "none")}`];
      const server = await scene.agent({ config: { ...first, retry_join } });
      const client = await scene.join("b", (await joinCodesAt(server).create()).code);
      assert.deepEqual(client.api.config.retryJoin, [server.joinAddress, "servers.localhost:1"]);
    }),
  );
});
