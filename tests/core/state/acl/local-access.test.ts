import { AgentError } from "../../../../core/base/errors/errors.ts";
import { parseCheck, parseService } from "../../../../core/config/definitions-from-code.ts";
import type { AgentApi } from "../../../../core/interfaces/api/agent.ts";
import type { Permission } from "../../../../core/state/acl/authorizer.ts";
import {
  confirmDeregistration,
  permissionForLocalCheck,
  permissionForLocalService,
  permissionsToRegisterCheck,
  permissionsToRegisterService,
} from "../../../../plugins/http/local-access.ts";
import { assert, describe, it } from "../../../support/harness.ts";

const agent = {
  config: { nodeName: "n1" },
  local: {
    services: new Map(Object.entries({ web: { service: { service: "web" } }, db1: { service: { service: "db" } } })),
    checks: new Map(
      Object.entries({ disk: { check: { serviceId: "" } }, up: { check: { serviceId: "db1", serviceName: "db" } } }),
    ),
    awaitRemoval: (kind: string, id: string) => Promise.reject(new Error(`the removal of ${kind} ${id} is not saved`)),
  },
} as unknown as AgentApi;

/** A name that a denial may not reveal is in parentheses. */
const format = (needs: readonly Permission[]) =>
  [
    ...new Set(needs.map(({ resource, name, action, isStored }) => `${resource}:${isStored ? `(${name})` : name}:${action}`)),
  ].join(" ");

describe("the permissions for an agent's own services and checks", () => {
  const ttl = "1h";
  for (const [check, needs] of [
    [{ name: "c", ttl }, "node:n1:write"],
    [{ name: "c", ttl, service_id: "unknown" }, "node:n1:write"],
    [{ name: "disk", id: "c", ttl, service_id: "web" }, "service:web:write"],
    [{ name: "disk", ttl, service_id: "web" }, "service:web:write node:n1:write"],
    [{ name: "up", ttl, service_id: "web" }, "service:web:write service:(db):write"],
    [{ name: "_service_maintenance:web", ttl, service_id: "web" }, "service:web:write"],
    [{ name: "_service_maintenance:db1", ttl, service_id: "web" }, "service:web:write service:(db):write node:n1:write"],
    [{ name: "c", alias_service: "db1" }, "node:n1:write service:(db):read"],
    [{ name: "c", alias_service: "db1", alias_node: "N1" }, "node:n1:write service:(db):read"],
    [{ name: "c", alias_service: "db1", alias_node: "n2" }, "node:n1:write"],
  ] as const)
    it(`registering the check ${JSON.stringify(check)} at an agent needs ${needs}`, () => {
      assert.equal(format(permissionsToRegisterCheck(agent, parseCheck(check))), needs);
    });

  for (const [service, needs] of [
    [{ name: "db1" }, "service:db1:write service:(db):write"],
    [{ name: "api", id: "db1" }, "service:api:write service:(db):write"],
    [{ name: "api", id: "Consul" }, "service:api:write service:consul:write"],
    [{ name: "api", checks: [{ ttl }, { id: "disk", ttl }] }, "service:api:write node:n1:write"],
    [{ name: "api", checks: [{ ttl }, { alias_service: "web" }] }, "service:api:write service:web:read"],
  ] as const)
    it(`registering the service ${JSON.stringify(service)} at an agent needs ${needs}`, () => {
      assert.equal(format(permissionsToRegisterService(agent, parseService(service))), needs);
    });

  it("a request for an unknown local service or check says which of them is unknown", () => {
    assert.throws(() => permissionForLocalService(agent, "read", "x"), { code: "not-found", message: /Unknown service/ });
    assert.throws(() => permissionForLocalCheck(agent, "read", "x"), { code: "not-found", message: /Unknown check/ });
  });

  it("a repeated deregistration reports not-found only after the removal is saved", async () => {
    const failWith = (code: "not-found" | "permission-denied") =>
      confirmDeregistration(agent, { kind: "check", id: "c" }, () => Promise.reject(new AgentError(code, { message: code })));
    await assert.rejects(failWith("not-found"), /check c is not saved/);
    await assert.rejects(failWith("permission-denied"), /permission-denied/);
  });
});
