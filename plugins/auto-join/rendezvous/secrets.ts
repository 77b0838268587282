/** Secrets are long and random, so a fast hash without salt protects them. */

export function randomHex(bytes: number): string {
  return crypto.getRandomValues(new Uint8Array(bytes)).toHex();
}

/** True for 16 to 512 characters that fit into a header. */
export function isStrongSecret(secret: string): boolean {
  return /^[!-~]{16,512}$/.test(secret);
}

/** SHA-256, in hexadecimal. */
export async function hashOf(secret: string): Promise<string> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(secret))).toHex();
}

/** Takes the same time wherever the hashes differ, and also if there is no `hash`. */
export async function matchesHash(secret: string, hash = ""): Promise<boolean> {
  const given = await hashOf(secret);
  let difference = given.length ^ hash.length;
  for (let at = 0; at < given.length; at++) difference |= given.charCodeAt(at) ^ hash.charCodeAt(at);
  return difference === 0;
}
