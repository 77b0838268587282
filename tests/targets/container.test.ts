/** The entry point of the container image, with each form of docs/guides/installing.md. */
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { before } from "node:test";
import { Container, missingForContainers, runContainer } from "../support/container.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Machine, Network } from "../support/network.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { pluginPackageFiles } from "../support/plugin-package.ts";
import { missingProgram, root, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

enterOwnNetwork();

interface Self {
  readonly Config: { readonly Datacenter: string };
  readonly DebugConfig: { readonly DataDir: string; readonly DevMode: boolean; readonly BindAddr: string; HTTPAddrs: string[] };
}

const needsNetcat = { skip: missingProgram("nc.openbsd", "netcat-openbsd") };
const needsPython = { skip: missingProgram("python3", "python3") };
const self = async (container: Container) => (await container.json("/v1/agent/self")) as Self;
const ownerOf = (...path: string[]): number => statSync(join(...path)).uid;

/** A folder that only root can enter, with these files. */
function folderWith(files: Readonly<Record<string, string>> = {}): string {
  const folder = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true, mode: 0o755 });
    writeFileSync(join(folder, name), text, { mode: 0o644 });
  }
  return folder;
}

describe("the container's entry point", { skip: missingForContainers() }, () => {
  let machine: Machine;
  before(async () => {
    machine = (await Network.create(1)).machines[0] as Machine;
  });

  it("docker-entrypoint.sh starts a reachable dev agent as a non-root user by default", async (test) => {
    const container = await Container.run(test, { machine, command: [] });
    assert.equal((await self(container)).DebugConfig.DevMode, true);
    assert.deepEqual(container.status("Uid"), ["100", "100", "100", "100"]);
    assert.deepEqual([container.status("Groups"), container.status("CapEff")], [["1000"], ["0000000000000000"]]);
  });

  for (const words of [["agent"], ["consul", "agent"]])
    it(`docker-entrypoint.sh gives \`${words.join(" ")}\` the data and config volumes and CONSUL_LOCAL_CONFIG`, async (test) => {
      const data = folderWith({ foreign: "", "raft.tar.gz": "", "proconsul.env": "", "acl-tokens.json": "{}" });
      const config = folderWith({ "web.hcl": 'service { name = "web" }' });
      const container = await Container.run(test, {
        machine,
        command: [...words, "-client", "0.0.0.0"],
        environment: { CONSUL_LOCAL_CONFIG: '{"datacenter": "east", "node_meta": {"text": "a\\nb $HOME"}}' },
        volumes: [`${data}:/consul/data`, `${config}:/consul/config`],
      });
      assert.equal((await self(container)).Config.Datacenter, "east");
      assert.deepEqual(Object.keys((await container.json("/v1/agent/services")) as object), ["web"]);
      assert.deepEqual([ownerOf(data, "node-id"), ownerOf(data, "acl-tokens.json")], [100, 100]);
      assert.deepEqual([ownerOf(data, "foreign"), ownerOf(config, "web.hcl")], [0, 0]);
      assert.deepEqual([ownerOf(data, "raft.tar.gz"), ownerOf(data, "proconsul.env")], [0, 0]);
      assert.equal(statSync(join(config, "local.json")).mode & 0o777, 0o600);
    });

  it("a container loads a plugin package from /consul/config/plugins", async (test) => {
    const volumes = [`${folderWith(pluginPackageFiles)}:/consul/config`];
    const container = await Container.run(test, { machine, command: ["agent", "-client=0.0.0.0"], volumes });
    assert.match(JSON.stringify(await container.json("/v1/agent/plugins")), /from-package/);
  });

  it("docker-entrypoint.sh adds no default directories to `consul agent -config-file`", async (test) => {
    const config = folderWith({ "mine.hcl": 'data_dir = "/consul/data/mine"', "other.hcl": "not for this agent" });
    const command = ["consul", "agent", "-client=0.0.0.0", "-config-file", "/consul/config/mine.hcl"];
    const container = await Container.run(test, { machine, command, volumes: [`${config}:/consul/config`] });
    assert.equal((await self(container)).DebugConfig.DataDir, "/consul/data/mine");
  });

  it("docker-entrypoint.sh lets -data-dir override its default and accepts a repeated read-only -config-dir", async (test) => {
    const config = folderWith({ "web.hcl": 'service { name = "web" check { ttl = "1m" } }' });
    chmodSync(config, 0o755);
    const command = ["agent", "-client=0.0.0.0", "-data-dir=/consul/other", "-config-dir=/consul/config"];
    const container = await Container.run(test, { machine, command, volumes: [`${config}:/consul/config:ro`] });
    assert.equal((await self(container)).DebugConfig.DataDir, "/consul/other");
    assert.deepEqual(Object.keys((await container.json("/v1/agent/checks")) as object), ["service:web"]);
  });

  it("docker-entrypoint.sh binds to CONSUL_BIND_INTERFACE and CONSUL_CLIENT_INTERFACE", async (test) => {
    const environment = { CONSUL_BIND_INTERFACE: "lo", CONSUL_CLIENT_INTERFACE: "eth0" };
    const { DebugConfig } = await self(await Container.run(test, { machine, command: ["agent"], environment }));
    assert.deepEqual([DebugConfig.BindAddr, DebugConfig.HTTPAddrs], ["127.0.0.1", [`tcp://${machine.address}:8500`]]);
  });

  it("docker-entrypoint.sh ranks CONSUL_BIND and CONSUL_CLIENT above *_INTERFACE and below command flags", async (test) => {
    const environment = {
      CONSUL_BIND: "-bind 127.0.0.2 -datacenter=east",
      CONSUL_CLIENT: `-client=${machine.address}`,
      CONSUL_BIND_INTERFACE: "eth9",
      CONSUL_CLIENT_INTERFACE: "lo",
    };
    const { Config, DebugConfig } = await self(
      await Container.run(test, { machine, command: ["agent", "-datacenter=west"], environment }),
    );
    assert.deepEqual(
      [DebugConfig.BindAddr, DebugConfig.HTTPAddrs, Config.Datacenter],
      ["127.0.0.2", [`tcp://${machine.address}:8500`], "west"],
    );
  });

  it("the container passes the wget and nc health checks of public compose files", needsNetcat, async (test) => {
    const environment = { CONSUL_BIND: "0.0.0.0" };
    const container = await Container.run(test, { machine, command: [], environment });
    assert.match(container.output, /CONSUL_BIND is ignored/);
    const url = "http://localhost:8500/v1/status/leader";
    const checks = [`wget -q --spider ${url}`, `wget --no-verbose --tries=1 --spider ${url}`, `wget -qO- ${url}`];
    const script = [...checks, "nc -z 127.0.0.1 8500", `! wget -q --spider ${url}/none`].join(" && ");
    const { code, stderr } = await runContainer({ machine, command: ["ash", "-c", script] });
    assert.equal(code, 0, stderr);
  });

  it("docker-entrypoint.sh exits with 1 if an interface is missing or CONSUL_LOCAL_CONFIG cannot be saved", async () => {
    const volumes = [`${folderWith()}:/consul/config:ro`];
    for (const name of ["CONSUL_BIND_INTERFACE", "CONSUL_CLIENT_INTERFACE", "CONSUL_LOCAL_CONFIG"]) {
      const { code, stderr } = await runContainer({ machine, command: ["agent"], environment: { [name]: "eth9" }, volumes });
      assert.match(stderr, new RegExp(`^docker-entrypoint.sh: ${name} .*\n$`, "m"));
      assert.equal(code, 1);
    }
  });

  it("docker-entrypoint.sh refuses an agent under a seccomp filter that denies clone3", needsPython, async () => {
    const volumes = [`${join(root, "tests/support/deny-clone3.py")}:/deny-clone3.py:ro`];
    const filtered = (...words: string[]) =>
      runContainer({ machine, volumes, command: ["python3", "/deny-clone3.py", "docker-entrypoint.sh", ...words] });
    for (const words of [["agent"], ["consul", "agent"]]) {
      const { code, stderr } = await filtered(...words);
      assert.match(stderr, /^Proconsul cannot run here: .*clone3.*ENOSYS\.\n$/ms);
      assert.equal(code, 1);
    }

    const shell = await filtered("sh", "-c", "exit 7");
    assert.match(shell.stderr, /^Proconsul cannot run here/m);
    assert.equal(shell.code, 7);
  });

  it("docker-entrypoint.sh runs consul subcommands even if a system program has the same name", async () => {
    const output = async (...command: string[]) => (await runContainer({ machine, command })).stdout;
    for (const command of [["version"], ["--version"], ["consul", "version"]])
      assert.match(await output(...command), /^Consul v/);
    assert.match(await output("join", "-h"), /^Usage: consul join/);
  });

  it("docker-entrypoint.sh runs a non-consul command unchanged and returns its exit code", async () => {
    const command = ["sh", "-c", 'id -u; echo "$0"; cat /consul/config/local.json; exit 7', "two  words"];
    const { code, stdout } = await runContainer({ machine, command, environment: { CONSUL_LOCAL_CONFIG: "{}" } });
    assert.deepEqual([code, stdout], [7, "0\ntwo  words\n{}\n"]);
  });

  it("docker-entrypoint.sh does not follow a symlink that replaces the data or config directory", async () => {
    const plant = "rmdir /consul/config /consul/data && ln -s /usr/local/bin /consul/config && ln -s /usr/local/bin /consul/data";
    const script = `${plant}; docker-entrypoint.sh version >&2; CONSUL_LOCAL_CONFIG={} docker-entrypoint.sh version >&2
      stat -c %u /usr/local/bin; ls /usr/local/bin/local.json`;
    assert.equal((await runContainer({ machine, command: ["sh", "-c", script] })).stdout, "0\n");
  });

  it("docker-entrypoint.sh follows only root's symlinks above the data and config directories", async () => {
    const script = `mkdir -p /private/data /private/config; ln -s /private /consul/up
      export CONSUL_DATA_DIR=/consul/up/data CONSUL_CONFIG_DIR=/consul/up/config
      for owner in consul root; do
        chown -h $owner /consul/up; docker-entrypoint.sh version >&2; stat -c %U /private/data /private/config
      done`;
    assert.equal((await runContainer({ machine, command: ["sh", "-c", script] })).stdout, "root\nroot\nconsul\nconsul\n");
  });

  it("the container reloads the agent on SIGHUP and shuts it down gracefully on SIGTERM", async (test) => {
    const config = folderWith();
    const command = ["agent", "-client=0.0.0.0"];
    const container = await Container.run(test, { machine, command, volumes: [`${config}:/consul/config`] });
    writeFileSync(join(config, "web.hcl"), 'service { name = "web" }', { mode: 0o644 });
    container.signal("SIGHUP");
    await waitFor(
      () => container.request("GET", "/v1/agent/service/web"),
      ({ status }) => status === 200,
    );
    assert.equal((await container.terminate()).code, 0);
    assert.match(container.output, /Gracefully shutting down/);
  });

  for (const [how, options, uid] of [
    ["--user", { privileges: ["--reuid=100", "--regid=1000", "--clear-groups"] }, "100"],
    ["CONSUL_UID", { environment: { CONSUL_UID: "1234", CONSUL_GID: "1234" } }, "1234"],
    ["CONSUL_DISABLE_PERM_MGMT", { environment: { CONSUL_DISABLE_PERM_MGMT: "" } }, "0"],
  ] as const)
    it(`docker-entrypoint.sh runs the agent as the user selected by ${how}`, async (test) => {
      const container = await Container.run(test, { machine, command: ["agent"], ...options });
      assert.equal(container.status("Uid")[0], uid);
    });

  it("docker-entrypoint.sh supports extra groups, custom directories and CONSUL_ALLOW_PRIVILEGED_PORTS", async (test) => {
    const folder = folderWith();
    chmodSync(folder, 0o755);
    const container = await Container.run(test, {
      machine,
      command: ["agent", "-dns-port=53"],
      environment: { CONSUL_ALLOW_PRIVILEGED_PORTS: "", CONSUL_DATA_DIR: "/mnt/data", CONSUL_CONFIG_DIR: "/mnt/config" },
      volumes: [`${folder}:/mnt`],
      privileges: ["--groups=0,999"],
    });
    assert.deepEqual([container.status("Groups"), container.status("CapEff")], [["999", "1000"], ["0000000000000400"]]);
    assert.deepEqual([readdirSync(folder), ownerOf(folder, "data/node-id")], [["config", "data"], 100]);
  });
});
