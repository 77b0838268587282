// The documents that the server packages carry. They keep their paths, so that their links work.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path/posix";

/** Tools and examples leave such files behind. `files` in package.json excludes the same names. */
export const isLeftover = (name) => /^\.|^(?:node_modules|data|dist)$|\.(?:key|pem|tgz)$/.test(name);

/**
 * Returns the paths of the README, of the examples, and of all files that they reach by links.
 * A link to a folder reaches all files below it. Throws if a link leads nowhere.
 */
export function documentFiles() {
  const paths = new Set(["README.md", "examples"]);
  const files = [];
  for (const path of paths) {
    if (statSync(path).isDirectory()) {
      for (const name of readdirSync(path)) if (!isLeftover(name)) paths.add(join(path, name));
      continue;
    }
    files.push(path);
    if (path.endsWith(".md")) for (const target of linkedFrom(path)) paths.add(target);
  }
  return files;
}

function linkedFrom(document) {
  const prose = readFileSync(document, "utf8").replace(/^ *```.*?^ *```|`[^`\n]*`/gms, "");
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, link]) => {
    const target = join(dirname(document), link);
    if (target.startsWith("..") || !existsSync(target)) throw new Error(`${document} links to ${link}, which is missing`);
    return target;
  });
}
