/** The configurations of a cluster with `auto_encrypt`. The real Consul reads them, too. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { testAuthority } from "./certificates.ts";
import { temporaryFolder } from "./system.ts";

export async function autoEncryptConfigs() {
  const authority = await testAuthority();
  const { cert, key } = await authority.issue({ role: "server" });
  const folder = temporaryFolder();
  const file = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const common = { ca_file: file("ca.pem", authority.ca), verify_outgoing: true, verify_server_hostname: true };
  const own = { cert_file: file("cert.pem", cert), key_file: file("key.pem", key) };
  return {
    authority,
    file,
    server: { ...common, ...own, verify_incoming_rpc: true, auto_encrypt: { allow_tls: true } },
    client: { ...common, server: false, node_name: "c1", auto_encrypt: { tls: true, dns_san: ["c1.test"] } },
  };
}
