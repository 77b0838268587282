/** Converts keys between WebCrypto, which knows only PKCS #8, and the usual PEM forms. */
import { ECParameters, ECPrivateKey, id_ecPublicKey, id_secp256r1, id_secp384r1, id_secp521r1 } from "@peculiar/asn1-ecc";
import { PrivateKey, PrivateKeyInfo } from "@peculiar/asn1-pkcs8";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import { AlgorithmIdentifier } from "@peculiar/asn1-x509";
import { PemConverter, PublicKey } from "@peculiar/x509";
import { fromBase64 } from "../../../../core/base/bytes.ts";
import { findBlock } from "../../../../core/formats/codec/pem.ts";
import type { KeyKind, KeyPair } from "../../../../core/ports/certificates.ts";

/** A short RSA key can be broken, and a long one takes long to check. */
const rsaBitsMin = 2048;
const rsaBitsMax = 8192;
const hashOfCurve: Readonly<Record<string, string>> = { "P-256": "SHA-256", "P-384": "SHA-384", "P-521": "SHA-512" };
const curveOfId: Readonly<Record<string, string>> = { [id_secp256r1]: "P-256", [id_secp384r1]: "P-384", [id_secp521r1]: "P-521" };
const rsaId = "1.2.840.113549.1.1.1";
const rsa = { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
const derSequence = 0x30;
const keyBlocks = ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"];

/** A new key often signs a request next, and importing it would cost more than creating it. */
const createdKeys = new WeakMap<KeyPair, SigningKey>();

export async function createKeys({ type, bits }: KeyKind = { type: "ec", bits: 256 }): Promise<KeyPair> {
  const namedCurve = `P-${bits}`;
  const parameters =
    type === "rsa" ? { ...rsa, modulusLength: bits, publicExponent: Uint8Array.of(1, 0, 1) } : { name: "ECDSA", namedCurve };
  const keys = await crypto.subtle.generateKey(parameters, true, ["sign", "verify"]);
  const pair = {
    privateKey: await (type === "rsa" ? exportRsaKey(keys) : exportEcKey(keys, namedCurve)),
    publicKey: toPem("PUBLIC KEY", await crypto.subtle.exportKey("spki", keys.publicKey)),
  };
  createdKeys.set(pair, { algorithm: algorithmOf({ algorithm: parameters }), privateKey: keys.privateKey });
  return pair;
}

async function exportRsaKey({ privateKey }: CryptoKeyPair): Promise<string> {
  const wrapped = AsnConvert.parse(await crypto.subtle.exportKey("pkcs8", privateKey), PrivateKeyInfo);
  return toPem("RSA PRIVATE KEY", wrapped.privateKey.buffer);
}

async function exportEcKey({ privateKey, publicKey }: CryptoKeyPair, curve: string): Promise<string> {
  const { d = "" } = await crypto.subtle.exportKey("jwk", privateKey);
  const key = new ECPrivateKey({
    privateKey: new OctetString(Uint8Array.fromBase64(d, { alphabet: "base64url" })),
    parameters: new ECParameters({ namedCurve: Object.keys(curveOfId).find((id) => curveOfId[id] === curve) as string }),
    publicKey: await crypto.subtle.exportKey("raw", publicKey),
  });
  return toPem("EC PRIVATE KEY", AsnConvert.serialize(key));
}

export async function signingKeyOf(keys: KeyPair): Promise<SigningKey> {
  return createdKeys.get(keys) ?? importSigningKey(keys.privateKey, new PublicKey(publicKeyDer(keys.publicKey)));
}

export function publicKeyDer(pem: string): ArrayBuffer {
  return firstPemBlock(pem, ["PUBLIC KEY"]).rawData;
}

/** WebCrypto gives the public half of a key only as a part of its JSON form. */
export async function keyPairFromPrivatePem(privateKey: string): Promise<KeyPair> {
  const wrapped = wrappedKey(privateKey);
  const isRsa = wrapped.privateKeyAlgorithm.algorithm === rsaId;
  const algorithm = isRsa ? rsa : { name: "ECDSA", namedCurve: curveOfId[curveOf(wrapped).namedCurve ?? ""] ?? "unknown" };
  const whole = await crypto.subtle.importKey("pkcs8", AsnConvert.serialize(wrapped), algorithm, true, ["sign"]);
  const parts = Object.entries(await crypto.subtle.exportKey("jwk", whole)).filter(([name]) => /^(kty|crv|x|y|n|e)$/.test(name));
  const half = await crypto.subtle.importKey("jwk", Object.fromEntries(parts), algorithm, true, ["verify"]);
  const publicKey = toPem("PUBLIC KEY", await crypto.subtle.exportKey("spki", half));
  algorithmOf(new PublicKey(publicKey));
  return { privateKey, publicKey };
}

function wrappedKey(pem: string): PrivateKeyInfo {
  const { type, rawData } = firstPemBlock(pem, keyBlocks);
  if (type === "PRIVATE KEY") return AsnConvert.parse(rawData, PrivateKeyInfo);
  const privateKeyAlgorithm = new AlgorithmIdentifier(
    type === "RSA PRIVATE KEY"
      ? { algorithm: rsaId, parameters: null }
      : { algorithm: id_ecPublicKey, parameters: AsnConvert.serialize(AsnConvert.parse(rawData, ECPrivateKey).parameters) },
  );
  return new PrivateKeyInfo({ privateKeyAlgorithm, privateKey: new PrivateKey(rawData) });
}

function curveOf({ privateKeyAlgorithm: { algorithm, parameters } }: PrivateKeyInfo): ECParameters {
  if (algorithm !== id_ecPublicKey || !parameters) throw new Error("the key must be ECDSA or RSA");
  return AsnConvert.parse(parameters, ECParameters);
}

export function kindOf(key: PublicKey): KeyKind {
  const { namedCurve = "", modulusLength } = key.algorithm as Partial<EcKeyAlgorithm & RsaKeyAlgorithm>;
  return modulusLength === undefined
    ? { type: "ec", bits: Number(namedCurve.slice("P-".length)) }
    : { type: "rsa", bits: modulusLength };
}

export interface SigningKey {
  readonly algorithm: ReturnType<typeof algorithmOf>;
  readonly privateKey: CryptoKey;
}

/** Imports the private key that belongs to `publicKey`. */
export async function importSigningKey(pem: string, publicKey: PublicKey): Promise<SigningKey> {
  const algorithm = algorithmOf(publicKey);
  const privateKey = await crypto.subtle.importKey("pkcs8", AsnConvert.serialize(wrappedKey(pem)), algorithm, false, ["sign"]);
  return { algorithm, privateKey };
}

/** Proves with a trial signature that both keys are halves of one pair. */
export async function isKeyPair({ algorithm, privateKey }: SigningKey, publicKey: PublicKey): Promise<boolean> {
  const message = publicKey.rawData;
  const signature = await crypto.subtle.sign(algorithm, privateKey, message);
  return crypto.subtle.verify(algorithm, await publicKey.export(algorithm, ["verify"]), signature, message);
}

/** Returns how a key signs. Throws if the key is weak or of an unknown kind. */
export function algorithmOf(key: Pick<PublicKey, "algorithm">): { name: string; hash: string; namedCurve?: string } {
  const { name, namedCurve = "", modulusLength = 0 } = key.algorithm as Partial<EcKeyAlgorithm & RsaKeyAlgorithm>;
  const hash = hashOfCurve[namedCurve];
  if (name === "ECDSA" && hash !== undefined) return { name, namedCurve, hash };
  if (name === rsa.name && modulusLength >= rsaBitsMin && modulusLength <= rsaBitsMax) return rsa;
  throw new Error(`the key must be ECDSA on a NIST curve, or RSA of ${rsaBitsMin} to ${rsaBitsMax} bits`);
}

/**
 * Finds the first block of one of the `types`. The text may be a key, so no error quotes it.
 *
 * The library's own reader of PEM takes exponential time on some texts, so it must never see one
 * from outside. It would also run on bytes that do not begin as DER does.
 */
export function firstPemBlock(pem: string, types: readonly string[]): { readonly type: string; readonly rawData: ArrayBuffer } {
  const block = findBlock(pem, types);
  if (block === undefined) throw new Error(`no PEM block of the type ${types.join(" or ")} was found`);
  const decoded = fromBase64(block.base64);
  if (!("bytes" in decoded) || decoded.bytes[0] !== derSequence) throw new Error(`the PEM block ${block.type} is malformed`);
  return { type: block.type, rawData: new Uint8Array(decoded.bytes).buffer };
}

export function toPem(type: string, content: ArrayBuffer): string {
  return `${PemConverter.encode(content, type).trimEnd()}\n`;
}
