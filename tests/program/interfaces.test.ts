/** An agent on a machine with unusual network interfaces and a firewall. */
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { before } from "node:test";
import { encode } from "dns-packet";
import { assert, describe, it } from "../support/harness.ts";
import { enterOwnNetwork, hasOwnNetwork } from "../support/own-network.ts";
import { RunningAgent } from "../support/program.ts";
import { withWaitLimit } from "../support/wait-limit.ts";

enterOwnNetwork();
const skip = hasOwnNetwork ? false : "this user may not create a network namespace";

const ip = (line: string) => execFileSync("ip", line.split(" "));

describe("address templates", { skip }, () => {
  before(() => {
    // A veth whose peer is down has no carrier, like a bridge without containers.
    ip("link add idle type veth peer name down");
    ip("link set idle up");
    ip("address add 172.17.0.1/16 dev idle");
    ip("address add 172.18.0.1/32 dev idle label idle:1");
    ip("address add 172.19.0.1 peer 172.19.0.2 dev idle");
    ip("address add fd00::1/64 dev idle nodad");
    ip("address add 10.1.0.1/24 dev down");
    ip("link add unused type veth peer name unused-peer");
    ip("address add 10.0.0.1/8 dev unused");
    ip("address add 8.8.4.4/8 dev unused");
  });

  it("an agent listens on an interface without a carrier that an address template names", async (test) => {
    const agent = await RunningAgent.start({ args: ["-dev", '-client=127.0.0.1 {{ GetInterfaceIP "idle" }}'] });
    test.after(() => agent.stop());
    assert.equal((await fetch(`http://172.17.0.1:${agent.ports.http}/v1/status/leader`)).status, 200);
  });

  it("address templates see aliases, point-to-point and IPv6 addresses, and interfaces that are down", async (test) => {
    const listed = (name: string) => `{{ range GetAllInterfaces | include \`name\` \`${name}\` }}{{ .SockAddr }},{{ end }}`;
    const hcl = `tagged_addresses { idle = "${listed("idle")}", down = "${listed("down")}" }`;
    const agent = await RunningAgent.start({ args: ["-dev", `-hcl=${hcl}`] });
    test.after(() => agent.stop());

    const { idle, down } = JSON.parse((await agent.request("GET", "/v1/agent/self")).body).DebugConfig.TaggedAddresses;
    assert.deepEqual({ idle, down }, { idle: "172.17.0.1/16,172.18.0.1,172.19.0.1,fd00::1/64,", down: "10.1.0.1/24," });
  });

  it("GetPrivateIP and GetPublicIP skip an interface that is down, but GetPublicIPs lists it", async (test) => {
    const publicOrNone = "{{ with GetPublicIP }}{{ . }}{{ else }}none{{ end }}";
    const hcl = `tagged_addresses { private = "{{ GetPrivateIP }}", public = "${publicOrNone}", all = "{{ GetPublicIPs }}" }`;
    const agent = await RunningAgent.start({ args: ["-dev", `-hcl=${hcl}`] });
    test.after(() => agent.stop());

    const tagged = JSON.parse((await agent.request("GET", "/v1/agent/self")).body).DebugConfig.TaggedAddresses;
    assert.deepEqual([tagged.private, tagged.public, tagged.all], ["172.17.0.1", "none", "8.8.4.4"]);
  });
});

describe("ICMP errors", { skip }, () => {
  const query = encode({ type: "query", questions: [{ type: "A", name: "consul.service.consul" }] });

  for (const [index, type] of ["host-prohibited", "net-unreachable", "prot-unreachable", "port-unreachable"].entries())
    it(`a DNS client gets every response while another client's firewall rejects responses with ${type}`, async (test) => {
      const rejectedPort = 5000 + index;
      const chain = "add table ip test; add chain ip test input { type filter hook input priority 0; }";
      execFileSync("nft", [`${chain}; add rule ip test input udp dport ${rejectedPort} reject with icmp type ${type}`]);
      const agent = await RunningAgent.start({ args: ["-dev"] });
      const rejecting = createSocket("udp4").bind(rejectedPort, "127.0.0.1");
      const healthy = createSocket("udp4").bind(0, "127.0.0.1");
      test.after(() => Promise.all([agent.stop(), rejecting.close(), healthy.close()]));
      await Promise.all([once(rejecting, "listening"), once(healthy, "listening")]);

      let responses = 0;
      healthy.on("message", () => responses++);
      for (let round = 1; round <= 20; round++) {
        // The agent reads these together, so a rejection arrives between two of its sends.
        for (const client of [rejecting, healthy, rejecting, healthy]) client.send(query, agent.ports.dns, "127.0.0.1");
        while (responses < 2 * round) await withWaitLimit(once(healthy, "message"), () => `a response of round ${round} is lost`);
      }
    });
});
