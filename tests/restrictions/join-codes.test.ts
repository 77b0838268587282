/** The fields of join codes, as a server applies them to the requests of new agents. */
import { after, before } from "node:test";
import type { AgentHandle } from "../../adapters/node/embed.ts";
import { createCrypto } from "../../adapters/node-api/crypto.ts";
import { parseCode } from "../../core/acl/join-code.ts";
import { createKeyPair, openResponse, sealRequest } from "../../core/acl/join-code-exchange.ts";
import { callOnce } from "../../core/rpc/client.ts";
import { firstByte } from "../../core/rpc/first-byte.ts";
import { redeemCall } from "../../plugins/join-codes/wire.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createPolicy, type Json, MemoryCluster, manage, saveAndRestore, statusOf } from "./memory-cluster.ts";

const web = createCrypto().web();
const minute = 60_000;

describe("join codes that are created at a client agent", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server", { acl: { issue_agent_tokens: true } });
    client = await cluster.startClient("client", server);
  });
  after(() => cluster.stop());

  const create = (query = "") => manage(client, `PUT operator/invites?${query}`);
  const newAgent = async (node = `node-${crypto.randomUUID()}`) => ({ node, pair: await createKeyPair(web), wantsToken: true });

  /** Returns the grant, or the reason for the refusal. */
  async function redeem({ Code }: Json, agent?: Awaited<ReturnType<typeof newAgent>>): Promise<Json> {
    const parameters = { ...parseCode(Code), ...(agent ?? (await newAgent())) };
    const { method, args, result } = redeemCall(await sealRequest(web, parameters));
    const stream = await cluster.connect(server);
    stream.write(Uint8Array.of(firstByte.consul));
    return openResponse(web, parameters, result(await callOnce(stream, { clock: cluster.clock, timeout: 1000 }, method, args)));
  }

  async function outcomeOf(...request: Parameters<typeof redeem>): Promise<string> {
    const outcome = await redeem(...request);
    return typeof outcome === "string" ? outcome : "granted";
  }

  for (const [query, uses] of [
    ["", 1],
    ["uses=2", 2],
  ] as const)
    it(`a join code with the query "${query}" admits ${uses} new agent(s), and no more`, async () => {
      const code = await create(query);
      for (let use = 0; use < uses; use++) assert.equal(await outcomeOf(code), "granted");
      assert.equal(await outcomeOf(code), "used-up");
    });

  for (const [query, minutes] of [
    ["", 60],
    ["ttl=5m", 5],
  ] as const)
    it(`a join code with the query "${query}" expires after ${minutes} minutes, even for an agent that has used it`, async () => {
      const code = await create(`${query}&uses=5`);
      const agent = await newAgent();
      cluster.stepWallClock(minutes * minute - 1);
      assert.equal(await outcomeOf(code, agent), "granted");

      cluster.stepWallClock(1);
      assert.deepEqual([await outcomeOf(code, agent), await outcomeOf(code)], ["expired", "expired"]);
    });

  it("no join code is created without an expiry or a limit of uses", async () => {
    for (const query of ["ttl=0s", "ttl=-1h", "ttl=721h", "uses=0", "uses=-1", "uses=1001", "uses=many"])
      await assert.rejects(create(query), /join code must/, query);
  });

  it("a revoked join code admits nobody, not even an agent that has used it, and a restore does not bring it back", async () => {
    const code = await create("uses=5");
    const agent = await newAgent();
    assert.equal(await outcomeOf(code, agent), "granted");

    await manage(client, `DELETE operator/invites/${code.ID}`);
    await saveAndRestore(client);
    assert.deepEqual([await outcomeOf(code, agent), await outcomeOf(code)], ["unknown", "unknown"]);
  });

  it("one use of a join code grants a token for one new node, which may write nothing else", async () => {
    const code = await create();
    assert.equal(await outcomeOf(code, await newAgent("CLIENT")), "name-taken");
    const agent = await newAgent("new");
    const { acl } = await redeem(code, agent);
    assert.equal(await outcomeOf(code, { ...agent, node: "another" }), "used-up");

    const register = (fields: object) =>
      statusOf(server, acl.agentToken, "PUT catalog/register", { Address: "10.9.0.1", ...fields });
    assert.equal(await register({ Node: "new" }), 200);
    assert.equal(await register({ Node: "another" }), 403);
    assert.equal(await register({ Node: "new", Service: { Service: "web" } }), 403);
  });

  it("a join code does not bring back an agent token that an operator has deleted", async () => {
    const code = await create();
    const agent = await newAgent();
    const { acl } = await redeem(code, agent);
    const { accessor } = await server.api.acl.resolve(acl.agentToken);

    await manage(client, `DELETE acl/token/${accessor}`);
    assert.equal(await outcomeOf(code, agent), "used-up");
  });

  it("creating a join code that grants a token needs operator:write, keyring:read and acl:write", async () => {
    const rules = ['operator = "write"', 'keyring = "read"', 'acl = "write"'];
    const statusWithout = async (missing: string) => {
      const { ID } = await createPolicy(client, "", { Rules: rules.filter((rule) => rule !== missing).join("\n") });
      const { SecretID } = await manage(client, "PUT acl/token", { Policies: [{ ID }] });
      return statusOf(client, SecretID, "PUT operator/invites");
    };
    for (const rule of rules) assert.equal(await statusWithout(rule), 403, rule);
    assert.equal(await statusWithout(""), 200);
  });
});
