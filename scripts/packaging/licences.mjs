// The licences that every package of the program must carry.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** These libraries have their licences only in the comments with which their files begin. */
const noticesIn = { "node_modules/@bufbuild/protobuf": ["dist/esm/wire/index.js", "dist/esm/wire/varint.js"] };

function noticeOf(file) {
  const [comment] = /^(?:\/\/.*\n)+/.exec(readFileSync(file, "utf8"));
  return comment.replace(/^\/\/ ?/gm, "").trim();
}

/** Some libraries are published without the text of their licence, and only name it. */
function licenceOf(path) {
  if (path in noticesIn) return noticesIn[path].map((file) => noticeOf(join(path, file))).join("\n\n");
  const file = readdirSync(path).find((name) => /^licen[cs]e/i.test(name));
  if (file !== undefined) return readFileSync(join(path, file), "utf8").trim();
  const { author, license } = JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
  return `By ${author.name ?? author}, under the licence ${license}: https://spdx.org/licenses/${license}.html`;
}

/** Node comes last, because the others also name the release of Node that they imitate. */
const runtimes = [
  {
    name: "Bun",
    mark: /Bun v(\d+\.\d+\.\d+)/,
    parts: `It links JavaScriptCore and WebKit (LGPL-2.0) and TinyCC (LGPL-2.1) statically. Their sources:
https://github.com/oven-sh/WebKit, https://github.com/oven-sh/tinycc. Proconsul's sources and its
npm package also run on a Bun that you have linked with your own versions of them.`,
    texts: (version) => `https://github.com/oven-sh/bun/blob/bun-v${version}/LICENSE.md`,
  },
  {
    name: "Deno",
    mark: /Deno\/([1-9]\d*\.\d+\.\d+)/,
    parts: "It contains V8 (BSD-3-Clause).",
    texts: (version) => `https://github.com/denoland/deno/blob/v${version}/LICENSE.md`,
  },
  {
    name: "Node.js",
    mark: /nodejs\.org\/download\/release\/v(\d+\.\d+\.\d+)/,
    parts: "It contains V8 (BSD-3-Clause), OpenSSL (Apache-2.0), ICU (Unicode-3.0) and libuv (MIT).",
    texts: (version) => `https://github.com/nodejs/node/blob/v${version}/LICENSE`,
    library: "node_modules/koffi",
  },
];

/**
 * The text with the licences of an executable's runtime and libraries. It searches the bytes,
 * because a file for another CPU architecture cannot be asked. Throws if it finds no runtime.
 */
export function executableLicences(executable) {
  const content = executable.toString("latin1");
  for (const { name, mark, parts, texts, library } of runtimes) {
    const version = mark.exec(content)?.[1];
    if (version === undefined) continue;
    return `The program contains the runtime ${name} ${version}, under the licence MIT.
${parts}
The runtime's full terms: ${texts(version)}

${licences((path, entry) => path === library || isInDist(path, entry))}`;
  }
  throw new Error("the executable has no runtime whose licence is known; scripts/executable builds one");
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
