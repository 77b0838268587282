// Lists the third-party code in the released files. The licence notices and the SBOM are made from
// these lists. Every function throws if a component has no licence text.
//
// A component is { name, version, license, text, source, isNpm, parts }. `license` is an SPDX
// expression, `source` says where its source code is, and `parts` are the components inside of it.
// Only `name` and `text` are always known.
import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { load } from "js-yaml";
import { root } from "../setup/process.mjs";

const noticesFolder = "scripts/packaging/notices";
const readText = (file) => readFileSync(file, "utf8").trim();

/**
 * Returns the components that the notices folder records for one release of a package or runtime,
 * or undefined. The file's name has the version, so that an update needs a new review.
 */
function recordedComponents({ name, version }) {
  const file = noticesFileOf({ name, version });
  if (!existsSync(join(root, file))) return undefined;
  return load(readText(join(root, file))).flatMap(({ text, components }) =>
    components.map((component) => ({ ...component, text: text.trim() })),
  );
}

const noticesFileOf = ({ name, version }) => `${noticesFolder}/${name.replace(/^@/, "").replace("/", "-")}-${version}.yaml`;

function missingNotice(what, owner) {
  return new Error(`${what} has no licence notice; add it to ${noticesFileOf(owner)}, as CONTRIBUTING.md describes`);
}

/** The libraries that dist/ contains. */
export function librariesInDist() {
  return librariesIn(readText(join(root, "dist/.bundled")).split("\n"));
}

/** The npm packages that these files belong to, by name. Files outside node_modules are our own. */
export function librariesIn(files) {
  const filesByFolder = new Map();
  for (const file of files) {
    const folder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (folder !== undefined) filesByFolder.set(folder, [...(filesByFolder.get(folder) ?? []), file]);
  }
  const libraries = [...filesByFolder].map(([folder, ownFiles]) => describePackage(folder, ownFiles));
  return libraries.sort((left, right) => left.name.localeCompare(right.name, "en"));
}

function describePackage(folder, files) {
  const { name, version, license } = JSON.parse(readText(join(folder, "package.json")));
  const recorded = recordedComponents({ name, version }) ?? [];
  const text = recorded.find((component) => component.name === name)?.text ?? licenceTextIn(folder);
  if (text === "") throw missingNotice(`${name} ${version}`, { name, version });

  const parts = recorded.filter((component) => component.name !== name);
  for (const embedded of files.flatMap(embeddedPackages)) {
    const isSame = (part) => part.name === embedded.name && (embedded.version ?? part.version) === part.version;
    if (!parts.some(isSame)) throw missingNotice(`${embedded.name}, which ${name} embeds,`, { name, version });
  }
  return { name, version, license, text, isNpm: true, parts };
}

function licenceTextIn(folder) {
  const names = readdirSync(folder).filter((name) => /^(?:licen[cs]e|copying|copyright|notice|third.?party)/i.test(name));
  return names.map((name) => readText(join(folder, name))).join("\n\n");
}

/** Bundlers keep the path of a module as its key or in a comment. pnpm's paths have the version. */
const modulePath =
  /node_modules\/(?:\.pnpm\/@?[^@/]+@(?<version>[^_/]+)[^/]*\/node_modules\/)?(?<name>(?:@[\w.-]+\/)?\w[\w.-]*)\/[\w./-]+\.(?:[cm]?js|json)\b/g;

/** The packages that a library's own bundler has copied into one of its files. */
function embeddedPackages(file) {
  return [...readText(file).matchAll(modulePath)].map(({ groups }) => groups);
}

/**
 * The runtime and the libraries in an executable. It searches the bytes, because a file for another
 * CPU architecture cannot be run.
 */
export function componentsOfExecutable(executable) {
  const content = executable.toString("latin1");
  // Bun and Deno also name the release of Node that they imitate.
  const bun = /Bun v(\d+\.\d+\.\d+)/.exec(content)?.[1];
  if (bun !== undefined) return [describeBun(bun), ...librariesInDist()];

  const node = /nodejs\.org\/download\/release\/v(\d+\.\d+\.\d+)/.exec(content)?.[1];
  if (node === undefined || /Deno\/[1-9]\d*\.\d+\.\d+/.test(content))
    throw new Error("the executable's runtime has no licence notices; build it with `scripts/executable bun` or `node`");
  return [describeNode(node), describeKoffi(), ...librariesInDist()];
}

/** Bun's npm packages have no licence texts. */
export function describeBun(version) {
  const [bun, ...parts] = recordedComponents({ name: "bun", version }) ?? [];
  if (bun === undefined)
    throw missingNotice(`Bun ${version}, unlike the one that scripts/toolchain pins,`, { name: "bun", version });
  return { ...bun, parts };
}

/** Node's LICENSE has the texts of all its parts. */
function describeNode(version) {
  const file = join(dirname(realpathSync(process.execPath)), "../LICENSE");
  if (version !== process.versions.node || !existsSync(file))
    throw new Error(`the LICENSE of Node.js ${version} is missing; put that release from nodejs.org first in PATH`);
  return { name: "Node.js", version, license: "MIT", text: readText(file) };
}

/** Node's executable has koffi's native library, which is compiled with the vendored headers. */
function describeKoffi() {
  const folder = join(root, "node_modules/koffi");
  const parts = readdirSync(join(folder, "vendor")).map((name) => ({ name, text: licenceTextIn(join(folder, "vendor", name)) }));
  const bare = parts.find(({ text }) => text === "");
  const koffi = describePackage(folder, []);
  if (bare !== undefined) throw missingNotice(`${bare.name}, which koffi embeds,`, koffi);
  return { ...koffi, parts };
}
