/** The port `Certificates`. The runtime's own X.509 reader is the judge. */
import { createPrivateKey, verify, X509Certificate } from "node:crypto";
import { certificates } from "../../adapters/ports/portable/crypto/certificates.ts";
import * as der from "../../adapters/ports/portable/crypto/der.ts";
import { canonicalDerOf } from "../../adapters/ports/portable/crypto/x509-form.ts";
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

  for (const { hash, ...keyKind } of [
    { type: "ec", bits: 384, hash: "sha384" },
    { type: "ec", bits: 521, hash: "sha512" },
    { type: "rsa", bits: 2048, hash: "sha256" },
  ])
    it(`the Certificates port creates, reads back and signs with an ${keyKind.type} ${keyKind.bits} key`, async () => {
      const keys = await certificates.createKeys(keyKind);
      assert.deepEqual(await certificates.readKey(keys.privateKey), keys);
      assert.equal((await certificates.readRequest(await certificates.createRequest(keys, leaf))).publicKey, keys.publicKey);
      const authority = await certificates.createAuthority({ ...validity, commonName: "root" }, keys);
      // Deno's X509Certificate cannot verify P-521.
      const [signedPart, , signature] = der.partsOf(der.parse(new X509Certificate(authority.cert).raw));
      assert.ok(verify(hash, signedPart as der.Element, keys.publicKey, der.bitsOf(signature)));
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

  it("Certificates.issue() writes canonical DER for names of every length up to 300", async () => {
    const [authority, keys] = await Promise.all([newAuthority(), certificates.createKeys()]);
    const { publicKey } = new X509Certificate(authority.cert);
    for (let length = 0; length <= 300; length++) {
      const uris = [`a:${"b".repeat(length)}`];
      const cert = await certificates.issue(authority, keys.publicKey, { ...leaf, uris });
      const judged = new X509Certificate(cert);
      assert.equal(canonicalDerOf(judged.raw).toHex(), judged.raw.toString("hex"));
      assert.ok(judged.verify(publicKey), cert);
      assert.deepEqual((await certificates.describe(cert)).uris, uris);
    }
  });

  it("Certificates.readRequest() rejects a CSR that is cut off or has a changed byte in its signed part", async () => {
    const request = await certificates.createRequest(await certificates.createKeys(), leaf);
    const bytes = der.parse(Uint8Array.fromBase64(request.replace(/-.*-/g, "")));
    const signedPart = der.withTag(der.partsOf(bytes)[0], der.tags.sequence);
    const read = (content: Uint8Array) =>
      certificates.readRequest(`-----BEGIN CERTIFICATE REQUEST-----\n${content.toBase64()}\n-----END CERTIFICATE REQUEST-----`);

    await read(bytes);
    for (let at = 0; at < signedPart.byteOffset + signedPart.length; at++) {
      await assert.rejects(read(bytes.subarray(0, at)), { code: "rejected" });
      await assert.rejects(read(bytes.with(at, (bytes[at] as number) ^ 1)), { code: "rejected" });
    }
  });

  it("the DER reader rejects the encodings that only BER allows, and data of the wrong length", () => {
    const rows = {
      "30800000": /malformed/,
      "3081020500": /malformed/,
      [`30820080${"0500".repeat(64)}`]: /malformed/,
      "30031f0100": /malformed/,
      "3002050000": /more bytes follow/,
      "30020501": /cut off/,
      "300105": /cut off/,
      "3084ffffffff": /cut off/,
    };
    for (const [hex, message] of Object.entries(rows))
      assert.throws(() => der.partsOf(der.parse(Uint8Array.fromHex(hex))), message);
  });
});
