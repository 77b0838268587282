// Rules for dependency-cruiser about the direction of imports (see ARCHITECTURE.md).
const rule = (name, from, to) => ({ name, severity: "error", from, to });

const { builtInFeatures, layers, optional, publicOnly, stableOnly } = require("./layers.cjs");

const inOptional = `^plugins/(${optional.join("|")})/`;
const inBuiltInFeature = `^plugins/(${builtInFeatures.join("|")})/`;
const inStableOnly = `^plugins/(${stableOnly.join("|")})/`;
const pluginEntries = "^core/interfaces/plugin/mod[.]ts$|^(core/agent|plugins/http|plugins/shared)/extension[.]ts$";
/** The lower layers of the core, which adapters and plugins may use. */
const lowerCore = "^core/(base/|ports/|scheduling/|formats/|client/|protocols/dns/|version[.]ts)";
const libraries = "^(?!core/|plugins/|adapters/)";
/** The files of auto-join that call providers, and the rendezvous server. */
const notOfProviders = "(?:(?:plugin|source|validate|options|built-in)[.]ts|rendezvous/(?!client[.]ts))";
const ofProviders = `^plugins/auto-join/(?!${notOfProviders})`;

/** The only files of the core that import a library. */
const coreLibraries = {
  "core/formats/codec/cbor.ts": "cbor-x",
  "core/formats/codec/checksums.ts": "crc-32",
  "core/protocols/dns/codec.ts": "dns-packet|@types/dns-packet|buffer",
  "core/base/text/closest-match.ts": "fastest-levenshtein",
  "core/base/structures/ordered-map.ts": "sorted-btree",
};

const rows = Object.values(layers).flat();
const singleFiles = rows.flat().filter((part) => part.endsWith(".ts"));
const filePattern = (file) => file.replaceAll(".", "[.]");
function pattern(part) {
  if (part.endsWith(".ts")) return filePattern(part);
  if (part.startsWith("plugins/")) return `${part}/`;
  // A file that is a part of its own does not belong to its folder.
  const excluded = singleFiles.filter((file) => file.startsWith(`${part}/`)).map((file) => `(?!${filePattern(file)})`);
  return `${excluded.join("")}${part}/[^/]+$`;
}
// The pattern of no folders must match no path.
const within = (folders) => `^(?:${folders.map(pattern).join("|") || "$"})`;
const oneWay = rows.flatMap((folders, at) =>
  folders.map((folder) =>
    rule(
      `${folder} imports only lower parts`,
      { path: within([folder]) },
      {
        path: within(
          rows
            .slice(at)
            .flat()
            .filter((other) => other !== folder),
        ),
        pathNot: within([folder]),
      },
    ),
  ),
);

const page = "^plugins/ui/page/";

module.exports = {
  forbidden: [
    ...oneWay,
    rule("every file belongs to a layer", { path: "^(core|adapters|plugins)/", pathNot: within(rows.flat()) }, {}),
    rule("the product imports no test or script", { path: "^(core|adapters|plugins)/" }, { path: "^(tests|scripts|examples)/" }),
    rule("core knows only core", { path: "^core/", pathNot: within(Object.keys(coreLibraries)) }, { pathNot: "^core/" }),
    ...Object.entries(coreLibraries).map(([file, names]) =>
      rule(
        `${file} imports only its own library`,
        { path: within([file]) },
        { pathNot: `^core/|node_modules/(${names})/|^(${names})(/|$)` },
      ),
    ),
    rule("only the agent knows its own folders", { path: "^core/(?!agent/)" }, { path: "^core/agent/" }),
    rule(
      "the catalog sees no port",
      { path: "^core/state/catalog/" },
      {
        path: "^core/(ports/|scheduling/time/|scheduling/limits/(turns|unauthenticated|metered-handshake|waiters|backlog-aware-clock)[.]ts)",
      },
    ),
    rule(
      "runtimes know only ports",
      {
        path: "^adapters/((?:ports|runtimes)/[^/]+|client)/",
        pathNot: "^adapters/(runtimes/edge|client/fetch|client/mesh)/|^adapters/runtimes/[^/]+/(main|cli|build-check|embed)[.]ts",
      },
      {
        path: "^(core|plugins|adapters)/",
        pathNot: `${lowerCore}|^core/agent/migrations/|^adapters/($1|ports/portable|ports/node-api)/`,
      },
    ),
    rule("the page's base imports only lower parts", { path: `${page}base/` }, { path: `${page}(?!base/)` }),
    rule("the page's parts look down", { path: `${page}parts/` }, { path: `${page}(?!base/|parts/)` }),
    rule(
      "the page's catalog imports only lower parts",
      { path: `${page}catalog/` },
      { path: `${page}(?!base/|parts/|catalog/)` },
    ),
    rule("only the browser runs the page", { pathNot: page }, { path: page }),
    rule("plugins never see runtimes", { path: "^plugins/", pathNot: inStableOnly }, { path: "^adapters/" }),
    rule(
      "these plugins use only the stable interface and node: modules",
      { path: inStableOnly },
      { pathNot: "^plugins/$1/|^adapters/plugin-host/mod[.]ts$", dependencyTypesNot: ["core"] },
    ),
    rule(
      "plugins import only shared, http and the extension.ts of other plugins",
      { path: "^plugins/([^/]+)/" },
      { path: "^plugins/(?!$1/|http/|shared/)(?!.*/extension\\.ts$)" },
    ),
    rule(
      "plugins see no internals",
      { path: "^plugins/", pathNot: inBuiltInFeature },
      {
        path: "^core/",
        pathNot: [
          lowerCore,
          "^core/agent/extension[.]ts",
          "^core/(config|state)/",
          "^core/interfaces/(api|operations|plugin|endpoints/wire|archive/(format|tar|verify)[.]ts)",
        ],
      },
    ),
    rule(
      "these plugins use only the entry files for plugins",
      { path: `^plugins/(${publicOnly.join("|")})/` },
      { pathNot: `^plugins/$1/|${pluginEntries}|${libraries}` },
    ),
    rule(
      "auto-join providers use only the entry files for plugins",
      { path: ofProviders },
      { pathNot: `${ofProviders}|${pluginEntries}|${libraries}` },
    ),
    rule("built-in features import no plugin but http", { path: inBuiltInFeature }, { path: "^plugins/(?!$1/|http/|shared/)" }),
    rule(
      "only the presets import an optional plugin",
      { pathNot: `${inOptional}|${inStableOnly}|^adapters/composition/(presets|features)[.]ts$` },
      { path: `${inOptional}|${inStableOnly}` },
    ),
    rule(
      "bootstrap has one entry",
      { path: "^(core|adapters|plugins)/(?!agent/bootstrap/|agent/migrations/files[.]ts)" },
      { path: "^core/agent/bootstrap/(?!bootstrap\\.ts$)" },
    ),
    rule(
      "one file knows the container",
      { pathNot: "^adapters/(composition/container|ports/portable/crypto/certificates)[.]ts" },
      { path: "node_modules/(tsyringe|reflect-metadata)" },
    ),
    rule("no cycles", {}, { circular: true }),
  ],
  options: { tsPreCompilationDeps: true, doNotFollow: { path: "node_modules" }, tsConfig: { fileName: "tsconfig.json" } },
};
