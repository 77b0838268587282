/** A cluster with TLS and ACLs, set up as the output of `consul tls init` says. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, type Cleanup } from "./harness.ts";
import { claimPortRange } from "./port-range.ts";
import { consulCommand, RunningAgent, run, temporaryFolder } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

/** Starts the servers s1, s2, … on their own loopback addresses. All agents end with the test. */
export async function secureCluster(test: Cleanup, serverCount: number) {
  const cwd = temporaryFolder();
  const folder = join(cwd, "consul-tls");
  const { network } = await claimPortRange();
  const addressOf = (host: number): string => `${network}.0.${host}`;
  const hosts = Array.from({ length: serverCount }, (_, at) => at + 1);
  const named = hosts.map((host) => `s${host}=${addressOf(host)}`);
  const init = await run(...consulCommand(["tls", "init", "-config-dir=.", ...named]), { cwd });
  assert.equal(init.code, 0, init.stderr);
  const management = readFileSync(join(folder, "management.token"), "utf8").trim();

  /** `within` is the agent's working directory. It gets the subfolder `data`. */
  const start = async (
    host: number,
    within: string,
    args: readonly string[],
    ready = /Synced node info/,
  ): Promise<RunningAgent> => {
    const address = addressOf(host);
    // The agents share a machine. Each has the usual ports, on its own address.
    const here = [
      `-hcl=addresses { http = "${address}" dns = "${address}" }`,
      "-http-port=8500",
      "-dns-port=8600",
      "-data-dir=data",
    ];
    const agent = await RunningAgent.start({ address, args: [...args, ...here], cwd: within, ready });
    test.after(() => agent.stop());
    return agent;
  };
  const servers = await Promise.all(hosts.map((host) => start(host, join(folder, `s${host}`), ["-config-dir=."])));

  /** Repeats a request with the management token until it succeeds, and returns its JSON. */
  const manage = async <Result>(
    method: string,
    path: string,
    body?: string,
    at = servers[0] as RunningAgent,
  ): Promise<Result> => {
    const send = () => at.request(method, path, body, { "X-Consul-Token": management });
    return JSON.parse((await waitFor(send, ({ status }) => status === 200)).body);
  };
  const invite = async (): Promise<string> =>
    `-join-code=${(await manage<{ Code: string }>("PUT", "/v1/operator/invites")).Code}`;
  const createToken = async (rights: object): Promise<string> =>
    (await manage<{ SecretID: string }>("PUT", "/v1/acl/token", JSON.stringify(rights))).SecretID;
  return { folder, printed: init.stdout, management, servers, addressOf, start, manage, invite, createToken };
}
