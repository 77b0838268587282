/** `Certificates` over WebCrypto. Extensions stand in Go's order. */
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
import type { Element } from "./der.ts";
import {
  allowsSigningCertificates,
  alternativeNames,
  alternativeNamesIn,
  authorityConstraints,
  authorityKeyUsage,
  caFlagIn,
  extendedKeyUsage,
  leafConstraints,
  leafKeyUsage,
  nameConstraints,
  permittedDomainsIn,
  subjectKeyId,
  subjectKeyIdIn,
} from "./x509-extensions.ts";
import { createKeys, importSigningKey, keyPairFromPrivatePem, kindOf, parsePublicKey, toPem } from "./x509-keys.ts";
import { isSignedBy, sign } from "./x509-signing.ts";
import {
  type Issuer,
  nameOf,
  parseCertificate,
  type Subject,
  signCertificate,
  signRequest,
  verifyRequest,
} from "./x509-structures.ts";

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
  const publicKey = parsePublicKey(keys.publicKey);
  const key = await importSigningKey(keys.privateKey, publicKey);
  return signRequest(key, { name: nameOf({ commonName: fields.commonName }), publicKey, extensions: alternativeNames(fields) });
}

async function createAuthority(fields: CaCertificateFields, given?: KeyPair): Promise<CertificateWithKey> {
  const keys = given ?? (await createKeys());
  const subject = await authoritySubject(keys.publicKey, fields);
  const key = await importSigningKey(keys.privateKey, subject.publicKey);
  const keyId = subjectKeyIdIn(subject.extensions);
  return { cert: await signCertificate({ name: subject.name, key, keyId }, subject, fields), key: keys.privateKey };
}

async function issue(authority: CertificateWithKey, publicKeyPem: string, fields: LeafFields): Promise<string> {
  const publicKey = parsePublicKey(publicKeyPem);
  const signer = await signerOf(authority);
  requirePermittedNames(signer.permittedDomains, fields.dnsNames ?? []);

  const extensions = [
    leafKeyUsage,
    ...extendedKeyUsage(fields.usages),
    leafConstraints,
    subjectKeyId(await newKeyId(publicKey)),
    ...alternativeNames(fields),
  ];
  return signCertificate(signer, { name: nameOf(fields), publicKey, extensions }, fields);
}

/** No peer would accept a certificate with a name outside of its CA's name constraints. */
function requirePermittedNames(domains: readonly string[], dnsNames: readonly string[]): void {
  const suffixes = domains.map((domain) => domain.replace(/^(?=[^.])/, "."));
  const outside = dnsNames.find((name) => !suffixes.some((suffix) => `.${name.toLowerCase()}`.endsWith(suffix)));
  if (domains.length > 0 && outside !== undefined)
    throw new Error(`the name "${outside}" is outside of the domains that the CA permits: ${domains.join(", ")}`);
}

async function issueIntermediate(authority: CertificateWithKey, publicKey: string, fields: CaCertificateFields): Promise<string> {
  return signCertificate(await signerOf(authority), await authoritySubject(publicKey, fields, 0), fields);
}

async function crossSign(authority: CertificateWithKey, cert: string, { notBefore, notAfter }: Validity): Promise<string> {
  const subject = parseCertificate(cert);
  return signCertificate(await signerOf(authority), subject, { notBefore, notAfter });
}

async function authoritySubject(publicKeyPem: string, fields: CaCertificateFields, pathLength?: number): Promise<Subject> {
  const publicKey = parsePublicKey(publicKeyPem);
  const extensions = [
    authorityKeyUsage,
    authorityConstraints(pathLength),
    subjectKeyId(await newKeyId(publicKey)),
    ...alternativeNames(fields),
    ...nameConstraints(fields.permittedDomains ?? []),
  ];
  return { name: nameOf(fields), publicKey, extensions };
}

/** A CA whose certificate and key have been parsed and checked. */
interface Signer extends Issuer {
  readonly pem: CertificateWithKey;
  /** In lower case. */
  readonly permittedDomains: readonly string[];
}

/** A server signs with the same CA for months, and preparing it costs more than a signature. */
let lastSigner: Signer | undefined;

async function signerOf({ cert, key: keyPem }: CertificateWithKey): Promise<Signer> {
  if (lastSigner?.pem.cert === cert && lastSigner.pem.key === keyPem) return lastSigner;

  const { name, publicKey, extensions } = parseCertificate(cert);
  if (caFlagIn(extensions) === false) throw new Error("the signer's certificate is not a CA's");
  const key = await importSigningKey(keyPem, publicKey);
  const trial = await sign(key, publicKey);
  if (!(await isSignedBy(trial, publicKey))) throw new Error("the CA's key does not belong to its certificate");

  const permittedDomains = permittedDomainsIn(extensions).map((domain) => domain.toLowerCase());
  lastSigner = { pem: { cert, key: keyPem }, name, key, keyId: subjectKeyIdIn(extensions), permittedDomains };
  return lastSigner;
}

async function readRequest(pem: string): ReturnType<Certificates["readRequest"]> {
  const { publicKey, extensions } = await verifyRequest(pem);
  const { names, hasOtherKinds } = alternativeNamesIn(extensions);
  if (hasOtherKinds) throw new Error("a CSR may ask only for DNS names, IP addresses and URIs");
  return { ...names, publicKey: toPem("PUBLIC KEY", publicKey) };
}

async function describe(pem: string): Promise<CertificateInfo> {
  const { whole, serial, notBefore, notAfter, publicKey, extensions } = parseCertificate(pem);
  return {
    ...alternativeNamesIn(extensions).names,
    notBefore,
    notAfter,
    serial: serial.toHex(),
    keyId: subjectKeyIdIn(extensions)?.toHex() ?? "",
    fingerprint: (await digest("SHA-1", whole)).toHex(),
    publicKey: toPem("PUBLIC KEY", publicKey),
    keyKind: kindOf(publicKey),
    isAuthority: caFlagIn(extensions) === true && allowsSigningCertificates(extensions),
  };
}

/** SHA-256 of the whole public key, as in Consul. */
function newKeyId(publicKey: Element): Promise<Bytes> {
  return digest("SHA-256", publicKey);
}

async function digest(hash: string, element: Element): Promise<Bytes> {
  return new Uint8Array(await crypto.subtle.digest(hash, element));
}

function rejected(attempt: string): (cause: unknown) => never {
  return (cause) => {
    throw new AgentError("rejected", { message: `Cannot ${attempt}: ${messageOf(cause)}`, cause });
  };
}
