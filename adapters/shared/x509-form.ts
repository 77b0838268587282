import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, Version } from "@peculiar/asn1-x509";

/**
 * Encodes a certificate again, as version 3 in DER. The result equals `der` only if that has this
 * form, and nothing was added around its signed part. Throws if it cannot be read.
 */
export function strictFormOf(der: Uint8Array): Uint8Array {
  const certificate = AsnConvert.parse(der, Certificate);
  certificate.tbsCertificate.version = Version.v3;
  certificate.signatureAlgorithm = certificate.tbsCertificate.signature;
  return new Uint8Array(AsnConvert.serialize(certificate));
}
