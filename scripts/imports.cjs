// Rules for dependency-cruiser about the direction of imports (see ARCHITECTURE.md).
const rule = (name, from, to) => ({ name, severity: "error", from, to });

const optional = ["exec", "telemetry", "repair", "join-codes", "prepared-queries", "acl", "connect"];
const inOptional = `^plugins/(${optional.join("|")})/`;

// The parts of the program, from bottom to top. A part is a folder without its subfolders, or a
// plugin with all of its own. It may import only from itself and from earlier lines, so that parts
// form no circle. A new folder has to be given a place here.
const floors = [
  ["core/types", "core/version[.]ts", "core/globals[.]d[.]ts", "adapters/client"],
  ["core/ports", "core/go", "core/structures", "core/codec", "core/machine[.]ts"],
  ["core/time"],
  ["core/dns", "core/connect"],
  ["core/connect/mesh"],
  ["core/hcl", "core/raft", "core/swim", "adapters/shared"],
  ["core/serf", "core/catalog", "core/peers"],
  ["core/acl", "core/rpc", "core/definitions", "adapters/node-api/http-connection", "adapters/sim/checkers"],
  ["adapters/node-api"],
  ["core/config", "core/agent/checks", "adapters/sim"],
  ["core/tls"],
  ["core/api", "adapters/sim/gossip"],
  ["core/agent/acl"],
  ["core/endpoints", "core/agent/cache", "core/agent/events", "core/agent/members"],
  ["core/plugin"],
  ["core/agent/role[.]ts"],
  ["core/archive", "core/agent/local", "core/agent/leader", "core/agent/bootstrap", "plugins/dns"],
  ["core/agent/client", "plugins/http", "adapters/sim/group"],
  ["core/agent/server", "plugins/watches", "plugins/ui", "plugins/auto-join"],
  ["core/agent", "plugins/cli"],
  optional.map((name) => `plugins/${name}`),
  ["adapters/compose/loading"],
  ["adapters/compose"],
  ["adapters/compose/cluster"],
  ["adapters/node", "adapters/node/launcher", "adapters/bun", "adapters/deno", "adapters/web"],
  ["adapters/playground/shell", "adapters/mesh"],
  ["adapters/playground/page"],
  ["adapters/edge", "adapters/playground"],
];
const pattern = (part) => (part.endsWith("ts") ? part : part.startsWith("plugins/") ? `${part}/` : `${part}/(?!role[.]ts)[^/]+$`);
// The pattern of no folders must match no path.
const within = (folders) => `^(?:${folders.map(pattern).join("|") || "$"})`;
const oneWay = floors.flatMap((folders, at) =>
  folders.map((folder) =>
    rule(
      `${folder} looks down`,
      { path: within([folder]) },
      {
        path: within(
          floors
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
    rule("every file has a floor", { path: "^(core|adapters|plugins)/", pathNot: within(floors.flat()) }, {}),
    rule("core knows only core", { path: "^core/(?!codec/cbor\\.ts|structures/ordered-map\\.ts)" }, { pathNot: "^core/" }),
    rule(
      "one importer for each library",
      { path: "^core/(codec/cbor|structures/ordered-map)\\.ts" },
      { pathNot: "^core/|node_modules/(cbor-x|sorted-btree)/" },
    ),
    rule("only the agent knows its own folders", { path: "^core/(?!agent/)" }, { path: "^core/agent/" }),
    rule("the catalog sees no port", { path: "^core/catalog/" }, { path: "^core/(ports|time)/" }),
    rule(
      "runtimes know only ports",
      { path: "^adapters/(?!compose/|edge/|mesh/|playground/|sim/)([^/]+)/(?!commands\\.ts|main\\.ts|embed\\.ts)" },
      { path: "^(core/(?!ports/|types/|codec/|time/|go/|dns/|version[.]ts)|plugins/|adapters/(?!$1/|shared/|node-api/))" },
    ),
    rule("the page's base looks down", { path: `${page}base/` }, { path: `${page}(?!base/)` }),
    rule("the page's parts look down", { path: `${page}parts/` }, { path: `${page}(?!base/|parts/)` }),
    rule("the page's catalog looks down", { path: `${page}catalog/` }, { path: `${page}(?!base/|parts/|catalog/)` }),
    rule("only the browser runs the page", { pathNot: page }, { path: page }),
    rule("plugins never see runtimes", { path: "^plugins/" }, { path: "^adapters/" }),
    rule("plugins meet at extensions", { path: "^plugins/([^/]+)/" }, { path: "^plugins/(?!$1/)(?!.*/extension\\.ts$)" }),
    rule(
      "plugins see no internals",
      { path: "^plugins/" },
      {
        path: "^core/",
        pathNot:
          "^core/(agent/extension[.]ts|acl|api|plugin|catalog|config|connect|definitions|go|hcl|codec|dns|ports|types|time|archive/(format|tar|verify)\\.ts|version\\.ts)",
      },
    ),
    rule(
      "these plugins use only the public interface",
      { path: inOptional },
      { pathNot: "^plugins/$1/|^core/plugin/mod[.]ts$|^(core/agent|plugins/http)/extension[.]ts$|node_modules/|^jose/" },
    ),
    rule(
      "only the presets import an optional plugin",
      { pathNot: `${inOptional}|^adapters/compose/(presets|features)[.]ts$` },
      { path: inOptional },
    ),
    rule(
      "founding has one way in",
      { path: "^(core|adapters|plugins)/(?!agent/founding/)" },
      { path: "^core/agent/bootstrap/(?!founding\\.ts$)" },
    ),
    rule(
      "one file knows the container",
      { pathNot: "^adapters/(compose/|shared/certificates[.]ts)" },
      { path: "node_modules/(tsyringe|reflect-metadata)" },
    ),
    rule("no cycles", {}, { circular: true }),
  ],
  options: { tsPreCompilationDeps: true, doNotFollow: { path: "node_modules" }, tsConfig: { fileName: "tsconfig.json" } },
};
