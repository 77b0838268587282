// A build's stamp file has one line for each path that the build depends on: the time at which the
// path was modified, and the path. Any other time means a change, because copying or unpacking a
// file can also give it an older time. A folder's time changes when a file is added or removed.
const fs = require("node:fs");
const { root } = require("./clone.cjs");

/** Node rounds a time to milliseconds, while Deno truncates it. */
const toleranceMillis = 1;

// Deno's imitation of node:fs takes three times as long.
const modifiedAt = (path) => (globalThis.Deno ?? fs).statSync(`${root}/${path}`).mtime.getTime();

/** Returns the lines of a stamp for these paths, which are relative to the clone. */
function stampLines(paths) {
  return paths.map((path) => `${modifiedAt(path)} ${path}`);
}

/** Writes a stamp with the lines that `createLines` returns once the stamp's file exists. */
function writeStamp(stamp, createLines) {
  // Creating the file changes the time of its folder, which the stamp may record.
  fs.writeFileSync(`${root}/${stamp}`, "");
  fs.writeFileSync(`${root}/${stamp}`, createLines().join("\n"));
}

/** True if a stamp file is missing, or if one of its paths is missing or has changed. */
function isStale(stamp) {
  try {
    return !fs.readFileSync(`${root}/${stamp}`, "utf8").split("\n").every(isCurrent);
  } catch (error) {
    if (error.code === "ENOENT") return true;
    throw error;
  }
}

function isCurrent(line) {
  const space = line.indexOf(" ");
  const recorded = Number(line.slice(0, space));
  const actual = modifiedAt(line.slice(space + 1));
  // A tar archive or a container image of a built clone keeps only whole seconds.
  const isTruncated = actual === recorded - (recorded % 1000);
  return isTruncated || Math.abs(actual - recorded) <= toleranceMillis;
}

module.exports = { isStale, stampLines, writeStamp };
