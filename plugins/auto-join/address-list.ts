/** Addresses as people write them into a file, and as commands print them. */
import { type Bytes, text } from "../../core/plugin/mod.ts";

export const listBytesMax = 256 * 1024;

/** White space and commas separate the addresses. `#` begins a comment. */
export function parseAddressList(content: Bytes): readonly string[] {
  return (
    text(content)
      .replace(/#.*/g, "")
      .match(/[^\s,]+/g) ?? []
  );
}
