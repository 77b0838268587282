/**
 * The life of a server, as docs/guides/operating.md tells it, with the real dpkg and systemd. Each
 * test goes on where the one before it has ended.
 */
import { copyFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { builtExecutable } from "../support/executable.ts";
import { assert, describe, it } from "../support/harness.ts";
import { pluginPackageFiles } from "../support/plugin-package.ts";
import { missingProgram, root, run, temporaryFolder } from "../support/program.ts";
import { bootSystem, missingForSystem, type ThrowawaySystem } from "../support/throwaway-system.ts";

const needed = Object.entries({ dpkg: "dpkg", zsh: "zsh", fish: "fish", mandoc: "mandoc", python3: "python3" });
const skip = missingForSystem() || needed.map(([program, from]) => missingProgram(program, from)).find(Boolean) || false;
const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;

/** Resolves with the paths of the tarball and of the Debian package. */
async function buildPackages(folder: string, revision: number): Promise<string[]> {
  const args = [`--executable=${await builtExecutable()}`, `--revision=${revision}`, "--uncompressed", folder];
  const { code, stdout, stderr } = await run(join(root, "scripts/server-package"), args);
  assert.equal(code, 0, stderr);
  return stdout.trim().split("\n");
}

describe("the server packages", { skip }, () => {
  let system: ThrowawaySystem;
  const unit = (property: string) => system.type(`systemctl show consul --value --property=${property}`);
  const failsWith = (result: string) => system.retry(`journalctl | grep "consul.service: Failed with result '${result}'"`);
  const configure = (name: string, text: string) => system.type(`echo '${text}' >/etc/consul.d/${name}.hcl`);

  before(async () => {
    const folder = temporaryFolder();
    const [files] = await Promise.all([buildPackages(folder, 1), buildPackages(join(folder, "previous"), 0)]);
    const [tarball, debian] = files.map((file) => megabytes(statSync(file).size));
    console.log(`MEASURED: uncompressed, the Debian package has ${debian}, the tarball ${tarball}`);
    copyFileSync(join(root, "tests/support/deny-clone3.py"), join(folder, "deny-clone3.py"));
    system = await bootSystem(folder);
  });
  after(() => system?.end());

  it("the Debian package installs a hardened systemd unit and private config, and starts nothing", async () => {
    assert.match(await system.type("dpkg -i /mnt/previous/*.deb"), /systemctl enable --now consul/);
    assert.equal(await unit("ActiveState"), "inactive");
    assert.equal(await system.type("systemd-analyze verify --man=no consul.service 2>&1"), "");
    await system.type("systemd-analyze security --threshold=20 consul.service");
    assert.equal(await system.type("stat -c '%a %U:%G' /etc/consul.d /etc/default/consul"), "750 root:consul\n600 root:root");
  });

  it("the server tarball lists the licences of the runtime and the libraries", async () => {
    const copyright = await system.type("tar -xOf /mnt/*.tar --wildcards '*/copyright'");
    assert.match(copyright, /^# bun \d[\d.]+\n.*Bun itself is MIT-licensed/ms);
    assert.match(
      copyright,
      /^Source code: .*WebKit, revision [0-9a-f]{40}.*\n\nGNU LIBRARY GENERAL PUBLIC LICENSE\s+Version 2,/m,
    );
    assert.match(copyright, /^# tinycc .*\n.*\n\nGNU LESSER GENERAL PUBLIC LICENSE\s+Version 2\.1,/m);
    assert.match(copyright, /^# boringssl .*^# libicu .*^# hono .*^# @babel\/core [\d.]+, in jiti$/ms);
  });

  it("the Debian package installs the alert rules, the dashboard and the unit's documentation", async () => {
    assert.equal(await system.type("ls /usr/share/proconsul/monitoring"), "alerts.yaml\ndashboard.json");
    await system.type(`test -f ${/file:([^\s"]+)/.exec(await unit("Documentation"))?.[1]}`);
  });

  it("the server tarball contains every file that its Dockerfile copies", async () => {
    await system.type(`cd "$(mktemp -d)"; tar -xf /mnt/*.tar --strip-components=1
      ls $(awk '$1 == "COPY" { print $2 }' Dockerfile); test -x docker-entrypoint.sh; rm -r "$PWD"`);
  });

  it("the Debian package installs well-formed man pages for the commands", async () => {
    const page = (name: string) => system.type(`mandoc -T ascii /usr/share/man/man1/${name}.1.gz | sed 's/.\\x08//g'`);
    await system.type("for page in /usr/share/man/man1/consul*; do mandoc -T lint -W warning $page; done");
    assert.match(await page("consul"), /consul-kv\(1\)/);
    assert.match(await page("consul-kv"), /consul-kv-put\(1\)/);
    assert.match(await page("consul-kv-put"), /OPTIONS.*-cas.*\$CONSUL_HTTP_ADDR.*EXAMPLES.*consul kv put /s);
  });

  for (const [shell, setUp] of [
    ["bash --norc", "source /usr/share/bash-completion/completions/consul"],
    ["zsh -f", "autoload compinit; compinit -u"],
    ["fish", "true"],
  ]) {
    it(`the Debian package's tab completion completes commands, flags and files in ${shell}`, async () => {
      // zsh's zpty is the terminal. The command succeeds only if all three words were completed.
      // Without the folders, fish would first read all man pages of the system.
      const shown = await system.type(`TERM=xterm zsh -f <<'END'
        echo 'data_dir = "/tmp", bind_addr = "127.0.0.1"' >/tmp/completed.hcl
        mkdir -p ~/{.cache,.local/share}/fish/generated_completions
        zmodload zsh/zpty
        zpty terminal '${shell}'
        zpty -w terminal '${setUp}'
        zpty -w terminal $'consul vali\\t-qu\\t/tmp/compl\\t && expr 4200 + 42; exit'
        zpty -r terminal\nEND`);
      assert.match(shown, /4242/);
    });
  }

  it("`consul validate` finds no missing directory before the service's first start", async () => {
    assert.doesNotMatch(await system.type("consul validate /etc/consul.d 2>&1"), /needs the directory/);
  });

  it("`systemctl start consul` fails with an invalid configuration", async () => {
    await configure("server", "sever = true");
    await assert.rejects(system.type("systemctl start consul"));
    await failsWith("exit-code");
    await system.type("systemctl stop consul");
  });

  it("the systemd service logs how to fix a config file that only root can read", async () => {
    await system.type("chmod 600 /etc/consul.d/server.hcl; systemctl start --no-block consul");
    await system.retry("journalctl | grep 'server.hcl: permission denied.*chown -R'");
    await system.type("systemctl stop consul; chown -R root:consul /etc/consul.d; chmod -R u=rwX,g=rX,o= /etc/consul.d");
  });

  it("an agent that may not write to its data directory suggests another one, and no change of its owner", async () => {
    const output = await system.type("! runuser -u consul -- consul agent -data-dir /etc -bind 127.0.0.1 2>&1");
    assert.match(output, /permission denied\. Set -data-dir to a directory/);
  });

  it("the systemd service runs a server as the consul user, with a log file", async () => {
    await configure("server", 'server = true, bootstrap = true, bind_addr = "127.0.0.1", enable_local_script_checks = true');
    await system.type("echo GREETING=hello >>/etc/default/consul; systemctl enable consul");
    const started = performance.now();
    await system.type("systemctl start consul; consul kv put motto kept");
    const took = Math.round(performance.now() - started);
    const [user, kibibytes] = (await system.type(`ps -o user=,rss= ${await unit("MainPID")}`)).split(/ +/);
    console.log(`MEASURED: the unit takes a write ${took} ms after its start, with ${megabytes(Number(kibibytes) * 1024)}`);
    assert.equal(user, "consul");
    await system.retry("grep INFO /var/log/consul/consul.log");
  });

  it("`systemctl reload consul` rejects invalid config and loads a script check that runs sandboxed", async () => {
    const pid = await unit("MainPID");
    await configure("check", "check {");
    await assert.rejects(system.type("systemctl reload consul"));
    await configure("check", 'check { name = "c", interval = "1s", args = ["sh", "-c", "touch /var/$GREETING"] }');
    await system.type("systemctl reload consul");
    await system.retry("consul watch -type=checks | grep '/var/hello.*Read-only file system'");
    assert.equal(await unit("MainPID"), pid);
  });

  it("the systemd service loads a plugin package from /etc/consul.d/plugins", async () => {
    for (const [name, text] of Object.entries(pluginPackageFiles))
      await system.type(`umask 022; cd /etc/consul.d; mkdir -p "$(dirname ${name})"; echo '${text}' >${name}`);

    await system.type("runuser -u consul -- consul validate -load-plugins /etc/consul.d; systemctl restart consul");
    await system.retry("consul plugin list | grep 'from-package.*running'");
    await system.type("rm -r /etc/consul.d/plugins /etc/consul.d/plugins.hcl");
  });

  it("`consul snapshot save` and `restore` work against the systemd service", async () => {
    await system.type("consul snapshot save /tmp/backup.snap; consul kv delete motto; consul snapshot restore /tmp/backup.snap");
    assert.equal(await system.type("consul kv get motto"), "kept");
  });

  it("upgrading the Debian package leaves the server running and keeps its configuration and data", async () => {
    const pid = await unit("MainPID");
    assert.match(await system.type("dpkg -i /mnt/*.deb"), /still running.*systemctl restart consul/);
    assert.equal(await unit("MainPID"), pid);
    await system.type("grep GREETING /etc/default/consul; consul members; systemctl restart consul");
    assert.equal(await system.type(`readlink /proc/${await unit("MainPID")}/exe`), "/usr/bin/consul");
    assert.equal(await system.type("consul kv get motto"), "kept");
  });

  it("`systemctl stop consul` ends the unit with the result success", async () => {
    await system.type("systemctl stop consul");
    assert.deepEqual([await unit("ActiveState"), await unit("Result")], ["inactive", "success"]);
  });

  it("the agent notifies the systemd watchdog, which restarts it when it hangs", async () => {
    const folder = "/run/systemd/system/consul.service.d";
    await system.type(`mkdir ${folder}; printf '[Service]\\nWatchdogSec=2\\nRestartSec=0\\n' >${folder}/quick.conf
      systemctl daemon-reload; systemctl start consul`);
    const fed = await unit("WatchdogTimestampMonotonic");
    await system.retry(`[ $(systemctl show consul --value --property=WatchdogTimestampMonotonic) -gt ${fed} ]`);
    await system.retry("systemctl kill --signal=STOP consul");
    await failsWith("watchdog");
    await system.type(`rm -r ${folder}; systemctl daemon-reload`);
    assert.equal(await system.retry("consul kv get motto"), "kept");
  });

  it("removing the Debian package stops the agent, and purging it leaves only the data", async () => {
    await system.type("dpkg --remove proconsul; test -e /etc/consul.d/consul.hcl; ! pgrep -u consul");
    await system.type("cp /var/lib/dpkg/info/proconsul.postrm /tmp");
    await system.type("mv /etc/consul.d/{server,check}.hcl /tmp; dpkg --purge proconsul");
    const left = "find /etc /usr/bin /usr/lib/systemd /usr/share/man /var/lib /var/log -maxdepth 4 -name 'consul*'";
    assert.equal(await system.type(left), "/var/lib/consul");
  });

  it("the Debian package fails to configure on a machine where the executable cannot run", async () => {
    const output = await system.type("! python3 /mnt/deny-clone3.py dpkg -i /mnt/*.deb 2>&1");
    assert.match(output, /Proconsul cannot run here: a seccomp filter/);
    await system.type("dpkg --purge proconsul");
  });

  it("the tarball's install script installs and upgrades a server, keeping its configuration and data", async () => {
    await system.type(`cd /tmp; tar -xf /mnt/*.tar; mkdir /etc/consul.d; cp -p server.hcl /etc/consul.d; proconsul-*/install
      echo "# mine" >>/etc/consul.d/consul.hcl; systemctl enable --now consul
      proconsul-*/install; grep mine /etc/consul.d/consul.hcl; systemctl restart consul`);
    assert.equal(await system.type("/usr/local/bin/consul kv get motto"), "kept");
  });

  it("the tarball's install script keeps the previous executable if writing the new one fails", async () => {
    await assert.rejects(system.type("ulimit -c 0 -f 1000; /tmp/proconsul-*/install"));
    assert.equal(await system.type("/usr/local/bin/consul kv get motto"), "kept");
  });

  it("the tarball's install script keeps the previous executable if the new one cannot run", async () => {
    const output = await system.type(`cd "$(mktemp -d)"; tar -xf /mnt/*.tar --strip-components=1
      sed -i 's/GLIBC_2\\.17/GLIBC_2.99/' bin/consul; ./install 2>&1 && exit 1; rm -r "$PWD"`);
    assert.match(output, /Proconsul cannot run here: the C library is older/);
    assert.equal(await system.type("/usr/local/bin/consul kv get motto"), "kept");
  });

  it("purging the Debian package leaves a later tarball installation enabled, with its logs", async () => {
    await system.type("/tmp/proconsul.postrm purge && systemctl is-enabled consul && test -d /var/log/consul");
  });

  it("the tarball's scripts print their usage and change nothing if they are given an argument", async () => {
    const inode = "stat -c %i /usr/local/bin/consul";
    const installed = await system.type(inode);
    for (const script of ["install", "uninstall"]) {
      assert.match(await system.type(`/tmp/proconsul-*/${script} --help`), new RegExp(`^Usage: ${script}\n`));
      await assert.rejects(system.type(`/tmp/proconsul-*/${script} --dry-run`));
    }
    assert.equal(await system.type(inode), installed);
    assert.equal(await unit("ActiveState"), "active");
  });

  it("the tarball's uninstall script refuses to run without root", async () => {
    assert.match(await system.type("! runuser -u consul -- /tmp/proconsul-*/uninstall 2>&1"), /only root can uninstall/);
  });

  it("the tarball's uninstall script stops the agent and removes the installed files", async () => {
    await system.type("/tmp/proconsul-*/uninstall; ! pgrep -u consul");
    assert.equal(await system.type("find /usr/local/{bin,share,lib/sys*} /etc/systemd -name '*consul*'"), "");
  });
});
