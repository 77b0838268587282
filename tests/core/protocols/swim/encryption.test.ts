/**
 * An encrypted message is untrusted until it decrypts. It may be hostile even then, because keys
 * get lost.
 */

import { type Bytes, concat, emptyBytes } from "../../../../core/base/bytes.ts";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import { BudgetedByteSource, ByteBudget } from "../../../../core/formats/codec/byte-budget.ts";
import { Malformed } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes } from "../../../../core/formats/codec/value-stream.ts";
import { encryptionOverhead, open, seal } from "../../../../core/protocols/swim/encryption.ts";
import { Keyring } from "../../../../core/protocols/swim/keyring.ts";
import { compressPayload, openPacket, packPacket } from "../../../../core/protocols/swim/packets.ts";
import { encodeStream, readStream, type StreamMessage } from "../../../../core/protocols/swim/streams.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { bytesOf, keysOf, platformCrypto, type Vector, vectors } from "./support.ts";

const key = new Uint8Array(32).fill(7);
const sealer = { crypto: platformCrypto, keyring: new Keyring([key]) };
const ring = (count: number) => new Keyring(Array.from({ length: count }, (_, fill) => new Uint8Array(16).fill(fill)));

/** Encrypts in version 0, like the oldest members. */
function sealOld(plain: Bytes, extra: Bytes, padding = 16 - (plain.length % 16)): Bytes {
  const padded = concat([plain, new Uint8Array(padding).fill(padding)]);
  const nonce = platformCrypto.randomBytes(12);
  return concat([Uint8Array.of(0), nonce, platformCrypto.seal(key, nonce, padded, extra)]);
}

const sealings = { "version 1": (plain: Bytes, extra: Bytes) => seal(sealer, key, plain, extra), "version 0": sealOld } as const;
const content = fc.uint8Array({ maxLength: 200 });

describe("gossip encryption", () => {
  for (const [version, sealing] of Object.entries(sealings)) {
    it(`gossip decryption (${version}) restores the plaintext with any key of the keyring`, async () => {
      await fc.assert(
        fc.property(content, content, fc.nat(5), (plain, extra, others) => {
          const keyring = new Keyring([...ring(others).keys, key]);
          const opened = open({ ...sealer, keyring }, sealing(plain, extra), extra);
          assert.equal((opened ?? Uint8Array.of(1, 2, 3)).toHex(), plain.toHex());
        }),
      );
    });

    it(`gossip decryption (${version}) rejects truncated or altered ciphertext and wrong associated data`, async () => {
      await fc.assert(
        fc.property(content, content, fc.nat(), fc.integer({ min: 1, max: 255 }), (plain, extra, at, change) => {
          const sealed = sealing(plain, extra);
          assert.equal(open(sealer, sealed.subarray(0, at % sealed.length), extra), undefined);
          assert.equal(open(sealer, sealed, concat([extra, Uint8Array.of(change)])), undefined);
          const changed = sealed.slice();
          changed[at % sealed.length] = (changed[at % sealed.length] as number) ^ change;
          // The version is not authenticated. The next test covers what changing it does to the
          // content.
          if (changed[0] === sealed[0]) assert.equal(open(sealer, changed, extra), undefined);
        }),
      );
    });
  }

  it("gossip decryption with a forged version byte can only add or remove valid padding", async () => {
    await fc.assert(
      fc.property(content, (plain) => {
        const newer = seal(sealer, key, plain, emptyBytes);
        newer[0] = 0;
        const cut = open(sealer, newer, emptyBytes);
        const padding = plain.at(-1) ?? 0;
        const isPadded =
          plain.length % 16 === 0 && padding >= 1 && padding <= 16 && plain.slice(-padding).every((byte) => byte === padding);
        assert.equal(cut?.length, isPadded ? plain.length - padding : undefined);
        const older = sealOld(plain, emptyBytes);
        older[0] = 1;
        assert.equal((open(sealer, older, emptyBytes)?.subarray(0, plain.length) ?? emptyBytes).toHex(), plain.toHex());
      }),
    );
    const evil = (padding: number) => sealOld(new Uint8Array(16), emptyBytes, padding);
    for (const padding of [0, 1, 15, 17, 32, 255]) assert.equal(open(sealer, evil(padding), emptyBytes), undefined, `${padding}`);
  });

  it("gossip decryption rejects random bytes, even with 64 keys", async () => {
    const many = { crypto: platformCrypto, keyring: ring(64) };
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.integer({ min: 0, max: 3 }), (noise, version) => {
        assert.equal(open(many, Uint8Array.of(version, ...noise), emptyBytes), undefined);
      }),
    );
    assert.equal(open(many, emptyBytes, emptyBytes), undefined);
  });

  it("gossip encryption uses a fresh nonce for each message", () => {
    const nonces = new Set(Array.from({ length: 1000 }, () => seal(sealer, key, emptyBytes, emptyBytes).subarray(1, 13).toHex()));
    assert.equal(nonces.size, 1000);
  });
});

describe("encrypted gossip packets", () => {
  const strict = { sealer, verifyIncoming: true };

  it("openPacket returns messages or errors, and never throws, for encrypted random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.integer({ min: 0, max: 14 }), fc.boolean(), (noise, type, old) => {
        const inner = Uint8Array.of(type, ...noise);
        const packet = old ? sealOld(inner, emptyBytes) : seal(sealer, key, inner, emptyBytes);
        const { messages, errors } = openPacket(packet, strict);
        assert.ok(messages.length > 0 || errors.length > 0 || type === 7);
      }),
    );
  });

  it("openPacket reports only a decryption error for a truncated or altered encrypted packet", async () => {
    const samples = vectors(/^0[23]\d-ml-enc/);
    assert.ok(samples.length === 8, `${samples.length}`);
    await fc.assert(
      fc.property(fc.constantFrom(...samples), fc.nat(), fc.integer({ min: 1, max: 255 }), (vector, at, change) => {
        const options = { sealer: { crypto: platformCrypto, keyring: new Keyring(keysOf(vector)) }, verifyIncoming: true };
        const whole = bytesOf(vector.hex);
        assert.ok(openPacket(whole, options).messages.length > 0);
        const position = 1 + (at % (whole.length - 1));
        const changed = whole.slice();
        changed[position] = (changed[position] as number) ^ change;
        for (const packet of [whole.subarray(0, position), changed]) {
          const { messages, errors } = openPacket(packet, options);
          assert.deepEqual([messages, errors], [[], ["No installed keys could decrypt the message"]]);
        }
      }),
    );
  });

  it("openPacket applies the decompression limit to encrypted gossip packets", () => {
    let packet: Bytes = Uint8Array.of(8, ...new Array<number>(60_000).fill(0));
    const plain = { crypto: platformCrypto, keyring: new Keyring() };
    for (let round = 0; round < 3; round++)
      packet = packPacket(new Array<Bytes>(20).fill(packet), {
        checksum: false,
        compress: true,
        sealer: round === 2 ? sealer : plain,
      });
    assert.ok(openPacket(packet, strict).errors.includes("compressed content is broken or too large"));
  });

  it("openPacket reads an undecryptable packet as plaintext when verifyIncoming is off", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (noise) => {
        const lenient = openPacket(noise, { sealer, verifyIncoming: false });
        const plain = openPacket(noise, { sealer: { crypto: platformCrypto, keyring: new Keyring() }, verifyIncoming: true });
        assert.deepEqual(lenient, plain);
      }),
    );
  });
});

describe("encrypted gossip streams", () => {
  const strict = { sealer, compress: true, verifyIncoming: true };
  const rejectReason = (frame: Bytes, options: Parameters<typeof readStream>[1] = strict): Promise<string> =>
    readStream(sourceFromBytes(frame), options).then(() => "read", messageOf);
  const frameOf = (inner: Bytes, length = inner.length + encryptionOverhead): Bytes => {
    const head = Uint8Array.of(10, length >>> 24, length >>> 16, length >>> 8, length);
    return concat([head, seal(sealer, key, inner, head)]);
  };

  it("gossip readStream throws only Malformed for encrypted random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.constantFrom(0, 2, 6, 8, 9, 10, 13, 200), async (noise, type) => {
        const frame = frameOf(Uint8Array.of(type, ...noise));
        await readStream(sourceFromBytes(frame), strict).catch((error) => assert.ok(error instanceof Malformed, String(error)));
      }),
    );
  });

  it("gossip readStream rejects a truncated or altered encrypted stream", async () => {
    const samples = vectors(/038-pp-serf-encrypted-req|039-pp-ml-enc0-req|052-tcp-err-encrypted/);
    assert.equal(samples.length, 3);
    await fc.assert(
      fc.property(fc.constantFrom(...samples), fc.nat(), fc.integer({ min: 1, max: 255 }), async (vector: Vector, at, change) => {
        const options = { ...strict, sealer: { crypto: platformCrypto, keyring: new Keyring(keysOf(vector)) } };
        const whole = bytesOf(vector.hex);
        const position = 1 + (at % (whole.length - 1));
        assert.notEqual(await rejectReason(whole.subarray(0, position), options), "read");
        const changed = whole.slice();
        // The byte at 5 is the version. Change the one after it instead.
        changed[position === 5 ? 6 : position] = (changed[position === 5 ? 6 : position] as number) ^ change;
        assert.notEqual(await rejectReason(changed, options), "read");
      }),
      { numRuns: 50 },
    );
  });

  it("gossip readStream rejects an encrypted frame whose declared length is too large or too small", async () => {
    const head = Uint8Array.of(10, 0x01, 0x40, 0, 1);
    assert.equal(await rejectReason(head), "Remote node state is larger than limit (20971521)");
    assert.equal(await rejectReason(Uint8Array.of(10, 0, 0, 0, 0)), "No installed keys could decrypt the message");
    assert.equal(await rejectReason(frameOf(emptyBytes, 20)), "No installed keys could decrypt the message");
  });

  it("gossip readStream rejects an encrypted frame that decompresses to more than 20 MiB", async () => {
    const bomb = compressPayload(new Uint8Array(20 * 1024 * 1024 + 1));
    assert.ok(bomb.length < 100_000, `${bomb.length}`);
    assert.equal(await rejectReason(frameOf(bomb)), "compressed content is broken or too large");
  });

  it("gossip readStream charges decompressed bytes to a budget that concurrent streams share", async () => {
    const budget = new ByteBudget(1_000_000);
    const message: StreamMessage = { kind: "user", payload: new Uint8Array(400_000) };
    const frame = finish(encodeStream(message, strict));
    assert.ok(frame.length < 10_000, `${frame.length}`);
    const sources = Array.from({ length: 3 }, () => new BudgetedByteSource(sourceFromBytes(frame), budget));
    const read = (source: BudgetedByteSource): Promise<string> =>
      readStream(source, { ...strict, charge: (length) => source.charge(length) }).then(() => "read", messageOf);
    const [first, second, third] = sources as [BudgetedByteSource, BudgetedByteSource, BudgetedByteSource];
    assert.deepEqual([await read(first), await read(second)], ["read", "read"]);
    assert.equal(await read(third), "too many unfinished messages are held at once");
    for (const source of sources) source.settle();
    assert.equal(await read(new BudgetedByteSource(sourceFromBytes(frame), budget)), "read");
  });
});
