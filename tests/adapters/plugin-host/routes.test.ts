/** The routes and the middleware of plugins, and the permissions with which they act. */
import { Hono } from "hono";
import { timeout } from "hono/timeout";
import type { Client, PluginMiddleware, PluginRoute, RouteContext } from "../../../adapters/plugin-host/mod.ts";
import { aclConfig, hcl, managementSecret, tokenWith } from "../../support/acl.ts";
import type { AgentHandle } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { agentWith, deferred, statusOf, whenAborted } from "../../support/plugins.ts";
import { settle } from "../../support/virtual-clock.ts";
import { waitFor } from "../../support/wait-limit.ts";

const ok = () => new Response("ok");
const withToken = (token: string, method = "GET") => ({ method, headers: { "X-Consul-Token": token } });
const agentServing = (route: Partial<PluginRoute>, options?: Parameters<typeof agentWith>[1]) =>
  agentWith(({ addRoute }) => addRoute({ path: "/v1/own/", handler: ok, ...route }), options);

describe("a plugin's route", () => {
  it("a route's handler gets a standard Request, the decoded subpath and the client's address", async () => {
    const handler: PluginRoute["handler"] = async (request, { subpath, remoteAddress }) =>
      Response.json([request.url, await request.text(), subpath, remoteAddress], { status: 201, headers: { "X-Own": "1" } });
    await using agent = await agentServing({ methods: ["POST"], handler }, { listen: "random" });

    const url = `${agent.url}/v1/own/a%20b/c?x=1`;
    const response = await fetch(url, { method: "POST", body: "hello" });
    assert.deepEqual([response.status, response.headers.get("X-Own")], [201, "1"]);
    assert.deepEqual(await response.json(), [url, "hello", "a b/c", "127.0.0.1"]);
    assert.equal((await agent.fetch("/v1/own/a")).status, 405);
  });

  it("a route's finished body is sent with its length, and the head of an unfinished body is sent without waiting", async () => {
    const { readable, writable } = new TransformStream();
    const handler: PluginRoute["handler"] = (_, { subpath }) => new Response(subpath === "finished" ? "whole" : readable);
    await using agent = await agentServing({ handler });

    const finished = await agent.fetch("/v1/own/finished");
    assert.deepEqual([finished.headers.get("Content-Length"), await finished.text()], ["5", "whole"]);

    const unfinished = await agent.fetch("/v1/own/unfinished");
    assert.equal(unfinished.headers.get("Content-Length"), null);
    void new Blob(["later"]).stream().pipeTo(writable);
    assert.equal(await unfinished.text(), "later");
  });

  it("a route needs agent:read or agent:write by default, and otherwise its own permission", async () => {
    await using agent = await agentWith(
      ({ addRoute }) => {
        addRoute({ path: "/v1/default", handler: ok });
        addRoute({ path: "/v1/key", permission: { resource: "key", action: "write", name: "a" }, handler: ok });
        addRoute({ path: "/v1/none", permission: "none", handler: ok });
      },
      { config: aclConfig },
    );
    const reader = await tokenWith(agent.fetch, hcl("agent_prefix::read"));
    const writer = await tokenWith(agent.fetch, hcl("key:a:write"));
    const status = async (path: string, token: string, method?: string) =>
      (await agent.fetch(path, withToken(token, method))).status;

    assert.deepEqual([await status("/v1/default", reader), await status("/v1/default", writer)], [200, 403]);
    assert.equal(await status("/v1/default", reader, "PUT"), 403);
    assert.deepEqual([await status("/v1/key", reader), await status("/v1/key", writer)], [403, 200]);
    assert.equal(await status("/v1/none", ""), 200);
  });

  const write = async ({ caller, subpath }: RouteContext) => Response.json(await caller.kv.put(subpath, "x"));
  const writers: Record<string, PluginRoute["handler"]> = {
    function: (_, context) => write(context),
    "Hono app": new Hono<{ Bindings: RouteContext }>().all("*", (c) => write(c.env)),
  };
  for (const [kind, handler] of Object.entries(writers))
    it(`the caller client of a ${kind} has the request's token and not the plugin's, and a denial becomes 403`, async () => {
      const config = { ...aclConfig, plugins: { subject: { token: managementSecret } } };
      await using agent = await agentServing({ permission: "none", handler }, { config });
      const token = await tokenWith(agent.fetch, hcl("key:a:write"));

      assert.equal((await agent.fetch("/v1/own/a", withToken(token))).status, 200);
      assert.equal((await agent.fetch("/v1/own/b", withToken(token))).status, 403);
      assert.equal((await agent.fetch("/v1/own/a")).status, 403);
      assert.equal(statusOf(agent).errorCount, 0);
    });

  it("allow_write_http_from restricts a route's caller client, and not the plugin's own client", async () => {
    await using agent = await agentWith(
      ({ addRoute, consul }) => {
        addRoute({ path: "/v1/own/", handler: (_, context) => write(context) });
        return { start: () => consul.kv.put("own", "x") };
      },
      { config: { http_config: { allow_write_http_from: ["10.0.0.0/8"], block_endpoints: ["/v1/catalog"] } } },
    );
    assert.equal((await agent.fetch("/v1/own/a")).status, 403);
    assert.equal((await agent.consul.kv.get("own"))?.text, "x");
    await assert.rejects(agent.consul.request("/v1/catalog/nodes"), /Endpoint is blocked/);
  });

  it("a client that disconnects from a streaming route aborts request.signal and closes the caller client", async () => {
    const ended = deferred<Client>();
    const handler: PluginRoute["handler"] = (request, { caller }) =>
      new Response(
        new ReadableStream({
          async start(controller) {
            for await (const _entry of caller.kv.watch("a")) controller.enqueue(new Uint8Array(1));
            await whenAborted(request.signal);
            ended.resolve(caller);
          },
        }),
      );
    await using agent = await agentServing({ handler }, { listen: "random" });
    const client = new AbortController();
    const response = await fetch(`${agent.url}/v1/own/`, { signal: client.signal });
    await response.body!.getReader().read();
    client.abort();

    const caller = await ended.promise;
    await waitFor(
      () => caller.kv.get("a").catch(({ code }) => code),
      (code) => code === "closed",
    );
  });

  const failures: Record<string, readonly [PluginRoute["handler"], string]> = {
    throws: [() => assert.fail("s3cret"), "s3cret"],
    "sets an invalid header": [
      () => new Response("", { headers: { a: "\x01" } }),
      "the response header a has a control character",
    ],
    "returns a network error": [() => Response.error(), "a response cannot have the status 0"],
    "returns no Response": [() => ({ a: 1 }) as never, "the handler must return a Response"],
    "is an app that responds with 500": [new Hono().all("*", (c) => c.text("", 500)), "its app responded with the status 500"],
  };
  for (const [how, [handler, message]] of Object.entries(failures))
    it(`a route whose handler ${how} gives 500, and only the plugin's status has the error`, async () => {
      await using agent = await agentServing({ handler });
      const response = await agent.fetch("/v1/own/");
      assert.equal(response.status, 500);
      assert.ok(!(await response.text()).includes(message));
      assert.equal(statusOf(agent).lastError?.message, `failed in the route /v1/own/: ${message}`);
    });

  it("a route that streams text instead of bytes fails its response, and the agent keeps serving", async () => {
    const ended = deferred<unknown>();
    const handler = ({ signal }: Request) => {
      ended.resolve(whenAborted(signal));
      return new Response(new ReadableStream({ start: (controller) => controller.enqueue("text") }));
    };
    await using agent = await agentServing({ handler }, { listen: "random" });
    await assert.rejects(fetch(`${agent.url}/v1/own/`).then((response) => response.text()));
    assert.match(statusOf(agent).lastError!.message, /must be Uint8Arrays/);
    await ended.promise;
    assert.equal((await agent.fetch("/v1/status/leader")).status, 200);
  });

  it("a route responds with 413 to a body above 1 MiB and with 400 to malformed JSON, which are no errors of the plugin", async () => {
    await using agent = await agentServing({ handler: async (request) => Response.json(await request.json()) });
    assert.equal((await agent.fetch("/v1/own/", { method: "PUT", body: "{" })).status, 400);
    assert.equal((await agent.fetch("/v1/own/", { method: "PUT", body: "x".repeat(2 ** 20 + 1) })).status, 413);
    assert.equal(statusOf(agent).errorCount, 0);
  });

  it("a Hono app sees the path below its route, and no handler sees a path with dot segments", async () => {
    const app = new Hono().all("*", (c) => c.text(c.req.path));
    await using agent = await agentServing({ handler: app });
    assert.equal(await (await agent.fetch("/v1/own/a/b")).text(), "/a/b");
    assert.notEqual((await agent.fetch("/v1/own/a%2F..%2Fb", { redirect: "manual" })).status, 200);
    assert.equal(statusOf(agent).errorCount, 0);
  });

  it("a route's signal is aborted however its response ends, and a function's own 500 is no error", async () => {
    const signals: AbortSignal[] = [];
    const cancelled: string[] = [];
    const handler: PluginRoute["handler"] = ({ signal, method }, { subpath }) => {
      signals.push(signal);
      if (subpath === "endless") return new Response(new ReadableStream({ cancel: () => void cancelled.push(method) }));
      return subpath === "empty" ? new Response(null, { status: 204 }) : new Response("own", { status: 500 });
    };
    await using agent = await agentServing({ handler });
    assert.equal((await agent.fetch("/v1/own/empty")).status, 204);
    assert.equal(await (await agent.fetch("/v1/own/text")).text(), "own");
    await agent.fetch("/v1/own/endless", { method: "HEAD" });
    await (await agent.fetch("/v1/own/endless")).body?.cancel();
    await Promise.all(signals.map(whenAborted));
    assert.deepEqual([cancelled, statusOf(agent).errorCount], [["HEAD", "GET"], 0]);
  });

  it("a route's signal is aborted when its body fails, even if nobody reads that body", async () => {
    const ended = deferred<unknown>();
    const handler = ({ signal }: Request) => {
      ended.resolve(whenAborted(signal));
      return new Response(new ReadableStream({ start: (controller) => controller.error(new Error("broken")) }));
    };
    await using agent = await agentServing({ handler });
    await agent.fetch("/v1/own/");
    await ended.promise;
    assert.equal(statusOf(agent).lastError?.message, "failed in the route /v1/own/: broken");
  });

  it("a route that fails because its plugin stops responds with 503, and that is no error of the plugin", async () => {
    const arrived = deferred();
    const handler: PluginRoute["handler"] = async ({ signal }) => {
      arrived.resolve();
      await whenAborted(signal);
      throw signal.reason;
    };
    const agent = await agentServing({ handler });
    const response = agent.fetch("/v1/own/");
    await arrived.promise;
    await agent.stop();
    assert.deepEqual([(await response).status, statusOf(agent).errorCount], [503, 0]);
  });

  it("addRoute rejects a route that is malformed or whose path is taken", async () => {
    const cases: readonly (readonly [object, RegExp])[] = [
      [{ path: "/v1/own/:id" }, /without parameters or wildcards/],
      [{ path: "/v1/kv/own" }, /the route \/v1\/kv\/ already serves/],
      [{ path: "/v1/first" }, /already serves/],
      [{ handler: new Hono() }, /must end in "\/"/],
      [{ path: "v1/own" }, /must be a plain path/],
      [{ path: "/v1/../own" }, /must be a plain path/],
      [{ handler: {} }, /a function or a Hono app/],
      [{ handler: null }, /a function or a Hono app|is required/],
      [{ handler: undefined }, /handler is required/],
      [{ methods: ["HEAD"] }, /one of GET, PUT, POST, DELETE, PATCH/],
      [{ permission: { resource: "operator" } }, /action is required/],
      [{ permission: { action: "read" } }, /resource is required/],
      [{ methods: [] }, /methods is empty/],
      [{ permissions: "none" }, /has no "permissions"/],
      [{ permission: "open" }, /must be "none" or/],
      [{ permission: { resource: "key", action: "read" } }, /name is required/],
      [{ permission: { resource: "operator", action: "read", name: "a" } }, /name must be left out/],
    ];
    await using agent = await agentWith(({ addRoute }) => {
      addRoute({ path: "/v1/first", handler: ok });
      for (const resource of ["agent", "node", "operator"] as const)
        addRoute({ path: `/v1/agent/self-${resource}`, permission: { resource, action: "read" }, handler: ok });
      for (const [route, message] of cases) assert.throws(() => addRoute({ path: "/v1/own", handler: ok, ...route }), message);
    });
    assert.equal(statusOf(agent).lastError, undefined);
  });
});

describe("a plugin's middleware", () => {
  it("middleware gets the client's address, and does not apply to the clients inside the agent", async () => {
    await using agent = await agentWith(({ addMiddleware }) =>
      addMiddleware({ handler: async (c) => c.text(c.env.remoteAddress, 401) }),
    );
    assert.equal(await (await agent.fetch("/v1/kv/a")).text(), "127.0.0.1");
    assert.equal(await agent.consul.kv.put("a", "b"), true);
  });

  for (const path of ["/v1/kv/", "/v1/kv"])
    it(`middleware for "${path}" covers all paths of the route /v1/kv/`, async () => {
      await using agent = await agentWith(({ addMiddleware }) => addMiddleware({ path, handler: async (c) => c.text("", 401) }));
      for (const target of ["/v1/kv/", "/v1/kv/a/b"]) assert.equal((await agent.fetch(target)).status, 401);
      assert.equal((await agent.fetch("/v1/status/leader")).status, 200);
    });

  it("middleware for a path that is both an exact route and a prefix covers both", async () => {
    await using agent = await agentWith(({ addMiddleware }) =>
      addMiddleware({ path: "/v1/query", handler: async (c) => c.text("", 401) }),
    );
    for (const target of ["/v1/query", "/v1/query/a/execute"]) assert.equal((await agent.fetch(target)).status, 401);
  });

  it("addMiddleware rejects a percent-encoded path, which would never match", async () => {
    await using agent = await agentWith(({ addMiddleware }) =>
      addMiddleware({ path: "/v1/kv/a%20b", handler: (_, next) => next() }),
    );
    assert.match(statusOf(agent).lastError!.message, /without percent-encoding/);
  });

  it("middleware passes a request on only once, also with the arguments of hono/combine", async () => {
    let requests = 0;
    await using agent = await agentWith(({ addMiddleware, addRoute }) => {
      addRoute({ path: "/v1/own", handler: () => Response.json(++requests) });
      addMiddleware({
        path: "*",
        handler: async (c, next: (argument: unknown) => Promise<void>) => void (await Promise.all([next(c), next(c)])),
      });
      addMiddleware({ handler: (_, next: (argument: unknown) => Promise<void>) => next(null) });
      for (const path of ["v1/kv", 1]) assert.throws(() => addMiddleware({ path, handler() {} } as never), /must be a pattern/);
      assert.throws(() => addMiddleware({} as never), /handler is required/);
    });
    assert.deepEqual([await (await agent.fetch("/v1/own")).json(), statusOf(agent).errorCount], [1, 0]);
  });

  it("middleware that fails after next() sends neither the API's body nor its headers", async () => {
    const handler: PluginMiddleware["handler"] = async (c, next) => {
      if (c.req.path === "/v1/direct") return new Response("", { headers: { a: "\x01" } });
      await next();
      c.header("a", "\x01");
      return undefined;
    };
    await using agent = await agentWith(({ addMiddleware }) => addMiddleware({ handler }));
    for (const path of ["/v1/direct", "/v1/catalog/nodes"]) {
      const response = await agent.fetch(path);
      assert.deepEqual([response.status, response.headers.get("X-Consul-Index")], [500, null]);
    }
  });

  it("middleware that has set a response does not pass the request on", async () => {
    const handler: PluginMiddleware["handler"] = (c, next) => {
      c.res = c.text("no", 401);
      return next();
    };
    await using agent = await agentWith(({ addMiddleware }) => addMiddleware({ handler }));
    assert.equal((await agent.fetch("/v1/kv/a", { method: "PUT", body: "b" })).status, 401);
    assert.equal(await agent.consul.kv.get("a"), undefined);
  });

  it("Hono's timeout middleware responds without waiting for a route that hangs", async () => {
    await using agent = await agentWith(({ addMiddleware, addRoute }) => {
      addRoute({ path: "/v1/own", handler: () => new Promise(() => {}) });
      addMiddleware({ handler: timeout(1) });
    });
    assert.equal((await agent.fetch("/v1/own")).status, 504);
  });

  it("middleware that calls next() without await still gets the API's response sent", async () => {
    await using agent = await agentWith(({ addMiddleware }) => addMiddleware({ handler: async (_, next) => void next() }));
    assert.equal(await (await agent.fetch("/v1/kv/a", { method: "PUT", body: "b" })).json(), true);
  });

  it("a required plugin's middleware keeps passing requests on while the agent shuts down", async () => {
    const statuses: number[] = [];
    const agent: AgentHandle = await agentWith(
      ({ addMiddleware }) => {
        addMiddleware({ handler: (_, next) => next() });
        return { stop: async () => statuses.push((await agent.fetch("/v1/status/leader")).status) };
      },
      { config: { plugins: { subject: { required: true } } } },
    );
    await agent.stop();
    assert.deepEqual(statuses, [200]);
  });

  it("middleware that throws, calls next(error), or calls next() late or never fails the request before it has an effect", async () => {
    let lateNext = async (): Promise<void> => {};
    const handlers: PluginMiddleware["handler"][] = [
      () => assert.fail("broken"),
      (_, next: (error: Error) => Promise<void>) => next(new Error("unauthorized")),
      async (_, next: (error: Error) => Promise<void>) => {
        void next(new Error("not awaited"));
        await settle();
      },
      async (_, next) => {
        lateNext = next;
      },
    ];
    for (const handler of handlers) {
      await using agent = await agentWith(({ addMiddleware }) => addMiddleware({ handler }));
      assert.equal((await agent.fetch("/v1/kv/a", { method: "PUT", body: "b" })).status, 500);
      await lateNext();
      assert.equal(await agent.consul.kv.get("a"), undefined);
      assert.match(statusOf(agent).lastError!.message, /^failed in its middleware/);
    }
  });
});
