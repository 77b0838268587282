/** Real processes compete for one data directory, and find out that their machine has rebooted. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { after, type TestContext } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, type StartOptions, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const needsNamespaces = { skip: (await run("unshare", ["-pmf", "true"])).code !== 0 && "creating namespaces needs root" };
const inUse = /The data directory is in use/;

function longPath(): string {
  const path = join(temporaryFolder(), "x".repeat(120));
  mkdirSync(path);
  return path;
}

async function start(test: TestContext, directory: string, { args = [], ...options }: StartOptions = {}): Promise<RunningAgent> {
  const server = ["-server", "-bootstrap", "-node=s1", "-bind=127.0.0.1", `-data-dir=${directory}`];
  const agent = await RunningAgent.start({ ...options, args: [...server, ...args] });
  test.after(() => agent.stop());
  return agent;
}

/** Returns a command that runs `consul` in new namespaces, after the shell command `prepare`. */
function inNamespaces(flags: string, prepare: string): string {
  const path = join(temporaryFolder(), "consul");
  writeFileSync(path, `#!/bin/sh\nexec unshare ${flags} sh -ec '${prepare}; exec "$0" "$@"' ${consulPath} "$@"\n`, {
    mode: 0o755,
  });
  return path;
}

describe("the lock of a data directory", () => {
  it(
    "an agent in other PID, mount and network namespaces is kept out of a long path until the first is killed",
    needsNamespaces,
    async (test) => {
      const directory = longPath();
      const first = await start(test, directory);
      const command = inNamespaces("-pnf --mount-proc --kill-child", "ip link set lo up");
      await assert.rejects(start(test, directory, { command }), inUse);
      await first.stop();
      await start(test, directory, { command });
      await assert.rejects(start(test, directory), inUse);
    },
  );

  it("exactly one of three agents that start together on one data directory runs", async (test) => {
    const directory = temporaryFolder();
    const started = await Promise.allSettled([1, 2, 3].map(() => start(test, directory)));
    const errors = started.flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : []));
    assert.equal(errors.filter((error) => inUse.test(error)).length, 2, errors.join("\n"));
    assert.equal(errors.length, 2);
  });

  it("a paused agent keeps its data directory, also when the queue of its socket is full", async (test) => {
    const directory = temporaryFolder();
    const first = await start(test, directory);
    first.signal("SIGSTOP");
    const path = join(directory, readdirSync(directory).find((name) => name.endsWith(".alive")) as string);
    const isQueued = () =>
      new Promise<boolean>((resolve) => {
        const socket = connect(path, () => resolve(socket.destroy() === socket)).on("error", () => resolve(false));
      });
    while (await isQueued());
    await assert.rejects(start(test, directory), inUse);
  });

  it("the program of a check that outlives a killed agent does not keep the data directory", async (test) => {
    const directory = temporaryFolder();
    const pidFile = join(temporaryFolder(), "pid");
    const first = await start(test, directory, { args: ["-enable-script-checks"] });
    const check = { Name: "long", Args: ["sh", "-c", `echo $$ >${pidFile}; exec sleep 600`], Interval: "1s", Timeout: "10m" };
    writeFileSync(pidFile, "");
    assert.equal((await first.request("PUT", "/v1/agent/check/register", JSON.stringify(check))).status, 200);
    const pid = await waitFor(async () => Number(readFileSync(pidFile, "utf8")), Boolean);
    after(() => void process.kill(pid, "SIGKILL"));
    assert.equal((await first.request("PUT", "/v1/kv/a", "x")).status, 200);
    await first.stop();
    await start(test, directory, { args: ["-hcl=enable_script_checks = false"] });
    assert.doesNotThrow(() => process.kill(pid, 0), "the program still runs");
  });
});

it(
  "a server with ACLs and no agent token ends its sessions after a reboot, but not after a restart",
  needsNamespaces,
  async (test) => {
    const directory = temporaryFolder();
    const bootFile = join(temporaryFolder(), "boot_id");
    const args = ['-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }'];
    const call = async (agent: RunningAgent, method: string, path: string) =>
      JSON.parse((await agent.request(method, `/v1/session/${path}?token=root`)).body);
    const sessionsAfterCreating = async (options: StartOptions): Promise<number> => {
      const agent = await start(test, directory, { args, ...options });
      await call(agent, "PUT", "create");
      const { length } = await call(agent, "GET", "list");
      await agent.stop();
      return length;
    };
    assert.equal(await sessionsAfterCreating({}), 1);
    assert.equal(await sessionsAfterCreating({}), 2);
    writeFileSync(bootFile, "another boot\n");
    const command = inNamespaces("-m", `mount --bind ${bootFile} /proc/sys/kernel/random/boot_id`);
    assert.equal(await sessionsAfterCreating({ command }), 1);
  },
);
