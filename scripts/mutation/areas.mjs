// The areas that scripts/mutate knows by name. `tests` has filters, as scripts/test takes them.
// Other tests also reach this code, and could only raise the scores.
export const areas = {
  dns: {
    sources: ["plugins/dns"],
    tests: ["plugins/dns/"],
  },
  wal: {
    sources: ["wal", "wal-batch", "wal-log", "wal-mark", "wal-tear", "raft-store", "snapshot-file", "snapshot-files"].map(
      (name) => `adapters/ports/portable/storage/${name}.ts`,
    ),
    tests: ["adapters/ports/portable/wal", "adapters/ports/portable/snapshot-file", "runtimes/quick/storage"],
  },
  raft: {
    sources: ["core/protocols/raft"],
    tests: ["core/protocols/raft/", "core/agent/server/recovery"],
  },
  checks: {
    sources: ["core/agent/checks"],
    tests: ["core/agent/checks/", "core/agent/local/registrations", "core/agent/local/reboot", "adapters/connection-checks"],
  },
  local: {
    sources: ["core/agent/local"],
    tests: ["core/agent/local/", "plugins/http/recorded", "plugins/http/borrowed-tokens"],
  },
  sessions: {
    sources: [
      ...["sessions", "lock-delays"].map((name) => `core/agent/leader/${name}.ts`),
      ...[
        "apply/kv",
        "apply/lock-claims",
        "apply/sessions",
        "model/validate-session",
        "query/sessions",
        "tables/lock-delays",
      ].map((name) => `core/state/catalog/${name}.ts`),
      "core/state/catalog/model/check-ids.ts",
      "core/interfaces/endpoints/session.ts",
      "plugins/http/routes/session.ts",
      "core/client/lock",
      "plugins/cli/lock",
    ],
    tests: [
      ...["leader/sessions", "leader/lock-delays", "leader/leader", "server/server-store", "local/reboot"].map(
        (name) => `core/agent/${name}`,
      ),
      ...["cases", "restoring", "large-effects", "deleted-trees", "sessions"].map((name) => `core/state/catalog/${name}`),
      ...["endpoints", "vectors", "session"].map((name) => `core/interfaces/endpoints/${name}`),
      ...["http/recorded", "http/session", "cli/lock"].map((name) => `plugins/${name}`),
      "core/client/lock",
    ],
  },
  acl: {
    sources: [
      ...["authorizer", "compile", "denial", "grants", "operations", "rule-index", "rules", "templates"].map(
        (name) => `core/state/acl/${name}.ts`,
      ),
      "core/agent/acl",
      "plugins/http/local-access.ts",
      "plugins/acl/authorization.ts",
    ],
    tests: [
      "core/state/acl/",
      ...["caches", "catalog-resolver", "commands", "intentions", "long-rules", "queries", "resolvers"].map(
        (name) => `core/agent/acl/${name}`,
      ),
      ...["routing", "secret-map", "service-index", "sharing", "acl-store"].map((name) => `core/agent/acl/${name}`),
      ...["acl/advice", "http/acl-attacks", "http/acl-permissions"].map((name) => `plugins/${name}`),
    ],
  },
  "acl-resolution": {
    sources: [
      ...["acl", "caller-watches", "callers", "measured-resolver", "remote-resolver", "resolver", "secret-map"].map(
        (name) => `core/agent/acl/${name}.ts`,
      ),
      ...["availability", "view-policy"].map((name) => `core/agent/client/${name}.ts`),
      "core/interfaces/endpoints/acl-resolve.ts",
    ],
    tests: [
      "core/state/acl/remote-resolver",
      ...["caches", "caller", "measured-resolver", "resolvers", "secret-map"].map((name) => `core/agent/acl/${name}`),
      ...["availability", "view-policy"].map((name) => `core/agent/client/${name}`),
      "core/interfaces/endpoints/acl-resolve",
    ],
  },
  leader: {
    sources: [
      "core/agent/leader",
      "plugins/acl/leader",
      ...["ca/leader", "ca/root-expiry", "config-entries", "table-copy"].map((name) => `plugins/connect/${name}.ts`),
      ...["last-success", "schedule"].map((name) => `plugins/snapshot-schedule/${name}.ts`),
      "plugins/kubernetes-sync/sync.ts",
    ],
    tests: [
      "core/agent/leader/",
      ...["intentions", "routing"].map((name) => `core/agent/acl/${name}`),
      ...["leader", "replication", "server-token-reaper"].map((name) => `plugins/acl/${name}`),
      ...["ca-leader", "config-entries", "replication"].map((name) => `plugins/connect/${name}`),
      ...["overdue", "schedule"].map((name) => `plugins/snapshot-schedule/${name}`),
      "plugins/kubernetes-sync/sync",
    ],
  },
  "plugin-host": {
    sources: [
      "core/interfaces/plugin",
      "core/config/plugins.ts",
      "adapters/plugin-host",
      "adapters/composition/loading",
      ...["plugin-commands", "required-plugins", "user-plugins", "validate-plugins"].map(
        (name) => `adapters/composition/${name}.ts`,
      ),
    ],
    tests: ["core/interfaces/plugin/", "adapters/plugin-host/", "adapters/composition/plugin-"],
  },
  migrate: {
    sources: [
      "plugins/cli/migrate",
      "plugins/cli/commands/migrate.ts",
      "core/config/migration.ts",
      "adapters/composition/data-files.ts",
    ],
    tests: ["plugins/cli/migrate", "adapters/composition/data-files"],
  },
  edge: {
    sources: ["adapters/runtimes/edge"],
    tests: ["adapters/runtimes/edge/"],
  },
  client: {
    sources: ["adapters/client"],
    tests: [
      "adapters/client/",
      "targets/client-globals",
      "targets/client-timing",
      ...[
        "agent-queue",
        "balancer",
        "connections",
        "fetch",
        "http2",
        "integrations",
        "mesh",
        "other-clients",
        "ownership",
        "sender",
      ].map((name) => `tests/client/${name}`),
    ],
  },
};
