/**
 * Assembles and signs certificates and requests from parts that are already encoded in DER. The
 * generators of @peculiar/x509 encode and parse each part several times, at many times the cost.
 */
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as asn from "@peculiar/asn1-x509";
import { AlgorithmProvider, AsnEcSignatureFormatter } from "@peculiar/x509";
import { BaseBlock, BitString, HexBlock, Integer, ObjectIdentifier, ValueBlock } from "asn1js";
import { concat } from "../../../../core/base/bytes.ts";
import type { Validity } from "../../../../core/ports/certificates.ts";
import { type SigningKey, toPem } from "./x509-keys.ts";

/** The attribute of a request that holds its extensions. */
export const extensionRequestId = "1.2.840.113549.1.9.14";
const serialBytes = 16;

export interface Extension {
  readonly id: string;
  readonly der: ArrayBuffer;
}

/** Who a certificate or a request is for. */
export interface Subject {
  readonly name: ArrayBuffer;
  readonly publicKey: ArrayBuffer;
  readonly extensions: readonly Extension[];
}

export interface Issuer {
  readonly name: ArrayBuffer;
  readonly key: SigningKey;
  /** The authority key identifier, if the issuer's certificate has an identifier for its key. */
  readonly keyId: Extension | undefined;
}

const EncodedValue = HexBlock(ValueBlock);

function constructed(tagClass: number, tagNumber: number, parts: readonly ArrayBuffer[]): ArrayBuffer {
  const valueHex = concat(parts.map((part) => new Uint8Array(part)));
  const parameters = { idBlock: { tagClass, tagNumber, isConstructed: true }, isHexOnly: true, valueHex };
  return new BaseBlock(parameters, EncodedValue).toBER();
}

const sequence = (...parts: ArrayBuffer[]): ArrayBuffer => constructed(1, 16, parts);
const set = (...parts: ArrayBuffer[]): ArrayBuffer => constructed(1, 17, parts);
const tagged = (tagNumber: number, ...parts: ArrayBuffer[]): ArrayBuffer => constructed(3, tagNumber, parts);

const certificateVersion = tagged(0, new Integer({ value: asn.Version.v3 }).toBER());
const requestVersion = new Integer({ value: 0 }).toBER();
const extensionRequest = new ObjectIdentifier({ value: extensionRequestId }).toBER();

/** The structure is TBSCertificate of RFC 5280, section 4.1. */
export async function signCertificate(
  issuer: Issuer,
  subject: Subject,
  { notBefore, notAfter, serial }: Validity & { readonly serial?: string },
): Promise<string> {
  const content = sequence(
    certificateVersion,
    encodeSerial(serial),
    signatureAlgorithmOf(issuer.key),
    issuer.name,
    AsnConvert.serialize(new asn.Validity({ notBefore: new Date(notBefore), notAfter: new Date(notAfter) })),
    subject.name,
    subject.publicKey,
    tagged(3, encodeExtensions(withIssuerKeyId(subject.extensions, issuer.keyId))),
  );
  return toPem("CERTIFICATE", await sign(issuer.key, content));
}

/** The structure is CertificationRequestInfo of RFC 2986, section 4.1. */
export async function signRequest(key: SigningKey, { name, publicKey, extensions }: Subject): Promise<string> {
  const attributes = extensions.length === 0 ? [] : [sequence(extensionRequest, set(encodeExtensions(extensions)))];
  return toPem("CERTIFICATE REQUEST", await sign(key, sequence(requestVersion, name, publicKey, tagged(0, ...attributes))));
}

/** `value` is one of the library's ASN.1 structures. */
export function createExtension(extnID: string, value: object, { critical = false } = {}): Extension {
  return encodeExtension(new asn.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) }));
}

export function encodeExtension(extension: asn.Extension): Extension {
  return { id: extension.extnID, der: AsnConvert.serialize(extension) };
}

function encodeExtensions(extensions: readonly Extension[]): ArrayBuffer {
  return sequence(...extensions.map(({ der }) => der));
}

/** Returns `content` together with its signature. */
async function sign(key: SigningKey, content: ArrayBuffer): Promise<ArrayBuffer> {
  const signature = await crypto.subtle.sign(key.algorithm, key.privateKey, content);
  // X.509 has its own form only for ECDSA signatures.
  const valueHex = new AsnEcSignatureFormatter().toAsnSignature(key.algorithm, signature) ?? signature;
  return sequence(content, signatureAlgorithmOf(key), new BitString({ valueHex }).toBER());
}

const signatureAlgorithms = new Map<string, ArrayBuffer>();

function signatureAlgorithmOf({ algorithm }: SigningKey): ArrayBuffer {
  const name = `${algorithm.name} ${algorithm.hash}`;
  const der = signatureAlgorithms.get(name) ?? AsnConvert.serialize(new AlgorithmProvider().toAsnAlgorithm(algorithm));
  signatureAlgorithms.set(name, der);
  return der;
}

/** Names the issuer's key after the subject's. */
function withIssuerKeyId(extensions: readonly Extension[], keyId: Extension | undefined): Extension[] {
  const others = extensions.filter(({ id }) => id !== asn.id_ce_authorityKeyIdentifier);
  if (keyId === undefined) return others;
  return others.toSpliced(others.findIndex(({ id }) => id === asn.id_ce_subjectKeyIdentifier) + 1, 0, keyId);
}

/** A DER integer has no leading zeros, except for one that keeps it from being negative. */
function encodeSerial(serial = crypto.getRandomValues(new Uint8Array(serialBytes)).toHex()): ArrayBuffer {
  const digits = serial.replace(/^(00)+(?=.)/, "");
  const sign = /^[0-7]/.test(digits) ? "" : "00";
  return new Integer({ valueHex: Uint8Array.fromHex(sign + digits) }).toBER();
}
