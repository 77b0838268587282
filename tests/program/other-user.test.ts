/** Another user of the agent's machine gets nothing from the ports and files of the agent. */
import { chmodSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, freePorts, missingProgram, RunningAgent, run, temporaryFolder } from "../support/program.ts";

const needs = {
  skip:
    process.platform === "linux" && process.getuid?.() === 0
      ? missingProgram("setpriv", "util-linux") || missingProgram("perl", "perl-base")
      : "only root on Linux can act as another user",
};

async function asOtherUser(...command: readonly string[]): Promise<string> {
  const { stdout } = await run("setpriv", ["--reuid=65534", "--regid=65534", "--clear-groups", ...command]);
  return stdout;
}

/** Prints each way in which one of the given ports can be bound at one of the given hosts. */
const bindAll = `
  use Socket qw(:all);
  my %types = (udp => SOCK_DGRAM, tcp => SOCK_STREAM);
  my @hosts = split / /, shift;
  for my $port (@ARGV) { for my $type (sort keys %types) { for my $options (0 .. 3) {
    for my $host (@hosts) {
      my $family = $host =~ /:/ ? AF_INET6 : AF_INET;
      socket(my $socket, $family, $types{$type}, 0) or next;
      setsockopt($socket, SOL_SOCKET, SO_REUSEADDR, $options & 1);
      setsockopt($socket, SOL_SOCKET, SO_REUSEPORT, $options >> 1);
      my $pack = $family == AF_INET ? \\&pack_sockaddr_in : \\&pack_sockaddr_in6;
      print "$type $port\\n" if bind($socket, $pack->($port, inet_pton($family, $host)));
    }
  }}}`;

describe("another user of an agent's machine", needs, () => {
  const folder = temporaryFolder();
  const data = join(folder, "data");
  let agent: RunningAgent;
  let https: number;
  before(async () => {
    chmodSync(folder, 0o755);
    // The agent must not depend on the umask for its secrets.
    const command = join(folder, "consul");
    writeFileSync(command, `#!/bin/sh\numask 000\nexec ${consulPath} "$@"\n`, { mode: 0o755 });
    await run(consulPath, ["tls", "ca", "create"], { cwd: folder });
    [https = 0] = await freePorts(1);
    const config = `ports { https = ${https} } cert_file = "consul-agent-ca.pem" key_file = "consul-agent-ca-key.pem"`;
    const addresses = ["-bind=0.0.0.0", "-advertise=127.0.0.1", "-client=0.0.0.0"];
    const files = ["-data-dir=data", "-log-file=agent.log", "-pid-file=pid", `-encrypt=${btoa("k".repeat(32))}`];
    agent = await RunningAgent.start({
      command,
      cwd: folder,
      args: ["-server", "-bootstrap", ...addresses, ...files, `-hcl=${config}`],
    });
  });
  after(async () => {
    await agent?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("another OS user cannot bind the agent's ports at any IPv4 address, even with SO_REUSEPORT", async () => {
    // The agent opens a further socket for an address at which it is asked.
    await run("dig", ["@127.0.0.5", "-p", `${agent.ports.dns}`, "+tries=1", "consul.service.consul"]).catch(() => undefined);
    const { http, dns, server, serfLan, serfWan } = agent.ports;
    const hosts = "0.0.0.0 127.0.0.1 127.0.0.5 127.9.9.9 ::ffff:127.0.0.1";
    const bound = await asOtherUser("perl", "-e", bindAll, hosts, ...[http, https, server, dns, serfLan, serfWan].map(String));
    // The agent does not use UDP at these three.
    assert.deepEqual(new Set(bound.trim().split("\n")), new Set([`udp ${http}`, `udp ${https}`, `udp ${server}`]));
  });

  it("another OS user cannot bind the agent's HTTP and DNS ports at ::1", async () => {
    const { http, dns } = agent.ports;
    const bound = await asOtherUser("perl", "-e", bindAll, "::1", `${http}`, `${dns}`);
    assert.equal(bound.replaceAll(`udp ${http}\n`, ""), "");
  });

  it("another OS user can write none of the agent's files, and read only its PID file and CA certificate", async () => {
    await agent.request("PUT", "/v1/agent/service/register", JSON.stringify({ Name: "web", Check: { TTL: "1h" } }));
    await agent.request("PUT", "/v1/agent/check/pass/service:web");
    await agent.retryConsul(["snapshot", "save", join(folder, "backup.snap")]);
    // An operator or a volume may have made the directory, with the usual mode.
    chmodSync(data, 0o755);
    const names = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name !== "consul");
    assert.ok(["data/node-id", "data/serf/local.keyring", "data/raft/wal"].every((name) => names.includes(name)));
    const having = async (permission: string): Promise<readonly string[]> => {
      const script = `cd "$0"; for name; do [ ${permission} "$name" ] && [ ! -S "$name" ] && echo "$name"; done`;
      return (await asOtherUser("sh", "-c", script, folder, ...names)).split("\n").filter(Boolean).sort();
    };
    assert.deepEqual(await having("-w"), []);
    assert.deepEqual(await having("-r"), ["consul-agent-ca.pem", "data", "pid"]);
  });
});
