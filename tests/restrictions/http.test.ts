/** Who may use the HTTP API, for what, and how much. */
import { managementSecret } from "../support/acl.ts";
import { assert, describe } from "../support/harness.ts";
import { denyByDefault, itForEach, itInSimulation } from "./simulated-agents.ts";

describe("access to the HTTP API", () => {
  itInSimulation(
    "block_endpoints refuses a prefix to every token, in each spelling, and also after a reload",
    async (simulation) => {
      const settings = [denyByDefault, 'http_config { block_endpoints = ["/v1/kv/secret", "/v1/agent/self"] }'];
      const server = await simulation.startServer(settings);
      const token = managementSecret;
      const assertBlocked = async () => {
        for (const path of ["/v1/kv/secret", "/v1/kv/secret/a?recurse", "/v1/kv/%73ecret", "/v1/agent/self"])
          for (const method of ["GET", "GET", "PUT"]) assert.equal(await server.status(path, { method, token }), 403, path);
        assert.equal(await server.status("/v1/kv/public", { token }), 404);
      };
      await assertBlocked();

      await assert.rejects(server.reload(denyByDefault), /block_endpoints/);
      await assertBlocked();
    },
  );

  itInSimulation("allow_write_http_from refuses writes from other networks, whatever their headers claim", async (simulation) => {
    const server = await simulation.startServer('http_config { allow_write_http_from = ["192.0.2.0/24"] }');
    const headers = { "x-forwarded-for": "192.0.2.1" };
    for (const from of ["192.0.3.1", "127.0.0.1", "::1", ""]) {
      for (const method of ["PUT", "DELETE"]) assert.equal(await server.status("/v1/kv/a", { method, from, headers }), 403);
      assert.equal(await server.status("/v1/query", { method: "POST", body: {}, from }), 403);
      assert.equal(await server.status("/v1/kv/a", { from }), 404);
    }
    for (const from of ["192.0.2.1", "::ffff:192.0.2.1"]) assert.equal(await server.status("/v1/kv/a", { body: "1", from }), 200);
  });

  itInSimulation("allow_write_http_from admits ::1 together with 127.0.0.1, because both are localhost", async (simulation) => {
    const server = await simulation.startServer('http_config { allow_write_http_from = ["127.0.0.0/8"] }');
    assert.equal(await server.status("/v1/kv/a", { body: "1", from: "::1" }), 200);
    assert.equal(await server.status("/v1/kv/a", { body: "1", from: "::2" }), 403);
  });

  itInSimulation("a reload adds and removes allowed_hosts and allowed_origins", async (simulation) => {
    const server = await simulation.startServer();
    const browse = async () => ({
      host: await server.status("/v1/catalog/nodes", { headers: { host: "ui.example.com", "user-agent": "Gecko" } }),
      origin: await server.status("/v1/kv/a", { body: "1", headers: { origin: "https://app.example.com" } }),
    });
    await server.assertAfterReloads(
      [
        ['http_config { allowed_hosts = ["*.example.com"] }', { host: 200, origin: 403 }],
        ['http_config { allowed_origins = ["https://app.example.com"] }', { host: 403, origin: 200 }],
        [
          'http_config { allowed_hosts = ["example.com"] allowed_origins = ["http://app.example.com"] }',
          { host: 403, origin: 403 },
        ],
        ['http_config { allowed_hosts = ["*"] allowed_origins = ["*"] }', { host: 200, origin: 200 }],
        ["", { host: 403, origin: 403 }],
      ],
      browse,
    );
  });

  itForEach(
    (status) => `a request for profiles without a token gets ${status}`,
    [
      ["", 401],
      ["enable_debug = true", 200],
      [[denyByDefault, "enable_debug = true"], 403],
    ],
    async (simulation, settings) => {
      const server = await simulation.startServer(settings);
      const status = await server.status("/debug/pprof/");
      assert.equal(await server.status("/v1/agent/debug/"), status);
      return status;
    },
  );

  itForEach(
    (status) => `a key with a control character gets ${status}`,
    [
      ["", 400],
      ["disable_http_unprintable_char_filter = true", 200],
    ],
    async (simulation, settings) => (await simulation.startServer(settings)).status("/v1/kv/a%07", { body: "1" }),
  );

  itInSimulation(
    'a new key with a ".." segment needs disable_kv_key_validation, and an existing one does not',
    async (simulation) => {
      const lenient = await simulation.startServer("disable_kv_key_validation = true");
      const strict = await simulation.startClient();
      const statusesOf = async (agent: typeof strict, Key: string) => [
        await agent.status(`/v1/kv%2F${encodeURIComponent(Key)}`, { body: "1" }),
        await agent.status("/v1/txn", { body: [{ KV: { Verb: "set", Key } }] }),
      ];
      for (const key of ["pub/../admin", "../a", "a/..", ".."]) {
        assert.deepEqual(await statusesOf(strict, key), [400, 400], key);
        assert.deepEqual(await statusesOf(lenient, key), [200, 200], key);
        assert.deepEqual(await statusesOf(strict, key), [200, 200], key);
      }
      for (const key of ["1..9/..data", "a../..."]) assert.deepEqual(await statusesOf(strict, key), [200, 200], key);

      for (const query of ["cas=0", "acquire=s"])
        assert.equal(await strict.status(`/v1/kv/new%2F..%2Fa?${query}`, { body: "1" }), 400);
      for (const Verb of ["cas", "lock"])
        assert.equal(await strict.status("/v1/txn", { body: [{ KV: { Verb, Key: "new/../a" } }] }), 400);
    },
  );

  itInSimulation(
    'a server refuses a new key with a ".." segment from an agent that does not validate keys',
    async (simulation) => {
      const server = await simulation.startServer();
      const lenient = await simulation.startClient("disable_kv_key_validation = true");
      assert.equal(await lenient.status("/v1/kv/pub%2F..%2Fa", { body: "1" }), 500);
      assert.equal(await lenient.status("/v1/txn", { body: [{ KV: { Verb: "set", Key: "pub/../a" } }] }), 500);
      assert.equal(await server.status("/v1/kv/pub/?recurse"), 404);
    },
  );

  itForEach(
    (usesCache) => `a client agent ${usesCache ? "serves" : "does not serve"} ?cached from its cache`,
    [
      ["", true],
      ["http_config { use_cache = false }", false],
    ],
    async (simulation, settings) => {
      await simulation.startServer("", []);
      const client = await simulation.startClient(settings);
      await client.request("/v1/catalog/service/consul?cached");
      return (await client.request("/v1/catalog/service/consul?cached")).headers["x-cache"] === "HIT";
    },
  );

  itForEach(
    (consistency) => `a discovery request reads with the consistency "${consistency}", and a read of a key from the leader`,
    [
      ["", "leader"],
      ['discovery_max_stale = "5s"', "stale"],
    ],
    async (simulation, settings) => {
      const server = await simulation.startServer(settings);
      const consistencyOf = async (path: string) => (await server.request(path)).headers["x-consul-effective-consistency"];
      await server.call("/v1/kv/a", { body: "1" });
      assert.notEqual(await consistencyOf("/v1/kv/a"), "stale");
      return String(await consistencyOf("/v1/health/service/consul"));
    },
  );
});

describe("the limits of requests", () => {
  itInSimulation(
    "kv_max_value_size, txn_max_req_len, session_ttl_min and max_query_time hold at their bounds",
    async (simulation) => {
      const limits = 'limits { kv_max_value_size = 30 txn_max_req_len = 200 } session_ttl_min = "1m" max_query_time = "1s"';
      const server = await simulation.startServer(limits);
      const put = (bytes: number) => server.status("/v1/kv/a", { body: "x".repeat(bytes) });
      assert.deepEqual([await put(30), await put(31)], [200, 413]);

      const operation = (bytes: number) => ({ KV: { Verb: "set", Key: "a", Value: btoa("x".repeat(bytes)) } });
      const transact = (...sizes: number[]) => server.status("/v1/txn", { body: sizes.map(operation) });
      assert.deepEqual([await transact(30, 30), await transact(31), await transact(30, 30, 30)], [200, 413, 413]);

      const createSession = (TTL: string) => server.status("/v1/session/create", { body: { TTL } });
      assert.deepEqual([await createSession("60s"), await createSession("59s")], [200, 500]);

      const startedAt = simulation.world.now;
      await server.request("/v1/kv/a?index=1000000&wait=1h");
      assert.equal(Math.floor((simulation.world.now - startedAt) / 1000), 1);
    },
  );

  itInSimulation("a reload sets and lifts rpc_rate, also for a read that is repeated", async (simulation) => {
    await simulation.startServer("", []);
    const client = await simulation.startClient();
    const readThrice = async () => {
      const statuses: number[] = [];
      for (let count = 0; count < 3; count++) statuses.push(await client.status("/v1/catalog/nodes"));
      return statuses.at(-1);
    };
    await client.assertAfterReloads(
      [
        ["", 200],
        ["limits { rpc_rate = 0.1 rpc_max_burst = 2 }", 429],
        ["limits { rpc_rate = -1 rpc_max_burst = 2 }", 200],
        ["limits { rpc_rate = 0 rpc_max_burst = 2 }", 429],
      ],
      readThrice,
    );
  });

  itInSimulation("a reload sets and lifts request_limits, separately for reads and writes", async (simulation) => {
    const server = await simulation.startServer();
    const isLimited = async (body?: string): Promise<boolean> => {
      for (let count = 0; count < 15; count++) if ((await server.status("/v1/kv/a", body ? { body } : {})) >= 429) return true;
      return false;
    };
    const limitedKinds = async () => ({ writes: await isLimited("1"), reads: await isLimited() });
    await server.assertAfterReloads(
      [
        ['limits { request_limits { mode = "permissive" read_rate = 0.1 write_rate = 0.1 } }', { writes: false, reads: false }],
        ['limits { request_limits { mode = "enforcing" read_rate = 0.1 } }', { writes: false, reads: true }],
        ['limits { request_limits { mode = "enforcing" write_rate = 0.1 } }', { writes: true, reads: false }],
        ["limits { request_limits { read_rate = 0.1 write_rate = 0.1 } }", { writes: false, reads: false }],
      ],
      limitedKinds,
    );
  });

  itInSimulation("the server port closes connections beyond a reloaded limit, and those that stay silent", async (simulation) => {
    const server = await simulation.startServer('limits { rpc_handshake_timeout = "1s" }', []);
    await server.reload('limits { rpc_handshake_timeout = "1s" rpc_max_conns_per_client = 2 }');
    const { streams } = simulation.world.host("caller").runtime;

    const secondsUntilClosed = async (): Promise<number> => {
      const stream = await streams.connect({ host: server.host.address, port: 8300 }, { timeout: 1000 });
      const openedAt = simulation.world.now;
      await Promise.allSettled([stream.read()]);
      return Math.round((simulation.world.now - openedAt) / 1000);
    };
    const seconds = await Promise.all([secondsUntilClosed(), secondsUntilClosed(), secondsUntilClosed()]);
    assert.deepEqual(seconds.sort(), [0, 1, 1]);
  });
});

describe("secrets in the configuration", () => {
  itInSimulation(
    "no secret of the configuration appears in the agent's API or its log, also after a reload",
    async (simulation) => {
      const gossipKey = "SECRET".padEnd(43, "A");
      const settings = (edition: string) => `
      encrypt = "${gossipKey}="
      log_level = "trace"
      retry_join_wan = ["provider=digitalocean tag_name=a api_token=SECRET-1"]
      retry_join = ["provider=digitalocean tag_name=a api_token=SECRET-20"]
      http_config { response_headers { "X-Api-Key" = "SECRET-21" } }
      atlas_token = "SECRET-2"
      acl { tokens {
        default = "SECRET-3${edition}" agent = "SECRET-4${edition}" agent_recovery = "SECRET-5${edition}"
        replication = "SECRET-6${edition}" dns = "SECRET-7${edition}" config_file_service_registration = "SECRET-8${edition}"
      } }
      connect { ca_config { private_key = "SECRET-9" } }
      auto_config { intro_token = "SECRET-10" }
      cloud { client_secret = "SECRET-11" }
      telemetry { circonus_api_token = "SECRET-12" }
      service { name = "web" token = "SECRET-13" check { ttl = "1m" token = "SECRET-14" } }
      check { name = "ping" http = "http://user:SECRET-15@10.0.0.9/" interval = "1s" token = "SECRET-16" }
      watches = [{ type = "key" key = "a" args = ["true"] token = "SECRET-17" }]`;
      const server = await simulation.startServer([denyByDefault, settings("a")]);
      // The server asks its join addresses before it bootstraps, and loading a provider takes real
      // time.
      while ((await server.status("/v1/acl/token/self", { token: managementSecret })) !== 200) await simulation.pass(100);
      await server.reload([denyByDefault, settings("b")]);
      await server.request("/v1/kv/a?token=SECRET-18");
      await server.call("/v1/agent/token/dns", { body: { Token: "SECRET-19" } });
      await simulation.pass(1000);

      const shown = [...server.log];
      for (const route of ["self", "services", "checks", "warnings", "metrics", "members"])
        shown.push(JSON.stringify(await server.call(`/v1/agent/${route}`)));
      assert.deepEqual(shown.join("\n").match(new RegExp(`.{0,80}(?:SECRET|${managementSecret}).{0,4}`, "g")), null);
    },
  );
});
