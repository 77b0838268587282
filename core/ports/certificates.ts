/**
 * Creates and parses X.509 certificates. Keys, certificates and signing requests are PEM strings.
 * Methods reject with the code `rejected` if their input cannot be parsed.
 */
export interface Certificates {
  /** Generates a key pair. Default: ECDSA with the curve P-256, as in Consul. */
  createKeys(kind?: KeyKind): Promise<KeyPair>;
  /** Derives the public key from a private key. Rejects if the key is weak. */
  readKey(privateKey: string): Promise<KeyPair>;
  /** Creates a self-signed CA certificate. Generates a new key pair unless `keys` is given. */
  createAuthority(fields: CaCertificateFields, keys?: KeyPair): Promise<CertificateWithKey>;
  /**
   * Issues a leaf certificate, which cannot sign other certificates. The CA's key is ECDSA or RSA.
   * Rejects if that key does not belong to the CA's certificate.
   */
  issue(authority: CertificateWithKey, publicKey: string, fields: LeafFields): Promise<string>;
  /** Issues an intermediate CA certificate, which can sign leaf certificates but not other CAs. */
  issueIntermediate(authority: CertificateWithKey, publicKey: string, fields: CaCertificateFields): Promise<string>;
  /** Cross-signs another CA (subject, key, limits), so its leaf certificates chain to both. */
  crossSign(authority: CertificateWithKey, cert: string, validity: Validity): Promise<string>;
  /** Creates a certificate signing request (PKCS #10). */
  createRequest(keys: KeyPair, fields: SubjectAltNames & { readonly commonName: string }): Promise<string>;
  /**
   * Parses a certificate signing request. Rejects unless it is signed by its own key, that key is
   * strong, and its names are of the three kinds in {@link SubjectAltNames}. The subject and all
   * other requested attributes are ignored.
   */
  readRequest(pem: string): Promise<SubjectAltNames & { readonly publicKey: string }>;
  /** Parses the first certificate in a PEM string, without verifying it. */
  describe(pem: string): Promise<CertificateInfo>;
}

/** "ec" with 256, 384 or 521 bits, or "rsa". */
export interface KeyKind {
  readonly type: string;
  readonly bits: number;
}

export interface KeyPair {
  readonly privateKey: string;
  readonly publicKey: string;
}

/** A certificate and its private key. */
export interface CertificateWithKey {
  readonly cert: string;
  readonly key: string;
}

/** Subject alternative names. */
export interface SubjectAltNames {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
}

/** The validity period, in milliseconds since 1970. Certificates store only whole seconds. */
export interface Validity {
  readonly notBefore: number;
  readonly notAfter: number;
}

interface CommonFields extends Partial<SubjectAltNames>, Validity {
  readonly commonName: string;
  /** The subject's attributes before the common name, as pairs of short name (or OID) and value. */
  readonly subject?: readonly (readonly [string, string])[];
  /** Hexadecimal. Default: 16 random bytes. */
  readonly serial?: string;
}

export interface CaCertificateFields extends CommonFields {
  /** Limits the DNS names in all certificates of the CA. Default: no limit. */
  readonly permittedDomains?: readonly string[];
}

export interface LeafFields extends CommonFields {
  /** The extended key usages. An empty list allows any usage. */
  readonly usages: readonly ("serverAuth" | "clientAuth")[];
}

export interface CertificateInfo extends SubjectAltNames, Validity {
  /** The serial number. Like `keyId` and `fingerprint`, it is hexadecimal. */
  readonly serial: string;
  /** The subject key identifier, or "". */
  readonly keyId: string;
  /** The SHA-1 hash of the certificate, which Consul uses as the ID of a CA root. */
  readonly fingerprint: string;
  /**
   * The public key in canonical PEM, so it can be compared as a string, also with a
   * {@link KeyPair}.
   */
  readonly publicKey: string;
  readonly keyKind: KeyKind;
  /** Whether it may sign certificates. */
  readonly isAuthority: boolean;
}
