/** PEM files as people paste, join and save them. */
import { generateKeyPairSync } from "node:crypto";
import { rootCertificates } from "node:tls";
import { readCertificates, readPrivateKey } from "../../../core/formats/codec/pem.ts";
import { assert, it } from "../../support/harness.ts";

const [leaf = "", intermediate = ""] = rootCertificates.map((pem) => pem.trim());
const chain = readCertificates(`${leaf}\n${intermediate}\n`, "chain.pem");
const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const key = String(privateKey.export({ type: "pkcs8", format: "pem" }));

it("readCertificates returns each certificate with its markers on lines of their own", () => {
  const withoutBlanks = (pem: string): string => pem.replace(/\s/g, "");
  assert.deepEqual(chain.map(withoutBlanks), [leaf, intermediate].map(withoutBlanks));
  for (const pem of chain) assert.match(pem, /^-----BEGIN CERTIFICATE-----\n(\S{1,64}\n)+-----END CERTIFICATE-----\n$/);
});

for (const [form, save] of Object.entries<(pem: string) => string>({
  "a byte order mark before each block": (pem) => `\ufeff${pem}\n`,
  "no newline between blocks": (pem) => pem.trim(),
  "indented CRLF lines": (pem) => pem.replaceAll("\n", "\r\n    "),
  "everything on one line": (pem) => pem.replaceAll("\n", " "),
}))
  it(`a PEM file with ${form} gives the same chain and key as a clean one`, () => {
    const content = [leaf, key, intermediate].map(save).join("");
    assert.deepEqual(readCertificates(content, "both.pem"), chain);
    assert.equal(readPrivateKey(content, "both.pem"), key);
  });

it("readCertificates refuses a chain with a link that lacks its beginning, its end or base64", () => {
  const line = leaf.split("\n").length + 1;
  for (const link of ["MIIB-----END CERTIFICATE-----", intermediate.slice(0, 200), intermediate.replaceAll("\n", "\\n")])
    assert.throws(() => readCertificates(`${leaf}\n${link}`, "chain.pem"), {
      message: `Couldn't parse PEM: the certificate at line ${line} of chain.pem is cut off or damaged`,
    });
});

it("readPrivateKey says that a key has a passphrase, and how to remove it", () => {
  const legacy = "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END EC PRIVATE KEY-----\n";
  for (const content of [legacy, key.replaceAll("PRIVATE", "ENCRYPTED PRIVATE")])
    assert.throws(() => readPrivateKey(content, "a.key"), { message: /the key in a\.key has a passphrase\. Remove it with/ });
});
