// The menus of the site. Folders decide the section of a page. docs/README.md decides the order,
// and its headings group the guides. A page that it does not list comes last in its section.
import { posix } from "node:path";

const index = "docs/index.md";

/** `files` are the sources of the site, as site-files.mjs returns them. */
export function navigation(files) {
  const listed = listedPages(files.get(index) ?? "");
  const pages = [...new Set([...listed.keys(), ...[...files.keys()].sort()])].filter((path) => path.endsWith(".md"));
  const entry = (path) => ({ text: titleOf(files.get(path)), link: linkOf(path) });
  const isChinese = (path) => path.endsWith(".zh-CN.md");
  const english = (pattern) => pages.filter((path) => pattern.test(path) && !isChinese(path));

  const guides = english(/^docs\/guides\//);
  const topicOf = (path) => listed.get(path) ?? "More guides";
  const topics = [...new Set(guides.map(topicOf))].map((text) => ({
    text,
    collapsed: true,
    items: guides.filter((path) => topicOf(path) === text).map(entry),
  }));
  const library = english(/^docs\/reference\/library\/(?!index)/).map(entry);
  const reference = english(/^docs\/reference\/(?!library\/(?!index))/).map((path) =>
    path.includes("/library/") ? { ...entry(path), collapsed: true, items: library } : entry(path),
  );
  const start = [/^introduction\.md$/, /^docs\/(?!index)[^/]+$/, /^examples\/index/, /^docs\/index/].flatMap(english);
  const sidebar = [
    { text: "Start", items: start.map(entry) },
    { text: "Recipes", items: english(/^docs\/recipes\//).map(entry) },
    { text: "Guides", items: topics },
    { text: "Reference", items: reference },
    { text: "Internals", collapsed: true, items: english(/^docs\/internals\/|^(?!index|introduction|LICENSE)[^/]+$/).map(entry) },
    { text: "中文", items: pages.filter(isChinese).map(entry) },
  ];
  const firstLink = ({ link, items }) => link ?? firstLink(items[0]);
  const sections = sidebar.filter(({ items }) => items.length > 0);
  const nav = [
    { text: "Tutorial", link: "/docs/tutorial" },
    // A link with a target is left to the browser. VitePress has no such page among its own.
    { text: "Playground", link: "/playground.html", target: "_self" },
    ...sections.slice(1).map((section) => ({ text: section.text, link: firstLink(section) })),
  ];
  return { nav, sidebar: sections };
}

/** The pages that the index links to below its headings, in order, each with its first heading. */
function listedPages(text) {
  const listed = new Map();
  for (const section of text.split(/^## /m).slice(1))
    for (const [, target] of section.matchAll(/\]\((\.\/[^)#]+)/g)) {
      const path = posix.join(posix.dirname(index), target);
      if (!listed.has(path)) listed.set(path, section.slice(0, section.indexOf("\n")));
    }
  return listed;
}

/** The link to an index.md is that of its folder. */
const linkOf = (path) => `/${path}`.replace(/\/index\.md$/, "/").replace(/\.md$/, "");

const titleOf = (text) => /^# (.*)$/m.exec(text)[1].replaceAll("`", "");
