/**
 * The primitives of join codes: HKDF-SHA-256, AES-256-GCM and ECDH on P-256. Keys and sealed
 * values are in hex, because all of them are sent or kept as JSON.
 */
import type { WebCrypto } from "../ports/web-crypto.ts";
import { type Bytes, emptyBytes, fromHex, text, toHex, utf8 } from "../types/bytes.ts";
import { isObject, type Json, type JsonObject } from "../types/json.ts";

export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

const curve = { name: "ECDH", namedCurve: "P-256" };
const keyBits = 256;
const nonceBytes = 12;

const bytesOf = (hex: string): Bytes => fromHex(hex) ?? emptyBytes;
const hexOf = (buffer: ArrayBuffer): string => toHex(new Uint8Array(buffer));

/** A key that reveals neither `material` nor the keys for other purposes. */
export async function derive(
  { subtle }: WebCrypto,
  material: string,
  purpose: "id" | "request" | "proof" | "verifier" | "claim" | "answer" | "deposit" | "fingerprint",
): Promise<string> {
  const key = await subtle.importKey("raw", utf8(material), "HKDF", false, ["deriveBits"]);
  const algorithm = { name: "HKDF", hash: "SHA-256", salt: utf8("proconsul join code 1"), info: utf8(purpose) };
  return hexOf(await subtle.deriveBits(algorithm, key, keyBits));
}

export async function seal(web: WebCrypto, key: string, content: object): Promise<string> {
  const iv = web.getRandomValues(new Uint8Array(nonceBytes));
  const imported = await web.subtle.importKey("raw", bytesOf(key), "AES-GCM", false, ["encrypt"]);
  return toHex(iv) + hexOf(await web.subtle.encrypt({ name: "AES-GCM", iv }, imported, utf8(JSON.stringify(content))));
}

/** Undefined unless `sealed` is an object that was sealed with this key. */
export async function unseal({ subtle }: WebCrypto, key: string, sealed: unknown): Promise<JsonObject | undefined> {
  if (typeof sealed !== "string") return undefined;
  const bytes = bytesOf(sealed);
  const imported = await subtle.importKey("raw", bytesOf(key), "AES-GCM", false, ["decrypt"]);
  try {
    const plain = await subtle.decrypt({ name: "AES-GCM", iv: bytes.slice(0, nonceBytes) }, imported, bytes.slice(nonceBytes));
    const content = JSON.parse(text(new Uint8Array(plain))) as Json;
    return isObject(content) ? content : undefined;
  } catch {
    return undefined;
  }
}

export async function createKeyPair({ subtle }: WebCrypto): Promise<KeyPair> {
  const { publicKey, privateKey } = await subtle.generateKey(curve, true, ["deriveBits"]);
  return {
    publicKey: hexOf(await subtle.exportKey("raw", publicKey)),
    privateKey: hexOf(await subtle.exportKey("pkcs8", privateKey)),
  };
}

/** The secret that both sides share. Undefined if `publicKey` is not a point of the curve. */
export async function agree({ subtle }: WebCrypto, own: KeyPair, publicKey: string): Promise<string | undefined> {
  const ours = await subtle.importKey("pkcs8", bytesOf(own.privateKey), curve, false, ["deriveBits"]);
  try {
    const theirs = await subtle.importKey("raw", bytesOf(publicKey), curve, true, []);
    return hexOf(await subtle.deriveBits({ name: curve.name, public: theirs }, ours, keyBits));
  } catch {
    return undefined;
  }
}
