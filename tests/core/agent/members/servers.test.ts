/** Which members may be in a pool, and which of them are servers. */
import { cidrAndReconnectConfig, lanRejectReason, serverOf, wanRejectReason } from "../../../../core/agent/members/servers.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { member, members } from "../described.ts";

describe("members of the LAN pool", () => {
  const self = { name: "a", id: "a", address: "10.0.0.97", datacenter: "dc1" };
  const cases: readonly (readonly [string, string | undefined])[] = [
    ["a b c", undefined],
    ["b c:alive:role=node", undefined],
    ["b:alive:dc=dc2", "Member 'b' part of wrong datacenter 'dc2'"],
    ["b:alive:id=a", "Member 'b' has conflicting node ID 'a' with this agent's ID (10.0.0.98 and 10.0.0.97)"],
    ["b c:alive:id=b", undefined],
    ["b:failed:id=a", "Member 'b' has conflicting node ID 'a' with this agent's ID (10.0.0.98 and 10.0.0.97)"],
    // The member was renamed.
    ["b:left:id=a c:left:id=d d", undefined],
    // Consul lets a plain Serf agent gossip.
    ["b:alive:role=other:dc=", undefined],
  ];
  for (const [seen, rejection] of cases)
    it(`LAN pool admission of ${seen}: ${rejection ?? "accepted"}`, () => {
      assert.equal(lanRejectReason(members(seen), self), rejection);
    });

  it("serverOf recognizes a server only with valid role, dc, id and port tags", () => {
    assert.deepEqual(serverOf(member("b:alive:expect=3"), "dc1")?.address, { host: "10.0.0.98", port: 8300 });
    for (const bad of [
      "b:alive:port=x",
      "b:alive:port=0",
      "b:alive:port=70000",
      "b:alive:id=",
      "b:alive:role=node",
      "b:alive:dc=dc2",
    ])
      assert.equal(serverOf(member(bad), "dc1"), undefined, bad);
    assert.equal(serverOf(member("b:alive:expect=-1"), "dc1")?.expect, 0);
  });
});

describe("members of the WAN pool", () => {
  const cases: readonly (readonly [string, string | undefined])[] = [
    ["a b:alive:dc=dc2", undefined],
    ["a b:left:dc=dc2", undefined],
    ["a b:alive:role=node", "Member 'b' is not a server"],
    ["b:alive:port=x", "Member 'b' is not a server"],
  ];
  for (const [seen, rejection] of cases)
    it(`WAN pool admission of ${seen}: ${rejection ?? "accepted"}`, () => {
      assert.equal(wanRejectReason(members(seen)), rejection);
    });
});

describe("cidrAndReconnectConfig", () => {
  const rules = (serfLanAllowedCidrs: readonly string[], reconnectTimeoutLan = 0) =>
    cidrAndReconnectConfig({ serfLanAllowedCidrs, serfWanAllowedCidrs: ["9.0.0.0/8"], reconnectTimeoutLan } as never, "lan");

  it("serf_lan_allowed_cidrs admits any address when empty, and otherwise only matching ones", () => {
    assert.equal(rules([]).refuseAddress("10.1.2.3"), undefined);
    const { refuseAddress } = rules(["10.0.0.0/8", "fd00::/8"]);
    assert.equal(refuseAddress("10.1.2.3"), undefined);
    assert.equal(refuseAddress("fd00::1"), undefined);
    assert.equal(refuseAddress("192.168.0.1"), "IP 192.168.0.1 is not allowed");
    assert.equal(refuseAddress("nonsense"), "IP nonsense is not allowed");
  });

  it("cidrAndReconnectConfig overrides the reconnect timeout only when one is configured", () => {
    assert.deepEqual([rules([]).reconnectTimeout, rules([], 5000).reconnectTimeout], [undefined, 5000]);
  });
});
