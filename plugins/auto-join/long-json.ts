/** JSON that `JSON.parse` could not read within one turn. */
import { JSONParser } from "@streamparser/json";
import type { Bytes } from "../../core/types/bytes.ts";
import type { Json } from "../../core/types/json.ts";
import type { Steps } from "../../core/types/steps.ts";

const bytesPerStep = 8192;
/** Bounds the memory. A page with a thousand of Azure's interfaces has a quarter of this. */
const tokensMax = 1_000_000;

/** Throws a RangeError if the text has too many values, and another error if it is no JSON. */
export function* parseLongJson(bytes: Bytes): Steps<Json> {
  const parser = new JSONParser({ paths: ["$"] });
  let tokens = 0;
  let whole: Json | undefined;
  parser.onToken = () => tokens++;
  parser.onValue = ({ value }) => {
    whole = value as Json;
  };
  for (let at = 0; at < bytes.length; at += bytesPerStep) {
    parser.write(bytes.subarray(at, at + bytesPerStep));
    if (tokens > tokensMax) throw new RangeError("too many values");
    yield;
  }
  if (whole === undefined) throw new SyntaxError("unexpected end");
  return whole;
}
