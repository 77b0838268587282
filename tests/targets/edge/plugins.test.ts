import { gzipSync } from "node:zlib";
import { transform } from "esbuild";
import { assert, describe, it } from "../../support/harness.ts";
import { bundleWorker, deploy, token } from "./deployment.ts";

const plain = await bundleWorker();
const withPlugins = await bundleWorker(`
  import { Consul as Original } from "proconsul/edge";
  import { aclPlugin, preparedQueriesPlugin } from "proconsul/features";

  export class Consul extends Original {
    constructor(state, env) {
      super(state, env, { plugins: [aclPlugin, preparedQueriesPlugin] });
    }
  }
  export { default } from "./worker.js";
`);

const acl = { enabled: true, default_policy: "deny", tokens: { master: token, agent: token } };

describe("a Durable Object without optional plugins", () => {
  it("a Durable Object agent returns 501 on the routes of a missing plugin and names the plugin", async (test) => {
    const { send } = await deploy(test, plain);
    const paths = { acl: "/v1/acl/tokens", "prepared-queries": "/v1/query", connect: "/v1/connect/intentions" };
    for (const [plugin, path] of Object.entries(paths)) {
      const response = await send(path);
      assert.equal(response.status, 501, path);
      assert.match(await response.text(), new RegExp(`needs the plugin "${plugin}"`));
    }
  });

  it("a Durable Object agent without the acl plugin returns 500 if ACLs are enabled", async (test) => {
    const { send } = await deploy(test, plain, { CONSUL_LOCAL_CONFIG: { acl } });
    const response = await send("/v1/kv/a", { method: "PUT" });
    assert.equal(response.status, 500);
    assert.match(await response.text(), /sets acl.enabled, which needs the plugin "acl"/);
  });
});

describe("a Durable Object with a user's plugin", () => {
  it("a plugin in a Durable Object calls a service by name, and httpAgent() fails with not-supported", async (test) => {
    const worker = await bundleWorker(`
      import { Consul as Original } from "proconsul/edge";

      globalThis.fetch = async (url) => new Response(url);
      const setup = ({ addRoute, consul }) => {
        const handler = async (_, { caller }) => {
          const texts = [consul, caller].map(async (client) => (await client.fetch("http://web/a")).text());
          const code = Promise.resolve().then(consul.httpAgent).catch((error) => error.code);
          return Response.json(await Promise.all([...texts, code]));
        };
        addRoute({ path: "/v1/call", handler });
      };

      export class Consul extends Original {
        constructor(state, env) {
          super(state, env, { plugins: [{ name: "call", setup }] });
        }
      }
      export { default } from "./worker.js";
    `);
    const { get, put } = await deploy(test, worker);
    await put("/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service: { Service: "web", Port: 80 } });
    assert.deepEqual(await get("/v1/call"), ["http://10.0.0.1:80/a", "http://10.0.0.1:80/a", "not-supported"]);
  });
});

describe("a Durable Object with aclPlugin and preparedQueriesPlugin", () => {
  it("a Durable Object agent with plugins serves ACL tokens and prepared queries after a restart", async (test) => {
    const { send, get, put, killAndRestart } = await deploy(test, withPlugins, { CONSUL_LOCAL_CONFIG: { acl } });
    const create = async (query: object) => (await send("/v1/query", { method: "POST", body: JSON.stringify(query) })).status;
    await put("/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service: { Service: "web", Port: 80 } });
    await put("/v1/acl/policy", { Name: "keys", Rules: 'key_prefix "" { policy = "read" }' });
    const { AccessorID, SecretID } = await put("/v1/acl/token", { Policies: [{ Name: "keys" }] });
    assert.equal(await create({ Name: "all", Service: { Service: "web" } }), 200);
    assert.equal(await create({ Name: "restricted", Token: SecretID, Service: { Service: "web" } }), 200);

    await killAndRestart();
    assert.equal((await get(`/v1/acl/token/${AccessorID}`)).Policies[0].Name, "keys");
    assert.equal((await get("/v1/query/all/execute")).Nodes[0].Service.Port, 80);
    // This query runs with its own token, which may read no service.
    assert.deepEqual((await get("/v1/query/restricted/execute")).Nodes, []);
    assert.equal((await send("/v1/connect/intentions")).status, 501);
    // The object admits only its own token, whatever the ACLs allow.
    assert.equal((await send("/v1/kv/a", { headers: { "X-Consul-Token": SecretID } })).status, 403);
  });

  it("aclPlugin and preparedQueriesPlugin add less than 130 kB to the Durable Object bundle", async () => {
    const sizeOf = async (bundle: string): Promise<number> => {
      const { code } = await transform(bundle, { minify: true, format: "esm" });
      console.log(`MEASURED: minified Durable Object: ${code.length} bytes, ${gzipSync(code).length} gzipped`);
      return code.length;
    };
    // These two plugins take 100 kB, and all five take 170 kB.
    assert.ok((await sizeOf(withPlugins)) - (await sizeOf(plain)) < 130_000);
  });
});
