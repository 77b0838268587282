/**
 * The entry of dist/stand-in.cjs. It runs Node with its own arguments, and meanwhile answers the
 * rehearsals of adapters/node/commands.ts in place of an agent. A listener in the builder itself
 * would put Node's modules for clusters, processes and DNS into the image.
 */
import { spawn } from "node:child_process";
import { type AddressInfo, createServer } from "node:net";

const answers = {
  "GET /v1/agent/members": [{ Name: "a", Addr: "127.0.0.1", Port: 8301, Status: 1, Tags: { role: "consul", build: "1.8.7:" } }],
  "GET /v1/kv/a": [{ Key: "a", Value: "YQ==" }],
  "PUT /v1/kv/a": true,
  "GET /v1/catalog/services": { a: [] },
};

function responseTo(request: string): string {
  const body = JSON.stringify(Object.entries(answers).find(([start]) => request.startsWith(start))?.[1] ?? null);
  return `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

const server = createServer((socket) => {
  socket.on("error", () => {}).once("data", (request) => socket.end(responseTo(String(request))));
});
server.listen(0, "127.0.0.1", () => {
  const env = { ...process.env, CONSUL_HTTP_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  const builder = spawn(process.execPath, process.argv.slice(2), { env, stdio: "inherit" });
  builder.once("exit", (code) => process.exit(code ?? 1));
  process.once("SIGTERM", () => builder.kill("SIGKILL"));
});
