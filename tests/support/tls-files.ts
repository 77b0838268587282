/** Certificates on disk, for agents under test. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestAuthority } from "./certificates.ts";

export const verifyAll = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true } as const;

/** Issues a certificate into a new folder below `parent`. Returns the keys that name its files. */
export async function tlsFiles(parent: string, authority: TestAuthority, fields: Parameters<TestAuthority["issue"]>[0]) {
  const folder = mkdtempSync(join(parent, "tls-"));
  const { cert, key } = await authority.issue(fields);
  const written = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  return { ca_file: written("ca.pem", authority.ca), cert_file: written("cert.pem", cert), key_file: written("key.pem", key) };
}
