/** Finds and compares secrets so that the time taken reveals nothing about them. */

import { utf8 } from "../../base/bytes.ts";
import type { Crypto } from "../../ports/crypto.ts";

/** Stands for a secret that the reader may not see. It is nobody's secret. */
export const hiddenSecret = "<hidden>";

/** SHA-256 in hex. Secrets are random UUIDs, so they need neither a salt nor a slow hash. */
export function hashSecret(crypto: Pick<Crypto, "sha256">, secret: string): string {
  return crypto.sha256().update(utf8(secret)).digest().toHex();
}
