/**
 * One server under Wine and two on Linux, with TLS. In each round, the Windows server and one Linux
 * server take writes until both are killed. The Windows server then returns with the other Linux
 * server, so only its own disk can supply those writes.
 */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestAuthority, testAuthority } from "../support/certificates.ts";
import { portsFor, readJson, until } from "../support/group.ts";
import { assert, it } from "../support/harness.ts";
import { type Ports, portFlags, RunningAgent, request, root, temporaryFolder } from "../support/program.ts";
import { tlsFiles, verifyAll } from "../support/tls-files.ts";
import { waitFor } from "../support/wait-limit.ts";
import { needsWine, Wine } from "../support/wine.ts";

const rounds = 8;
const writesPerRound = 300;
const writersPerServer = 4;
const running = /Consul agent running!/;

interface Server {
  readonly ports: Ports;
  /** Resolves with the function that kills it. */
  start(): Promise<() => Promise<void>>;
}

interface Cluster {
  readonly authority: TestAuthority;
  readonly allPorts: readonly Ports[];
}

/** Writes a server's files, and returns its flags. `toOwnPath` names a path for its system. */
async function configure({ authority, allPorts }: Cluster, folder: string, toOwnPath = (path: string) => path) {
  const files = { ...(await tlsFiles(folder, authority, { role: "server" })), data_dir: join(folder, "data") };
  const config = {
    ...verifyAll,
    ...Object.fromEntries(Object.entries(files).map(([key, path]) => [key, toOwnPath(path)])),
    retry_join: allPorts.map(({ serfLan }) => `127.0.0.1:${serfLan}`),
    retry_interval: "1s",
    autopilot: { server_stabilization_time: "1s", cleanup_dead_servers: false },
  };
  const file = join(folder, "server.json");
  writeFileSync(file, JSON.stringify(config));
  return ["-server", "-bootstrap-expect=3", "-bind=127.0.0.1", `-config-file=${toOwnPath(file)}`];
}

async function createLinuxServer(cluster: Cluster, ports: Ports): Promise<Server> {
  const args = [...(await configure(cluster, temporaryFolder())), `-node=linux-${ports.server}`];
  return {
    ports,
    async start() {
      const agent = await RunningAgent.start({ args, ports, ready: running });
      return () => agent.stop();
    },
  };
}

async function createWindowsServer(cluster: Cluster, ports: Ports): Promise<Server> {
  const wine = new Wine();
  const cwd = join(wine.drive, "Ann Lee");
  mkdirSync(cwd);
  cpSync(join(root, "dist"), join(cwd, "dist"), { recursive: true });
  const args = [...(await configure(cluster, cwd, (path) => wine.windowsPath(path))), "-node=windows", ...portFlags(ports)];
  return {
    ports,
    async start() {
      const agent = wine.start(["node", "dist\\consul.cjs", "agent", ...args], { cwd });
      await agent.said(running);
      return async () => {
        agent.child.kill("SIGKILL");
        await agent.ended;
        // After a reboot, other programs have the process IDs of before.
        wine.stop();
        assert.doesNotMatch(agent.output(), /shutdown complete/i, "the server had time to stop in order");
      };
    },
  };
}

/** Writes keys, each with its name as its value, until the server is gone. */
async function writeUntilKilled({ ports }: Server, acknowledged: string[]): Promise<void> {
  for (;;) {
    const key = crypto.randomUUID();
    const response = await request(ports.http, "PUT", `/v1/kv/${key}`, key).catch(() => undefined);
    if (response === undefined) return;
    if (response.status === 200) acknowledged.push(key);
  }
}

async function assertHolds({ ports }: Server, keys: readonly string[]): Promise<void> {
  const entries = await readJson<{ Key: string; Value: string }[]>(ports.http, "/v1/kv/?recurse&consistent");
  const values = new Map(entries.map(({ Key, Value }) => [Key, atob(Value)]));
  const lost = keys.filter((key) => values.get(key) !== key);
  assert.deepEqual(lost, []);
}

it(`a Windows server with two Linux servers and TLS loses no acknowledged write in ${rounds} kills`, needsWine, async () => {
  const allPorts = (await portsFor(3)) as [Ports, Ports, Ports];
  const cluster = { authority: await testAuthority(), allPorts };
  const windows = await createWindowsServer(cluster, allPorts[0]);
  let present = await createLinuxServer(cluster, allPorts[1]);
  let absent = await createLinuxServer(cluster, allPorts[2]);
  let [killAbsent, ...kills] = await Promise.all([absent.start(), windows.start(), present.start()]);
  for (const { http } of allPorts)
    await until<{ Servers: { Voter: boolean }[] }>(
      http,
      "/v1/operator/raft/configuration?stale",
      ({ Servers }) => Servers?.filter(({ Voter }) => Voter).length === 3,
    );
  await killAbsent();

  const acknowledged: string[] = [];
  for (let round = 0; round < rounds; round++) {
    const enough = acknowledged.length + writesPerRound;
    const writers = [windows, present].flatMap((server) =>
      Array.from({ length: writersPerServer }, () => writeUntilKilled(server, acknowledged)),
    );
    await waitFor(
      async () => acknowledged.length,
      (count) => count >= enough,
    );
    await Promise.all([...kills.map((kill) => kill()), ...writers]);
    [present, absent] = [absent, present];
    kills = await Promise.all([windows.start(), present.start()]);
    for (const server of [windows, present]) await assertHolds(server, acknowledged);
  }
  kills.push(await absent.start());
  await assertHolds(absent, acknowledged);
  await Promise.all(kills.map((kill) => kill()));
  console.log(`MEASURED: a Windows server kept ${acknowledged.length} acknowledged writes through ${rounds} kills`);
});
