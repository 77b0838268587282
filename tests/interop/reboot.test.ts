/** A client agent ends the sessions of its earlier boot with ordinary calls, at any servers. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { findNewestConsul } from "../support/peer.ts";
import { consulPath, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor, withWaitLimit } from "../support/wait-limit.ts";

const found = findNewestConsul();
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

const slowGossip = '-hcl=gossip_lan { probe_interval = "5m" }';
const acl = '-hcl=acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';

for (const [name, command] of Object.entries({ Consul: "path" in found ? found.path : "", Proconsul: consulPath }))
  it(`a rebooted client agent ends its sessions at a server of ${name} if its token has node:write`, { skip }, async (test) => {
    const server = await RunningAgent.start({ command, args: ["-dev", "-node=s1", "-grpc-port=-1", slowGossip, acl] });
    test.after(() => server.stop());
    const put = async (agent: RunningAgent, path: string, body: object) => {
      const request = () => agent.request("PUT", `/v1/${path}?token=root`, JSON.stringify(body));
      return JSON.parse((await waitFor(request, ({ status }) => status === 200)).body);
    };
    const { SecretID: secret } = await put(server, "acl/token", { NodeIdentities: [{ NodeName: "c1", Datacenter: "dc1" }] });
    const directory = temporaryFolder();
    const args = ["-node=c1", "-bind=127.0.0.1", `-data-dir=${directory}`, `-retry-join=127.0.0.1:${server.ports.serfLan}`];
    let client: RunningAgent | undefined;
    /** Starts the client as after a reboot, and creates a session there at once. */
    const boot = async (token: string): Promise<string> => {
      await client?.stop();
      writeFileSync(join(directory, "boot-id"), "an earlier boot");
      const settings = `-hcl=acl { enabled = true, tokens { agent = "${token}" } }`;
      client = await RunningAgent.start({ args: [...args, settings], ready: /running/, ...(client && { ports: client.ports }) });
      return (await put(client, "session/create", {})).ID;
    };
    test.after(() => client?.stop());
    const sessions = async () => ((await server.json("/v1/session/list?token=root")) as { ID: string }[]).map(({ ID }) => ID);

    await boot(secret);
    const second = await boot(secret);
    assert.deepEqual(await sessions(), [second]);
    assert.doesNotMatch(server.output, /marking health critical/, "gossip has not noticed the reboot");
    const third = await boot("");
    assert.ok((await sessions()).includes(third));
    const rebooted = client ?? assert.fail("no client agent runs");
    await withWaitLimit(rebooted.said(/cannot end sessions from before this machine's boot/), () => rebooted.output);
  });
