import { logFinished, redact } from "../../../plugins/http/log.ts";
import type { Logger } from "../../../core/ports/telemetry.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the log of requests", () => {
  it("hides the secret of a legacy token, also after a user's mistake", () => {
    for (const path of ["/v1/acl/info/", "//v1/acl//info/", "/v1/acl/rules/translate/"])
      assert.equal(redact(`${path}secret?pretty`), `${path}<hidden>?pretty`);
  });

  it("hides a secret wherever a target can have one", () => {
    const urls: unknown[] = [];
    const logger: Logger = {
      log: (_level, _message, fields) => urls.push(fields?.["url"]),
      enabled: () => true,
      child: () => logger,
    };
    const mistakes = ["/?Token=", "/v1/acl/./info/", "/v1/agent/token/"];
    for (const begin of ["/?token=", "/?%74oken=", "/?accessor=", "/v1/acl/token/", "/v1/acl/info/", ...mistakes]) {
      logFinished({ logger }, { method: "GET", target: `${begin}12345678-secret`, from: { host: "", port: 0 } }, 0);
      assert.match(String(urls.pop()), /<hidden>$/);
    }
    assert.equal(redact("/v1/agent/token/agent_recovery"), "/v1/agent/token/agent_recovery");
  });
});
