// The sources of the site: the documents, and every file of the clone that they link to. Each keeps
// its path. A README becomes the index of its folder, a folder without one a list of its files, and
// a source file a page that shows it. The index of the whole site is home.md.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { posix } from "node:path";
import { rootDocuments } from "../gates/sources.mjs";
import { filesBelow } from "../setup/process.mjs";

const { basename, dirname, extname, join, relative } = posix;

const homePage = "scripts/docs/home.md";
const renamed = { [homePage]: "index.md", "README.md": "introduction.md" };

const isPicture = (path) => /\.(?:png|jpe?g|gif|svg|webp)$/.test(path);
const isFolder = (path) => statSync(path).isDirectory();

/** The highlighter knows these extensions. */
const highlighted = /^(?:[cm]?[jt]sx?|jsonc?|hcl|ya?ml|sh|toml|go|html|css)$/;

/** Code is matched too, so that it is skipped. The second group is the target of a link. */
const codeOrLink = /^ *```.*?^ *```|`[^`]*`|(\]\(|^\[[^\]\n]+\]: +)([^)\s]+)/gms;

/** Returns the content of each file by its path in the site's sources. Throws on dead links. */
export function collectFiles() {
  const documents = [...rootDocuments(), ...filesBelow("docs").map((name) => join("docs", name))];
  const wanted = new Set(documents.filter((path) => path.endsWith(".md") && !path.includes("node_modules"))).add(homePage);
  const files = new Map();
  const dead = [];
  // A Set also visits the paths that are added meanwhile.
  for (const path of wanted) {
    if (isPicture(path)) {
      files.set(path, readFileSync(path));
      continue;
    }
    const folder = isFolder(path) ? path : dirname(path);
    const text = markdownOf(path).replace(codeOrLink, (whole, opening, target) => {
      if (target === undefined || /^(?:[a-z]+:|#)/.test(target)) return whole;
      const [file, fragment] = target.split("#");
      const linked = [join(folder, decodeURI(file), "README.md"), join(folder, decodeURI(file), ".")].find(existsSync);
      if (linked === undefined || linked.startsWith("..")) {
        dead.push(`${path}: ${target}`);
        return whole;
      }
      wanted.add(linked);
      // A page that shows a source file has no anchors for its lines.
      const anchor = fragment !== undefined && linked.endsWith(".md") ? `#${fragment}` : "";
      return `${opening}./${encodeURI(relative(dirname(pageOf(path)), pageOf(linked)))}${anchor}`;
    });
    files.set(pageOf(path), text);
  }
  if (dead.length > 0) throw new Error(`these links are dead:\n${dead.join("\n")}`);
  return files;
}

function pageOf(path) {
  if (Object.hasOwn(renamed, path)) return renamed[path];
  if (isPicture(path)) return path;
  if (isFolder(path)) return join(path, "index.md");
  // VitePress leaves out files whose names begin with a dot.
  return path.endsWith(".md")
    ? path.replace(/(^|\/)README\.md$/, "$1index.md")
    : `${path.replace(/(^|\/)\.([^/]*)$/, "$1_$2")}.md`;
}

function markdownOf(path) {
  if (path.endsWith(".md")) return readFileSync(path, "utf8");
  const head = `---\nsearch: false\naside: false\nprev: false\nnext: false\n---\n\n# \`${path}\`\n\n`;
  if (isFolder(path)) {
    const names = readdirSync(path).filter((name) => !name.startsWith(".") && name !== "node_modules");
    return head + names.map((name) => `- [\`${name}\`](${encodeURI(name)})\n`).join("");
  }
  const text = readFileSync(path, "utf8");
  const extension = extname(basename(path)).slice(1);
  const fence = "`".repeat(Math.max(2, ...(text.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return `${head}${fence}${highlighted.test(extension) ? extension : "text"}\n${text.trimEnd()}\n${fence}\n`;
}
