import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "./host.ts";

const host = configHost({}, ["10.0.0.5", "10.9.9.9", "fd00::9"]);
const load = (settings: object) =>
  loadConfig(
    { ...emptySources, inMemory: true, fragments: [JSON.stringify({ server: true, bind_addr: "10.0.0.5", ...settings })] },
    host,
  );

const single = ["bind_addr", "client_addr", "serf_lan", "serf_wan", "advertise_addr", "advertise_addr_wan"];
const lists = ["retry_join", "retry_join_wan", "start_join", "start_join_wan", "recursors"];
const check = { name: "c", interval: "1s" };

function configsWith(v4: string, v6: string): readonly object[] {
  const address = `${v4}:81`;
  return [
    ...single.map((key) => ({ [key]: v4 })),
    ...lists.map((key) => ({ [key]: [v4, address, `[${v6}]:81`] })),
    { advertise_addr_ipv4: v4, advertise_addr_wan_ipv4: v4, advertise_addr_ipv6: v6, advertise_addr_wan_ipv6: v6 },
    { addresses: { http: v4, dns: `127.0.0.1 ${v4}` } },
    { tagged_addresses: { own: v4 } },
    { telemetry: { statsd_address: address, statsite_address: address, dogstatsd_addr: address } },
    { service: { name: "s", address: v4, tagged_addresses: { wan: { address: v6 } }, check: { ...check, tcp: address } } },
    { checks: ["udp", "grpc", "h2ping"].map((kind) => ({ ...check, id: kind, [kind]: address })) },
    { check: { ...check, http: `http://${address}/?q={{literal}}` } },
  ];
}

describe("an address template", () => {
  const templates = configsWith('{{ GetInterfaceIP "eth1" }}', '{{ GetInterfaceIP "eth2" }}');
  for (const [at, literal] of configsWith("10.9.9.9", "fd00::9").entries())
    it(`loadConfig expands address templates in ${Object.keys(literal).join(", ")}`, async () => {
      const config = await load(templates[at] as object);
      assert.deepEqual(config, await load(literal));
      assert.match(JSON.stringify(config), /10\.9\.9\.9/);
    });

  it("loadConfig rejects a service address template that is invalid or does not find exactly one address", async () => {
    const service = (address: string) => load({ service: { name: "s", address } });
    await assert.rejects(service("{{ GetNothing }}"), /service\[s\]\.address: error parsing/);
    await assert.rejects(service("{{ GetPublicIP }}"), /service\[s\]\.address: .* but finds 0/);
    await assert.rejects(service("{{ GetPrivateIPs }}"), /but finds 3/);
  });
});
