/** The client on Node, with imitations of the globals and the gaps of other runtimes. */
import { EventEmitter, once } from "node:events";
import { createRequire } from "node:module";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { compileFunction } from "node:vm";
import { buildSync } from "esbuild";
import { FakeAgent, range } from "../adapters/client/fake-agent.ts";
import { assert, it } from "../support/harness.ts";
import { root } from "../support/system.ts";
import { waitLimit } from "../support/wait-limit.ts";

/** Returns a function that evaluates the module anew. */
function compile(file: string) {
  const { outputFiles } = buildSync({
    entryPoints: [`adapters/client/${file}`],
    absWorkingDir: root,
    bundle: true,
    write: false,
    platform: "node",
    logLevel: "error",
  });
  const evaluate = compileFunction(`${outputFiles[0]!.text}; return module.exports`, [
    "module",
    "require",
    "globalThis",
    "process",
  ]);
  return (globals: Record<string, unknown>, require: (name: string) => unknown = createRequire(import.meta.url)) =>
    evaluate({}, require, globals, globals["process"]);
}

it("consul.fetch registers, retries and ejects without process, and with only a part of it", async (test) => {
  const load = compile("fetch/fetch.ts");
  test.mock.method(globalThis, "fetch", async (url: string) => (url.includes("h1") ? Promise.reject("broken") : new Response()));
  const unsupported = () => assert.fail("not supported");
  const ofNextJs = { getBuiltinModule: unsupported, prependListener: unsupported };
  for (const process of [undefined, {}, { getBuiltinModule() {} }, ofNextJs]) {
    const agent = new FakeAgent();
    agent.list("web", [{}, {}]);
    const consul = load({ process }).createClient({
      fetch: agent.options.fetch,
      onError: agent.options.onError,
      shutdownDelay: 0,
      shutdownTimeout: waitLimit,
    });
    await consul.register({ name: "web", id: "chosen" });
    for (const _ of range(12)) await consul.fetch("http://web/");
    await consul.close();
    assert.deepEqual([agent.errors, agent.take(/deregister/).length], [[], 1]);
  }
});

it("register() makes an app listen on a free port only if it cannot have missed a server of that app", async () => {
  const load = compile("fetch/fetch.ts");
  const getBuiltinModule = createRequire(import.meta.url);
  const having = (name: string) => ({ getBuiltinModule, getActiveResourcesInfo: () => ["Timeout", name] });
  const app = Object.assign(() => {}, { listen: () => assert.fail("it listens") });
  const register = (globals: Record<string, unknown>, options = {}) =>
    load(globals)
      .createClient("a")
      .register(app, { name: "web", ...options });
  const unsure = [
    having("TCPServerWrap"),
    having("GetAddrInfoReqWrap"),
    { getBuiltinModule },
    { getActiveResourcesInfo: () => [] },
  ];
  for (const globals of [...unsure.map((process) => ({ process })), { process: having("PipeWrap"), Bun: {} }])
    await assert.rejects(register(globals), { code: "bad-request", message: /or a port/ });
  await assert.rejects(register({ process: having("PipeWrap") }), /it listens/);
  await assert.rejects(register({}, { port: 0 }), /it listens/);
});

it("consul.fetch on Bun streams a pipe, reads a file that claims to be empty, and lets Bun encode a form with one", async () => {
  const { normalizeBody } = compile("fetch/body.ts")({ Bun: {} });
  const fileOf = (size: number) =>
    Object.defineProperties(new Blob(["ab"], { type: "a/b" }), { size: { value: size }, slice: { value: () => ({ size }) } });
  const file = fileOf(2);
  assert.equal(await normalizeBody(file), file);
  assert.ok((await normalizeBody(fileOf(Infinity))) instanceof ReadableStream);
  const { size, type } = await normalizeBody(fileOf(0));
  assert.deepEqual([size, type, await normalizeBody(["a", "b"]).text(), normalizeBody([1, 2])], [2, "a/b", "ab", "1,2"]);
  for (const content of ["", "a"]) {
    const form = new FormData();
    form.set("text", "");
    form.set("file", new Blob([content]));
    assert.equal((await normalizeBody(form)) instanceof Blob, content === "");
  }
});

it("a registration on Deno uses loopback and the machine's addresses only with their permissions", async () => {
  const load = compile("mesh/platform.ts");
  const needed = ["net,127.0.0.1", "sys,hostname", "sys,networkInterfaces"];
  for (const missing of needed) {
    const granted = needed.filter((each) => each !== missing);
    const querySync = (permission: object) => ({
      state: granted.includes(`${Object.values(permission)}`) ? "granted" : "prompt",
    });
    const { platform } = load({ process, Deno: { permissions: { querySync } } });
    const bound = await platform.bindLoopbackPort(0);
    bound?.close();
    assert.deepEqual([bound === undefined, platform.networkId() === ""], [missing.startsWith("net"), missing.startsWith("sys")]);
  }
});

it("the lock of an ID gives up after two seconds on a taken port, and at once after any other failure", async (test) => {
  const load = compile("mesh/platform.ts");
  const { setTimeout } = globalThis;
  test.mock.method(globalThis, "setTimeout", (fire: () => void) => setTimeout(fire, 0));
  let closed = 0;
  // Each attempt takes 100 ms.
  test.mock.method(performance, "now", () => closed * 100);
  for (const [code, attempts] of Object.entries({ EADDRINUSE: 20, EACCES: 1 })) {
    closed = 0;
    const createSocket = () => {
      const socket = new EventEmitter();
      return Object.assign(socket, { close: () => closed++, bind: () => socket.emit("error", { code }) });
    };
    const { platform } = load({ process }, (name) =>
      name === "node:dgram" ? { createSocket } : createRequire(import.meta.url)(name),
    );
    assert.deepEqual([await platform.lockInstanceId("a"), closed], [undefined, attempts]);
  }
});

it("a TLS connection on Deno writes Latin-1 as bytes, and keeps the process alive through its TCP socket", async (test) => {
  const server = createServer((socket) => socket.end()).listen(0, "127.0.0.1");
  test.after(() => server.close());
  await once(server, "listening");
  const calls: string[] = [];
  const secure = new PassThrough({
    decodeStrings: false,
    transform: (data, _, done) => calls.push(Buffer.from(data).toString("hex")) && done(),
  });
  const handshake = async (plain: { takeSocket(onError: () => void): Socket }) => {
    Object.assign(plain.takeSocket(() => {}).resume(), { ref: () => calls.push("ref"), unref: () => calls.push("unref") });
    return { takeSocket: () => secure };
  };
  const route = {
    address: { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
    connectTimeout: waitLimit,
    handshake,
  };
  const socket = await compile("node-http/dial.ts")({ process, Deno: {} }).dial(route, new AbortController().signal);
  for (const encoding of ["latin1", "utf8"]) socket.write("é", encoding);
  socket.unref();
  socket.ref();
  assert.deepEqual([calls, socket.allowHalfOpen], [["e9", "c3a9", "unref", "ref"], false]);
});

it("a connection reads the response that has arrived before one of its writes fails", async (test) => {
  const server = createServer().listen(0, "127.0.0.1");
  test.after(() => server.close());
  await once(server, "listening");
  const route = { address: { host: "127.0.0.1", port: (server.address() as AddressInfo).port }, connectTimeout: waitLimit };
  const dialing = compile("node-http/dial.ts")({ process }).dial(route, new AbortController().signal);
  const [socket, [peer]] = await Promise.all([dialing, once(server, "connection")]);
  test.after(() => socket.destroy());
  peer.write("413");
  peer.destroy();
  // The first write causes a reset, and the second one fails.
  for (const piece of ["a", "b"]) socket.write(piece);
  assert.equal(`${await once(socket, "data")}`, "413");
});
