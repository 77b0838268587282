/** Converts keys between WebCrypto, which knows only PKCS #8, and the usual PEM forms. */
import { ECParameters, ECPrivateKey, id_secp256r1 } from "@peculiar/asn1-ecc";
import { PrivateKey, PrivateKeyInfo } from "@peculiar/asn1-pkcs8";
import { AsnConvert } from "@peculiar/asn1-schema";
import { SubjectPublicKeyInfo } from "@peculiar/asn1-x509";
import { PemConverter, type PublicKey } from "@peculiar/x509";
import type { KeyPair } from "../../core/ports/certificates.ts";

/** A short RSA key can be broken, and a long one takes long to check. */
const rsaBitsMin = 2048;
const rsaBitsMax = 8192;
const hashOfCurve: Readonly<Record<string, string>> = { "P-256": "SHA-256", "P-384": "SHA-384", "P-521": "SHA-512" };

export async function createKeys(): Promise<KeyPair> {
  const keys = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign", "verify"]);
  const wrapped = AsnConvert.parse(await crypto.subtle.exportKey("pkcs8", keys.privateKey), PrivateKeyInfo);
  const bare = AsnConvert.parse(wrapped.privateKey.buffer, ECPrivateKey);
  bare.parameters = new ECParameters({ namedCurve: id_secp256r1 });
  return {
    privateKey: toPem("EC PRIVATE KEY", AsnConvert.serialize(bare)),
    publicKey: toPem("PUBLIC KEY", await crypto.subtle.exportKey("spki", keys.publicKey)),
  };
}

/** Imports the private key that belongs to `publicKey`. */
export function signingKey(pem: string, publicKey: PublicKey): Promise<CryptoKey> {
  const { type, rawData } = firstBlock(pem, ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"]);
  const privateKeyAlgorithm = AsnConvert.parse(publicKey.rawData, SubjectPublicKeyInfo).algorithm;
  const wrapped =
    type === "PRIVATE KEY"
      ? rawData
      : AsnConvert.serialize(new PrivateKeyInfo({ privateKeyAlgorithm, privateKey: new PrivateKey(rawData) }));
  return crypto.subtle.importKey("pkcs8", wrapped, algorithmOf(publicKey), false, ["sign"]);
}

/** Returns how a key signs. Throws if the key is weak or of an unknown kind. */
export function algorithmOf(key: PublicKey): { name: string; hash: string; namedCurve?: string } {
  const { name, namedCurve = "", modulusLength = 0 } = key.algorithm as Partial<EcKeyAlgorithm & RsaKeyAlgorithm>;
  const hash = hashOfCurve[namedCurve];
  if (name === "ECDSA" && hash !== undefined) return { name, namedCurve, hash };
  if (name === "RSASSA-PKCS1-v1_5" && modulusLength >= rsaBitsMin && modulusLength <= rsaBitsMax)
    return { name, hash: "SHA-256" };
  throw new Error(`the key must be ECDSA on a NIST curve, or RSA of ${rsaBitsMin} to ${rsaBitsMax} bits`);
}

/** Finds the first block of one of the `types`. The text may be a key, so no error quotes it. */
export function firstBlock(pem: string, types: readonly string[]): { readonly type: string; readonly rawData: ArrayBuffer } {
  const block = PemConverter.decodeWithHeaders(pem).find(({ type }) => types.includes(type));
  if (block === undefined) throw new Error(`no PEM block of the type ${types.join(" or ")} was found`);
  return block;
}

export function toPem(type: string, content: ArrayBuffer): string {
  return `${PemConverter.encode(content, type).trimEnd()}\n`;
}
