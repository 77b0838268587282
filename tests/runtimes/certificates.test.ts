/** The port `Certificates`. The runtime's own X.509 reader is the judge. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { certificates } from "../../adapters/ports/portable/crypto/certificates.ts";
import { assert, describe, it } from "../support/harness.ts";

// From 2050 on, a time has another encoding.
const validity = { notBefore: Date.UTC(2020, 0), notAfter: Date.UTC(2060, 0) };
const names = { dnsNames: ["a.test"], ipAddresses: ["10.0.0.1", "::1"], uris: ["spiffe://a/b"] };
const leaf = { ...validity, ...names, commonName: "leaf", usages: [] };
const newAuthority = () => certificates.createAuthority({ ...validity, commonName: "root" });

describe("certificates", () => {
  it("the Certificates port rejects PEM input crafted for catastrophic regex backtracking", async () => {
    const endless = `-----BEGIN A-----\na: b\n${" a: b\n".repeat(64)}`;
    const { readRequest, describe, readKey } = certificates;
    for (const [type, read] of Object.entries({
      "CERTIFICATE REQUEST": readRequest,
      CERTIFICATE: describe,
      "PRIVATE KEY": readKey,
    })) {
      await assert.rejects(read(endless), /no PEM block/);
      await assert.rejects(read(`-----BEGIN ${type}-----\n${btoa(endless)}\n-----END ${type}-----\n`), /is malformed/);
    }
  });

  it("Certificates.issue() turns a CSR into a certificate that only the signing CA verifies", async () => {
    const [authority, other, keys] = await Promise.all([newAuthority(), newAuthority(), certificates.createKeys()]);
    const request = await certificates.readRequest(await certificates.createRequest(keys, leaf));
    assert.deepEqual(request, { ...names, publicKey: keys.publicKey });
    const cert = await certificates.issue(authority, request.publicKey, leaf);
    const judged = new X509Certificate(cert);
    assert.deepEqual(
      [authority, other].map((signer) => judged.verify(new X509Certificate(signer.cert).publicKey)),
      [true, false],
    );
    assert.deepEqual([judged.ca, judged.checkPrivateKey(createPrivateKey(keys.privateKey))], [false, true]);
    const { serial: _serial, keyId: _keyId, ...facts } = await certificates.describe(keys.privateKey + cert + authority.cert);
    const key = { publicKey: keys.publicKey, keyKind: { type: "ec", bits: 256 }, isAuthority: false };
    assert.deepEqual(facts, { ...names, ...validity, ...key, fingerprint: judged.fingerprint.replaceAll(":", "").toLowerCase() });
  });

  for (const keyKind of [
    { type: "ec", bits: 384 },
    { type: "ec", bits: 521 },
    { type: "rsa", bits: 2048 },
  ])
    it(`the Certificates port creates, reads back and signs with an ${keyKind.type} ${keyKind.bits} key`, async () => {
      const keys = await certificates.createKeys(keyKind);
      assert.deepEqual(await certificates.readKey(keys.privateKey), keys);
      const authority = await certificates.createAuthority({ ...validity, commonName: "root" }, keys);
      assert.deepEqual((await certificates.describe(authority.cert)).keyKind, keyKind);
      await certificates.crossSign(authority, (await newAuthority()).cert, validity);
    });

  it("Certificates.issue() rejects a mismatched key, a non-CA signer, and a swapped certificate and key", async () => {
    const [authority, keys] = await Promise.all([newAuthority(), certificates.createKeys()]);
    const signers = [
      [{ ...authority, key: keys.privateKey }, /does not belong/],
      [{ cert: await certificates.issue(authority, keys.publicKey, leaf), key: keys.privateKey }, /not a CA's/],
      [
        { cert: authority.key, key: authority.cert },
        /^Cannot sign the certificate: no PEM block of the type CERTIFICATE was found$/,
      ],
    ] as const;
    for (const [signer, message] of signers)
      await assert.rejects(certificates.issue(signer, keys.publicKey, leaf), { code: "rejected", message });
  });

  it("Certificates.issue() stores a serial number as a positive integer without leading zeros", async () => {
    const [authority, keys] = await Promise.all([newAuthority(), certificates.createKeys()]);
    for (const [serial, expected] of Object.entries({ "01ab": "01AB", ff00: "FF00", "0000f1": "F1" })) {
      const { serialNumber } = new X509Certificate(await certificates.issue(authority, keys.publicKey, { ...leaf, serial }));
      // Deno prints the first byte with one digit if it can.
      assert.equal(serialNumber.padStart(expected.length, "0"), expected);
    }
  });

  it("Certificates.issue() rejects an alternative name that is not ASCII", async () => {
    const [authority, keys] = await Promise.all([newAuthority(), certificates.createKeys()]);
    for (const names of [{ dnsNames: ["é.test"] }, { uris: ["spiffe://a/é"] }])
      await assert.rejects(certificates.issue(authority, keys.publicKey, { ...leaf, ...names }), /not ASCII/);
  });
});
