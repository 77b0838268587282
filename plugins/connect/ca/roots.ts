/** Works out the CA's record after a change. Nothing here writes to the catalog. */

import {
  type Clock,
  type Crypto,
  deepEqual,
  type EpochMillis,
  type Millis,
  messageOf,
} from "../../../core/interfaces/plugin/mod.ts";
import type { Certificates, CertificateWithKey, Validity } from "../../../core/ports/certificates.ts";
import { rootName } from "../../../core/state/catalog/apply/connect-ca.ts";
import type { CaFields, CaRecord, CaRoot } from "../../../core/state/catalog/model/ca-records.ts";
import { type CaConfiguration, type ParsedCaSettings, parseCaSettings } from "../../../core/state/connect/ca-settings.ts";
import { formatColonHex, validityForTtl } from "../../../core/state/connect/connect.ts";
import { trustDomainFor } from "../../../core/state/connect/spiffe.ts";
import { caSubjectNames, csrError } from "./names.ts";

export interface CaDependencies {
  readonly certificates: Certificates;
  readonly crypto: Crypto;
  readonly clock: Pick<Clock, "wall">;
}

/** JSON has a root's serial as a number, so it stays below 2^53. */
const rootSerialBytes = 6;
/** Consul's seven days. */
const crossSignatureMin: Millis = 7 * 86_400_000;
/** The oldest root goes early, because a rotation may be urgent and must not be refused. */
const retiredMax = 16;

/** A CA with a root of its own, and no past. Rejects with `rejected`. */
export async function newCa(tools: CaDependencies, clusterId: string, configuration: CaConfiguration): Promise<CaFields> {
  const { cert, key } = await credentialFor(tools, clusterId, parseCaSettings(configuration)).catch((error: unknown) => {
    throw csrError(`error generating CA root certificate: ${messageOf(error)}`);
  });
  return { root: await rootOf(tools, { clusterId, cert }), key, intermediate: "", retired: [], configuration };
}

/** Rotates the root if its key, certificate or kind of key changes. Rejects with `rejected`. */
export async function reconfigureCa(tools: CaDependencies, before: CaRecord, configuration: CaConfiguration): Promise<CaFields> {
  const old = parseCaSettings(before.configuration);
  const next = parseCaSettings(configuration);
  const isSecondary = before.intermediate !== "";
  const hasSameRoot =
    old.privateKey === next.privateKey && old.rootCert === next.rootCert && deepEqual(old.keyKind, next.keyKind);
  if (isSecondary || hasSameRoot) return { ...before, configuration };
  const made = await newCa(tools, before.root.clusterId, configuration);
  if (made.root.id === before.root.id) return { ...before, configuration };
  if (!old.crossSigns && !configuration.isForced)
    throw csrError(
      "The current CA Provider does not support cross-signing. You can try again with " +
        "ForceWithoutCrossSigningSet but this may cause disruption - see documentation for more.",
    );
  const now = tools.clock.wall();
  if (configuration.isForced) return carryOverRoots(before, made, now);
  // The last leaf that carries the signature is made just before the old root goes.
  const validity = validityForTtl(now, Math.max(crossSignatureMin, overlapOf(before, made) + next.leafTtl));
  const bridge = await tools.certificates.crossSign({ cert: before.root.cert, key: before.key }, made.root.cert, validity);
  return carryOverRoots(before, { ...made, root: { ...made.root, intermediates: [bridge] } }, now);
}

/** Gives `after` the retired roots of `before`, and retires its active one if that is replaced. */
export function carryOverRoots(before: CaRecord | undefined, after: CaFields, now: EpochMillis): CaFields {
  if (before === undefined) return after;
  const all = [...before.retired, { root: before.root, trustedUntil: now + overlapOf(before, after) }];
  return { ...after, retired: all.filter(({ root }) => root.id !== after.root.id).slice(-retiredMax) };
}

/** Drops the roots whose time is over. The signature of a predecessor goes with the last one. */
export function pruneRoots(ca: CaRecord, now: EpochMillis): CaRecord {
  const retired = ca.retired.filter(({ trustedUntil }) => trustedUntil > now);
  const intermediates = retired.length === 0 && ca.intermediate === "" ? [] : ca.root.intermediates;
  return { ...ca, retired, root: { ...ca.root, intermediates } };
}

/**
 * A leaf ends no later than its signers, because its holder plans the renewal by that end. Rejects
 * with `rejected` if a signer has expired.
 */
export async function leafValidity({ certificates, clock }: CaDependencies, ca: CaFields): Promise<Validity> {
  const now = clock.wall();
  const { notBefore, notAfter } = validityForTtl(now, parseCaSettings(ca.configuration).leafTtl);
  // A root from a snapshot of Consul may lack the time.
  const rootEnd = ca.root.notAfter || (await certificates.describe(ca.root.cert)).notAfter;
  if (rootEnd <= now) throw csrError("The CA's root has expired. Set a new one with: consul connect ca set-config");
  const signerEnd = ca.intermediate === "" ? rootEnd : (await certificates.describe(ca.intermediate)).notAfter;
  if (signerEnd <= now)
    throw csrError("This datacenter's CA certificate has expired. The leader's log says why the primary has not renewed it");
  return { notBefore: toWholeSeconds(notBefore), notAfter: toWholeSeconds(Math.min(notAfter, rootEnd, signerEnd)) };
}

/** A certificate stores no milliseconds. */
function toWholeSeconds(time: number): number {
  return Math.floor(time / 1000) * 1000;
}

async function rootOf(
  { certificates }: CaDependencies,
  { clusterId, cert }: Pick<CaRoot, "clusterId" | "cert">,
): Promise<CaRoot> {
  const { fingerprint, keyId, serial, notBefore, notAfter, keyKind } = await certificates.describe(cert);
  const names = { id: formatColonHex(fingerprint), name: rootName, keyId: formatColonHex(keyId), clusterId };
  return { ...names, cert, intermediates: [], serial: String(BigInt(`0x0${serial.slice(-16)}`)), notBefore, notAfter, keyKind };
}

/** Each CA gets a subject of its own, because verifiers look an issuer up by it. */
export function uniqueCaSubjectNames(
  { crypto }: CaDependencies,
  clusterId: string,
  rank: "pri" | "sec",
): ReturnType<typeof caSubjectNames> {
  return caSubjectNames(trustDomainFor(clusterId), `${rank}-${crypto.randomBytes(4).toHex()}`);
}

/** How long a replaced root stays trusted. */
function overlapOf(before: CaFields, after: CaFields): Millis {
  return 2 * Math.max(parseCaSettings(before.configuration).leafTtl, parseCaSettings(after.configuration).leafTtl);
}

async function credentialFor(
  tools: CaDependencies,
  clusterId: string,
  { privateKey, rootCert, keyKind, rootTtl }: ParsedCaSettings,
): Promise<CertificateWithKey> {
  const { certificates, crypto, clock } = tools;
  const keys = await (privateKey === "" ? certificates.createKeys(keyKind) : certificates.readKey(privateKey));
  const now = clock.wall();
  if (rootCert === "") {
    const serial = `01${crypto.randomBytes(rootSerialBytes).toHex()}`;
    const fields = { ...uniqueCaSubjectNames(tools, clusterId, "pri"), ...validityForTtl(now, rootTtl), serial };
    return certificates.createAuthority(fields, keys);
  }
  // Anybody may read the roots, so a key in the same text would be public.
  if (rootCert.includes("PRIVATE KEY")) throw new Error("RootCert must hold no private key");
  const { publicKey, isAuthority, notBefore, notAfter } = await certificates.describe(rootCert);
  if (publicKey !== keys.publicKey) throw new Error("PrivateKey is not the key of RootCert");
  if (!isAuthority) throw new Error("RootCert is not the certificate of a CA");
  if (now < notBefore || now > notAfter) throw new Error("RootCert has expired, or is not valid yet");
  return { cert: `${rootCert.trim()}\n`, key: privateKey };
}
