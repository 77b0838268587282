import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { configHost } from "./host.ts";

const load = (hcl: string) => loadConfig({ ...emptySources, fragments: ['data_dir = "/data"', hcl] }, configHost());

describe("TLS config keys", () => {
  const files = 'ca_file = "a" cert_file = "b" key_file = "c" verify_incoming = true verify_outgoing = true';
  const same = [
    [files, `tls { defaults { ${files} } }`],
    [files, `tls { https { ${files} } internal_rpc { ${files} } }`],
    ['tls_min_version = "tls13"', 'tls { defaults { tls_min_version = "TLSv1_3" } }'],
    ["verify_incoming_rpc = true", "tls { internal_rpc { verify_incoming = true } }"],
    ["verify_incoming_https = true", "tls { defaults { verify_incoming = true } internal_rpc { verify_incoming = false } }"],
    ["verify_server_hostname = true verify_outgoing = true", "tls { internal_rpc { verify_server_hostname = true } }"],
    ["verify_outgoing = true", "auto_encrypt { tls = true }"],
    ['ca_path = "b"', 'ca_file = "a" tls { defaults { ca_path = "b" } }'],
  ] as const;
  for (const [older, later] of same)
    it(`TLS config ${later} equals ${older}`, async () => {
      const { tls } = await load(later);
      assert.deepEqual(tls, (await load(older)).tls);
      assert.notDeepEqual(tls, (await load("")).tls);
    });

  it("loadConfig reports a bad TLS version or cipher once, and rejects a misplaced verify_server_hostname", async () => {
    await assert.rejects(load('tls_min_version = "zz"'), /1 error occurred:\s+\* tls_min_version: value zz not supported/);
    await assert.rejects(load('tls_cipher_suites = "zz"'), /1 error occurred:.*unsupported cipher "zz"/s);
    await assert.rejects(load("tls { https { verify_server_hostname = true } }"), /Move it to tls.internal_rpc/);
  });

  it("loadConfig raises tls_min_version tls10 to TLS 1.2 with a warning", async () => {
    const { tls, warnings } = await load('tls_min_version = "tls10"');
    assert.equal(tls.https.versionMin, "TLSv1.2");
    assert.deepEqual(warnings, ["tls_min_version: this agent does not support versions older than TLS 1.2 (RFC 8996)"]);
  });
});
