/**
 * The two messages that redeem a code. They need no protection from the connection.
 *
 *   secret ──► id, request key, proof ──► verifier          the issuer keeps neither secret nor proof
 *
 *   agent    ──► id, { proof, public key, node, wants } sealed with the request key
 *   issuer   ──► its own fresh public key, { grant } sealed with a key from ECDH and the proof
 *
 * The secret alone would not do as the grant's key: an eavesdropper could record the answer, and
 * open it when the used code turns up in a shell's history.
 */

import { type Bytes, emptyBytes, fromHex, text, utf8 } from "../../core/base/bytes.ts";
import { isObject } from "../../core/base/objects/json.ts";
import type { Json, JsonObject } from "../../core/base/types/json.ts";
import type { WebCrypto } from "../../core/ports/web-crypto.ts";
import {
  type EnrollmentRejectReason,
  enrollmentRejectReasons,
  type JoinCodeDerivedKeys,
  type JoinCodeRejectReason,
  type JoinCodeUse,
} from "../../core/state/catalog/model/join-code-records.ts";
import { formatCode, type Issuer, type JoinCode, joinSecretLength } from "./join-code.ts";

/** All that a new agent needs to join. Texts that do not apply are empty. */
export interface JoinGrant {
  readonly datacenter: string;
  /** In base64. */
  readonly gossipKey: string;
  /** From a server: the rest of its keyring. Other agents may use these during a rotation. */
  readonly otherGossipKeys?: readonly string[];
  /** From a server: the addresses at which the servers gossip. */
  readonly servers: readonly string[];
  /** From a rendezvous, like the token. */
  readonly infrastructure: string;
  readonly token: string;
  /** The host names in a server's own `retry_join`. They outlive the addresses in `servers`. */
  readonly hostNames?: readonly string[];
  /** From a server with ACLs. `agentToken` is "" unless the server has issued one. */
  readonly acl?: {
    readonly primaryDatacenter: string;
    readonly defaultPolicy: string;
    readonly issuesAgentTokens: boolean;
    readonly agentToken: string;
  };
  /** From a server with TLS. `authorities` is PEM. */
  readonly tls?: {
    readonly authorities: string;
    readonly domain: string;
    readonly verifyServerHostname: boolean;
    /** The server has `auto_encrypt.allow_tls`. */
    readonly signs: boolean;
  };
}

/** The credentials that a new agent lacks. */
interface Wants {
  readonly wantsToken: boolean;
  readonly wantsCertificate: boolean;
}

export type RedeemRequest = { readonly ID: string; readonly Sealed: string };
export type RedeemResponse =
  { readonly Denied: JoinCodeRejectReason | EnrollmentRejectReason } | { readonly PublicKey: string; readonly Sealed: string };

/** A request of somebody who knows the code. */
export interface VerifiedRedeemRequest extends Wants {
  readonly use: JoinCodeUse;
  /** False if the agent's name had to be changed to fit into `use`. */
  readonly isNameExact: boolean;
  /** Call it only after the use is durable. `deposit` comes from {@link sealGrantForRendezvous}. */
  respond(grant: Partial<JoinGrant> & { readonly deposit?: string }): Promise<RedeemResponse>;
}

/** The path below the URL of a rendezvous that takes a {@link RedeemRequest}. */
export const redeemPath = "/v1/redeem";

const idCharacters = 12;
const nodeCharactersMax = 64;
/** The maximum length of a sealed value, in hex. */
const sealedCharactersMax = 4096;
/** The maximum length of an answer, in hex. It has room for a few dozen CAs. */
const responseCharactersMax = 128 * 1024;
/** The maximum number of servers in a grant. */
export const grantedServersMax = 16;

export async function createCode(
  web: WebCrypto,
  issuer: Issuer,
): Promise<{ code: string; secret: Bytes; keys: JoinCodeDerivedKeys }> {
  const secret = web.getRandomValues(new Uint8Array(joinSecretLength));
  return { code: formatCode({ issuer, secret }), secret, keys: await deriveJoinCodeKeys(web, secret) };
}

export async function deriveJoinCodeKeys(web: WebCrypto, secret: Bytes): Promise<JoinCodeDerivedKeys> {
  return {
    id: (await deriveKey(web, secret.toHex(), "id")).slice(0, idCharacters),
    requestKey: await deriveKey(web, secret.toHex(), "request"),
    verifier: await deriveKey(web, await deriveKey(web, secret.toHex(), "proof"), "verifier"),
  };
}

/** Seals a part of the grant, so that a rendezvous can keep it and hand it out, but not read it. */
export async function sealGrantForRendezvous(
  web: WebCrypto,
  secret: Bytes,
  part: Pick<JoinGrant, "datacenter" | "gossipKey">,
): Promise<string> {
  return seal(web, await deriveKey(web, secret.toHex(), "deposit"), part);
}

export interface RedeemParameters extends JoinCode, Partial<Wants> {
  readonly pair: KeyPair;
  readonly node: string;
}

export async function sealRequest(web: WebCrypto, enrollment: RedeemParameters): Promise<RedeemRequest> {
  const { secret, pair, node, wantsToken = false, wantsCertificate = false } = enrollment;
  const { id, requestKey } = await deriveJoinCodeKeys(web, secret);
  const proof = await deriveKey(web, secret.toHex(), "proof");
  return {
    ID: id,
    Sealed: await seal(web, requestKey, { proof, publicKey: pair.publicKey, node, wantsToken, wantsCertificate }),
  };
}

/** Undefined unless the sender knows the code of this record. */
export async function openRequest(
  web: WebCrypto,
  record: JoinCodeDerivedKeys | undefined,
  sealed: string,
): Promise<VerifiedRedeemRequest | undefined> {
  if (record === undefined || sealed.length > sealedCharactersMax) return undefined;
  const { proof, publicKey, node, wantsToken, wantsCertificate } = (await unseal(web, record.requestKey, sealed)) ?? {};
  if (typeof proof !== "string" || proof === "" || typeof publicKey !== "string" || typeof node !== "string") return undefined;
  // The time of this comparison tells only about a hash, which does not lead to the proof.
  if ((await deriveKey(web, proof, "verifier")) !== record.verifier) return undefined;
  const pair = await createKeyPair(web);
  const sharedSecret = await agree(web, pair, publicKey);
  if (sharedSecret === undefined) return undefined;
  const key = await deriveKey(web, sharedSecret + proof, "answer");
  const name = node.slice(0, nodeCharactersMax).replace(/[^\w.-]/g, "?");
  return {
    use: { claim: await deriveKey(web, publicKey, "claim"), node: name },
    isNameExact: name === node && /^[^?]+$/.test(name),
    wantsToken: wantsToken === true,
    wantsCertificate: wantsCertificate === true,
    respond: async (grant) => ({ PublicKey: pair.publicKey, Sealed: await seal(web, key, grant) }),
  };
}

/** Undefined if the answer is malformed, or is not the issuer's answer to this agent. */
export async function openResponse(
  web: WebCrypto,
  { issuer, secret, pair }: RedeemParameters,
  response: JsonObject,
): Promise<JoinGrant | JoinCodeRejectReason | EnrollmentRejectReason | undefined> {
  const { Denied, PublicKey, Sealed } = response;
  if (Denied === "unknown" || Denied === "expired" || Denied === "used-up") return Denied;
  const obstacle = enrollmentRejectReasons.find((known) => known === Denied);
  if (obstacle !== undefined) return obstacle;
  if (typeof PublicKey !== "string" || typeof Sealed !== "string") return undefined;
  if (PublicKey.length + Sealed.length > responseCharactersMax) return undefined;
  const sharedSecret = await agree(web, pair, PublicKey);
  if (sharedSecret === undefined) return undefined;
  const proof = await deriveKey(web, secret.toHex(), "proof");
  const content = await unseal(web, await deriveKey(web, sharedSecret + proof, "answer"), Sealed);
  if (content === undefined) return undefined;
  if (issuer.kind === "server") {
    const grant = grantOf(content);
    const { hostNames, otherGossipKeys } = content;
    return (
      grant && {
        ...grant,
        ...securityOf(content),
        ...(Array.isArray(otherGossipKeys) && { otherGossipKeys: otherGossipKeys.map(String) }),
        ...(Array.isArray(hostNames) && { hostNames: hostNames.filter(isHostName) }),
      }
    );
  }
  // A rendezvous must not be able to choose the gossip key by leaving the deposit out.
  const deposit = await unseal(web, await deriveKey(web, secret.toHex(), "deposit"), content["deposit"]);
  return deposit && grantOf({ ...content, ...deposit });
}

function grantOf({
  datacenter,
  gossipKey = "",
  servers = [],
  infrastructure = "",
  token = "",
}: JsonObject): JoinGrant | undefined {
  if (typeof datacenter !== "string" || typeof gossipKey !== "string") return undefined;
  if (typeof infrastructure !== "string" || typeof token !== "string") return undefined;
  // The name is printed before the configuration is checked.
  if (!/^[\w-]+$/.test(datacenter)) return undefined;
  // Any other entry of retry_join could name a provider that runs a program.
  const isAddress = (entry: unknown): boolean => typeof entry === "string" && /^[\da-f.:[\]]+$/.test(entry);
  if (!Array.isArray(servers) || !servers.every(isAddress)) return undefined;
  return { datacenter, gossipKey, servers, infrastructure, token };
}

/** False for an address and for a provider, which could run a program or hold a secret. */
export function isHostName(entry: unknown): entry is string {
  return typeof entry === "string" && /^(?!localhost\b|[\d.]+(?::|$))[\w.-]{1,253}(?::\d+)?$/.test(entry);
}

/** Only a server may say whom to trust. The loading of the configuration checks the values. */
function securityOf({ acl, tls }: JsonObject): Pick<JoinGrant, "acl" | "tls"> {
  return {
    ...(isObject(acl) && {
      acl: {
        primaryDatacenter: String(acl["primaryDatacenter"]),
        defaultPolicy: String(acl["defaultPolicy"]),
        issuesAgentTokens: acl["issuesAgentTokens"] === true,
        agentToken: String(acl["agentToken"]),
      },
    }),
    ...(isObject(tls) && {
      tls: {
        authorities: String(tls["authorities"]),
        domain: String(tls["domain"]),
        verifyServerHostname: tls["verifyServerHostname"] !== false,
        signs: tls["signs"] === true,
      },
    }),
  };
}

// The primitives: HKDF-SHA-256, AES-256-GCM and ECDH on P-256. Keys and sealed values are in hex,
// because all of them are sent or kept as JSON.

export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

const curve = { name: "ECDH", namedCurve: "P-256" };
const keyBits = 256;
const nonceBytes = 12;

const bytesOf = (hex: string): Bytes => fromHex(hex) ?? emptyBytes;
const hexOf = (buffer: ArrayBuffer): string => new Uint8Array(buffer).toHex();

/** A key that reveals neither `material` nor the keys for other purposes. */
export async function deriveKey(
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
  return iv.toHex() + hexOf(await web.subtle.encrypt({ name: "AES-GCM", iv }, imported, utf8(JSON.stringify(content))));
}

/** Undefined unless `sealed` is an object that was sealed with this key. */
async function unseal({ subtle }: WebCrypto, key: string, sealed: unknown): Promise<JsonObject | undefined> {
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
async function agree({ subtle }: WebCrypto, own: KeyPair, publicKey: string): Promise<string | undefined> {
  const ours = await subtle.importKey("pkcs8", bytesOf(own.privateKey), curve, false, ["deriveBits"]);
  try {
    const theirs = await subtle.importKey("raw", bytesOf(publicKey), curve, true, []);
    return hexOf(await subtle.deriveBits({ name: curve.name, public: theirs }, ours, keyBits));
  } catch {
    return undefined;
  }
}
