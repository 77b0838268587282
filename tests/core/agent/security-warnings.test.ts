import { exposureWarning } from "../../../core/agent/security-warnings.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "../config/host.ts";

const open = 'bind_addr = "10.0.0.9"';
const acls = 'acl { enabled = true default_policy = "deny" }';
const tls = "verify_outgoing = true";

describe("the warning about an exposed agent", () => {
  for (const [fragments, lacks] of [
    [[], undefined],
    [['bind_addr = "::1" client_addr = "127.0.0.2"'], undefined],
    [[open], "ACLs that deny by default, and without TLS between agents"],
    [[open, tls], "ACLs that deny by default"],
    [[open, tls, "acl { enabled = true }"], "ACLs that deny by default"],
    [[open, acls], "TLS between agents"],
    [[open, acls, tls], undefined],
    [[open, acls, tls, "server = true"], "TLS between agents"],
    [[open, acls, tls, "server = true verify_incoming = true"], undefined],
    [[acls, 'serf_lan = "10.0.0.9"'], "TLS between agents"],
    [['addresses { dns = "0.0.0.0" }'], "ACLs that deny by default"],
    [[acls, 'client_addr = "0.0.0.0"'], "TLS for the HTTP API"],
    [['addresses { https = "::" } ports { https = 8501 }'], "ACLs that deny by default"],
  ] as const)
    it(`exposureWarning reports ${lacks ?? "nothing"} as missing for: ${fragments.join(" ")}`, async () => {
      const all = ['data_dir = "/data" bind_addr = "127.0.0.1"', ...fragments];
      const warning = exposureWarning(await loadConfig({ ...emptySources, fragments: all }, configHost()));
      assert.equal(warning && /without (.*?)\. /.exec(warning)?.[1], lacks);
    });
});
