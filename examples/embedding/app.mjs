// A web server with an agent in its own process. It registers itself with a health check, and then
// finds and calls itself, as any other service would.
import { once } from "node:events";
import { createServer } from "node:http";
import { createAgent } from "proconsul";
import { createClient } from "proconsul/client";

const server = createServer((_, response) => response.end("Hello from web")).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address();

// This agent is a cluster of its own. To join another: { config: { server: false, retry_join } }.
const agent = await createAgent();
await agent.local.registerService({ name: "web", port, check: { tcp: `127.0.0.1:${port}`, interval: "1s" } });

// The instance is healthy when its check has passed for the first time.
const web = createClient({ address: agent.url }).service("web");
for await (const instances of web.watch()) if (instances.length > 0) break;

const { host } = await web.pick();
console.log(await (await fetch(`http://${host}/`)).text());

await agent.stop();
server.close();
