/** The HTTP API at a Unix socket. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, freePorts, RunningAgent, run, temporaryFolder } from "../support/program.ts";

describe("an agent at a Unix socket", () => {
  it("unix_sockets sets the owner, group and mode of the HTTP socket, and rejects an unknown user", async () => {
    const socket = join(temporaryFolder(), "api");
    const args = (access: string) => [
      "-dev",
      "-hcl",
      `addresses { http = "127.0.0.1 unix://${socket}" } unix_sockets { ${access} }`,
    ];
    const agent = await RunningAgent.start({ args: args('user = "daemon" group = "2" mode = "0660"') });
    const { uid, gid, mode } = statSync(socket);
    assert.deepEqual([uid, gid, mode & 0o777], [1, 2, 0o660]);
    await agent.stop();
    await assert.rejects(
      RunningAgent.start({ args: args('user = "nobodyx"') }),
      /Failed setting up socket: .*unknown user nobodyx/,
    );
  });

  it("an agent replaces the Unix socket of a killed agent, but not that of a running one", async () => {
    const socket = join(temporaryFolder(), "api");
    const http = `addresses { http = "127.0.0.1 unix://${socket}" }`;
    const members = () => run(consulPath, ["members"], { env: { CONSUL_HTTP_ADDR: `unix://${socket}` } });
    const first = await RunningAgent.start({ args: ["-dev", "-node=first", "-hcl", http] });
    assert.match((await members()).stdout, /^first /m);
    await first.stop();

    const second = await RunningAgent.start({ args: ["-dev", "-node=second", "-hcl", http] });
    assert.match(second.output, /\[WARN\] +agent: Replacing socket: path=/);
    const ports = (await freePorts(4)).map((port, at) => `-${["dns", "server", "serf-lan", "serf-wan"][at]}-port=${port}`);
    const third = await run(consulPath, ["agent", "-dev", "-hcl", `addresses { http = "unix://${socket}" }`, ...ports]);
    assert.equal(third.code, 1);
    assert.match(third.stdout, /listen unix .*: bind: address already in use\. Another agent may be running/);
    assert.match((await members()).stdout, /^second /m);
    await second.stop();
  });
});
