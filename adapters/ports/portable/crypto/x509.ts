/** `Certificates` over @peculiar/x509 and WebCrypto. Extensions stand in Go's order. */
import { CertificationRequest } from "@peculiar/asn1-csr";
import { AsnConvert } from "@peculiar/asn1-schema";
import * as asn from "@peculiar/asn1-x509";
import * as library from "@peculiar/x509";
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import type {
  CaCertificateFields,
  CertificateInfo,
  Certificates,
  CertificateWithKey,
  KeyPair,
  LeafFields,
  SubjectAltNames,
  Validity,
} from "../../../../core/ports/certificates.ts";
import {
  algorithmOf,
  createKeys,
  firstPemBlock,
  importSigningKey,
  isKeyPair,
  keyPairFromPrivatePem,
  kindOf,
  publicKeyDer,
  signingKeyOf,
  toPem,
} from "./x509-keys.ts";
import {
  createExtension,
  type Extension,
  encodeExtension,
  extensionRequestId,
  type Issuer,
  type Subject,
  signCertificate,
  signRequest,
} from "./x509-signing.ts";

const { digitalSignature, keyEncipherment, keyCertSign, cRLSign } = asn.KeyUsageFlags;
const critical = { critical: true };
const leafKeyUsage = createExtension(asn.id_ce_keyUsage, new asn.KeyUsage(digitalSignature | keyEncipherment), critical);
const leafConstraints = createExtension(asn.id_ce_basicConstraints, new asn.BasicConstraints({ cA: false }), critical);

export const x509: Certificates = {
  createKeys,
  readKey: (pem) => keyPairFromPrivatePem(pem).catch(rejected("read the private key")),
  createAuthority,
  issueIntermediate: (authority, publicKey, fields) =>
    issueIntermediate(authority, publicKey, fields).catch(rejected("sign the certificate")),
  crossSign: (authority, cert, validity) => crossSign(authority, cert, validity).catch(rejected("cross-sign the root")),
  issue: (authority, publicKey, fields) => issue(authority, publicKey, fields).catch(rejected("sign the certificate")),
  readRequest: (pem) => readRequest(pem).catch(rejected("accept the certificate request")),
  describe: (pem) => describe(pem).catch(rejected("read the certificate")),
  createRequest,
};

async function createRequest(keys: KeyPair, fields: SubjectAltNames & { readonly commonName: string }): Promise<string> {
  return signRequest(await signingKeyOf(keys), {
    name: nameOf({ commonName: fields.commonName }),
    publicKey: publicKeyDer(keys.publicKey),
    extensions: alternativeNames(fields),
  });
}

async function createAuthority(fields: CaCertificateFields, given?: KeyPair): Promise<CertificateWithKey> {
  const keys = given ?? (await createKeys());
  const subject = await authoritySubject(keys.publicKey, fields);
  const key = await signingKeyOf(keys);
  const keyId = authorityKeyId((await newKeyId(subject.publicKey)).toHex());
  return { cert: await signCertificate({ name: subject.name, key, keyId }, subject, fields), key: keys.privateKey };
}

async function issue(authority: CertificateWithKey, publicKeyPem: string, fields: LeafFields): Promise<string> {
  const publicKey = parsePublicKey(publicKeyPem);
  const signer = await signerOf(authority);
  requirePermittedNames(signer.certificate, fields.dnsNames ?? []);

  const usages = new asn.ExtendedKeyUsage(fields.usages.map((usage) => library.ExtendedKeyUsage[usage]));
  const extensions = [
    leafKeyUsage,
    ...(usages.length === 0 ? [] : [createExtension(asn.id_ce_extKeyUsage, usages)]),
    leafConstraints,
    await subjectKeyId(publicKey),
    ...alternativeNames(fields),
  ];
  return signCertificate(signer, { name: nameOf(fields), publicKey, extensions }, fields);
}

/** No peer would accept a certificate with a name outside of its CA's name constraints. */
function requirePermittedNames(authority: library.X509Certificate, dnsNames: readonly string[]): void {
  const extension = dnsNames.length > 0 && authority.getExtension(asn.id_ce_nameConstraints);
  if (!extension) return;
  const subtrees = [...(AsnConvert.parse(extension.value, asn.NameConstraints).permittedSubtrees ?? [])];
  const domains = subtrees.flatMap(({ base }) => base.dNSName?.toLowerCase() ?? []);
  const suffixes = domains.map((domain) => domain.replace(/^(?=[^.])/, "."));
  const outside = dnsNames.find((name) => !suffixes.some((suffix) => `.${name.toLowerCase()}`.endsWith(suffix)));
  if (domains.length > 0 && outside !== undefined)
    throw new Error(`the name "${outside}" is outside of the domains that the CA permits: ${domains.join(", ")}`);
}

async function issueIntermediate(authority: CertificateWithKey, publicKey: string, fields: CaCertificateFields): Promise<string> {
  return signCertificate(await signerOf(authority), await authoritySubject(publicKey, fields, 0), fields);
}

async function crossSign(authority: CertificateWithKey, cert: string, { notBefore, notAfter }: Validity): Promise<string> {
  return signCertificate(await signerOf(authority), subjectOf(parse(cert)), { notBefore, notAfter });
}

async function authoritySubject(publicKeyPem: string, fields: CaCertificateFields, pathLength?: number): Promise<Subject> {
  const publicKey = parsePublicKey(publicKeyPem);
  const constraints = new asn.BasicConstraints({ cA: true });
  if (pathLength !== undefined) constraints.pathLenConstraint = pathLength;

  const extensions = [
    createExtension(asn.id_ce_keyUsage, new asn.KeyUsage(digitalSignature | keyCertSign | cRLSign), critical),
    createExtension(asn.id_ce_basicConstraints, constraints, critical),
    await subjectKeyId(publicKey),
    ...alternativeNames(fields),
    ...nameConstraints(fields.permittedDomains ?? []),
  ];
  return { name: nameOf(fields), publicKey, extensions };
}

/** A CA whose certificate and key have been parsed and checked. */
interface Signer extends Issuer {
  readonly pem: CertificateWithKey;
  readonly certificate: library.X509Certificate;
}

/** A server signs with the same CA for months, and preparing it costs more than a signature. */
let lastSigner: Signer | undefined;

async function signerOf({ cert, key: keyPem }: CertificateWithKey): Promise<Signer> {
  if (lastSigner?.pem.cert === cert && lastSigner.pem.key === keyPem) return lastSigner;

  const certificate = parse(cert);
  if (certificate.getExtension(library.BasicConstraintsExtension)?.ca === false)
    throw new Error("the signer's certificate is not a CA's");
  const key = await importSigningKey(keyPem, certificate.publicKey);
  if (!(await isKeyPair(key, certificate.publicKey))) throw new Error("the CA's key does not belong to its certificate");

  lastSigner = {
    pem: { cert, key: keyPem },
    certificate,
    name: subjectOf(certificate).name,
    key,
    keyId: authorityKeyId(keyIdOf(certificate)),
  };
  return lastSigner;
}

async function readRequest(pem: string): ReturnType<Certificates["readRequest"]> {
  const { rawData } = firstPemBlock(pem, ["CERTIFICATE REQUEST"]);
  const parsed = AsnConvert.parse(rawData, CertificationRequest, {
    berOptions: { requireFullInput: true, parseEmbedded: false },
  });
  const request = new library.Pkcs10CertificateRequest(parsed);
  algorithmOf(request.publicKey);
  if (!(await request.verify())) throw new Error("the CSR is not signed by its own key");

  // `request.extensions` would encode and parse each of them twice more.
  const [requested] = parsed.certificationRequestInfo.attributes.find(({ type }) => type === extensionRequestId)?.values ?? [];
  const extensions = requested === undefined ? [] : [...AsnConvert.parse(requested, asn.Extensions)];
  const names = generalNames(extensions.map(({ extnID, extnValue }) => ({ type: extnID, value: extnValue.buffer })));
  if (names.some((name) => (name.dNSName ?? name.iPAddress ?? name.uniformResourceIdentifier) === undefined))
    throw new Error("a CSR may ask only for DNS names, IP addresses and URIs");
  return { ...byKind(names), publicKey: toPem("PUBLIC KEY", request.publicKey.rawData) };
}

async function describe(pem: string): Promise<CertificateInfo> {
  const certificate = parse(pem);
  const usages = certificate.getExtension(library.KeyUsagesExtension)?.usages ?? keyCertSign;
  return {
    ...byKind(generalNames(certificate.extensions)),
    notBefore: certificate.notBefore.getTime(),
    notAfter: certificate.notAfter.getTime(),
    serial: certificate.serialNumber,
    keyId: keyIdOf(certificate),
    fingerprint: new Uint8Array(await certificate.getThumbprint("SHA-1")).toHex(),
    publicKey: toPem("PUBLIC KEY", certificate.publicKey.rawData),
    keyKind: kindOf(certificate.publicKey),
    isAuthority: certificate.getExtension(library.BasicConstraintsExtension)?.ca === true && (usages & keyCertSign) !== 0,
  };
}

function parse(pem: string): library.X509Certificate {
  const { rawData } = firstPemBlock(pem, ["CERTIFICATE"]);
  try {
    return new library.X509Certificate(rawData);
  } catch (cause) {
    throw new Error("the certificate in the PEM text is cut off or damaged", { cause });
  }
}

function subjectOf(certificate: library.X509Certificate): Subject {
  const {
    subject,
    subjectPublicKeyInfo,
    extensions = [],
  } = AsnConvert.parse(certificate.rawData, asn.Certificate).tbsCertificate;
  return {
    name: AsnConvert.serialize(subject),
    publicKey: AsnConvert.serialize(subjectPublicKeyInfo),
    extensions: Array.from(extensions, encodeExtension),
  };
}

/** Encodes the key again, so that nothing but a key gets into a certificate. */
function parsePublicKey(pem: string): ArrayBuffer {
  return AsnConvert.serialize(AsnConvert.parse(publicKeyDer(pem), asn.SubjectPublicKeyInfo));
}

function nameOf({ subject = [], commonName }: Pick<LeafFields, "subject" | "commonName">): ArrayBuffer {
  const parts = [...subject, ["CN", commonName] as const];
  return new library.Name(parts.map(([type, value]) => ({ [type]: [value] }))).toArrayBuffer();
}

function alternativeNames({ dnsNames = [], ipAddresses = [], uris = [] }: Partial<SubjectAltNames>): Extension[] {
  const foreign = [...dnsNames, ...uris].find((name) => /\P{ASCII}/u.test(name));
  if (foreign !== undefined) throw new Error(`the name "${foreign}" has characters that are not ASCII`);

  const names = [
    ...dnsNames.map((dNSName) => new asn.GeneralName({ dNSName })),
    ...ipAddresses.map((iPAddress) => new asn.GeneralName({ iPAddress })),
    ...uris.map((uniformResourceIdentifier) => new asn.GeneralName({ uniformResourceIdentifier })),
  ];
  return names.length === 0 ? [] : [createExtension(asn.id_ce_subjectAltName, new asn.SubjectAlternativeName(names))];
}

function nameConstraints(domains: readonly string[]): Extension[] {
  if (domains.length === 0) return [];
  const subtrees = domains.map((dNSName) => new asn.GeneralSubtree({ base: new asn.GeneralName({ dNSName }) }));
  const value = new asn.NameConstraints({ permittedSubtrees: new asn.GeneralSubtrees(subtrees) });
  return [createExtension(asn.id_ce_nameConstraints, value, critical)];
}

function generalNames(extensions: readonly Pick<library.Extension, "type" | "value">[]): asn.GeneralName[] {
  // The library's own class of list would pass itself on to the results.
  return [...extensions]
    .filter(({ type }) => type === asn.id_ce_subjectAltName)
    .flatMap(({ value }) => [...AsnConvert.parse(value, asn.SubjectAlternativeName)]);
}

function byKind(names: readonly asn.GeneralName[]): SubjectAltNames {
  return {
    dnsNames: names.flatMap((name) => name.dNSName ?? []),
    ipAddresses: names.flatMap((name) => name.iPAddress ?? []),
    uris: names.flatMap((name) => name.uniformResourceIdentifier ?? []),
  };
}

/** SHA-256 of the whole public key, as in Consul. */
async function newKeyId(key: ArrayBuffer): Promise<Bytes> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", key));
}

async function subjectKeyId(key: ArrayBuffer): Promise<Extension> {
  return createExtension(asn.id_ce_subjectKeyIdentifier, new asn.SubjectKeyIdentifier(await newKeyId(key)));
}

function authorityKeyId(keyId: string): Extension | undefined {
  if (keyId === "") return undefined;
  const keyIdentifier = new asn.KeyIdentifier(Uint8Array.fromHex(keyId));
  return createExtension(asn.id_ce_authorityKeyIdentifier, new asn.AuthorityKeyIdentifier({ keyIdentifier }));
}

function keyIdOf(certificate: library.X509Certificate): string {
  return certificate.getExtension(library.SubjectKeyIdentifierExtension)?.keyId ?? "";
}

function rejected(attempt: string): (cause: unknown) => never {
  return (cause) => {
    throw new AgentError("rejected", { message: `Cannot ${attempt}: ${messageOf(cause)}`, cause });
  };
}
