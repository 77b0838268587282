import { isSameSecret, TokenSecretCache } from "../../../../core/agent/acl/secret-map.ts";
import { assert, describe, it } from "../../../support/harness.ts";

describe("TokenSecretCache", () => {
  // These pairs collide with the seed 0.
  for (const [secret, twin] of [
    ["abc", "abc\0"],
    ["ab", "\0\0ab"],
    ["\0\0\0\0", "\x01\0\u5e36\u5bd1"],
  ] as const) {
    it(`TokenSecretCache distinguishes ${JSON.stringify(secret)} from a secret with the same fingerprint`, () => {
      const map = new TokenSecretCache<number>({ randomBytes: (length) => new Uint8Array(length) }, 8);
      map.set(secret, 1);
      assert.deepEqual([map.get(secret), map.get(twin)], [1, undefined]);
      map.set(twin, 2);
      assert.deepEqual([map.get(secret), map.get(twin)], [undefined, 2]);
    });
  }

  it("TokenSecretCache remembers secrets of up to 1,024 characters, and a longer one evicts none", () => {
    const map = new TokenSecretCache<number>({ randomBytes: (length) => new Uint8Array(length) }, 1);
    const secrets = [1024, 1025].map((length) => "x".repeat(length));
    for (const secret of secrets) map.set(secret, secret.length);
    assert.deepEqual(
      secrets.map((secret) => map.get(secret)),
      [1024, undefined],
    );
  });

  it("TokenSecretCache keeps secrets apart that differ in any one character, until it is cleared", () => {
    const map = new TokenSecretCache<string>({ randomBytes: (length) => new Uint8Array(length).fill(7) }, 64);
    const secrets = ["abcde", "Xbcde", "aXcde", "abXde", "abcXe", "abcdX", "abcd"];
    for (const secret of secrets) map.set(secret, secret);
    assert.deepEqual(
      secrets.map((secret) => map.get(secret)),
      secrets,
    );
    map.clear();
    assert.equal(map.get("abcde"), undefined);
  });

  it("TokenSecretCache uses each byte of its random seed, so that nobody can compute colliding secrets", () => {
    const secret = "ab";
    const twinForSeedZero = "\0\0ab";
    for (let at = 0; at < 4; at++) {
      const map = new TokenSecretCache<number>({ randomBytes: (length) => new Uint8Array(length).fill(1, at, at + 1) }, 8);
      map.set(secret, 1);
      map.set(twinForSeedZero, 2);
      assert.equal(map.get(secret), 1);
    }
  });

  it("isSameSecret accepts only the exact secret", () => {
    const guesses = ["abc", "Xbc", "abX", "ab", "abcd", ""];
    assert.deepEqual(
      guesses.filter((guess) => isSameSecret(guess, "abc")),
      ["abc"],
    );
  });
});
