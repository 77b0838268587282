/** A real Unbound in front of an agent. It asks for each parent of a name, and trusts NXDOMAIN. */
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, type TestContext } from "node:test";
import { lookUp } from "../support/dns.ts";
import { assert, describe, it } from "../support/harness.ts";
import { freePorts, missingProgram, RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const srv = "1 1 80 a.eu.example.com.node.dc1.consul.";
const existing = [
  ["web.service.consul", "A", "192.0.2.1"],
  ["web.service.dc1.consul", "A", "192.0.2.1"],
  ["web.service.default.ns.default.ap.dc1.dc.consul", "A", "192.0.2.1"],
  ["web.service.dc1.alt.test", "A", "192.0.2.1"],
  ["v1.2.3.web.service.consul", "A", "192.0.2.1"],
  ["web.service.http.port.consul", "SRV", srv],
  ["v1.2.3.web.service.http.port.consul", "SRV", srv],
  ["_web._tcp.service.consul", "SRV", srv],
  ["_web._blue.service.dc1.consul", "SRV", srv],
  ["_web._tcp.consul", "SRV", srv],
  ["_web._blue.dc1.consul", "SRV", srv],
  ["web.connect.consul", "A", "192.0.2.1"],
  ["a.eu.example.com.node.consul", "A", "192.0.2.1"],
  ["b.example.org.node.dc1.consul", "A", "192.0.2.2"],
  ["near.web.eu.query.consul", "A", "192.0.2.1"],
  ["_near.web.eu._tcp.query.consul", "SRV", srv],
  ["c0000201.addr.dc1.consul", "A", "192.0.2.1"],
  ["2.2.0.192.in-addr.arpa", "PTR", "b.Example.ORG.node.dc1.consul"],
] as const;
const missing = [
  "dc9.consul",
  "service.dc9.consul",
  "other.ns.consul",
  "db.service.consul",
  "1.web.service.consul",
  "port.consul.service.consul",
  "_db._tcp.consul",
  "ample.com.node.consul",
  "net.node.consul",
  "near.query.consul",
];

/** Returns what `lookUp` needs to ask it. */
async function startUnbound(test: TestContext, agent: RunningAgent) {
  const [dns = 0] = await freePorts(1);
  const folder = temporaryFolder();
  // With a stub for the root, no question leaves this machine.
  const stubs = [".", "consul", "alt.test", "in-addr.arpa"].map(
    (zone) => `stub-zone:\n name: "${zone}"\n stub-addr: 127.0.0.1@${agent.ports.dns}\n`,
  );
  const settings = `server:
    interface: 127.0.0.1@${dns}
    directory: "${folder}"
    username: ""
    chroot: ""
    pidfile: ""
    use-syslog: no
    do-ip6: no
    do-not-query-localhost: no
    module-config: "iterator"
    local-zone: "test." nodefault
    local-zone: "2.0.192.in-addr.arpa." nodefault
    qname-minimisation: yes
    qname-minimisation-strict: yes
    harden-below-nxdomain: yes
    unknown-server-time-limit: 30000
    infra-cache-min-rtt: 30000\n`;
  writeFileSync(join(folder, "unbound.conf"), settings + stubs.join(""));
  const child = spawn("unbound", ["-d", "-c", join(folder, "unbound.conf")], { stdio: "ignore" });
  test.after(() => child.kill("SIGKILL"));
  const resolver = { address: "127.0.0.1", ports: { dns } };
  await waitFor(
    () => lookUp(resolver, "localhost").catch(() => undefined),
    (response) => response !== undefined,
  );
  return resolver;
}

describe("Unbound with strict minimisation of query names", { skip: missingProgram("unbound", "unbound") }, () => {
  const agents = {} as Record<"server" | "client", RunningAgent>;
  before(async () => {
    const common = ["-dev", "-alt-domain=alt.test"];
    const server = await RunningAgent.start({ args: common });
    agents.server = server;
    agents.client = await RunningAgent.start({
      args: [...common, "-server=false", "-node=client", `-retry-join=127.0.0.1:${server.ports.serfLan}`],
      ready: /adding server/,
    });
    const Service = {
      Service: "web",
      Tags: ["V1.2.3", "blue"],
      Ports: [{ Name: "http", Port: 80, Default: true }],
      Connect: { Native: true },
    };
    for (const [method, path, body] of [
      ["PUT", "catalog/register", { Node: "a.eu.example.com", Address: "192.0.2.1", Service }],
      ["PUT", "catalog/register", { Node: "b.Example.ORG", Address: "192.0.2.2" }],
      ["POST", "query", { Name: "near.web.EU", Service: { Service: "web" } }],
    ] as const) {
      const response = await server.request(method, `/v1/${path}`, JSON.stringify(body));
      assert.equal(response.status, 200, response.body);
    }
    await waitFor(() => lookUp(agents.client, "web.service.consul"), Array.isArray);
  });
  after(() => Promise.all(Object.values(agents).map((agent) => agent.stop())));

  for (const role of ["server", "client"] as const)
    it(`Unbound with strict QNAME minimisation resolves every form of DNS name through a ${role} agent`, async (test) => {
      const resolver = await startUnbound(test, agents[role]);
      for (const name of missing) assert.equal(await lookUp(agents[role], name), "NXDOMAIN", name);
      for (const [name, type, data] of existing) assert.deepEqual(await lookUp(resolver, name, type), [data], name);
    });

  it("Unbound with strict QNAME minimisation resolves a dotted name of a prepared query template", async (test) => {
    const Template = { Type: "name_prefix_match", Regexp: "^of-(\\w+)\\.(\\w+)$" };
    const query = { Name: "of-", Template, Service: { Service: `\${match(1)}`, Tags: [`\${match(2)}`] } };
    const { ID } = JSON.parse((await agents.server.request("POST", "/v1/query", JSON.stringify(query))).body);
    test.after(() => agents.server.request("DELETE", `/v1/query/${ID}`));
    assert.deepEqual(await lookUp(await startUnbound(test, agents.server), "of-web.blue.query.consul"), ["192.0.2.1"]);
  });
});
