// The areas whose mutation scores docs/internals/testing.md states. `tests` has filters, as
// scripts/test takes them. Other tests also reach this code, and could only raise the scores.
export const areas = {
  dns: {
    sources: ["plugins/dns"],
    tests: ["plugins/dns/"],
  },
  checks: {
    sources: ["core/agent/checks"],
    tests: ["core/agent/checks/", "core/agent/local/registrations", "core/agent/local/reboot", "adapters/connection-checks"],
  },
  local: {
    sources: ["core/agent/local"],
    tests: ["core/agent/local/"],
  },
  sessions: {
    sources: [
      ...["sessions", "lock-delays"].map((name) => `core/agent/leader/${name}.ts`),
      ...["apply/sessions", "model/validate-session", "query/sessions", "tables/lock-delays"].map(
        (name) => `core/catalog/${name}.ts`,
      ),
      "core/endpoints/session.ts",
      "plugins/http/routes/session.ts",
      "plugins/cli/lock",
    ],
    tests: [
      ...["leader/sessions", "leader/lock-delays", "leader/leader", "server/store.test"].map((name) => `core/agent/${name}`),
      ...["cases", "restoring"].map((name) => `core/catalog/${name}`),
      ...["endpoints", "vectors"].map((name) => `core/endpoints/${name}`),
      ...["http/recorded", "cli/lock"].map((name) => `plugins/${name}`),
    ],
  },
  acl: {
    sources: [
      ...["authorizer", "compile", "denial", "grants", "operations", "rule-index", "rules", "templates", "tokens"].map(
        (name) => `core/acl/${name}.ts`,
      ),
      "core/agent/acl",
      "core/api/local-access.ts",
      "plugins/acl/authorization.ts",
    ],
    tests: ["core/acl/", "core/agent/acl/", "plugins/acl/", "http/acl-attacks", "http/agent-access", "http/borrowed-tokens"],
  },
  client: {
    sources: ["adapters/client"],
    tests: [
      "adapters/client/",
      "targets/client-globals",
      "targets/client-timing",
      ...["agent-queue", "balancer", "fetch", "mesh", "other-clients", "sender"].map((name) => `tests/client/${name}`),
    ],
  },
};
