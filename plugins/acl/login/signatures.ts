/** Verifies the signatures of JWTs. This is the only file of the plugin that imports jose. */
import { createLocalJWKSet } from "jose/jwks/local";
import { compactVerify } from "jose/jws/compact/verify";
import { importSPKI, importX509 } from "jose/key/import";
import { findBlock } from "../../../core/codec/pem.ts";
import type { Bytes, JsonObject } from "../../../core/plugin/mod.ts";

/** "none" and the HMACs are missing on purpose: with them, a public key would be enough to sign. */
export const algorithms = ["RS256", "ES256", "ES384", "ES512", "EdDSA", "RS384", "RS512", "PS256", "PS384", "PS512"];

/** A public key or a certificate in PEM, or a JSON Web Key. */
export type PublicKey = string | JsonObject;

/** The payload of a JWT; undefined unless one of the keys has signed it. */
export async function verifyJwt(jwt: string, keys: readonly PublicKey[], allowed: readonly string[]): Promise<Bytes | undefined> {
  for (const key of keys) {
    const find = typeof key === "string" ? ({ alg }: { alg: string }) => importPem(key, alg) : createLocalJWKSet({ keys: [key] });
    const verified = await compactVerify(jwt, find, { algorithms: [...allowed] }).catch(() => undefined);
    if (verified !== undefined) return verified.payload;
  }
  return undefined;
}

/** True if the text has a public key or a certificate for one of the algorithms. */
export async function hasPublicKey(pem: string): Promise<boolean> {
  const imports = await Promise.allSettled(algorithms.map((algorithm) => importPem(pem, algorithm)));
  return imports.some(({ status }) => status === "fulfilled");
}

export async function hasCertificate(pem: string): Promise<boolean> {
  return firstBlock(pem).includes("CERTIFICATE-") && hasPublicKey(pem);
}

function importPem(pem: string, algorithm: string) {
  const block = firstBlock(pem);
  return block.includes("CERTIFICATE-") ? importX509(block, algorithm) : importSPKI(block, algorithm);
}

function firstBlock(pem: string): string {
  return findBlock(pem, ["PUBLIC KEY", "CERTIFICATE"])?.text ?? "";
}
