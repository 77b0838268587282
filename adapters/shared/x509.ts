/** `Certificates` over @peculiar/x509 and WebCrypto. Extensions stand in Go's order. */
import { AsnConvert } from "@peculiar/asn1-schema";
import * as asn from "@peculiar/asn1-x509";
import * as library from "@peculiar/x509";
import type {
  AuthorityFields,
  CertificateFacts,
  Certificates,
  Credential,
  LeafFields,
  Names,
} from "../../core/ports/certificates.ts";
import { toHex } from "../../core/types/bytes.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { algorithmOf, createKeys, firstBlock, signingKey, toPem } from "./x509-keys.ts";

const { digitalSignature, keyEncipherment, keyCertSign, cRLSign } = library.KeyUsageFlags;

export const x509: Certificates = {
  createKeys,
  createAuthority,
  issue: (authority, publicKey, fields) => issue(authority, publicKey, fields).catch(rejected("sign the certificate")),
  readRequest: (pem) => readRequest(pem).catch(rejected("accept the certificate request")),
  describe: (pem) => describe(pem).catch(rejected("read the certificate")),
  async createRequest(keys, fields) {
    const publicKey = new library.PublicKey(keys.publicKey);
    const request = await library.Pkcs10CertificateRequestGenerator.create({
      name: [{ CN: [fields.commonName] }],
      keys: { publicKey: await publicKey.export(), privateKey: await signingKey(keys.privateKey, publicKey) },
      signingAlgorithm: algorithmOf(publicKey),
      extensions: alternativeNames(fields),
    });
    return toPem("CERTIFICATE REQUEST", request.rawData);
  },
};

async function createAuthority(fields: AuthorityFields): Promise<Credential> {
  const keys = await createKeys();
  const publicKey = new library.PublicKey(keys.publicKey);
  const keyId = await newKeyId(publicKey);
  const head = headOf(fields);
  const made = await library.X509CertificateGenerator.create({
    ...head,
    issuer: head.subject,
    publicKey,
    signingKey: await signingKey(keys.privateKey, publicKey),
    extensions: [
      new library.KeyUsagesExtension(digitalSignature | keyCertSign | cRLSign, true),
      new library.BasicConstraintsExtension(true, undefined, true),
      new library.SubjectKeyIdentifierExtension(keyId),
      new library.AuthorityKeyIdentifierExtension(keyId),
      ...alternativeNames(fields),
      ...nameConstraints(fields.permittedDomains ?? []),
    ],
  });
  return { cert: toPem("CERTIFICATE", made.rawData), key: keys.privateKey };
}

async function issue(authority: Credential, publicKeyPem: string, fields: LeafFields): Promise<string> {
  const issuer = parse(authority.cert);
  if (issuer.getExtension(library.BasicConstraintsExtension)?.ca === false)
    throw new Error("the signer's certificate is not a CA's");
  const publicKey = new library.PublicKey(publicKeyPem);
  const usages = fields.usages.map((usage) => library.ExtendedKeyUsage[usage]);
  const made = await library.X509CertificateGenerator.create({
    ...headOf(fields),
    issuer: issuer.subjectName,
    publicKey,
    signingKey: await signingKey(authority.key, issuer.publicKey),
    signingAlgorithm: algorithmOf(issuer.publicKey),
    extensions: [
      new library.KeyUsagesExtension(digitalSignature | keyEncipherment, true),
      ...(usages.length === 0 ? [] : [new library.ExtendedKeyUsageExtension(usages)]),
      new library.BasicConstraintsExtension(false, undefined, true),
      new library.SubjectKeyIdentifierExtension(await newKeyId(publicKey)),
      ...(keyIdOf(issuer) === "" ? [] : [new library.AuthorityKeyIdentifierExtension(keyIdOf(issuer))]),
      ...alternativeNames(fields),
    ],
  });
  if (!(await made.verify({ publicKey: issuer.publicKey, signatureOnly: true })))
    throw new Error("the CA's key does not belong to its certificate");
  return toPem("CERTIFICATE", made.rawData);
}

async function readRequest(pem: string): ReturnType<Certificates["readRequest"]> {
  const request = new library.Pkcs10CertificateRequest(firstBlock(pem, ["CERTIFICATE REQUEST"]).rawData);
  algorithmOf(request.publicKey);
  if (!(await request.verify())) throw new Error("it is not signed by its own key");
  const names = generalNames(request.extensions);
  if (names.some((name) => (name.dNSName ?? name.iPAddress ?? name.uniformResourceIdentifier) === undefined))
    throw new Error("it may ask only for DNS names, IP addresses and URIs");
  return { ...byKind(names), publicKey: toPem("PUBLIC KEY", request.publicKey.rawData) };
}

async function describe(pem: string): Promise<CertificateFacts> {
  const certificate = parse(pem);
  return {
    ...byKind(generalNames(certificate.extensions)),
    notBefore: certificate.notBefore.getTime(),
    notAfter: certificate.notAfter.getTime(),
    serial: certificate.serialNumber,
    keyId: keyIdOf(certificate),
    fingerprint: toHex(new Uint8Array(await certificate.getThumbprint("SHA-1"))),
  };
}

function parse(pem: string): library.X509Certificate {
  return new library.X509Certificate(firstBlock(pem, ["CERTIFICATE"]).rawData);
}

function headOf(fields: AuthorityFields | LeafFields) {
  const parts = [...(fields.subject ?? []), ["CN", fields.commonName] as const];
  return {
    ...(fields.serial !== undefined && { serialNumber: fields.serial }),
    subject: new library.Name(parts.map(([type, value]) => ({ [type]: [value] }))),
    notBefore: new Date(fields.notBefore),
    notAfter: new Date(fields.notAfter),
  };
}

function alternativeNames({ dnsNames = [], ipAddresses = [], uris = [] }: Partial<Names>): library.Extension[] {
  const names = [
    ...dnsNames.map((value) => ({ type: "dns" as const, value })),
    ...ipAddresses.map((value) => ({ type: "ip" as const, value })),
    ...uris.map((value) => ({ type: "url" as const, value })),
  ];
  return names.length === 0 ? [] : [new library.SubjectAlternativeNameExtension(names)];
}

function nameConstraints(domains: readonly string[]): library.Extension[] {
  if (domains.length === 0) return [];
  const subtrees = domains.map((dNSName) => new asn.GeneralSubtree({ base: new asn.GeneralName({ dNSName }) }));
  const value = new asn.NameConstraints({ permittedSubtrees: new asn.GeneralSubtrees(subtrees) });
  return [new library.Extension(asn.id_ce_nameConstraints, true, AsnConvert.serialize(value))];
}

function generalNames(extensions: readonly library.Extension[]): asn.GeneralName[] {
  // The library's own class of list would pass itself on to the results.
  return [...extensions]
    .filter(({ type }) => type === asn.id_ce_subjectAltName)
    .flatMap(({ value }) => [...AsnConvert.parse(value, asn.SubjectAlternativeName)]);
}

function byKind(names: readonly asn.GeneralName[]): Names {
  return {
    dnsNames: names.flatMap((name) => name.dNSName ?? []),
    ipAddresses: names.flatMap((name) => name.iPAddress ?? []),
    uris: names.flatMap((name) => name.uniformResourceIdentifier ?? []),
  };
}

/** SHA-256 of the whole public key, as in Consul. */
async function newKeyId(key: library.PublicKey): Promise<string> {
  return toHex(new Uint8Array(await key.getThumbprint("SHA-256")));
}

function keyIdOf(certificate: library.X509Certificate): string {
  return certificate.getExtension(library.SubjectKeyIdentifierExtension)?.keyId ?? "";
}

function rejected(attempt: string): (cause: unknown) => never {
  return (cause) => {
    throw new AgentError("rejected", { message: `Cannot ${attempt}: ${messageOf(cause)}`, cause });
  };
}
