/** The ports while this process has no file descriptor to spare. */
import { closeSync, openSync } from "node:fs";
import { createRuntime as createBunRuntime } from "../../../adapters/runtimes/bun/runtime.ts";
import { createRuntime as createDenoRuntime } from "../../../adapters/runtimes/deno/runtime.ts";
import { createRuntime as createNodeRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { Address } from "../../../core/ports/net.ts";
import { ample } from "../../contract/subject.ts";
import { assert, describe, itExceptOn } from "../../support/harness.ts";

const create = "Bun" in globalThis ? createBunRuntime : "Deno" in globalThis ? createDenoRuntime : createNodeRuntime;
const exhaustionTime: Millis = 300;

/** Takes all file descriptors that this process may still have. */
function takeAll(): number[] {
  const taken: number[] = [];
  try {
    for (;;) taken.push(openSync("/dev/null", "r"));
  } catch {
    return taken;
  }
}

describe("file descriptor exhaustion", () => {
  const reasons = { win32: "sockets and processes take no file descriptors on Windows" };
  itExceptOn(
    reasons,
    "TCP, HTTP, UDP, process and file operations wait for a free file descriptor instead of failing",
    async () => {
      const { clock, datagrams, host, httpClient, httpServer, processes, streams } = create({ logSink: () => {} });
      const at = { host: "127.0.0.1", port: 0 };
      const server = await httpServer.serve({
        at,
        fetch: () => new Response("") as never,
        direct: () => ({ status: 200, headers: [], body: utf8("served") }),
        limits: { headerBytesMax: 65_536, connectionsPerClientMax: () => 100 },
      });
      const { port } = server.local as Address;
      const echo = await datagrams.bind(at, ({ from, payload }) => echo.send(from, payload.slice()));
      const waited = new Set<string>();
      const limitsOf = (name: string) => ({ timeout: ample, onResourceWait: () => void waited.add(name) });
      const taken = takeAll();
      const outcomes = Promise.all([
        streams.connect({ host: "127.0.0.1", port }, limitsOf("tcp")).then((stream) => stream.abort(new Error("done"))),
        httpClient.request({ method: "GET", url: `http://127.0.0.1:${port}/`, ...limitsOf("http") }),
        datagrams.bind(at, () => {}).then((socket) => socket.close()),
        datagrams.exchange?.({ host: "127.0.0.1", port: echo.local.port }, utf8("asked"), { timeout: ample }),
        processes.run({ argv: ["/bin/echo", "ran"], env: {}, ...limitsOf("process"), outputBytesMax: 100 }),
        host.readFile("/dev/null"),
      ]);
      assert.ok(host.memory().residentBytes >= 0);
      clock.after(exhaustionTime, () => {
        for (const descriptor of taken) closeSync(descriptor);
      });
      const [, response, , result, command] = await outcomes;
      assert.equal(text(response.body), "served");
      assert.deepEqual(command.kind === "exited" ? text(command.output) : command, "ran\n");
      // Deno's runtime has no `exchange`, because Deno cannot connect a UDP socket.
      assert.equal(result && text(result), "Deno" in globalThis ? undefined : "asked");
      assert.deepEqual([...waited].sort(), ["http", "process", "tcp"]);
      await Promise.all([server.close(0), echo.close()]);
    },
  );
});
