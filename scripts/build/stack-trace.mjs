// The program behind scripts/stack-trace, which has the usage.
import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { join, posix } from "node:path";
import { text } from "node:stream/consumers";
import { root } from "../setup/process.mjs";

const dist = process.argv[2] ?? join(root, "dist");
const builtPlace = /(?<=\(|at (?:async )?)(?!async )[^(\n]*?dist[\\/]((?:chunks[\\/])?[\w-]+\.[cm]js):(\d+):(\d+)/g;
const missing = new Set();

function toSourcePlace(place, path, line, column) {
  const file = path.replace("\\", "/");
  const mapPath = join(dist, `${file}.map`);
  if (!existsSync(mapPath)) {
    missing.add(file);
    return place;
  }
  const { originalSource, originalLine, originalColumn } = new SourceMap(JSON.parse(readFileSync(mapPath, "utf8"))).findEntry(
    line - 1,
    column - 1,
  );
  if (originalSource === undefined) return place;
  return `${posix.join("dist", file, "..", originalSource)}:${originalLine + 1}:${originalColumn + 1}`;
}

process.stdout.write((await text(process.stdin)).replace(builtPlace, toSourcePlace));
if (missing.size > 0) {
  console.error(
    `stack-trace: ${dist} has no map of ${[...missing].join(", ")}; use the dist of the release that printed the trace`,
  );
  process.exitCode = 1;
}
