// The layers of the program, from bottom to top. Those of the core are its folders.
//
// Each layer is a list of rows, and each row a list of parts. A part is a folder without its
// subfolders, a single file, or a plugin with all its subfolders. It may import only from itself
// and from earlier rows, so there are no cycles between parts. A new folder needs an entry here.

/** Parts of the server that can be deleted. They may import core and plugins/http. */
const builtInFeatures = [
  "acl",
  "connect",
  "prepared-queries",
  "join-codes",
  "repair",
  "grpc",
  "docker-check",
  "os-service-check",
];
/** These plugins can be deleted, too, and use only what `proconsul/unstable` exports. */
const publicOnly = ["follow", "exec", "telemetry", "snapshot-schedule", "kubernetes-sync"];
/** These use only the stable interface, `proconsul/plugin`, so they come after its adapter. */
const stableOnly = ["audit"];
const optional = [...builtInFeatures, ...publicOnly];

const layers = {
  base: [
    ["core/base/types", "core/version.ts", "core/globals.d.ts"],
    ["core/base/errors"],
    ["core/base/text", "core/base/objects", "core/base/dates"],
    ["core/base"],
    ["core/base/warnings", "core/base/structures"],
  ],
  ports: [["core/ports"]],
  scheduling: [["core/scheduling/time"], ["core/scheduling/limits"]],
  formats: [
    ["core/formats/go", "core/formats/codec", "core/formats/http-api"],
    ["core/formats/schema", "core/formats/hcl", "core/formats/kv-config"],
  ],
  client: [["core/client/lock"]],
  protocols: [
    ["core/protocols"],
    ["core/protocols/raft", "core/protocols/swim", "core/protocols/rpc", "core/protocols/dns"],
    ["core/protocols/serf", "core/protocols/peers"],
  ],
  state: [
    ["core/state/connect"],
    ["core/state/connect/mesh"],
    ["core/state/catalog/model", "core/state/catalog/health"],
    ["core/state/catalog/filter"],
    ["core/state/catalog/tables"],
    ["core/state/catalog/apply"],
    ["core/state/catalog/migrations"],
    ["core/state/catalog/query"],
    ["core/state/catalog/snapshot"],
    ["core/state/catalog"],
    ["core/state/acl", "core/state/capacity"],
  ],
  config: [["core/config/addresses", "core/config/definitions"], ["core/config/schema"], ["core/config"]],
  tls: [["core/tls"]],
  interfaces: [
    ["core/interfaces/api"],
    ["core/interfaces/operations"],
    ["core/interfaces/endpoints/wire"],
    ["core/interfaces/endpoints/dispatch"],
    ["core/interfaces/endpoints"],
    ["core/interfaces/plugin", "core/interfaces/archive"],
  ],
  agent: [
    ["core/agent/acl", "core/agent/checks"],
    ["core/agent/cache", "core/agent/events", "core/agent/members", "core/agent/requests"],
    ["core/agent/role.ts", "core/agent/local", "core/agent/leader", "core/agent/bootstrap"],
    ["core/agent/client", "core/agent/server/raft", "core/agent/server/subscriptions"],
    ["core/agent/server", "core/agent/cluster-warnings"],
    ["core/agent", "core/agent/migrations"],
  ],
  plugins: [
    ["plugins/shared"],
    ["plugins/dns", "plugins/http"],
    ["plugins/watches", "plugins/ui", "plugins/auto-join", "plugins/openapi"],
    ["plugins/cli", ...optional.map((name) => `plugins/${name}`)],
  ],
  adapters: [
    [
      "adapters/ports/portable/crypto",
      "adapters/ports/portable/http",
      "adapters/ports/portable/storage",
      "adapters/ports/portable/telemetry",
    ],
    ["adapters/ports/portable", "adapters/ports/memory-network"],
    ["adapters/client"],
    ["adapters/client/fetch"],
    ["adapters/plugin-host/support"],
    ["adapters/plugin-host/extensions"],
    ["adapters/plugin-host"],
    ["adapters/composition/internals"],
    ["adapters/plugin-host/unstable.ts"],
    stableOnly.map((name) => `plugins/${name}`),
    ["adapters/ports/node-api/system", "adapters/ports/node-api/http/connection"],
    ["adapters/ports/node-api/net", "adapters/ports/node-api/processes"],
    ["adapters/ports/node-api/storage", "adapters/ports/node-api/tls"],
    ["adapters/ports/node-api/http", "adapters/ports/node-api/host"],
    ["adapters/ports/node-api"],
    ["adapters/client/node-http", "adapters/runtimes/deno/self-healing-listener.ts", "adapters/runtimes/deno/soon.ts"],
    ["adapters/client/integrations", "adapters/runtimes/node/runtime.ts", "adapters/runtimes/deno/runtime.ts"],
    ["adapters/client/mesh"],
    ["adapters/composition/loading"],
    ["adapters/composition/build"],
    ["adapters/composition"],
    ["adapters/composition/cluster"],
    [
      "adapters/runtimes/node",
      "adapters/runtimes/node/launcher",
      "adapters/runtimes/bun",
      "adapters/runtimes/deno",
      "adapters/runtimes/web",
    ],
    ["adapters/runtimes/edge", "adapters/testing"],
  ],
};

module.exports = { builtInFeatures, layers, optional, publicOnly, stableOnly };
