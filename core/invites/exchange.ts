/**
 * The two messages that redeem a code. They need no protection from the connection.
 *
 *   secret ──► id, request key, proof ──► verifier          the issuer keeps neither secret nor proof
 *
 *   newcomer ──► id, { proof, public key, node, wants } sealed with the request key
 *   issuer   ──► its own fresh public key, { grant } sealed with a key from ECDH and the proof
 *
 * The secret alone would not do as the grant's key: an eavesdropper could record the answer, and
 * open it when the used code turns up in a shell's history.
 */
import type { WebCrypto } from "../ports/web-crypto.ts";
import { type Bytes, toHex } from "../types/bytes.ts";
import { isObject, type JsonObject } from "../types/json.ts";
import { agree, createKeyPair, derive, type KeyPair, seal, unseal } from "./ciphers.ts";
import { formatCode, type Issuer, type JoinCode, secretBytes } from "./code.ts";
import { type Denial, type InviteKeys, type Obstacle, obstacles, type Use } from "./invites.ts";

/** All that a newcomer needs to join. Texts that do not apply are empty. */
export interface Grant {
  readonly datacenter: string;
  /** In base64. */
  readonly gossipKey: string;
  /** From a server: the addresses at which the servers gossip. */
  readonly servers: readonly string[];
  /** From a rendezvous, like the token. */
  readonly infrastructure: string;
  readonly token: string;
  /** The host names in a server's own `retry_join`. They outlast the addresses in `servers`. */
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

/** The credentials that a newcomer lacks. Newcomers of earlier releases ask for none. */
interface Wants {
  readonly wantsToken: boolean;
  readonly wantsCertificate: boolean;
}

export type RedeemRequest = { readonly ID: string; readonly Sealed: string };
export type RedeemAnswer = { readonly Denied: Denial | Obstacle } | { readonly PublicKey: string; readonly Sealed: string };

/** A request of somebody who knows the code. */
export interface ProvenRequest extends Wants {
  readonly use: Use;
  /** False if the newcomer's name had to be changed to fit into `use`. */
  readonly isNameExact: boolean;
  /** Call it only after the use is durable. `deposit` comes from {@link sealDeposit}. */
  answer(grant: Partial<Grant> & { readonly deposit?: string }): Promise<RedeemAnswer>;
}

/** The path below the URL of a rendezvous that takes a {@link RedeemRequest}. */
export const redeemPath = "/v1/redeem";

const idCharacters = 12;
const nodeCharactersMax = 64;
/** The maximum length of a sealed value, in hex. */
const sealedCharactersMax = 4096;
/** The maximum length of an answer, in hex. It has room for some dozen authorities. */
const answerCharactersMax = 128 * 1024;
/** The maximum number of servers in a grant. */
export const grantedServersMax = 16;

export async function createCode(web: WebCrypto, issuer: Issuer): Promise<{ code: string; secret: Bytes; keys: InviteKeys }> {
  const secret = web.getRandomValues(new Uint8Array(secretBytes));
  return { code: formatCode({ issuer, secret }), secret, keys: await keysOf(web, secret) };
}

export async function keysOf(web: WebCrypto, secret: Bytes): Promise<InviteKeys> {
  return {
    id: (await derive(web, toHex(secret), "id")).slice(0, idCharacters),
    requestKey: await derive(web, toHex(secret), "request"),
    verifier: await derive(web, await derive(web, toHex(secret), "proof"), "verifier"),
  };
}

/** Seals a part of the grant, so that a rendezvous can keep it and hand it out, but not read it. */
export async function sealDeposit(web: WebCrypto, secret: Bytes, part: Pick<Grant, "datacenter" | "gossipKey">): Promise<string> {
  return seal(web, await derive(web, toHex(secret), "deposit"), part);
}

export interface Newcomer extends JoinCode, Partial<Wants> {
  readonly pair: KeyPair;
  readonly node: string;
}

export async function sealRequest(web: WebCrypto, newcomer: Newcomer): Promise<RedeemRequest> {
  const { secret, pair, node, wantsToken = false, wantsCertificate = false } = newcomer;
  const { id, requestKey } = await keysOf(web, secret);
  const proof = await derive(web, toHex(secret), "proof");
  return {
    ID: id,
    Sealed: await seal(web, requestKey, { proof, publicKey: pair.publicKey, node, wantsToken, wantsCertificate }),
  };
}

/** Undefined unless the sender knows the code of this invite. */
export async function openRequest(
  web: WebCrypto,
  invite: InviteKeys | undefined,
  sealed: string,
): Promise<ProvenRequest | undefined> {
  if (invite === undefined || sealed.length > sealedCharactersMax) return undefined;
  const { proof, publicKey, node, wantsToken, wantsCertificate } = (await unseal(web, invite.requestKey, sealed)) ?? {};
  if (typeof proof !== "string" || proof === "" || typeof publicKey !== "string" || typeof node !== "string") return undefined;
  // The time of this comparison tells only about a hash, which does not lead to the proof.
  if ((await derive(web, proof, "verifier")) !== invite.verifier) return undefined;
  const pair = await createKeyPair(web);
  const shared = await agree(web, pair, publicKey);
  if (shared === undefined) return undefined;
  const key = await derive(web, shared + proof, "answer");
  const name = node.slice(0, nodeCharactersMax).replace(/[^\w.-]/g, "?");
  return {
    use: { claim: await derive(web, publicKey, "claim"), node: name },
    isNameExact: name === node && /^[^?]+$/.test(name),
    wantsToken: wantsToken === true,
    wantsCertificate: wantsCertificate === true,
    answer: async (grant) => ({ PublicKey: pair.publicKey, Sealed: await seal(web, key, grant) }),
  };
}

/** Undefined if the answer is malformed, or is not the issuer's answer to this newcomer. */
export async function openAnswer(
  web: WebCrypto,
  { issuer, secret, pair }: Newcomer,
  answer: JsonObject,
): Promise<Grant | Denial | Obstacle | undefined> {
  const { Denied, PublicKey, Sealed } = answer;
  if (Denied === "unknown" || Denied === "expired" || Denied === "used-up") return Denied;
  const obstacle = obstacles.find((known) => known === Denied);
  if (obstacle !== undefined) return obstacle;
  if (typeof PublicKey !== "string" || typeof Sealed !== "string") return undefined;
  if (PublicKey.length + Sealed.length > answerCharactersMax) return undefined;
  const shared = await agree(web, pair, PublicKey);
  if (shared === undefined) return undefined;
  const proof = await derive(web, toHex(secret), "proof");
  const content = await unseal(web, await derive(web, shared + proof, "answer"), Sealed);
  if (content === undefined) return undefined;
  if (issuer.kind === "server") {
    const grant = grantOf(content);
    const { hostNames } = content;
    return (
      grant && { ...grant, ...securityOf(content), ...(Array.isArray(hostNames) && { hostNames: hostNames.filter(isHostName) }) }
    );
  }
  // A rendezvous must not be able to choose the gossip key by leaving the deposit out.
  const deposit = await unseal(web, await derive(web, toHex(secret), "deposit"), content["deposit"]);
  return deposit && grantOf({ ...content, ...deposit });
}

function grantOf({ datacenter, gossipKey = "", servers = [], infrastructure = "", token = "" }: JsonObject): Grant | undefined {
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
function securityOf({ acl, tls }: JsonObject): Pick<Grant, "acl" | "tls"> {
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
