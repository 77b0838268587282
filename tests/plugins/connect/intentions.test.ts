/** The forms of intentions that came after Consul 1.8, at a server and at a client. */
import { after, before } from "node:test";
import { createAgent, createCluster } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { waitFor } from "../../support/wait-limit.ts";

const permissions = [{ Action: "allow", HTTP: { PathPrefix: "/v1", Methods: ["GET"] } }];

describe("intentions addressed by source and destination", () => {
  let cluster: Awaited<ReturnType<typeof createCluster>>;
  before(async () => {
    const bootstrap = [
      { Kind: "proxy-defaults", Config: { protocol: "http" } },
      { Kind: "jwt-provider", Name: "okta", JSONWebKeySet: { Local: { Filename: "keys.json" } } },
    ];
    cluster = await createCluster({
      servers: 1,
      clients: 1,
      config: { default_intention_policy: "deny", config_entries: { bootstrap } },
    });
  });
  after(() => cluster.stop());

  for (const role of ["servers", "clients"] as const) {
    /** The JSON of the answer, or the status and text of an error. */
    const send = async (line: string, body?: object) => {
      const [method = "", path] = line.split(" ");
      const reply = await cluster[role][0]?.fetch(`/v1/${path}`, { method, ...(body && { body: JSON.stringify(body) }) });
      const text = (await reply?.text()) ?? "";
      return reply?.ok ? JSON.parse(text) : `${reply?.status} ${text}`;
    };
    const exact = `connect/intentions/exact?source=web&destination=${role}`;
    const entry = `config/service-intentions/${role}`;
    const head = { Kind: "service-intentions", Name: role };
    const authorized = async (reason: RegExp) => {
      const request = { Target: role, ClientCertURI: "spiffe://a.consul/ns/default/dc/dc1/svc/web" };
      const { Authorized } = await waitFor(
        () => send("POST agent/connect/authorize", request),
        ({ Reason }) => reason.test(Reason),
      );
      return Authorized;
    };
    const verdict = async (reason: RegExp) => {
      const Allowed = await authorized(reason);
      assert.deepEqual(await send(`GET ${exact.replace("exact", "check")}`), { Allowed });
      return Allowed;
    };

    it(`${role}: authorize follows each write to /v1/connect/intentions/exact (CVE-2021-36213)`, async () => {
      assert.equal(await verdict(/^Default intention policy/), false);
      assert.equal(await send(`PUT ${exact}`, { Action: "allow", SourcePeer: "", DestinationPartition: "default" }), true);
      const first = await send(`GET ${exact}`);
      assert.equal(await verdict(/^Matched L4 intention: \S+ => \S+ \(.*Precedence: 9, Action: ALLOW\)$/), true);
      await send(`PUT ${exact}`, first);
      assert.deepEqual(await send(`GET ${exact}`), first);
      await send(`PUT ${exact}`, { Permissions: permissions });
      const { ID, Action, Permissions } = await send(`GET ${exact}`);
      assert.deepEqual([ID, Action, Permissions], [undefined, undefined, permissions]);
      assert.equal(await verdict(/^Matched L7 intention: .*, Permissions: \d\)$/), false);
      assert.deepEqual([await send(`DELETE ${exact}`), await send(`DELETE ${exact}`)], [true, true]);
      assert.equal(await send(`GET ${exact}`), "404 Intention not found");
    });

    it(`${role}: a service-intentions entry replaces all sources, and a stale ?cas cannot undo a deletion`, async () => {
      await send(`PUT ${exact}`, { Action: "allow" });
      await send(`PUT ${exact.replace("web", "old")}`, { Action: "allow" });
      const given = {
        ...head,
        meta: [{ by: "ci" }],
        sources: [
          { name: "*", action: "deny" },
          { name: "web", permissions },
        ],
      };
      assert.deepEqual([await send("PUT config?cas=0", given), await send("PUT config", given)], [false, true]);
      const read = await send(`GET ${entry}`);
      assert.deepEqual(read.Sources, [
        { Name: "web", Permissions: permissions, Precedence: 9, Type: "consul" },
        { Name: "*", Action: "deny", Precedence: 8, Type: "consul" },
      ]);
      assert.equal(await send(`PUT config?cas=${read.ModifyIndex}`, read), true);
      assert.deepEqual(await send("GET config/service-intentions?filter=Meta.by==ci"), [read]);
      assert.deepEqual(await send("GET config/service-intentions?filter=Meta.by==me"), []);
      assert.equal(await send(`DELETE ${exact}`), true);
      assert.equal(await send(`PUT config?cas=${read.ModifyIndex}`, read), false);
      assert.equal(await send(`DELETE ${entry}?cas=${read.ModifyIndex}`), false);
      await send(`DELETE ${entry}`);
      assert.match(await send(`GET ${entry}`), /^404 Config entry not found/);
    });

    it(`${role}: Connect authorize ignores intentions from a peer and denies when a JWT is required`, async () => {
      const local = { Name: "web", Action: "allow" };
      const remote = { Name: "web", Peer: "east", Action: "allow" };
      await send("PUT config", { ...head, Sources: [remote, { Name: "*", Action: "deny" }] });
      assert.equal(await verdict(/^Matched L4 intention: default\/\* .*Action: DENY/), false);
      assert.deepEqual(await send("GET connect/intentions/match?by=source&name=web").then(({ web }) => web.length), 1);
      await send("PUT config", { ...head, Sources: [remote, local], JWT: { Providers: [{ Name: "okta" }] } });
      assert.equal(await authorized(/demands a JWT/), false);
      await send(`PUT ${exact.replace("web", "api")}`, { Action: "deny" });
      await send(`DELETE ${exact}`);
      const { Sources, JWT } = await send(`GET ${entry}`);
      assert.deepEqual(
        Sources.map(({ Name, Peer }: typeof remote) => [Name, Peer]),
        [
          ["web", "east"],
          ["api", undefined],
        ],
      );
      assert.deepEqual(JWT, { Providers: [{ Name: "okta" }] });
      await send(`DELETE ${entry}`);
    });

    it(`${role}: L7 intentions prevent changing the destination's protocol to tcp`, async () => {
      await send(`PUT ${exact}`, { Permissions: permissions });
      for (const change of [{ Kind: "service-defaults", Name: role, Protocol: "tcp" }, { Kind: "proxy-defaults" }])
        assert.match(await send("PUT config", change), /incompatible with L7 intentions/);
      await send(`DELETE ${entry}`);
    });

    it(`${role}: PUT /v1/connect/intentions/exact fails if a legacy intention would lose its Meta`, async () => {
      const { ID } = await send("POST connect/intentions", {
        SourceName: "a",
        DestinationName: role,
        Action: "deny",
        Meta: { by: "ci" },
      });
      assert.match(await send(`PUT ${exact}`, { Action: "allow" }), /would lose its Meta/);
      assert.equal(await send(`DELETE connect/intentions/${ID}`), true);
    });

    it(`${role}: an intention write with an invalid source or unsupported field is rejected as a whole`, async () => {
      const good = { Name: "web", Action: "allow" };
      for (const [source, error] of [
        [good, /defines "web" more than once/],
        [{ Name: "a" }, /Sources\[1\].*Action must be set/s],
        [{ ...good, Name: "a", SamenessGroup: "east" }, /Sources\[1\].SamenessGroup is a feature of Consul Enterprise/],
        [{ ...good, Name: "a", Permissions: permissions }, /Action must be omitted/],
        [{ Name: "a", Permissions: [{ Action: "deny", HTTP: { PathExact: "x" } }] }, /doesn't start with/],
      ] as const)
        assert.match(await send("PUT config", { ...head, Sources: [good, source] }), error);
      assert.match(await send(`PUT ${exact}`, { Action: "allow", JWT: { Providers: [{ Name: "a" }] } }), /^400 .*JWT/);
      assert.deepEqual(await send("GET connect/intentions"), []);
    });
  }
});

describe("service-intentions in config_entries.bootstrap", () => {
  const start = (Action: string) => {
    const bootstrap = [{ Kind: "service-intentions", Name: "*", Sources: [{ Name: "*", Action }] }];
    return createAgent({ listen: "none", config: { config_entries: { bootstrap } } });
  };

  it("service-intentions in config_entries.bootstrap are validated at startup and then take effect", async () => {
    await assert.rejects(start("denied"), /bootstrap: service-intentions\/\*: Sources\[0\]/);
    const agent = await start("deny");
    const check = async () => (await agent.fetch("/v1/connect/intentions/check?source=a&destination=b")).text();
    await waitFor(check, (response) => response.includes("false")).finally(() => agent.stop());
  });
});

describe("Connect authorize without a leader", () => {
  it("Connect authorize at a client without a leader serves cached targets and returns 500 for new ones", async () => {
    await using cluster = await createCluster({ servers: 2, clients: 1, config: { performance: { rpc_hold_timeout: "100ms" } } });
    const client = cluster.clients[0]!;
    const leader = await cluster.leader();
    const status = async (Target: string) => {
      const body = JSON.stringify({ Target, ClientCertURI: "spiffe://a.consul/ns/default/dc/dc1/svc/web" });
      return (await client.fetch("/v1/agent/connect/authorize", { method: "POST", body })).status;
    };
    await waitFor(
      () => status("known"),
      (code) => code === 200,
    );
    await leader.kill();
    await waitFor(
      () => client.fetch("/v1/connect/intentions?stale"),
      ({ ok }) => ok,
    );
    assert.deepEqual([await status("known"), await status("new")], [200, 500]);
  });
});
