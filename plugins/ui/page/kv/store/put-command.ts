import { shellWord } from "../../base/words.ts";
import { type Pair, textOf } from "./pairs.ts";

/** A line for a POSIX shell that writes this pair. */
export function putCommand(pair: Pair, datacenter: string): string {
  const text = textOf(pair);
  // The command reads "@name" as a file and "-" as its input. A terminal obeys control characters.
  const isPlain = text !== undefined && !/^@|^-$|(?!\n)\p{Cc}/u.test(text);
  const options = [
    datacenter && `-datacenter=${datacenter}`,
    pair.Flags === "0" ? "" : `-flags=${pair.Flags}`,
    isPlain ? "" : "-base64",
  ];
  return `consul kv put ${[...options.filter(Boolean), "--", pair.Key, isPlain ? text : (pair.Value ?? "")].map(shellWord).join(" ")}`;
}
