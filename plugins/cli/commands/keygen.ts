/** `consul keygen`: generates a key for gossip encryption. */
import { toBase64 } from "../../../core/types/bytes.ts";
import { type Call, defineCommand, say } from "../command.ts";
import type { CliContext } from "../context.ts";

const flags = {} as const;
/** The key length of AES-256. */
const keyBytes = 32;

export const command = defineCommand({
  usage: "consul keygen",
  description: "Prints a new random key for the `encrypt` setting: 32 bytes in base64. Every agent of a cluster needs the same.",
  examples: [{ purpose: "Make a key", line: "consul keygen" }],
  flags,
  run,
});

/** In base64. */
export function newGossipKey({ crypto }: CliContext): string {
  return toBase64(crypto.randomBytes(keyBytes));
}

function run({ context }: Call<typeof flags>): Promise<number> {
  say(context, newGossipKey(context));
  return Promise.resolve(0);
}
