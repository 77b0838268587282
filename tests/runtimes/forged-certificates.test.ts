/** Servers that show a forged certificate, or a true one whose key they do not have. */
import { sign, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, Version } from "@peculiar/asn1-x509";
import { createNodeApiRuntime } from "../../adapters/node-api/runtime.ts";
import { createTls } from "../../adapters/node-api/tls.ts";
import { testAuthority } from "../support/certificates.ts";
import { assert, describe, it } from "../support/harness.ts";
import { pose } from "../support/impostor.ts";
import { patience } from "../support/patience.ts";

const { clock, streams } = createNodeApiRuntime({ name: "node" }, { logSink: () => {} });
const authority = await testAuthority();
const [server, thief] = [await authority.issue({ role: "server" }), await authority.issue({ role: "client" })];
const genuine = new X509Certificate(server.cert).raw;

/** Names the true authority as its issuer, but bears the thief's signature. */
function ofVersion1(): Uint8Array {
  const forged = AsnConvert.parse(genuine, Certificate);
  Object.assign(forged.tbsCertificate, { version: Version.v1, extensions: undefined });
  const signature = sign("sha256", new Uint8Array(AsnConvert.serialize(forged.tbsCertificate)), thief.key);
  forged.signatureValue = Uint8Array.from(signature).buffer;
  return new Uint8Array(AsnConvert.serialize(forged));
}

function withExtraField(): Uint8Array {
  const longer = Buffer.from([...genuine, 5, 0]);
  longer.writeUInt16BE(longer.length - 4, 2);
  return longer;
}

const table = [
  ["the true server", genuine, server.key],
  ["a copy", genuine, thief.key],
  ["a copy with a byte after it", Uint8Array.of(...genuine, 0), thief.key],
  ["a copy with a padded length", Uint8Array.of(0x30, 0x83, 0, ...genuine.subarray(2)), thief.key],
  ["a copy with an extra field", withExtraField(), thief.key],
  ["version 1", ofVersion1(), thief.key],
] as const;

describe("a client of TLS", () => {
  for (const [whose, caPem] of Object.entries({ "its own": [authority.ca], "the machine's": [] }))
    it(`believes no forgery in the name of ${whose} authority`, async () => {
      const folder = mkdtempSync(join(tmpdir(), "proconsul-"));
      const file = join(folder, "ca.pem");
      writeFileSync(file, authority.ca);
      const tls = createTls(clock, { SSL_CERT_FILE: file, SSL_CERT_DIR: folder });
      const believed: string[] = [];
      for (const [who, certificate, key] of table) {
        const listener = await streams.listen({ host: "127.0.0.1", port: 0 }, (far) => {
          pose(far, certificate, key).catch((error: Error) => far.abort(error));
        });
        const near = await streams.connect(listener.local, { timeout: patience });
        const options = { caPem, verifyPeer: true, serverName: "server.dc1.consul", timeout: patience };
        const secure = await tls.wrap(near, "client", options).catch(() => undefined);
        if (secure !== undefined) believed.push(who);
        secure?.abort(new Error("done"));
        await listener.close();
      }
      rmSync(folder, { recursive: true });
      assert.deepEqual(believed, ["the true server"]);
    });
});
