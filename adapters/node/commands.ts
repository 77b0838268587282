/** The entry of dist/commands.cjs: the short commands on Node, as one script. */
import type { AddressInfo } from "node:net";
import { runCommand, runConsul } from "../compose/main.ts";
import { builtin } from "../node-api/builtin.ts";
import { createRuntime } from "./runtime.ts";

const net = builtin<typeof import("node:net")>("node:net");

/** Runs the command of this process, then exits. */
export function run(): void {
  void runConsul(createRuntime({ gated: true }));
}

/** Frequent commands, each with an answer of an agent. All others share most of their code. */
const rehearsals = {
  members: [{ Name: "a", Addr: "127.0.0.1", Port: 8301, Status: 1, Tags: { role: "consul", build: "1.8.7:" } }],
  "kv get a": [{ Key: "a", Value: "YQ==" }],
  "kv put a a": true,
  "catalog services": { a: [] },
};

/**
 * Runs commands against a listener in this process, so that V8 compiles their code and Node's.
 * Rejects if one fails.
 */
export async function rehearse(): Promise<void> {
  for (const [words, answer] of Object.entries(rehearsals)) {
    const body = JSON.stringify(answer);
    const response = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    const server = net().createServer((socket) => socket.once("data", () => socket.end(response)));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` };
    const runtime = createRuntime({ gated: true });
    const code = await runCommand({ ...runtime, host: { ...runtime.host, argv: words.split(" "), env } });
    server.close();
    if (code !== 0) throw new Error(`the rehearsal of "consul ${words}" ended with code ${code}`);
  }
}
