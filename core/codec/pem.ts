/** Returns each certificate of a PEM text with its two marker lines. All other text is skipped. */
export function splitCertificates(pem: string): readonly string[] {
  return pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

interface PemBlock {
  readonly type: string;
  /** With its two marker lines. */
  readonly text: string;
  readonly base64: string;
}

/** Finds the first block of one of the `types`, such as "PUBLIC KEY", in linear time. */
export function findBlock(pem: string, types: readonly string[]): PemBlock | undefined {
  for (const [text, type = "", content = ""] of pem.matchAll(/-----BEGIN ([A-Z ]+)-----([^-]+)-----END \1-----/g))
    if (types.includes(type)) return { type, text, base64: content.replace(/\s/g, "") };
  return undefined;
}
