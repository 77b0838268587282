/** A plugin with a leader routine, an RPC method and a route that answers blocking queries. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createCluster } from "proconsul";
import { apiContext, httpRoutes, readParameters, readToken, rendered, serveShared } from "proconsul/http";
import { type Plugin, utf8 } from "proconsul/plugin";
import { Fields, leaderRoutines, readCall, rpcMethods } from "proconsul/server";

const askName = readCall("Census.ServerName", {}, (reply) => new Fields(reply).text("Name"));

const census: Plugin = {
  name: "census",
  setup(context) {
    const { agent, rpc, server, extend } = context;
    const name = agent.config.nodeName;

    // Each new leader writes its name.
    extend(leaderRoutines, {
      async initialize() {
        await server?.store.write({
          kind: "kv",
          op: { op: "set", key: "census/leader", value: utf8(name), flags: 0 },
          now: server.store.now(),
        });
      },
    });

    // Servers answer the method, and any agent calls it.
    extend(rpcMethods, {
      name: "Census.ServerName",
      needs: () => [{ resource: "operator", action: "read" }],
      handle: async () => ({ Name: name }),
    });
    extend(httpRoutes, {
      path: "/v1/census/server",
      methods: ["GET"],
      needs: "inside",
      handle: async (request) => new Response(await rpc.call(askName, { token: readToken(request) ?? "" })),
    });

    // `serveShared` handles ?index, ?wait, ?stale and ?dc. The store applies the caller's ACLs.
    extend(httpRoutes, {
      path: "/v1/census/services",
      methods: ["GET"],
      needs: "store",
      handle: (request) =>
        serveShared<"services">(apiContext(context), request, {
          query: { kind: "services" },
          parameters: readParameters(request, agent),
          render: (services, meta) => rendered(200, utf8(String(services.length)), meta, undefined),
          showConsistency: false,
          errorsCarryIndex: true,
        }),
    });
  },
};

test("a plugin works at the leader, between agents, and in blocking queries", async () => {
  await using cluster = await createCluster({ servers: 1, clients: 1, plugins: [census] });
  const [server, client] = [cluster.servers[0]!, cluster.clients[0]!];
  const read = async (path: string) => (await client.fetch(path)).text();

  assert.equal(await read("/v1/kv/census/leader?raw"), server.name);
  assert.equal(await read("/v1/census/server"), server.name);
  assert.equal(await (await server.fetch("/v1/census/server")).text(), server.name);

  const before = await client.fetch("/v1/census/services");
  assert.equal(await before.text(), "1");
  const waiting = read(`/v1/census/services?index=${before.headers.get("X-Consul-Index")}`);
  await server.local.registerService({ name: "web" });
  assert.equal(await waiting, "2");
});
