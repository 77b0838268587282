/** `consul keygen`: generates a key for gossip encryption. */
import { fromBase64 } from "../../../core/base/bytes.ts";
import { defineCommand, printLine } from "../command.ts";
import type { CliContext } from "../context.ts";

/** The key length of AES-256. */
const keyBytes = 32;
const aesKeyBytes = [16, 24, 32];

export const command = defineCommand({
  usage: "consul keygen",
  description:
    "Prints a new random key for the `encrypt` setting: 32 bytes in base64. All agents of a cluster must use the same key.",
  examples: [{ purpose: "Generate a key", line: "consul keygen" }],
  flags: {},
  run({ context }) {
    printLine(context, newGossipKey(context));
    return Promise.resolve(0);
  },
});

/** In base64. */
export function newGossipKey({ crypto }: CliContext): string {
  return crypto.randomBytes(keyBytes).toBase64();
}

export function isGossipKey(base64: string): boolean {
  const key = fromBase64(base64);
  return "bytes" in key && aesKeyBytes.includes(key.bytes.length);
}
