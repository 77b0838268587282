import type { Logger } from "../../../core/ports/telemetry.ts";
import { logFinished, redactUrlTokens } from "../../../plugins/http/log.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the HTTP request log", () => {
  it("the HTTP request log redacts a legacy token in the path, even with doubled slashes", () => {
    for (const path of ["/v1/acl/info/", "//v1/acl//info/", "/v1/acl/rules/translate/"])
      assert.equal(redactUrlTokens(`${path}secret?pretty`), `${path}<hidden>?pretty`);
  });

  it("the HTTP request log redacts secrets in every query parameter and path that can carry one", () => {
    const urls: unknown[] = [];
    const logger: Logger = {
      log: (_level, _message, fields) => urls.push(fields?.["url"]),
      enabled: () => true,
      child: () => logger,
    };
    const sessions = ["/v1/session/renew/", "/v1/kv/a?acquire=", "/v1/query/"];
    const mistakes = ["/?Token=", "/v1/acl/./info/", "/v1/agent/token/"];
    for (const begin of ["/?token=", "/?%74oken=", "/?accessor=", "/v1/acl/token/", "/v1/acl/info/", ...mistakes, ...sessions]) {
      logFinished({ logger }, { method: "GET", target: `${begin}12345678-secret`, from: { host: "", port: 0 } }, 0);
      assert.match(String(urls.pop()), /<hidden>$/);
    }
    assert.equal(redactUrlTokens("/v1/agent/token/agent_recovery"), "/v1/agent/token/agent_recovery");
  });
});
