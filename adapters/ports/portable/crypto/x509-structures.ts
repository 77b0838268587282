/** Writes and reads the fields of certificates (RFC 5280) and of requests (RFC 2986). */
import { type Bytes, utf8 } from "../../../../core/base/bytes.ts";
import type { LeafFields, Validity } from "../../../../core/ports/certificates.ts";
import * as der from "./der.ts";
import { type Extensions, withIssuerKeyId } from "./x509-extensions.ts";
import { firstPemBlock, firstVersion, type SigningKey, toPem } from "./x509-keys.ts";
import { isSignedBy, sign, signatureTypeOf } from "./x509-signing.ts";

const serialBytes = 16;
const certificateTags = { version: 0xa0, extensions: 0xa3 };
const attributesTag = 0xa0;
const thirdVersion = der.element(certificateTags.version, der.unsignedInteger(Uint8Array.of(2)));
const extensionRequestId = der.objectId("1.2.840.113549.1.9.14");
const nameIds: Readonly<Record<string, der.Element>> = {
  CN: der.objectId("2.5.4.3"),
  C: der.objectId("2.5.4.6"),
  L: der.objectId("2.5.4.7"),
  ST: der.objectId("2.5.4.8"),
  O: der.objectId("2.5.4.10"),
  OU: der.objectId("2.5.4.11"),
};
const printableString = /^[A-Za-z0-9 '()+,\-./:=?]*$/;

/** Who a certificate or a request is for. */
export interface Subject {
  readonly name: der.Element;
  readonly publicKey: der.Element;
  readonly extensions: Extensions;
}

export interface Issuer {
  readonly name: der.Element;
  readonly key: SigningKey;
  /** The subject key identifier of the issuer's certificate. */
  readonly keyId: Bytes | undefined;
}

export interface Certificate extends Subject, Validity {
  readonly whole: der.Element;
  readonly serial: Bytes;
}

export function nameOf({ subject = [], commonName }: Pick<LeafFields, "subject" | "commonName">): der.Element {
  const parts = [...subject, ["CN", commonName] as const].map(([type, value]) => {
    const stringType = printableString.test(value) ? der.tags.printableString : der.tags.utf8String;
    return der.element(der.tags.set, der.sequence(nameIds[type] ?? der.objectId(type), der.element(stringType, utf8(value))));
  });
  return der.sequence(...parts);
}

export async function signCertificate(
  issuer: Issuer,
  subject: Subject,
  { notBefore, notAfter, serial }: Validity & { readonly serial?: string },
): Promise<string> {
  const serialNumber = serial === undefined ? crypto.getRandomValues(new Uint8Array(serialBytes)) : Uint8Array.fromHex(serial);
  const content = der.sequence(
    thirdVersion,
    der.unsignedInteger(serialNumber),
    signatureTypeOf(issuer.key.algorithm),
    issuer.name,
    der.sequence(der.time(notBefore), der.time(notAfter)),
    subject.name,
    subject.publicKey,
    der.element(certificateTags.extensions, der.sequence(...withIssuerKeyId(subject.extensions, issuer.keyId))),
  );
  return toPem("CERTIFICATE", await sign(issuer.key, content));
}

/** Reads the first certificate of a PEM text, without verifying it. */
export function parseCertificate(pem: string): Certificate {
  const { content } = firstPemBlock(pem, ["CERTIFICATE"]);
  try {
    return fieldsOf(der.parse(content));
  } catch (cause) {
    throw new Error("the certificate in the PEM text is cut off or damaged", { cause });
  }
}

function fieldsOf(whole: der.Element): Certificate {
  const [content, , signature] = der.partsOf(whole);
  der.withTag(signature, der.tags.bitString);

  const fields = der.partsOf(content).filter((field) => !der.hasTag(field, certificateTags.version));
  const [serial, , , validity, name, publicKey, ...optional] = fields;
  const [notBefore, notAfter] = der.partsOf(validity);
  const extensions = optional.find((field) => der.hasTag(field, certificateTags.extensions));
  return {
    whole,
    serial: der.magnitudeOf(serial),
    notBefore: der.millisOf(notBefore),
    notAfter: der.millisOf(notAfter),
    name: der.withTag(name, der.tags.sequence),
    publicKey: der.withTag(publicKey, der.tags.sequence),
    extensions: extensions === undefined ? [] : extensionsIn(extensions, certificateTags.extensions),
  };
}

export async function signRequest(key: SigningKey, { name, publicKey, extensions }: Subject): Promise<string> {
  const requested = der.sequence(extensionRequestId, der.element(der.tags.set, der.sequence(...extensions)));
  const attributes = der.element(attributesTag, extensions.length === 0 ? undefined : requested);
  const request = await sign(key, der.sequence(firstVersion, name, publicKey, attributes));
  return toPem("CERTIFICATE REQUEST", request);
}

/** Reads a request. Rejects unless it is signed by its own key, and that key is strong. */
export async function verifyRequest(pem: string): Promise<Subject> {
  const request = der.parse(firstPemBlock(pem, ["CERTIFICATE REQUEST"]).content);
  const [version, name, key, attributes] = der.partsOf(der.partsOf(request)[0]);
  der.withTag(version, der.tags.integer);
  const publicKey = der.withTag(key, der.tags.sequence);
  if (!(await isSignedBy(request, publicKey))) throw new Error("the CSR is not signed by its own key");

  const all = der.partsOf(attributes, attributesTag).map((attribute) => der.partsOf(attribute));
  const [, requested] = all.find(([id]) => der.isEqual(extensionRequestId, id)) ?? [];
  const extensions = requested === undefined ? [] : extensionsIn(requested, der.tags.set);
  return { name: der.withTag(name, der.tags.sequence), publicKey, extensions };
}

function extensionsIn(wrapper: der.Element, tag: number): Extensions {
  return der.partsOf(der.parse(der.contentOf(wrapper, tag)));
}
