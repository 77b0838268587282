/** `consul tls renew`, with the listings of docs/guides/rotation.md. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { Page } from "../support/listings.ts";
import { ownPortRange } from "../support/port-range.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const guide = new Page("docs/guides/rotation.md");
const rotatedKey = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";

async function workstation(init: string) {
  const cwd = temporaryFolder();
  const path = (name: string) => join(cwd, "consul-tls", name);
  const read = (name: string) => readFileSync(path(name), "utf8");
  const certificate = (stem: string) => new X509Certificate(read(`${stem}.pem`));
  const attempt = (commands: string) => run("bash", ["-c", `set -e; consul() { "${consulPath}" "$@"; }\n${commands}`], { cwd });
  async function type(commands: string): Promise<void> {
    const { code, stderr } = await attempt(commands);
    assert.equal(code, 0, `${commands}\n${stderr}`);
  }

  await type(`consul tls init ${init}`);
  return { path, read, certificate, attempt, type };
}

describe("consul tls renew", () => {
  it("`consul tls renew` keeps the names and keys of all certificates, and creates a missing key", async () => {
    const { path, read, certificate, type } = await workstation("-days=2 -dc=eu -domain=corp.test a=fd00::1 b=server.b.example");
    const stems = ["a/server", "b/server", "client/client", "cli/cli"];
    const before = stems.map((stem) => ({ stem, old: certificate(stem), key: read(`${stem}-key.pem`) }));
    rmSync(path("cli/cli-key.pem"));
    await type("consul tls renew");

    for (const { stem, old, key } of before) {
      const renewed = certificate(stem);
      assert.deepEqual(
        [renewed.subject, renewed.subjectAltName, renewed.keyUsage],
        [old.subject, old.subjectAltName, old.keyUsage],
      );
      assert.ok(renewed.validToDate > old.validToDate, stem);
      assert.ok(renewed.checkPrivateKey(createPrivateKey(read(`${stem}-key.pem`))), stem);
      assert.equal(read(`${stem}-key.pem`) === key, stem !== "cli/cli", stem);
    }
    assert.equal(statSync(path("cli/cli-key.pem")).mode & 0o777, 0o600);
  });

  it("`consul tls renew` writes nothing for a wrong directory, an untrusted CA, a name that is taken or no gossip key", async () => {
    const { read, attempt } = await workstation("s1=10.0.0.1");
    const before = read("s1/server.pem");
    for (const [commands, expected] of [
      ["consul tls renew -dir=none", /Name the directory of "consul tls init" with -dir/],
      ["consul tls renew -dir=.", /must contain one CA key/],
      [`consul tls renew -encrypt=${rotatedKey} s1=10.0.0.2`, /s1 is for a server at another address/],
      ["consul tls renew s2=10.0.0.2", /needs the current gossip key. Run "consul keyring -list-primary"/],
      ["consul tls renew -encrypt=c2hvcnQ= s2=10.0.0.2", /-encrypt is not a gossip key/],
      ["consul tls ca create; mv consul-agent-ca* consul-tls; consul tls renew", /ca.pem does not contain the CA/],
    ] as const) {
      const { code, stderr } = await attempt(commands);
      assert.equal(code, 1, commands);
      assert.match(stderr, expected);
    }
    assert.equal(read("s1/server.pem"), before);
  });

  it("`consul tls renew NAME=ADDRESS` completes an interrupted run, removes its temporary files, and updates the key", async () => {
    const { path, read, type } = await workstation("s1=10.0.0.1");
    const add = (key: string) => type(`consul tls renew -encrypt=${key} s2=10.0.0.2`);
    const otherKey = "A".repeat(32);
    await add(otherKey);
    for (const name of ["server.pem", "server-key.pem", "acl.hcl"])
      renameSync(path(`s2/${name}`), path(`s2/${name}.0123456789abcdef.tmp`));
    writeFileSync(path("s2/tls.hcl.old"), "");
    await add(otherKey);
    assert.deepEqual(readdirSync(path("s2")).sort(), [...readdirSync(path("s1")), "tls.hcl.old"].sort());

    const before = read("s2/tls.hcl");
    await add(rotatedKey);
    assert.deepEqual(read("s2/tls.hcl").match(/^encrypt.*/gm), [`encrypt = "${rotatedKey}"`]);
    assert.equal(read("s2/tls.hcl"), before.replace(otherKey, rotatedKey));
  });

  it("a server from `consul tls renew NAME=ADDRESS` joins after a key rotation, and the guide's steps replace the CA of both servers", async () => {
    const { network } = await ownPortRange();
    const { path, read, certificate, type } = await workstation(`-config-dir . s1=${network}.0.1`);

    function start(host: number): Promise<RunningAgent> {
      const address = `${network}.0.${host}`;
      const args = [
        "-config-dir=.",
        `-data-dir=${temporaryFolder()}`,
        `-hcl=addresses { http = "${address}" dns = "${address}" }`,
      ];
      return RunningAgent.start({ address, args, cwd: path(`s${host}`), ready: /Synced node info/ });
    }
    const first = await start(1);
    const servers = [first];
    try {
      const token = read("management.token").trim();
      const rotation = await run(consulPath, ["keyring", "-rotate", `-http-addr=${network}.0.1:8500`, `-token=${token}`]);
      assert.equal(rotation.code, 0, rotation.stderr);
      await type(`consul tls renew -encrypt=${rotation.stdout.trim()} s2=${network}.0.2`);
      const second = await start(2);
      servers.push(second);

      const headers = { "X-Consul-Token": token };
      const write = (server: RunningAgent) => server.request("PUT", "/v1/kv/a", "1", headers);
      await waitFor(
        () => write(second),
        ({ status }) => status === 200,
      );

      for (const step of ["mkdir new-ca", "mv new-ca", "tee consul-tls"]) {
        await type(guide.take(step));
        for (const server of servers) {
          assert.equal((await server.request("PUT", "/v1/agent/reload", undefined, headers)).status, 200, step);
          for (const writer of servers) assert.equal((await write(writer)).body, "true", step);
        }
      }
      assert.equal(read("s2/ca.pem"), read("consul-agent-ca.pem"));
      assert.ok(certificate("s2/server").verify(certificate("consul-agent-ca").publicKey));
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  });
});
