// Checks the pages of a built site. VitePress itself checks neither anchors nor its menus.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { filesBelow } from "../setup/process.mjs";

/** Names each link to a missing file or anchor, and each resource of another host. */
export function deadLinks(folder, base) {
  const origin = "http://site.invalid";
  const files = new Set(filesBelow(folder).map((name) => base + name));
  // The text of a script is no markup, and the playground's has templates of links.
  const read = (path) =>
    readFileSync(join(folder, path.slice(base.length)), "utf8").replace(/(<script[^<>]*>).*?<\/script>/gs, "$1");
  const pages = new Map([...files].filter((path) => path.endsWith(".html")).map((path) => [path, read(path)]));
  const exists = ({ pathname, hash }) => {
    const path = decodeURI(pathname).replace(/\/$/, "/index.html");
    return files.has(path) && (hash === "" || pages.get(path)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`));
  };
  const dead = [...pages].flatMap(([path, html]) =>
    [...html.matchAll(/<(\w+)(?: [^<>]*?)? (?:href|src)="([^"]*)"/g)].flatMap(([, tag, target]) => {
      const url = new URL(target, origin + path);
      const isFine = url.origin === origin ? exists(url) : tag === "a" || url.protocol === "data:";
      return isFine ? [] : `${path}: ${target}`;
    }),
  );
  return [...new Set(dead)];
}
