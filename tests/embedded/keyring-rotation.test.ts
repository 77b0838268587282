/** `consul keyring -rotate`, and the warning about an outdated `encrypt`. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { aclConfig, hcl, tokenWith } from "../support/acl.ts";
import { type AgentHandle, createCluster } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { typeHere } from "../support/type-here.ts";
import { waitFor } from "../support/wait-limit.ts";

const oldKey = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const config = { encrypt: oldKey };

interface Pool {
  readonly Keys: Readonly<Record<string, number>>;
  readonly PrimaryKeys: Readonly<Record<string, number>>;
}

function rotate(address: unknown, ...flags: string[]) {
  return typeHere(["keyring", "-rotate", ...flags], { env: { CONSUL_HTTP_ADDR: String(address) } });
}

async function keysAt({ consul }: AgentHandle): Promise<Pool> {
  const [{ Keys, PrimaryKeys }] = await consul.request<[Pool]>("/v1/operator/keyring");
  return { Keys, PrimaryKeys };
}

function onlyKey(key: string, members: number): Pool {
  return { Keys: { [key]: members }, PrimaryKeys: { [key]: members } };
}

/** Passes requests on to the agent, but reports the first one with this method as failed. */
async function proxyFailingAt(agent: AgentHandle, failingMethod: string) {
  let hasFailed = false;
  const server = createServer(async (request, response) => {
    const { method = "GET", url = "" } = request;
    const body = await text(request);
    const answer = await agent.fetch(url, { method, ...(body !== "" && { body }) });
    const fails = method === failingMethod && !hasFailed;
    hasFailed ||= fails;
    response.writeHead(fails ? 500 : answer.status, Object.fromEntries(answer.headers));
    response.end(await answer.text());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { address, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}

describe("consul keyring -rotate", () => {
  it("consul keyring -rotate leaves one new key on all members, also after it has failed at each step", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 2, config });
    const server = await cluster.leader();
    for (const method of ["POST", "PUT", "DELETE"]) {
      await using proxy = await proxyFailingAt(server, method);
      const { code, stdout, stderr } = await rotate(proxy.address);
      assert.deepEqual([code, stdout], [1, ""], method);
      assert.match(stderr, /Run the command again/);
      // A member that has just joined with the old key must still hear the others.
      if (method === "PUT") assert.deepEqual((await keysAt(server)).PrimaryKeys, { [oldKey]: 3 });
    }

    const { code, stdout } = await rotate(server.url);
    assert.equal(code, 0);
    assert.notEqual(stdout.trim(), oldKey);
    assert.deepEqual(await keysAt(server), onlyKey(stdout.trim(), 3));

    await cluster.clients[0]!.restart();
    assert.equal(await cluster.clients[0]!.consul.kv.put("after", "restart"), true);
  });

  it("consul keyring -rotate changes nothing while a member is down, unless -force is given", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1, config });
    const server = await cluster.leader();
    await cluster.clients[0]!.kill();
    await waitFor(
      () => server.consul.request<{ Status: number }[]>("/v1/agent/members"),
      (members) => members.some(({ Status }) => Status !== 1),
    );

    const refused = await rotate(server.url);
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /could not return after the rotation: client-1\n/);
    assert.deepEqual(await keysAt(server), onlyKey(oldKey, 1));

    const forced = await rotate(server.url, "-force");
    assert.deepEqual(await keysAt(server), onlyKey(forced.stdout.trim(), 1));
  });

  it("consul keyring -rotate refuses a token that cannot see all members", async () => {
    await using cluster = await createCluster({ servers: 1, config: { ...config, ...aclConfig } });
    const server = await cluster.leader();
    const blind = await tokenWith(server.fetch, 'keyring = "write"');
    assert.match((await rotate(server.url, `-token=${blind}`)).stderr, /Give it node:read/);

    const enough = await tokenWith(server.fetch, `keyring = "write"\n${hcl("node_prefix::read")}`);
    assert.equal((await rotate(server.url, `-token=${enough}`)).code, 0);
  });
});
