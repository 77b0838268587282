/** `consul rendezvous` and `consul agent -atlas-join`, as docs/guides/auto-join.md has them. */
import { once } from "node:events";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, freePorts, RunningAgent, request, root, run, temporaryFolder } from "../support/program.ts";
import { startRendezvous } from "../support/rendezvous-host.ts";
import { until } from "../support/until.ts";
import { waitFor } from "../support/wait-limit.ts";

const pem = (name: string): string => join(root, `tests/cases/tls/${name}.pem`);

async function tokenCommand(directory: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(consulPath, ["rendezvous", "token", ...args, `-data-dir=${directory}`]);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}

function startServer(node: string, token: string, endpoint: string): Promise<RunningAgent> {
  const server = ["-server", "-bootstrap-expect=3", `-node=${node}`, "-bind=127.0.0.1", `-data-dir=${temporaryFolder()}`];
  return RunningAgent.start({
    args: [...server, "-atlas-join", "-atlas=me/infrastructure", `-atlas-token=${token}`, "-log-level=trace"],
    env: { ATLAS_ENDPOINT: endpoint, SSL_CERT_FILE: pem("ca") },
    ready: /Registered at the rendezvous server/,
  });
}

describe("consul rendezvous", () => {
  it("`consul rendezvous` forms a cluster that survives its outage and excludes other infrastructures", async (test) => {
    const directory = temporaryFolder();
    const token = await tokenCommand(directory, "create", "me/infrastructure");
    const flags = [`-port=${await freePorts(1)}`, "-lease=3s", `-cert-file=${pem("server")}`, `-key-file=${pem("server.key")}`];
    let host = await startRendezvous(directory, flags);
    test.after(() => host.stop("SIGKILL"));
    const servers = await Promise.all(["a", "b", "c"].map((node) => startServer(node, token, host.url)));
    test.after(() => Promise.all(servers.map((server) => server.stop())));
    const [first] = servers as [RunningAgent];
    await until<unknown[]>(first, "/v1/catalog/nodes", ({ length }) => length === 3);
    assert.match(first.output, / Atlas: \(Infrastructure: 'me\/infrastructure' Join: true\)\n/);

    const otherToken = await tokenCommand(directory, "create", "you/other");
    const beforeLoss = first.output.length;
    await host.stop("SIGKILL");
    const audit = host.output();
    for (const node of "abc") assert.match(audit, new RegExp(`"event":"join".*"node":"${node}".*"from":"127.0.0.1"`));
    await first.said(/Cannot register at the rendezvous server/, beforeLoss);
    await first.retryConsul(["kv", "put", "still", "here"]);

    host = await startRendezvous(directory, flags);
    const embedded = (node_name: string, keys: string, role: object) =>
      createAgent({
        config: { node_name, ...role, retry_join: [`provider=atlas endpoint=${host.url} ca_file="${pem("ca")}" ${keys}`] },
      });
    await using _late = await embedded("late", `infrastructure=me/infrastructure token=${token}`, { server: false });
    await until<unknown[]>(first, "/v1/catalog/nodes", ({ length }) => length === 4);
    await using other = await embedded("other", `infrastructure=you/other token=${otherToken}`, { bootstrap: true });
    await using thief = await embedded("thief", `infrastructure=me/infrastructure token=${otherToken}`, { bootstrap: true });
    const [ofOther, ofThief] = await waitFor(
      async () => [other, thief].map(({ api }) => api.discovered()[0]),
      ([found, refused]) => found?.error === "" && /for another infrastructure/.test(refused?.error ?? ""),
    );
    assert.deepEqual([ofOther?.addresses, ofThief?.addresses], [[other.joinAddress], []]);
    const members = (await first.json("/v1/agent/members")) as { Name: string }[];
    assert.deepEqual(members.map(({ Name }) => Name).sort(), ["a", "b", "c", "late"]);

    const self = JSON.stringify(await first.json("/v1/agent/self"));
    assert.match(self, /provider=atlas/);
    for (const shown of [self, first.output, audit]) assert.ok(!shown.includes(token.slice(-20)));
    const untrusting = await run(consulPath, ["discover", `provider=atlas infrastructure=a/b token=x endpoint=${host.url}`]);
    assert.match(untrusting.stderr, /certificate/);
  });

  it("`consul rendezvous token` works with the server up or down, and a corrupt token file fails the startup", async () => {
    const directory = temporaryFolder();
    const host = await startRendezvous(directory);
    assert.equal(statSync(join(directory, "admin.json")).mode & 0o077, 0);
    await tokenCommand(directory, "revoke", await tokenCommand(directory, "create", "me/gone"));
    await host.stop("SIGKILL");
    const tokens = await Promise.all([1, 2].map(() => tokenCommand(directory, "create", "me/a", "-description=web")));
    for (const token of tokens) assert.match(token, /^\w{16}\.\w{48}$/);
    assert.match(await tokenCommand(directory, "list"), /^ID .*(\n\w{16} +me\/a +\S+ +web){2}$/);

    const file = join(directory, "tokens", String(tokens[0]).slice(0, 16));
    writeFileSync(file, readFileSync(file, "utf8").replace("me/a", "me/b"));
    const { code, stderr } = await run(consulPath, ["rendezvous", `-data-dir=${directory}`, "-port=0"]);
    assert.deepEqual([code, stderr.split(". ")[0]], [1, `The file ${file} is corrupt`]);
  });

  it("`consul rendezvous` returns 413 for a large Content-Length before the body arrives", async (test) => {
    const host = await startRendezvous(temporaryFolder());
    test.after(() => host.stop("SIGKILL"));
    const socket = connect(Number(new URL(host.url).port), "127.0.0.1");
    socket.write("PUT / HTTP/1.1\r\nHost: meet\r\nContent-Length: 1000000\r\n\r\n");
    const [response] = await once(socket, "data");
    socket.destroy();
    assert.match(String(response), /^HTTP\/1.1 413 /);
  });

  it("`consul rendezvous` fails to start with swapped TLS certificate and key files", async () => {
    const swapped = [`-cert-file=${pem("server.key")}`, `-key-file=${pem("server")}`];
    await assert.rejects(startRendezvous(temporaryFolder(), swapped), /Error reading the TLS files/);
  });

  for (const [proxies, client] of [
    ["127.0.0.0/8", "192.0.2.7"],
    ["10.0.0.0/8", "127.0.0.1"],
  ])
    it(`consul rendezvous -trusted-proxy=${proxies} logs ${client} as the client of a forwarded request`, async () => {
      const host = await startRendezvous(temporaryFolder(), [`-trusted-proxy=${proxies}`]);
      const headers = { "x-forwarded-for": "198.51.100.1, 192.0.2.7, 127.0.0.2" };
      await request(Number(new URL(host.url).port), "GET", "/v1/admin/tokens", undefined, headers);
      assert.equal(await host.stop("SIGTERM"), 0);
      assert.equal(/"event":"refused","from":"(.*)"/.exec(host.output())?.[1], client);
    });
});
