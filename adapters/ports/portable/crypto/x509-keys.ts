/** Converts keys between WebCrypto, which knows only PKCS #8, and the usual PEM forms. */
import { type Bytes, fromBase64 } from "../../../../core/base/bytes.ts";
import { findBlock, formatBlock } from "../../../../core/formats/codec/pem.ts";
import type { KeyKind, KeyPair } from "../../../../core/ports/certificates.ts";
import * as der from "./der.ts";

/** How a key signs, in WebCrypto's terms. */
export interface KeyAlgorithm {
  readonly name: string;
  readonly hash: string;
  readonly namedCurve?: string;
}

export interface SigningKey {
  readonly algorithm: KeyAlgorithm;
  readonly privateKey: CryptoKey;
}

/** A short RSA key can be broken, and a long one takes long to check. */
const rsaBitsMin = 2048;
const rsaBitsMax = 8192;
export const rsa = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
const rsaId = der.objectId("1.2.840.113549.1.1.1");
const ecId = der.objectId("1.2.840.10045.2.1");
const curves = [
  { id: der.objectId("1.2.840.10045.3.1.7"), bits: 256, hash: "SHA-256" },
  { id: der.objectId("1.3.132.0.34"), bits: 384, hash: "SHA-384" },
  { id: der.objectId("1.3.132.0.35"), bits: 521, hash: "SHA-512" },
];
export const noParameters = der.element(der.tags.null);
export const firstVersion = der.unsignedInteger(Uint8Array.of(0));
/** The optional fields of an EC private key (RFC 5915). */
const ecKeyTags = { curve: 0xa0, publicKey: 0xa1 };
const keyBlocks = ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"];
const weakKeyMessage = `the key must be ECDSA on a NIST curve, or RSA of ${rsaBitsMin} to ${rsaBitsMax} bits`;

export async function createKeys({ type, bits }: KeyKind = { type: "ec", bits: 256 }): Promise<KeyPair> {
  const algorithm =
    type === "rsa"
      ? { ...rsa, modulusLength: bits, publicExponent: Uint8Array.of(1, 0, 1) }
      : { name: "ECDSA", namedCurve: `P-${bits}` };
  const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const publicKey = await exportPublicKey(keys.publicKey);

  const wrapped = new Uint8Array(await crypto.subtle.exportKey("pkcs8", keys.privateKey));
  const [, keyType, content] = der.partsOf(der.parse(wrapped));
  const bare = der.contentOf(content, der.tags.octetString);
  if (type === "rsa") return { privateKey: toPem("RSA PRIVATE KEY", bare), publicKey };

  // Outside of PKCS #8, the key must name its curve itself.
  const [version, secret, ...optional] = der.partsOf(der.parse(bare));
  const curve = der.element(ecKeyTags.curve, der.partsOf(keyType)[1]);
  const point = optional.find((field) => der.hasTag(field, ecKeyTags.publicKey));
  return { privateKey: toPem("EC PRIVATE KEY", der.sequence(version, secret, curve, point)), publicKey };
}

/** WebCrypto gives the public half of a key only as a part of its JSON form. */
export async function keyPairFromPrivatePem(privateKey: string): Promise<KeyPair> {
  const wrapped = wrappedKey(privateKey);
  const algorithm = algorithmOfType(der.partsOf(wrapped)[1]);
  const whole = await crypto.subtle.importKey("pkcs8", wrapped, algorithm, true, ["sign"]);
  const parts = Object.entries(await crypto.subtle.exportKey("jwk", whole)).filter(([name]) => /^(kty|crv|x|y|n|e)$/.test(name));
  const half = await crypto.subtle.importKey("jwk", Object.fromEntries(parts), algorithm, true, ["verify"]);
  const publicKey = await exportPublicKey(half);
  algorithmOf(parsePublicKey(publicKey));
  return { privateKey, publicKey };
}

async function exportPublicKey(key: CryptoKey): Promise<string> {
  return toPem("PUBLIC KEY", new Uint8Array(await crypto.subtle.exportKey("spki", key)));
}

function wrappedKey(pem: string): der.Element {
  const { type, content } = firstPemBlock(pem, keyBlocks);
  if (type === "PRIVATE KEY") return der.parse(content);

  const octets = der.element(der.tags.octetString, content);
  if (type === "RSA PRIVATE KEY") return der.sequence(firstVersion, der.sequence(rsaId, noParameters), octets);

  const curve = der.partsOf(der.parse(content)).find((field) => der.hasTag(field, ecKeyTags.curve));
  return der.sequence(firstVersion, der.sequence(ecId, curve && der.contentOf(curve, ecKeyTags.curve)), octets);
}

/** Returns a SubjectPublicKeyInfo, which is the form of every `publicKey` in this folder. */
export function parsePublicKey(pem: string): der.Element {
  const publicKey = der.parse(firstPemBlock(pem, ["PUBLIC KEY"]).content);
  der.withTag(der.partsOf(publicKey)[1], der.tags.bitString);
  return publicKey;
}

/** An unknown kind of key has 0 bits. */
export function kindOf(publicKey: der.Element): KeyKind {
  const [keyType, key] = der.partsOf(publicKey);
  if (!isRsa(keyType)) return { type: "ec", bits: curveOf(keyType)?.bits ?? 0 };

  const [modulus] = der.partsOf(der.parse(der.bitsOf(key)));
  return { type: "rsa", bits: 8 * der.magnitudeOf(modulus).length };
}

/** Throws if the key is weak or of an unknown kind. */
export function algorithmOf(publicKey: der.Element): KeyAlgorithm {
  const algorithm = algorithmOfType(der.partsOf(publicKey)[0]);
  if (algorithm !== rsa) return algorithm;

  const { bits } = kindOf(publicKey);
  if (bits < rsaBitsMin || bits > rsaBitsMax) throw new Error(weakKeyMessage);
  return algorithm;
}

/** `keyType` is the AlgorithmIdentifier of a public or private key. */
function algorithmOfType(keyType: der.Element | undefined): KeyAlgorithm {
  const curve = curveOf(keyType);
  if (curve !== undefined) return { name: "ECDSA", namedCurve: `P-${curve.bits}`, hash: curve.hash };
  if (isRsa(keyType)) return rsa;
  throw new Error(weakKeyMessage);
}

function isRsa(keyType: der.Element | undefined): boolean {
  return der.isEqual(rsaId, der.partsOf(keyType)[0]);
}

function curveOf(keyType: der.Element | undefined): (typeof curves)[number] | undefined {
  const [id, parameters] = der.partsOf(keyType);
  return der.isEqual(ecId, id) ? curves.find((curve) => der.isEqual(curve.id, parameters)) : undefined;
}

/** Imports the private key that belongs to `publicKey`. */
export async function importSigningKey(pem: string, publicKey: der.Element): Promise<SigningKey> {
  const algorithm = algorithmOf(publicKey);
  const privateKey = await crypto.subtle.importKey("pkcs8", wrappedKey(pem), algorithm, false, ["sign"]);
  return { algorithm, privateKey };
}

/** Finds the first block of one of the `types`. The text may be a key, so no error quotes it. */
export function firstPemBlock(pem: string, types: readonly string[]): { readonly type: string; readonly content: Bytes } {
  const block = findBlock(pem, types);
  if (block === undefined) throw new Error(`no PEM block of the type ${types.join(" or ")} was found`);
  const decoded = fromBase64(block.base64);
  if (!("bytes" in decoded) || decoded.bytes[0] !== der.tags.sequence)
    throw new Error(`the PEM block ${block.type} is malformed`);
  return { type: block.type, content: decoded.bytes };
}

export function toPem(type: string, content: Bytes): string {
  return formatBlock(type, content.toBase64()) as string;
}
