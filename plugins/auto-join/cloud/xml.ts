/** The XML of AWS, as if it were JSON. */
import { SaxesParser } from "saxes";
import type { Bytes } from "../../../core/types/bytes.ts";
import type { Json } from "../../../core/types/json.ts";
import type { Steps } from "../../../core/types/steps.ts";

const bytesPerStep = 8192;
/** Elements and attributes together. An instance has about 200. */
const nodesMax = 200_000;

interface Element {
  text: string;
  items?: Json[];
  fields?: Record<string, Json>;
}

/**
 * An element becomes the list of its `<item>`s, an object of its other children, or its text.
 * Returns undefined if the XML is malformed or has too many nodes. A DTD is never interpreted.
 */
export function* parseXml(bytes: Bytes): Steps<Json | undefined> {
  const [parser, decoder] = [new SaxesParser(), new TextDecoder()];
  const parents: Element[] = [];
  let current: Element = { text: "" };
  let nodes = 0;
  parser.on("attribute", () => nodes++);
  parser.on("opentag", () => {
    nodes++;
    parents.push(current);
    current = { text: "" };
  });
  parser.on("text", (text) => {
    current.text += text;
  });
  parser.on("closetag", ({ name }) => {
    const value = current.items ?? current.fields ?? current.text.trim();
    current = parents.pop() as Element;
    addChild(current, name, value);
  });
  try {
    for (let at = 0; at < bytes.length; at += bytesPerStep) {
      parser.write(decoder.decode(bytes.subarray(at, at + bytesPerStep), { stream: true }));
      if (nodes > nodesMax) return undefined;
      yield;
    }
    parser.close();
    return current.fields;
  } catch {
    return undefined;
  }
}

function addChild(parent: Element, name: string, value: Json): void {
  if (name === "item") {
    parent.items ??= [];
    parent.items.push(value);
  } else {
    parent.fields ??= Object.create(null) as Record<string, Json>;
    parent.fields[name] = value;
  }
}
