/**
 * Makes and reads X.509 certificates. Keys, certificates and requests are PEM texts. A text that
 * cannot be read rejects with `rejected`.
 */
export interface Certificates {
  /** Default: the curve P-256, as in Consul. */
  createKeys(kind?: KeyKind): Promise<KeyPair>;
  /** Finds the public half of a private key. Rejects if the key is weak. */
  readKey(privateKey: string): Promise<KeyPair>;
  /** Makes a self-signed certificate that may sign others. Default: with new keys. */
  createAuthority(fields: CaCertificateFields, keys?: KeyPair): Promise<CertificateWithKey>;
  /**
   * Signs a certificate that may not sign others. The CA's key is ECDSA or RSA. Rejects if
   * that key does not belong to the CA's certificate.
   */
  issue(authority: CertificateWithKey, publicKey: string, fields: LeafFields): Promise<string>;
  /** Like `issue`, for a certificate that may sign leaves, but no further CAs. */
  issueIntermediate(authority: CertificateWithKey, publicKey: string, fields: CaCertificateFields): Promise<string>;
  /** Cross-signs another CA (subject, key, limits), so its leaf certificates chain to both. */
  crossSign(authority: CertificateWithKey, cert: string, validity: Validity): Promise<string>;
  /** Makes a certificate signing request (PKCS #10). */
  createRequest(keys: KeyPair, fields: SubjectAltNames & { readonly commonName: string }): Promise<string>;
  /**
   * Rejects unless the request is signed by its own key, that key is strong, and its names are of
   * the three kinds in {@link SubjectAltNames}. The subject and all other wishes are ignored.
   */
  readRequest(pem: string): Promise<SubjectAltNames & { readonly publicKey: string }>;
  /** Reads the first certificate of a text. Does not verify it. */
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

/** In milliseconds since 1970. A certificate keeps whole seconds. */
export interface Validity {
  readonly notBefore: number;
  readonly notAfter: number;
}

interface CommonFields extends Partial<SubjectAltNames>, Validity {
  readonly commonName: string;
  /** The parts of the subject before the common name: a short name or an OID, and a value. */
  readonly subject?: readonly (readonly [string, string])[];
  /** Hexadecimal. Default: 16 random bytes. */
  readonly serial?: string;
}

export interface CaCertificateFields extends CommonFields {
  /** Limits the DNS names in all certificates of the CA. Default: no limit. */
  readonly permittedDomains?: readonly string[];
}

export interface LeafFields extends CommonFields {
  /** The extended key usage. None: any. */
  readonly usages: readonly ("serverAuth" | "clientAuth")[];
}

export interface CertificateInfo extends SubjectAltNames, Validity {
  /** Hexadecimal, as are the next two. */
  readonly serial: string;
  /** The subject key identifier, or "". */
  readonly keyId: string;
  /** SHA-1 of the certificate, by which Consul names a root. */
  readonly fingerprint: string;
  /** Equal keys have equal texts, also in a {@link KeyPair}. */
  readonly publicKey: string;
  readonly keyKind: KeyKind;
  /** Whether it may sign certificates. */
  readonly isAuthority: boolean;
}
