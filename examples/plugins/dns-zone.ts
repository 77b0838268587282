/**
 * Answers DNS queries with addresses from the KV store.
 *
 *   consul agent -dev -plugin=./dns-zone.ts
 *   consul kv put dns/db.acme.internal "10.0.0.7 2001:db8::7"
 *   dig @127.0.0.1 -p 8600 db.acme.internal
 *
 * With ACLs, the plugin's token needs `key_prefix "dns/" { policy = "read" }`. DNS clients have no
 * token, so anyone who reaches the DNS port can look these addresses up.
 */
import { isIPv6 } from "node:net";
import { definePlugin } from "proconsul/plugin";

export default definePlugin({
  name: "dns-zone",
  config: {
    parse({ domain = "acme.internal" }) {
      if (typeof domain !== "string") throw new Error("domain must be a string");
      return { domain };
    },
  },
  setup({ config, consul, addDnsZone }) {
    addDnsZone({
      domain: config.domain,
      async resolve({ name }, { signal }) {
        // A stale read also works while the cluster has no leader.
        const entry = await consul.kv.get(`dns/${name}`, { consistency: "stale", signal });
        if (entry === undefined) return undefined;

        // The agent checks the addresses, and picks the records of the queried type.
        const addresses = entry.text.match(/\S+/g) ?? [];
        return addresses.map((data) => ({ type: isIPv6(data) ? "AAAA" : "A", name, ttl: 30, data }));
      },
    });
  },
});
