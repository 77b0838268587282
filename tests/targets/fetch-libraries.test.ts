/** The libraries in the table of docs/guides/fetch.md, each with a call by service name. */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import { createSite } from "../adapters/fetch/suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, it } from "../support/harness.ts";
import { root, toolModules } from "../support/system.ts";

// Only a module beside the packages resolves their names as an application does.
const loader = join(toolModules("fetch-libraries"), "../load.mjs");
writeFileSync(loader, "export const load = (name) => import(name);\n");
const { load } = await import(pathToFileURL(loader).href);

/** Every call is first redirected to a URL that is built from Host. */
const respond: RequestListener = async (request, response) => {
  const body = await text(request);
  const [, first, kind] = request.url!.split(/[/?]/);
  const send = (content: string, type = "application/json") => response.writeHead(200, { "content-type": type }).end(content);
  // Connect refuses redirects, and a stream cannot follow one.
  if (first === "direct") return send(body, request.headers["content-type"]);
  if (first !== "moved") return response.writeHead(307, { location: `http://${request.headers.host}/moved${request.url}` }).end();
  if (kind === "events") return send('data: {"word":"hello"}\n\n', "text/event-stream");
  if (kind === "graphql") return send(JSON.stringify({ data: json }));
  if (kind === "trpc") return send(`{"result":{"data":${body}}}`);
  if (kind !== "mcp") return send(body);
  if (!body.includes('"initialize"')) return response.writeHead(body ? 202 : 405).end();
  const { id, params } = JSON.parse(body);
  return send(JSON.stringify({ jsonrpc: "2.0", id, result: { ...params, serverInfo: params.clientInfo } }));
};

const consulAgent = await createAgent();
const site = createSite(consulAgent.url!);
await site.start("api", "api", {}, respond);
const { fetch } = site.consul;
const agent = site.consul.httpAgent();
after(() => {
  agent.destroy();
  site[Symbol.dispose]();
  return consulAgent.stop();
});

const json = { word: "hello" };
const baseURL = "http://api";
const echo = `${baseURL}/echo`;
const graphql = `${baseURL}/graphql`;
const direct = `${baseURL}/direct`;
const post = { method: "POST", body: JSON.stringify(json) };

/** Each gets the exports of its package, and resolves to `json`. */
const libraries: Record<string, (exports: Awaited<ReturnType<typeof load>>) => Promise<unknown>> = {
  ky: ({ default: ky }) => ky.create({ fetch }).post(echo, { json }).json(),
  ofetch: ({ createFetch }) => createFetch({ fetch })("/echo", { baseURL, method: "POST", body: json }),
  "@better-fetch/fetch": ({ createFetch }) =>
    createFetch({ baseURL, customFetchImpl: fetch, throw: true })("/echo", { body: json }),
  "openapi-fetch": async ({ default: create }) => (await create({ baseUrl: baseURL, fetch }).POST("/echo", { body: json })).data,
  "graphql-request": ({ GraphQLClient }) => new GraphQLClient(graphql, { fetch }).request("{ word }"),
  async "@apollo/client"({ ApolloClient, HttpLink, InMemoryCache, gql }) {
    const client = new ApolloClient({ link: new HttpLink({ uri: graphql, fetch }), cache: new InMemoryCache() });
    return (await client.query({ query: gql("{ word }") })).data;
  },
  "@urql/core": async ({ Client, fetchExchange }) =>
    (await new Client({ url: graphql, fetch, exchanges: [fetchExchange] }).query("{ word }", {})).data,
  "@trpc/client": ({ createTRPCClient, httpLink }) =>
    createTRPCClient({ links: [httpLink({ url: `${baseURL}/trpc`, fetch })] }).say.mutate(json),
  "hono/client": async ({ hc }) => (await hc(baseURL, { fetch }).echo.$post({ json })).json(),
  async "@connectrpc/connect-web"({ createConnectTransport }) {
    const { StringValueSchema: schema } = await load("@bufbuild/protobuf/wkt");
    const method = { name: "Say", parent: { typeName: "Echo" }, methodKind: "unary", input: schema, output: schema };
    const transport = createConnectTransport({ baseUrl: direct, fetch });
    return { word: (await transport.unary(method, undefined, undefined, {}, { value: json.word })).message.value };
  },
  async eventsource({ EventSource }) {
    const source = new EventSource(`${baseURL}/events`, { fetch });
    const event = new Promise<MessageEvent>((onmessage, onerror) => Object.assign(source, { onmessage, onerror }));
    return JSON.parse((await event.finally(() => source.close())).data);
  },
  async openai({ OpenAI }) {
    const client = (path: string) => new OpenAI({ baseURL: baseURL + path, apiKey: "a", fetch, maxRetries: 0 });
    assert.match(await client("/direct").files.create({ file: new File(["content"], "a"), purpose: "batch" }), /\ncontent\r/);
    for await (const chunk of await client("/events").chat.completions.create({ stream: true })) return chunk;
  },
  async "@modelcontextprotocol/sdk/client"({ Client }) {
    const { StreamableHTTPClientTransport } = await load("@modelcontextprotocol/sdk/client/streamableHttp.js");
    const client = new Client({ name: json.word, version: "1" });
    await client.connect(new StreamableHTTPClientTransport(new URL(`${baseURL}/mcp`), { fetch }));
    await client.close();
    return { word: client.getServerVersion().name };
  },
  async axios({ default: axios }) {
    const { data } = await axios.post(echo, json, { adapter: "fetch", env: { fetch } });
    return (await axios.post(echo, data, { httpAgent: agent, proxy: false })).data;
  },
  got: ({ default: got }) => got.post(echo, { json, agent: { http: agent } }).json(),
  superagent: async ({ default: superagent }) => (await superagent.post(echo).agent(agent).send(json)).body,
  "node-fetch": async ({ default: nodeFetch }) => (await nodeFetch(echo, { ...post, agent })).json(),
  async "socket.io-client"({ io }) {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const chat = new (await load("socket.io")).Server(server);
    chat.on("connection", () => chat.emit("said", json));
    await site.list("chat", "chat", (server.address() as AddressInfo).port);
    const socket = io("http://chat", { agent, transports: ["websocket"] });
    const said = new Promise((resolve, reject) => socket.on("said", resolve).on("connect_error", reject));
    return said.finally(() => socket.close() && chat.close());
  },
};

for (const [name, call] of Object.entries(libraries))
  it(`${name} calls a service by its name`, async () => assert.deepEqual(await call(await load(name)), json));

it("consul.fetch takes the objects of node-fetch, formdata-node and web-streams-polyfill", async () => {
  const { Request, Headers, Blob } = await load("node-fetch");
  const { FormData, File } = await load("formdata-node");
  const { ReadableStream } = await load("web-streams-polyfill");
  assert.equal(await site.said(new Request(echo, post)), post.body);
  for (const body of [new Blob(["a"]), new File(["a"], "b"), ReadableStream.from([Buffer.from("a")])]) {
    const response = await fetch(direct, { ...post, body, headers: new Headers({ "content-type": "a/b" }) });
    assert.deepEqual([await response.text(), response.headers.get("content-type")], ["a", "a/b"]);
  }
  const body = new FormData();
  body.set("a", new File(["b"], "c"));
  assert.equal(await ((await (await fetch(direct, { ...post, body })).formData()).get("a") as Blob).text(), "b");
});

it("the guide lists exactly the tested libraries, with their versions", () => {
  const read = (path: string) => readFileSync(join(root, path), "utf8");
  const { dependencies } = JSON.parse(read("scripts/toolchain/fetch-libraries/package.json"));
  const packages = Object.keys(libraries).map((name) => /^(@[^/]+\/)?[^/]+/.exec(name)![0]);
  assert.deepEqual(
    [...read("docs/guides/fetch.md").matchAll(/^\| `(.+?)` \| ([\d.]+) \|/gm)].map((row) => row.slice(1)),
    packages.map((name) => [name, dependencies[name]]),
  );
});
