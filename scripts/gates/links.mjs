// Rules for the links of Markdown files. Anchors are those that GitHub gives to headings.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import Slugger from "github-slugger";
import { marked } from "marked";
import { read } from "./sources.mjs";

export const plantedMissingFile = "[gone](docs/gone.md)";
export const plantedMissingAnchor = "[gone](README.md#gone)";

/** Finds the relative links and images whose file or anchor does not exist. */
export function brokenLinks(document) {
  return linksOf(document).flatMap(({ href, path, anchor }) => {
    if (!existsSync(path)) return [`${document.file}: the link ${href} leads to no file`];
    if (anchor === "" || !path.endsWith(".md") || anchorsOf(path).has(anchor)) return [];
    return [`${document.file}: the link ${href} leads to no heading`];
  });
}

/** Finds the files among `pages` that the document `index` does not link. */
export function unlistedPages(index, pages) {
  const linked = new Set([index.file, ...linksOf(index).map(({ path }) => path)]);
  return pages.filter((page) => !linked.has(page)).map((page) => `${index.file} does not link ${page}`);
}

function linksOf({ file, text }) {
  return tokensOf(text)
    .filter(({ type, href }) => (type === "link" || type === "image") && !/^[a-z]+:/.test(href))
    .map(({ href }) => {
      const [target, anchor = ""] = href.split("#").map(decodeURIComponent);
      return { href, anchor, path: target === "" ? file : join(dirname(file), target) };
    });
}

const anchorsByPath = new Map();

function anchorsOf(path) {
  if (anchorsByPath.has(path)) return anchorsByPath.get(path);
  const slugger = new Slugger();
  const anchors = tokensOf(read(path).text).flatMap((token) => {
    if (token.type === "heading") return slugger.slug(plainText(token));
    return token.type === "html" ? [...token.text.matchAll(/ id="(.*?)"/g)].map(([, id]) => id) : [];
  });
  return anchorsByPath.set(path, new Set(anchors)).get(path);
}

function plainText({ type, tokens, text }) {
  return type === "html" ? "" : (tokens?.map(plainText).join("") ?? text);
}

function tokensOf(text) {
  const tokens = [];
  marked.walkTokens(marked.lexer(text), (token) => void tokens.push(token));
  return tokens;
}
