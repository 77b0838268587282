import { fromHex, utf8 } from "../../core/base/bytes.ts";
import { uuid } from "../../core/ports/crypto.ts";
import { assert, describe } from "../support/harness.ts";
import { claim, pattern, type Subject } from "./subject.ts";

const hex = (text: string): Uint8Array => fromHex(text) ?? assert.fail(`no hex: ${text}`);

export function cryptoContract(subject: Subject): void {
  const { crypto } = subject.runtime;
  describe(`crypto of ${subject.name}`, () => {
    claim(subject, "Crypto.md5 and Crypto.sha256 match the vectors of RFC 1321 and FIPS 180-4", async () => {
      const sha256 = (content: string): string => crypto.sha256().update(utf8(content)).digest().toHex();
      assert.equal(crypto.md5(utf8("abc")).toHex(), "900150983cd24fb0d6963f7d28e17f72");
      assert.equal(sha256("abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
      assert.equal(sha256(""), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    });

    claim(subject, "Crypto.sha256 gives the same digest for any chunking, and throws if used after digest()", async () => {
      const content = pattern(300);
      const whole = crypto.sha256().update(content).digest();
      for (const size of [1, 63, 64, 65, 299]) {
        const hash = crypto.sha256();
        for (let at = 0; at < content.length; at += size) hash.update(content.subarray(at, at + size));
        assert.deepEqual(hash.digest(), whole);
        assert.throws(() => hash.update(content));
        assert.throws(() => hash.digest());
      }
    });

    claim(subject, "Crypto.sha256 is unaffected when a buffer is overwritten after update()", async () => {
      const piece = utf8("abc");
      const hash = crypto.sha256().update(piece);
      piece.fill(0);
      assert.deepEqual(hash.digest(), crypto.sha256().update(utf8("abc")).digest());
    });

    claim(subject, "Crypto.seal matches test cases 4, 10 and 16 of the AES-GCM specification", async () => {
      const key = hex("feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308");
      const plain = hex(
        "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39",
      );
      const extra = hex("feedfacedeadbeeffeedfacedeadbeefabaddad2");
      for (const [keyLength, sealed] of [
        [
          16,
          "42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e091" +
            "5bc94fbc3221a5db94fae95ae7121a47",
        ],
        [
          24,
          "3980ca0b3c00e841eb06fac4872a2757859e1ceaa6efd984628593b40ca1e19c7d773d00c144c525ac619d18c84a3f4718e2448b2fe324d9ccda2710" +
            "2519498e80f1478f37ba55bd6d27618c",
        ],
        [
          32,
          "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662" +
            "76fc6ece0f4e1768cddf8853bb2d551b",
        ],
      ] as const)
        assert.equal(crypto.seal(key.slice(0, keyLength), hex("cafebabefacedbaddecaf888"), plain, extra).toHex(), sealed);
    });

    claim(subject, "Crypto.open decrypts the output of Crypto.seal for every AES key length", async () => {
      for (const keyLength of [16, 24, 32]) {
        for (const length of [0, 1, 1000]) {
          const key = crypto.randomBytes(keyLength);
          const nonce = crypto.randomBytes(12);
          const extra = crypto.randomBytes(5);
          const sealed = crypto.seal(key, nonce, pattern(length), extra);
          assert.equal(sealed.length, length + 16);
          assert.deepEqual(crypto.open(key, nonce, sealed, extra), pattern(length));
        }
      }
    });

    claim(
      subject,
      "Crypto.open returns undefined for altered or short ciphertext, or a wrong key or associated data",
      async () => {
        for (const keyLength of [16, 24, 32]) {
          const key = crypto.randomBytes(keyLength);
          const nonce = crypto.randomBytes(12);
          const extra = utf8("extra");
          const sealed = crypto.seal(key, nonce, pattern(40), extra);
          for (let at = 0; at < sealed.length; at++) {
            const broken = sealed.slice();
            broken[at]! ^= 1;
            assert.equal(crypto.open(key, nonce, broken, extra), undefined);
          }
          assert.equal(crypto.open(key, nonce, sealed, utf8("other")), undefined);
          assert.equal(crypto.open(crypto.randomBytes(keyLength), nonce, sealed, extra), undefined);
          for (const length of [0, 1, 15, 16]) assert.equal(crypto.open(key, nonce, sealed.slice(0, length), extra), undefined);
          assert.equal(crypto.open(key, utf8("short"), sealed, extra), undefined);
        }
      },
    );

    claim(subject, "Crypto.randomBytes does not repeat, and Crypto returns plain Uint8Arrays", async () => {
      assert.equal(crypto.randomBytes(0).length, 0);
      assert.notDeepEqual(crypto.randomBytes(32), crypto.randomBytes(32));
      for (const bytes of [crypto.randomBytes(8), crypto.md5(utf8("")), crypto.sha256().digest()])
        assert.equal(bytes.constructor, Uint8Array);
      assert.match(uuid(crypto), /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    });
  });
}
