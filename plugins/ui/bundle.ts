/** The built page. scripts/build/page.mjs replaces this module while the program is bundled. */
export interface Bundle {
  /** A hash of all files. */
  readonly version: string;
  /** The icons, as one SVG element. */
  readonly sprite: string;
  /** The scripts that "main" and each page need at once. The browser would find them one by one. */
  readonly preloads: readonly { readonly entry: string; readonly scripts: readonly string[] }[];
  /** The content of each file, compressed with gzip, in base64. */
  readonly files: Readonly<Record<string, string>>;
}

/** Undefined in a program that runs straight from its sources. */
export const bundle: Bundle | undefined = undefined;
