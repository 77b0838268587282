/** `Certificates` that load their library at the first use, because few processes need it. */
import type { Certificates } from "../../../../core/ports/certificates.ts";

let loaded: Certificates | undefined;

async function load(): Promise<Certificates> {
  if (loaded !== undefined) return loaded;

  // The library refuses to load without this polyfill, and bundlers reorder static imports.
  await import("reflect-metadata/lite");
  loaded = (await import("./x509.ts")).x509;
  return loaded;
}

export const certificates: Certificates = {
  createKeys: async (kind) => (await load()).createKeys(kind),
  readKey: async (pem) => (await load()).readKey(pem),
  createAuthority: async (fields, keys) => (await load()).createAuthority(fields, keys),
  issue: async (authority, publicKey, fields) => (await load()).issue(authority, publicKey, fields),
  issueIntermediate: async (authority, publicKey, fields) => (await load()).issueIntermediate(authority, publicKey, fields),
  crossSign: async (authority, cert, validity) => (await load()).crossSign(authority, cert, validity),
  createRequest: async (keys, fields) => (await load()).createRequest(keys, fields),
  readRequest: async (pem) => (await load()).readRequest(pem),
  describe: async (pem) => (await load()).describe(pem),
};
