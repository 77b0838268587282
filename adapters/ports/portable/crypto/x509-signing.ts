/**
 * Assembles and signs certificates and requests from the library's ASN.1 structures. The generators
 * of @peculiar/x509 encode and parse each part several times, which takes four times as long.
 */
import { Attributes, CertificationRequest, CertificationRequestInfo } from "@peculiar/asn1-csr";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as asn from "@peculiar/asn1-x509";
import { AlgorithmProvider, AsnEcSignatureFormatter } from "@peculiar/x509";
import type { Validity } from "../../../../core/ports/certificates.ts";
import { type SigningKey, toPem } from "./x509-keys.ts";

const extensionRequestId = "1.2.840.113549.1.9.14";
const serialBytes = 16;

/** Who a certificate or a request is for. */
export interface Subject {
  readonly name: asn.Name;
  readonly publicKey: asn.SubjectPublicKeyInfo;
  readonly extensions: readonly asn.Extension[];
}

export interface Issuer {
  readonly name: asn.Name;
  readonly key: SigningKey;
  /** The subject key identifier of the issuer's certificate in hexadecimal, or "". */
  readonly keyId: string;
}

export async function signCertificate(
  issuer: Issuer,
  subject: Subject,
  { notBefore, notAfter, serial }: Validity & { readonly serial?: string },
): Promise<string> {
  const signatureAlgorithm = new AlgorithmProvider().toAsnAlgorithm(issuer.key.algorithm);
  const tbsCertificate = new asn.TBSCertificate({
    version: asn.Version.v3,
    serialNumber: encodeSerial(serial),
    signature: signatureAlgorithm,
    issuer: issuer.name,
    validity: new asn.Validity({ notBefore: new Date(notBefore), notAfter: new Date(notAfter) }),
    subject: subject.name,
    subjectPublicKeyInfo: subject.publicKey,
    extensions: new asn.Extensions(withIssuerKeyId(subject.extensions, issuer.keyId)),
  });

  const signatureValue = await sign(issuer.key, tbsCertificate);
  const certificate = new asn.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue });
  return toPem("CERTIFICATE", AsnConvert.serialize(certificate));
}

export async function signRequest(key: SigningKey, { name, publicKey, extensions }: Subject): Promise<string> {
  const attributes = new Attributes();
  if (extensions.length > 0) {
    const values = [AsnConvert.serialize(new asn.Extensions([...extensions]))];
    attributes.push(new asn.Attribute({ type: extensionRequestId, values }));
  }
  const certificationRequestInfo = new CertificationRequestInfo({ subject: name, subjectPKInfo: publicKey, attributes });

  const signatureAlgorithm = new AlgorithmProvider().toAsnAlgorithm(key.algorithm);
  const signature = await sign(key, certificationRequestInfo);
  const request = new CertificationRequest({ certificationRequestInfo, signatureAlgorithm, signature });
  return toPem("CERTIFICATE REQUEST", AsnConvert.serialize(request));
}

/** `value` is one of the library's ASN.1 structures. */
export function createExtension(extnID: string, value: object, { critical = false } = {}): asn.Extension {
  return new asn.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

async function sign({ algorithm, privateKey }: SigningKey, content: object): Promise<ArrayBuffer> {
  const signature = await crypto.subtle.sign(algorithm, privateKey, AsnConvert.serialize(content));
  // X.509 has its own form only for ECDSA signatures.
  return new AsnEcSignatureFormatter().toAsnSignature(algorithm, signature) ?? signature;
}

/** Names the issuer's key after the subject's, if the issuer has an identifier for it. */
function withIssuerKeyId(extensions: readonly asn.Extension[], keyId: string): asn.Extension[] {
  const others = extensions.filter(({ extnID }) => extnID !== asn.id_ce_authorityKeyIdentifier);
  if (keyId === "") return others;

  const value = new asn.AuthorityKeyIdentifier({ keyIdentifier: new asn.KeyIdentifier(Uint8Array.fromHex(keyId)) });
  const at = others.findIndex(({ extnID }) => extnID === asn.id_ce_subjectKeyIdentifier) + 1;
  return others.toSpliced(at, 0, createExtension(asn.id_ce_authorityKeyIdentifier, value));
}

/** A DER integer has no leading zeros, except for one that keeps it from being negative. */
function encodeSerial(serial = crypto.getRandomValues(new Uint8Array(serialBytes)).toHex()): ArrayBuffer {
  const digits = serial.replace(/^(00)+(?=.)/, "");
  const sign = /^[0-7]/.test(digits) ? "" : "00";
  return Uint8Array.fromHex(sign + digits).buffer;
}
