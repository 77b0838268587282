/** Signs and verifies the outer layer of certificates and requests, with WebCrypto. */
import type { Bytes } from "../../../../core/base/bytes.ts";
import * as der from "./der.ts";
import { algorithmOf, type KeyAlgorithm, kindOf, noParameters, rsa, type SigningKey } from "./x509-keys.ts";

const signatureTypes = [
  { name: "ECDSA", hash: "SHA-256", id: der.objectId("1.2.840.10045.4.3.2") },
  { name: "ECDSA", hash: "SHA-384", id: der.objectId("1.2.840.10045.4.3.3") },
  { name: "ECDSA", hash: "SHA-512", id: der.objectId("1.2.840.10045.4.3.4") },
  { name: "ECDSA", hash: "SHA-1", id: der.objectId("1.2.840.10045.4.1") },
  { name: rsa.name, hash: "SHA-256", id: der.objectId("1.2.840.113549.1.1.11") },
  { name: rsa.name, hash: "SHA-384", id: der.objectId("1.2.840.113549.1.1.12") },
  { name: rsa.name, hash: "SHA-512", id: der.objectId("1.2.840.113549.1.1.13") },
  { name: rsa.name, hash: "SHA-1", id: der.objectId("1.2.840.113549.1.1.5") },
];

/** The AlgorithmIdentifier of a key's signatures. */
export function signatureTypeOf({ name, hash }: KeyAlgorithm): der.Element {
  const known = signatureTypes.find((type) => type.name === name && type.hash === hash);
  return der.sequence(known?.id, name === rsa.name ? noParameters : undefined);
}

/** Returns `content` with its signature, which is the form of a certificate or a request. */
export async function sign({ algorithm, privateKey }: SigningKey, content: der.Element): Promise<der.Element> {
  const raw = new Uint8Array(await crypto.subtle.sign(algorithm, privateKey, content));
  const signature = algorithm.name === rsa.name ? raw : encodeEcdsaSignature(raw);
  return der.sequence(content, signatureTypeOf(algorithm), der.bitString(signature));
}

/** Checks the signature of a certificate or a request. Rejects if the key is weak. */
export async function isSignedBy(signed: der.Element, publicKey: der.Element): Promise<boolean> {
  const [content, signatureType, bits] = der.partsOf(signed);
  const ofKey = algorithmOf(publicKey);
  const [id] = der.partsOf(signatureType);
  const known = signatureTypes.find((type) => type.name === ofKey.name && der.isEqual(type.id, id));
  if (known === undefined) throw new Error(`the signature must be ${ofKey.name}, as the key is`);

  const algorithm = { ...ofKey, hash: known.hash };
  const signature = known.name === rsa.name ? der.bitsOf(bits) : decodeEcdsaSignature(der.bitsOf(bits), kindOf(publicKey).bits);
  const key = await crypto.subtle.importKey("spki", publicKey, algorithm, false, ["verify"]);
  return crypto.subtle.verify(algorithm, key, signature, der.withTag(content, der.tags.sequence));
}

/** WebCrypto joins the two numbers of a signature at a fixed width, and X.509 has two integers. */
function encodeEcdsaSignature(joined: Bytes): Bytes {
  const width = joined.length / 2;
  return der.sequence(der.unsignedInteger(joined.subarray(0, width)), der.unsignedInteger(joined.subarray(width)));
}

function decodeEcdsaSignature(encoded: Bytes, curveBits: number): Uint8Array<ArrayBuffer> {
  const width = Math.ceil(curveBits / 8);
  const numbers = der.partsOf(der.parse(encoded)).map(der.magnitudeOf);
  if (numbers.length !== 2 || numbers.some(({ length }) => length > width)) throw new Error("the signature is malformed");

  const joined = new Uint8Array(2 * width);
  for (const [at, number] of numbers.entries()) joined.set(number, (at + 1) * width - number.length);
  return joined;
}
