/** The CommonJS builds of the client under Jest, and beside msw and nock. */
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSite } from "../adapters/fetch/suite.ts";
import { assert, describe, it } from "../support/harness.ts";
import { startMesh } from "../support/mesh.ts";
import { root, run, temporaryFolder, toolModules } from "../support/program.ts";
import { waitLimit } from "../support/wait-limit.ts";

const tools = toolModules("test-runners");
const cwd = temporaryFolder();
// program/package.test.ts shows that `require` leads to these files.
cpSync(join(root, "dist/client-mesh.cjs"), join(cwd, "node_modules/proconsul/client.js"));
cpSync(join(root, "dist/client.cjs"), join(cwd, "node_modules/proconsul/portable.js"));
for (const name of ["msw", "msw-2", "nock", "nock-14"]) symlinkSync(join(tools, name), join(cwd, "node_modules", name));
symlinkSync(join(root, "node_modules/axios"), join(cwd, "node_modules/axios"));
writeFileSync(join(cwd, "package.json"), "{}");

const jestSource = `const fs = require("node:fs/promises");
const { ConsulError, createClient } = require("proconsul/client");
jest.setTimeout(${waitLimit});
const options = { shutdownDelay: 0 };
const consul = createClient(options);
afterAll(() => consul.close());
const listed = async (name) => {
  for await (const checks of consul.watch("/v1/health/checks/" + name)) if (checks.length > 0) return checks[0];
};

test("values of Node's realm", async () => {
  for (const { kv } of [consul, require("proconsul/portable").createClient()])
    for (const read of ["arrayBuffer", "blob", "json"]) {
      await kv.put("a", await new Response('{"b":[1]}')[read](), structuredClone({ datacenter: "dc1" }));
      expect((await kv.get("a")).text).toBe('{"b":[1]}');
    }
  expect(await consul.request("/v1/catalog/datacenters")).toStrictEqual(["dc1"]);
  await consul.register({ name: "sick", check: () => fs.readFile("missing").catch((error) => error) });
  expect((await listed("sick")).Status).toBe("critical");
});
test("errors", async () => {
  await expect(consul.fetch("http://nobody/")).rejects.toThrow(ConsulError);
  await expect(createClient("127.0.0.1:1").kv.get("a")).rejects.toMatchObject({ code: "unavailable" });
});
test.each(["http", "http2"])("calls over %s", async (name) => {
  await consul.register(require(name).createServer((request, response) => request.pipe(response)).listen(0, "127.0.0.1"), { name });
  await listed(name);
  const bytes = new TextEncoder().encode("hi");
  for (const body of ["hi", Buffer.from("hi"), bytes, bytes.buffer, new Blob(["hi"]), new Blob(["hi"]).stream()])
    expect(await (await consul.fetch("http://" + name, { method: "POST", body, duplex: "half" })).text()).toBe("hi");
});
test("mutual TLS", async () => {
  const echo = createClient({ ...options, as: "echo" });
  await echo.serve(async (request) => new Response(await request.text()), { address: "127.0.0.1" });
  await listed("echo");
  const text = echo.fetch("http://echo/", { method: "POST", body: "hi" }).then((response) => response.text());
  expect(await text.finally(() => echo.close())).toBe("hi");
});`;

const withMsw = (
  name: string,
  bypass: string,
) => `const mocked = require("${name}").http.get(/mocked$/, () => new Response("mock"));
  require("${name}/node").setupServer(mocked).listen({ ${bypass}: "bypass" });`;
const withNock = (nock: string, host: RegExp) =>
  `${nock}(${host}, { allowUnmocked: true }).persist().get("/mocked").reply(200, "mock");`;

// A library that mocks sockets sees a request only after an instance was chosen. It pretends that
// every connection succeeds, and shows no certificate.
const mocks = {
  "msw 3": { setUp: withMsw("msw", "onUnhandledFrame"), mocksSockets: true },
  "nock 15": { setUp: withNock('require("nock").default', /127/), mocksSockets: true },
  "msw 2": { setUp: withMsw("msw-2", "onUnhandledRequest"), mocksSockets: false },
  "nock 14": { setUp: withNock('require("nock-14")', /web|absent/), mocksSockets: false },
};

const callerSource = (mocksSockets: boolean) => `const assert = require("node:assert/strict");
const consul = require("proconsul/client").createClient();
const axios = require("axios").create({ httpAgent: consul.httpAgent(), proxy: false });
(async () => {
  const body = "x".repeat(1e6);
  for (let round = 0; round < 3; round++) {
    assert.equal((await axios.post("http://web/", body)).data.length, body.length);
    assert.equal((await axios.get("http://web/routed", { headers: { Via: "me" } })).data, "other /routed me");
    assert.equal((await axios.get("http://${mocksSockets ? "web" : "absent"}/mocked")).data, "mock");
    assert.equal((await consul.fetch("http://web/", { method: "POST", body }).then((response) => response.text())).length, body.length);
    assert.equal(await (await consul.fetch("http://web/mocked")).text(), "mock");
  }
  await assert.rejects(axios.get("http://nobody/"), { code: "unknown-service" });
  await assert.rejects(axios.get("http://broken/"), { code: "ECONNRESET" });
  const secure = require("proconsul/client").createClient({ as: "secure", shutdownDelay: 0 });
  await secure.serve(() => new Response(body), { address: "127.0.0.1" });
  for await (const found of consul.watch("/v1/health/connect/secure")) if (found.length > 0) break;
  if (${mocksSockets}) await assert.rejects(secure.fetch("http://secure/"), /certificate/);
  else assert.equal((await (await secure.fetch("http://secure/")).text()).length, body.length);
  await Promise.all([consul, secure].map((each) => each.close()));
  console.log("done");
})();`;

describe("the client in the tests of its users", () => {
  it("the client works under Jest without configuration, and leaves nothing open", async () => {
    await using agent = (await startMesh()).agent;
    writeFileSync(join(cwd, "client.test.js"), jestSource);
    const env = { CONSUL_HTTP_ADDR: `${agent.url}`, TMPDIR: temporaryFolder(), FORCE_COLOR: "0" };
    const { code, stderr } = await run(process.execPath, [join(tools, "jest/bin/jest.js")], { cwd, env });
    assert.equal(code, 0, stderr);
    assert.match(stderr, /5 passed, 5 total/);
  });

  it("Jest finds no open handle after it has loaded the client", async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, "package.json"), "{}");
    const entry = JSON.stringify(join(cwd, "node_modules/proconsul/client.js"));
    writeFileSync(join(folder, "load.test.js"), `const client = require(${entry}); test("loads", () => void client);`);
    const command = [join(tools, "jest/bin/jest.js"), "--detectOpenHandles"];
    const { code, stdout, stderr } = await run(process.execPath, command, { cwd: folder, env: { TMPDIR: temporaryFolder() } });
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout + stderr, /open handle/);
  });

  for (const [name, { setUp, mocksSockets }] of Object.entries(mocks))
    it(`httpAgent() and consul.fetch get both mocked and real responses beside ${name}, and the process exits`, async () => {
      await using agent = (await startMesh()).agent;
      await using site = createSite(`${agent.url}`);
      await site.start("web", "echo", {}, async (request, response) => response.end(Buffer.concat(await request.toArray())));
      if (!mocksSockets) await site.list("web", "dead", 1);
      await site.start("other", "other");
      await site.start("broken", "broken", {}, ({ socket }) => socket.destroy());
      await site.configure("proxy-defaults", "global", { Config: { protocol: "http" } });
      const Match = { HTTP: { PathExact: "/routed", Methods: ["GET"], Header: [{ Name: "via", Exact: "me" }] } };
      await site.configure("service-router", "web", { Routes: [{ Match, Destination: { Service: "other" } }] });
      // msw looks for localStorage, at which Node 26 prints a warning.
      writeFileSync(
        join(cwd, "caller.js"),
        `delete globalThis.localStorage; ${setUp} setTimeout(process.exit, ${waitLimit}, 2).unref(); ${callerSource(mocksSockets)}`,
      );
      const { code, stdout, stderr } = await run(process.execPath, ["caller.js"], {
        cwd,
        env: { CONSUL_HTTP_ADDR: `${agent.url}` },
      });
      assert.deepEqual({ code, stdout, stderr }, { code: 0, stdout: "done\n", stderr: "" });
    });
});
