// The configuration of VitePress. scripts/docs/site.mjs copies this folder into the site's sources,
// and adds the two files that are imported here.
import { writeFileSync } from "node:fs";
import { anchor } from "./markdown.mjs";
import site from "./site.json";

/** A Vite plugin that lists the files in the site's scripts, for the licence notices. */
const listBundledFiles = {
  name: "bundled-files",
  apply: (_, { isSsrBuild }) => !isSsrBuild,
  generateBundle(_, outputs) {
    const modules = Object.values(outputs).flatMap((output) => Object.entries(output.modules ?? {}));
    // The ID of a generated module begins with a zero byte. That of a file's part has a query.
    const ids = modules.filter(([id, { renderedLength }]) => renderedLength > 0 && !id.startsWith("\0")).map(([id]) => id);
    writeFileSync(site.bundledList, ids.map((id) => id.split("?")[0]).join("\n"));
  },
};

export default {
  title: "Proconsul",
  description: site.description,
  base: site.base,
  outDir: site.outDir,
  head: [["link", { rel: "icon", href: `${site.base}logo.svg` }]],
  // The menus are the same on all pages, so one script carries them.
  metaChunk: true,
  // dead-links.mjs checks all links. VitePress would also refuse those to a local agent.
  ignoreDeadLinks: true,
  vite: { plugins: [listBundledFiles] },
  markdown: {
    // The comments of the default themes have too little contrast.
    theme: { light: "github-light-high-contrast", dark: "github-dark-default" },
    anchor: { slugify: anchor },
    // Braces in the documents are text, and neither attributes nor Vue's expressions.
    attrs: { disable: true },
    config({ renderer: { rules } }) {
      for (const name of ["text", "code_inline"]) {
        const render = rules[name];
        rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
      }
      // A line break between Chinese characters, or next to their punctuation, is not a space.
      const chinese = /[\u3000-\u303f\uff00-\uffef]|\p{Script=Han}{2}/u;
      rules.softbreak = (tokens, at) =>
        chinese.test(`${tokens[at - 1]?.content.at(-1)}${tokens[at + 1]?.content[0]}`) ? "" : "\n";
    },
  },
  transformHtml: (html, file) => (file.endsWith(".zh-CN.html") ? html.replace('lang="en-US"', 'lang="zh-CN"') : html),
  themeConfig: {
    logo: "/logo.svg",
    footer: { message: "Proconsul is not affiliated with or endorsed by HashiCorp. Consul is a trademark of HashiCorp." },
    nav: site.nav,
    sidebar: site.sidebar,
    search: {
      provider: "local",
      // These functions are sent to the browser as text, so they can use nothing around them.
      options: {
        detailedView: true,
        miniSearch: {
          options: {
            /** "dns_config.node_ttl" counts as a whole, from each dot on, and by its words. */
            tokenize(text) {
              // The reference has the names of metrics without their prefix.
              const bare = text.replace(/\bconsul\.(?=\w)/g, "");
              const names = (bare.match(/[a-z0-9]+(?:[._-][a-z0-9]+)+/gi) ?? []).flatMap((name) =>
                name.split(".").map((_, at, parts) => parts.slice(at).join(".")),
              );
              // Chinese has no spaces, so each pair of characters is a term.
              const pairs = [...text.matchAll(/(?=(\p{Script=Han}{2}))/gu)].map((found) => found[1]);
              return [...names, ...(bare.match(/[a-z0-9]+/gi) ?? []), ...pairs];
            },
          },
          searchOptions: {
            combineWith: "AND",
            fuzzy: false,
            boost: { title: 8, text: 1, titles: 1 },
            // The library has hundreds of short names, which would hide the guides.
            boostDocument: (id) => (id.includes("/library/") ? 0.3 : 1),
          },
        },
      },
    },
  },
};
