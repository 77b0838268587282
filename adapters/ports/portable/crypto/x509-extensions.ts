/** Writes and reads the extensions of certificates and requests (RFC 5280, section 4.2). */
import { type Bytes, textKeepingBom, utf8 } from "../../../../core/base/bytes.ts";
import { formatIp, parseIp } from "../../../../core/formats/go/ip.ts";
import type { LeafFields, SubjectAltNames } from "../../../../core/ports/certificates.ts";
import * as der from "./der.ts";

export type Extensions = readonly der.Element[];

const ids = {
  subjectKeyId: der.objectId("2.5.29.14"),
  keyUsage: der.objectId("2.5.29.15"),
  alternativeNames: der.objectId("2.5.29.17"),
  basicConstraints: der.objectId("2.5.29.19"),
  nameConstraints: der.objectId("2.5.29.30"),
  authorityKeyId: der.objectId("2.5.29.35"),
  extendedKeyUsage: der.objectId("2.5.29.37"),
};
const purposes = { serverAuth: der.objectId("1.3.6.1.5.5.7.3.1"), clientAuth: der.objectId("1.3.6.1.5.5.7.3.2") };
const usageBits = { digitalSignature: 0x80, keyEncipherment: 0x20, keyCertSign: 0x04, crlSign: 0x02 };
/** The tags of a GeneralName. */
const nameTags = { dnsNames: 0x82, uris: 0x86, ipAddresses: 0x87 };
const permittedSubtreesTag = 0xa0;
const keyIdTag = 0x80;
const yes = der.element(der.tags.boolean, Uint8Array.of(0xff));
const critical = { isCritical: true };
const nonAscii = /\P{ASCII}/u;

// Writing

export const leafKeyUsage = keyUsage(usageBits.digitalSignature | usageBits.keyEncipherment);
export const authorityKeyUsage = keyUsage(usageBits.digitalSignature | usageBits.keyCertSign | usageBits.crlSign);
export const leafConstraints = extension(ids.basicConstraints, der.sequence(), critical);

export function authorityConstraints(pathLength?: number): der.Element {
  const limit = pathLength === undefined ? undefined : der.unsignedInteger(Uint8Array.of(pathLength));
  return extension(ids.basicConstraints, der.sequence(yes, limit), critical);
}

export function extendedKeyUsage(usages: LeafFields["usages"]): Extensions {
  return usages.length === 0 ? [] : [extension(ids.extendedKeyUsage, der.sequence(...usages.map((usage) => purposes[usage])))];
}

export function subjectKeyId(keyId: Bytes): der.Element {
  return extension(ids.subjectKeyId, der.element(der.tags.octetString, keyId));
}

export function alternativeNames({ dnsNames = [], ipAddresses = [], uris = [] }: Partial<SubjectAltNames>): Extensions {
  const names = [
    ...dnsNames.map((name) => der.element(nameTags.dnsNames, asciiBytes(name))),
    ...ipAddresses.map((address) => der.element(nameTags.ipAddresses, addressBytes(address))),
    ...uris.map((uri) => der.element(nameTags.uris, asciiBytes(uri))),
  ];
  return names.length === 0 ? [] : [extension(ids.alternativeNames, der.sequence(...names))];
}

export function nameConstraints(domains: readonly string[]): Extensions {
  if (domains.length === 0) return [];
  const subtrees = domains.map((domain) => der.sequence(der.element(nameTags.dnsNames, asciiBytes(domain))));
  return [extension(ids.nameConstraints, der.sequence(der.element(permittedSubtreesTag, ...subtrees)), critical)];
}

/** Names the issuer's key after the subject's, if the issuer has an identifier for it. */
export function withIssuerKeyId(extensions: Extensions, keyId: Bytes | undefined): Extensions {
  const others = extensions.filter((one) => !hasId(one, ids.authorityKeyId));
  if (keyId === undefined) return others;

  const at = others.findIndex((one) => hasId(one, ids.subjectKeyId)) + 1;
  return others.toSpliced(at, 0, extension(ids.authorityKeyId, der.sequence(der.element(keyIdTag, keyId))));
}

function extension(id: der.Element, value: der.Element, { isCritical = false } = {}): der.Element {
  return der.sequence(id, isCritical ? yes : undefined, der.element(der.tags.octetString, value));
}

/** DER counts the zeros after the last set bit as unused. */
function keyUsage(bits: number): der.Element {
  const lastBit = bits & -bits;
  return extension(ids.keyUsage, der.bitString(Uint8Array.of(bits), Math.log2(lastBit)), critical);
}

function asciiBytes(name: string): Bytes {
  if (nonAscii.test(name)) throw new Error(`the name "${name}" has characters that are not ASCII`);
  return utf8(name);
}

function addressBytes(address: string): Bytes {
  const bytes = parseIp(address);
  if (bytes === undefined) throw new Error(`"${address}" is not an IP address`);
  return bytes;
}

// Reading

/** `hasOtherKinds` is true if there are also other names, such as email addresses. */
export function alternativeNamesIn(extensions: Extensions): { readonly names: SubjectAltNames; readonly hasOtherKinds: boolean } {
  const all = valuesOf(extensions, ids.alternativeNames).flatMap((list) => der.partsOf(list));
  const ofKind = (tag: number): Bytes[] => all.filter((name) => der.hasTag(name, tag)).map((name) => der.contentOf(name, tag));
  const dnsNames = ofKind(nameTags.dnsNames).map(textKeepingBom);
  const ipAddresses = ofKind(nameTags.ipAddresses).map((bytes) => formatIp(bytes) ?? bytes.toHex());
  const uris = ofKind(nameTags.uris).map(textKeepingBom);
  return {
    names: { dnsNames, ipAddresses, uris },
    hasOtherKinds: dnsNames.length + ipAddresses.length + uris.length < all.length,
  };
}

export function subjectKeyIdIn(extensions: Extensions): Bytes | undefined {
  const [keyId] = valuesOf(extensions, ids.subjectKeyId);
  return keyId && der.contentOf(keyId, der.tags.octetString);
}

/** The flag of the basic constraints. Undefined if there are none. */
export function caFlagIn(extensions: Extensions): boolean | undefined {
  const [constraints] = valuesOf(extensions, ids.basicConstraints);
  return constraints && der.isEqual(yes, der.partsOf(constraints)[0]);
}

export function allowsSigningCertificates(extensions: Extensions): boolean {
  const [usage] = valuesOf(extensions, ids.keyUsage);
  return usage === undefined || ((der.bitsOf(usage)[0] ?? 0) & usageBits.keyCertSign) !== 0;
}

/** Empty if DNS names have no limit. */
export function permittedDomainsIn(extensions: Extensions): readonly string[] {
  return valuesOf(extensions, ids.nameConstraints)
    .flatMap((list) => der.partsOf(list))
    .filter((field) => der.hasTag(field, permittedSubtreesTag))
    .flatMap((subtrees) => der.partsOf(subtrees, permittedSubtreesTag))
    .flatMap((subtree) => der.partsOf(subtree).slice(0, 1))
    .filter((base) => der.hasTag(base, nameTags.dnsNames))
    .map((base) => textKeepingBom(der.contentOf(base, nameTags.dnsNames)));
}

function valuesOf(extensions: Extensions, id: der.Element): der.Element[] {
  return extensions
    .filter((one) => hasId(one, id))
    .map((one) => der.parse(der.contentOf(der.partsOf(one).at(-1), der.tags.octetString)));
}

function hasId(one: der.Element, id: der.Element): boolean {
  return der.isEqual(id, der.partsOf(one)[0]);
}
