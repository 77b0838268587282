/** The content of the files that `consul tls` writes. */
import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, run, temporaryFolder } from "../support/program.ts";

const tls = (cwd: string, line: string) => run(consulPath, ["tls", ...line.split(" ")], { cwd });

describe("consul tls", () => {
  it("`consul tls ca create` puts -common-name into the subject, and -cluster-id into a URI", async () => {
    const cwd = temporaryFolder();
    await tls(cwd, "ca create -common-name=Example -cluster-id=ABC -domain=example");
    const { subject, subjectAltName } = new X509Certificate(readFileSync(join(cwd, "example-agent-ca.pem")));
    assert.match(subject, /^CN=Example$/m);
    assert.equal(subjectAltName, "URI:spiffe://abc.example");
  });

  it("`consul tls cert create` refuses a name outside of the CA's name constraints", async () => {
    const cwd = temporaryFolder();
    await tls(cwd, "ca create -name-constraint");
    const { code, stderr } = await tls(cwd, "cert create -server -additional-dnsname=myconsul");
    assert.match(stderr, /"myconsul".*consul, localhost/);
    assert.deepEqual([code, readdirSync(cwd).length], [1, 2]);
    assert.equal((await tls(cwd, "cert create -server -additional-dnsname=UI.Consul")).code, 0);
  });
});
