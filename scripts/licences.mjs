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

/** The text with the licences of all libraries that dist/ contains. */
export function licences() {
  const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8"));
  const bundled = Object.entries(packages).filter(
    ([path, { dev, optional }]) => path !== "" && !dev && !optional && path !== "node_modules/esbuild",
  );
  const texts = bundled.map(
    ([path, { version }]) => `# ${path.slice("node_modules/".length)} ${version}\n\n${licenceOf(path)}\n`,
  );
  return `The program contains these libraries.\n\n${texts.join("\n")}`;
}
