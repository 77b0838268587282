import type { Bytes } from "../../../../core/base/bytes.ts";
import { Malformed } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes } from "../../../../core/formats/codec/value-stream.ts";
import { Keyring } from "../../../../core/protocols/swim/keyring.ts";
import { openPacket, packPacket } from "../../../../core/protocols/swim/packets.ts";
import { encodeStream, readStream } from "../../../../core/protocols/swim/streams.ts";
import { encodeMessage } from "../../../../core/protocols/swim/wire.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { countCopiedBytes } from "../../../support/copies.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fromLatin1, gossipCompound, gossipCompressed, oversizedGossipParts } from "../../../support/hostile-messages.ts";
import { fc } from "../../../support/property.ts";
import { bytesOf, type Decoded, keysOf, platformCrypto, type Vector, vectors } from "./support.ts";

const open = new Keyring();

function sealerOf(vector: Vector) {
  return { crypto: platformCrypto, keyring: new Keyring(keysOf(vector)) };
}

/**
 * The content inside encryption, checksum and compression. The recorder kept it for encryption and
 * compression.
 */
function innermost(vector: Vector): string {
  let hex = vector.hex;
  for (let layer: Decoded | undefined = vector.decoded; layer !== undefined; layer = layer.inner ?? layer.plain) {
    hex = layer.raw_hex ?? layer.plain_hex ?? hex;
    if (hex.startsWith("0c")) hex = hex.slice(10);
  }
  return hex;
}

describe("gossip packets", () => {
  const packets = vectors(/^(0|1)\d\d-(ml|serf|consul)-/).filter((vector) => vector.transport === "udp");

  it("the gossip test vectors include more than 60 packets", () => assert.ok(packets.length > 60, `${packets.length}`));

  for (const vector of packets) {
    it(`the gossip packet ${vector.file} decodes and re-encodes to the same message bytes`, () => {
      const sealer = sealerOf(vector);
      const { messages, errors } = openPacket(bytesOf(vector.hex), { sealer, verifyIncoming: true });
      assert.deepEqual(errors, []);
      assert.ok(messages.length > 0);
      const plain = packPacket(messages.map(encodeMessage), {
        checksum: false,
        compress: false,
        sealer: { crypto: platformCrypto, keyring: open },
      });
      assert.equal(plain.toHex(), innermost(vector));
      // Through all layers of this program, and back.
      const packed = packPacket(messages.map(encodeMessage), { checksum: true, compress: true, sealer });
      assert.deepEqual(openPacket(packed, { sealer, verifyIncoming: true }), { messages, errors: [] });
    });
  }

  it("packPacket reproduces a recorded memberlist packet with a checksum byte for byte", () => {
    const [vector] = vectors(/012-ml-alive-crc/) as [Vector];
    const { messages } = openPacket(bytesOf(vector.hex), { sealer: sealerOf(vector), verifyIncoming: true });
    const packed = packPacket(messages.map(encodeMessage), { checksum: true, compress: false, sealer: sealerOf(vector) });
    assert.equal(packed.toHex(), vector.hex);
  });

  it("packPacket reproduces a recorded compressed memberlist packet byte for byte", () => {
    const [vector] = vectors(/020-ml-crc-compress-compound\.json/) as [Vector];
    const { messages } = openPacket(bytesOf(vector.hex), { sealer: sealerOf(vector), verifyIncoming: true });
    const packed = packPacket(messages.map(encodeMessage), { checksum: true, compress: true, sealer: sealerOf(vector) });
    assert.equal(packed.toHex(), vector.hex);
  });

  it("openPacket drops a gossip packet with a wrong checksum", () => {
    const [vector] = vectors(/012-ml-alive-crc/) as [Vector];
    const packet = bytesOf(vector.hex);
    packet[packet.length - 1] = (packet[packet.length - 1] as number) ^ 1;
    const { messages, errors } = openPacket(packet, { sealer: sealerOf(vector), verifyIncoming: true });
    assert.deepEqual([messages, errors], [[], ["its checksum is wrong"]]);
  });

  it("openPacket returns the complete parts of a truncated compound message", () => {
    const [vector] = vectors(/010-ml-compound-ping-suspect\.json/) as [Vector];
    const packet = bytesOf(vector.hex);
    const { messages, errors } = openPacket(packet.subarray(0, packet.length - 1), {
      sealer: sealerOf(vector),
      verifyIncoming: true,
    });
    assert.deepEqual(
      messages.map((message) => message.kind),
      ["ping"],
    );
    assert.deepEqual(errors, ["compound is truncated: 1 of 2 parts are missing"]);
  });

  it("openPacket with a gossip key drops plaintext unless verifyIncoming is off", () => {
    const [vector] = vectors(/001-ml-ping/) as [Vector];
    const sealer = { crypto: platformCrypto, keyring: new Keyring([new Uint8Array(16)]) };
    assert.equal(openPacket(bytesOf(vector.hex), { sealer, verifyIncoming: true }).messages.length, 0);
    assert.equal(openPacket(bytesOf(vector.hex), { sealer, verifyIncoming: false }).messages.length, 1);
  });

  it("openPacket limits the decompressed size of nested compression layers", () => {
    let packet: Bytes = Uint8Array.of(8, ...new Array<number>(60_000).fill(0));
    const sealer = { crypto: platformCrypto, keyring: open };
    for (let round = 0; round < 3; round++)
      packet = packPacket(new Array<Bytes>(20).fill(packet), { checksum: false, compress: true, sealer });
    const { errors } = openPacket(packet, { sealer, verifyIncoming: true });
    assert.ok(errors.includes("compressed content is broken or too large"), errors.join());
  });

  it("openPacket counts a compression layer that is too large towards the limit of its datagram", async () => {
    const options = { sealer: { crypto: platformCrypto, keyring: open }, verifyIncoming: true };
    const packet = oversizedGossipParts();
    const copied = await countCopiedBytes(() => openPacket(packet, options));
    assert.ok(copied < 2 * 1024 * 1024, `${copied} bytes were copied`);
  });

  it("openPacket unpacks several compressed parts of one datagram", () => {
    const packet = fromLatin1(gossipCompound(gossipCompressed(`\x08${"a".repeat(100_000)}`), 5));
    const { messages } = openPacket(packet, { sealer: { crypto: platformCrypto, keyring: open }, verifyIncoming: true });
    assert.equal(messages.length, 5);
  });

  it("openPacket never throws on random bytes in any layer of a gossip packet", async () => {
    const keyring = new Keyring([new Uint8Array(16).fill(7)]);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.integer({ min: 0, max: 14 }), fc.boolean(), (noise, type, encrypted) => {
        const sealer = { crypto: platformCrypto, keyring: encrypted ? keyring : open };
        const content = Uint8Array.of(type, ...noise);
        openPacket(content, { sealer, verifyIncoming: false });
        openPacket(packPacket([content, content], { checksum: true, compress: true, sealer }), { sealer, verifyIncoming: true });
      }),
    );
  });

  it("openPacket never throws on mutated recordings of gossip packets", async () => {
    const samples = packets.map((vector) => bytesOf(vector.hex));
    await fc.assert(
      fc.property(fc.constantFrom(...samples), fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }), (sample, changes) => {
        const packet = sample.slice();
        for (const [at, byte] of changes) packet[at % packet.length] = byte;
        openPacket(packet, { sealer: { crypto: platformCrypto, keyring: open }, verifyIncoming: true });
      }),
    );
  });
});

describe("gossip streams", () => {
  const streams = vectors(/-(pp|tcp|consul)-/).filter((vector) => vector.transport === "tcp");

  it("the gossip test vectors include more than 25 streams", () => assert.ok(streams.length > 25, `${streams.length}`));

  for (const vector of streams) {
    it(`the gossip stream ${vector.file} decodes and re-encodes to the same message bytes`, async () => {
      const sealer = sealerOf(vector);
      const message = await readStream(sourceFromBytes(bytesOf(vector.hex)), { sealer, compress: true, verifyIncoming: true });
      assert.ok(message);
      const plain = finish(encodeStream(message, { sealer: { crypto: platformCrypto, keyring: open }, compress: false }));
      assert.equal(plain.toHex(), innermost(vector));
      const again = finish(encodeStream(message, { sealer, compress: true }));
      assert.deepEqual(await readStream(sourceFromBytes(again), { sealer, compress: true, verifyIncoming: true }), message);
    });
  }

  it("gossip readStream returns the same message when it arrives byte by byte", async () => {
    for (const vector of vectors(/033-pp-serf-join|053-tcp-user|038-pp-serf-enc/)) {
      const bytes = [...bytesOf(vector.hex)];
      const trickle = { read: () => Promise.resolve(bytes.length > 0 ? Uint8Array.of(bytes.shift() as number) : undefined) };
      const options = { sealer: sealerOf(vector), compress: true, verifyIncoming: true };
      assert.deepEqual(await readStream(trickle, options), await readStream(sourceFromBytes(bytesOf(vector.hex)), options));
    }
  });

  it("gossip readStream rejects an encryption or key mismatch with memberlist's messages", async () => {
    const keyring = new Keyring([new Uint8Array(16)]);
    const [plain, sealed] = [...vectors(/033-pp/), ...vectors(/038-pp/)] as [Vector, Vector];
    const rejectReason = (vector: Vector, ring: Keyring) =>
      readStream(sourceFromBytes(bytesOf(vector.hex)), {
        sealer: { crypto: platformCrypto, keyring: ring },
        compress: true,
        verifyIncoming: true,
      }).then(
        () => "none",
        (error: Error) => error.message,
      );
    assert.equal(await rejectReason(plain, keyring), "Encryption is configured but remote state is not encrypted");
    assert.equal(await rejectReason(sealed, open), "Remote state is encrypted and encryption is not configured");
    assert.equal(await rejectReason(sealed, keyring), "No installed keys could decrypt the message");
  });

  it("gossip readStream rejects declared lengths beyond the limit without reading the content", async () => {
    const options = { sealer: { crypto: platformCrypto, keyring: open }, compress: true, verifyIncoming: true };
    // Push-pull with 2^32 - 1 bytes of user state.
    const userState = bytesOf("0683a44a6f696ec2a54e6f64657300ac5573657253746174654c656eceffffffff");
    await assert.rejects(readStream(sourceFromBytes(userState), options), /larger than limit/);
    // A user message of the same length.
    const user = bytesOf("0881aa557365724d73674c656eceffffffff");
    await assert.rejects(readStream(sourceFromBytes(user), options), Malformed);
    // Compressed content of 4 GiB.
    const buffer = bytesOf("0982a4416c676f00a3427566dbffffffff00");
    await assert.rejects(readStream(sourceFromBytes(buffer), options), /larger than/);
  });

  it("gossip readStream throws only Malformed on random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.constantFrom(0, 2, 6, 8, 9, 10, 13), async (noise, type) => {
        try {
          await readStream(sourceFromBytes(Uint8Array.of(type, ...noise)), {
            sealer: { crypto: platformCrypto, keyring: open },
            compress: true,
            verifyIncoming: true,
          });
        } catch (error) {
          assert.ok(error instanceof Malformed, String(error));
        }
      }),
    );
  });
});
