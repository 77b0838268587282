/** Finds declarations in the source text of the product. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The first field of a constant of the type `WarningType`. */
const codePattern = /(?<=: WarningType = \{\s*code: ")[^"]+/g;

export function readProductSource(): string {
  const files = ["core", "plugins", "adapters"].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  const sources = files.filter((path) => path.endsWith(".ts") && !path.includes("node_modules"));
  return sources.map((path) => readFileSync(path, "utf8")).join("\n");
}

export const builtInWarningCodes = (): readonly string[] => readProductSource().match(codePattern) ?? [];
