/**
 * The system forgets the address of a client that has reset its connection, but not its request.
 */
import { execFileSync } from "node:child_process";
import { createHttpServer } from "../../../adapters/ports/node-api/http/http-server.ts";
import { ConnectionAdmission } from "../../../adapters/ports/node-api/net/admission.ts";
import { createClock } from "../../../adapters/ports/node-api/system/clock.ts";
import { emptyBytes } from "../../../core/base/bytes.ts";
import { ConnectionBudget } from "../../../core/scheduling/limits/connection-budget.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { name } from "../../support/this-runtime.ts";

/** Halts this process meanwhile, so that the server accepts the connection only after the reset. */
function sendAndReset(port: number): void {
  const request = JSON.stringify("PUT / HTTP/1.1\r\nHost: x\r\n\r\n");
  const script = `import { connect } from "node:net"; const socket = connect(${port}, "127.0.0.1"); socket.write(${request}, () => socket.resetAndDestroy());`;
  const flags = { node: ["--input-type=module", "--eval"], bun: ["--eval"], deno: ["eval"] }[name] as readonly string[];
  execFileSync(process.execPath, [...flags, script]);
}

describe("an HTTP client that resets its connection at once", () => {
  it("the HTTP server does not mistake a TCP client that resets before accept for a Unix socket client", async () => {
    const hosts = new Set<string>();
    const listener = await createHttpServer(
      createClock(),
      silent,
      new ConnectionAdmission(
        () => undefined,
        { log() {} },
        () => new ConnectionBudget(Infinity),
      ),
    ).serve({
      at: { host: "127.0.0.1", port: 0 },
      fetch: () => assert.fail("`direct` answers all"),
      direct({ from }) {
        hosts.add(from.host);
        return { status: 200, headers: [], body: emptyBytes };
      },
      limits: { headerBytesMax: 1024, connectionsPerClientMax: () => 10 },
    });
    try {
      assert.ok("port" in listener.local);
      sendAndReset(listener.local.port);
      await (await fetch(`http://127.0.0.1:${listener.local.port}/`)).text();
      assert.deepEqual([...hosts], ["127.0.0.1"]);
    } finally {
      await listener.close(0);
    }
  });
});
