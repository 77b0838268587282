import { redact } from "../../../plugins/http/log.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("the log of requests", () => {
  it("hides the secret of a legacy token, also after a user's mistake", () => {
    for (const path of ["/v1/acl/info/", "//v1/acl//info/", "/v1/acl/rules/translate/"])
      assert.equal(redact(`${path}secret?pretty`), `${path}<hidden>?pretty`);
  });
});
