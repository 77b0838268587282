// The licences that every package of the program must carry.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Some libraries are published without the text of their licence, and only name it. */
function licenceOf(path) {
  const file = readdirSync(path).find((name) => /^licen[cs]e/i.test(name));
  if (file !== undefined) return readFileSync(join(path, file), "utf8").trim();
  const { author, license } = JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
  return `By ${author.name ?? author}, under the licence ${license}: https://spdx.org/licenses/${license}.html`;
}

const isInDist = (path, { dev, optional }) => !dev && !optional && path !== "node_modules/esbuild";

/**
 * The text with the licences of libraries: by default, of all that dist/ contains. `isBundled` gets
 * a path such as "node_modules/hono", and its entry in the lock file.
 */
export function licences(isBundled = isInDist) {
  const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8"));
  const bundled = Object.entries(packages).filter(([path, entry]) => path !== "" && isBundled(path, entry));
  const texts = bundled.map(
    ([path, { version }]) => `# ${path.slice("node_modules/".length)} ${version}\n\n${licenceOf(path)}\n`,
  );
  return `The program contains these libraries.\n\n${texts.join("\n")}`;
}
