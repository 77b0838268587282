import { type Bytes, utf8 } from "../../../../core/base/bytes.ts";
import { Malformed } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes } from "../../../../core/formats/codec/value-stream.ts";
import {
  decodeCoordinate,
  decodeSerf,
  decodeState,
  decodeTags,
  encodeCoordinate,
  encodeSerf,
  encodeState,
  encodeTags,
} from "../../../../core/protocols/serf/wire.ts";
import { Keyring } from "../../../../core/protocols/swim/keyring.ts";
import { openPacket } from "../../../../core/protocols/swim/packets.ts";
import { readStream } from "../../../../core/protocols/swim/streams.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { bytesOf, keysOf, platformCrypto, type Vector, vectors } from "../swim/support.ts";

const optionsFor = (vector: Vector) => ({
  sealer: { crypto: platformCrypto, keyring: new Keyring(keysOf(vector)) },
  verifyIncoming: true,
  compress: true,
});

function messagesOf(vector: Vector) {
  return openPacket(bytesOf(vector.hex), optionsFor(vector)).messages;
}

describe("Serf's messages", () => {
  const packets = vectors(/^\d\d\d-(serf|consul)-/).filter((vector) => vector.transport === "udp");
  const payloads = packets.flatMap((vector) =>
    messagesOf(vector).flatMap((message) => (message.kind === "user" ? [{ file: vector.file, payload: message.payload }] : [])),
  );

  it("the gossip test vectors include more than 30 Serf messages", () => assert.ok(payloads.length > 30, `${payloads.length}`));

  for (const { file, payload } of payloads) {
    it(`the Serf message in ${file} round-trips byte for byte`, () => {
      const message = decodeSerf(payload);
      assert.equal(encodeSerf(message).toHex(), payload.toHex());
      if (message.kind === "relay") assert.equal(encodeSerf(decodeSerf(message.inner)).toHex(), message.inner.toHex());
    });
  }

  for (const vector of vectors(/-pp-serf-|-consul-(lan|wan|enc)-/).filter(({ transport }) => transport === "tcp")) {
    it(`the Serf push/pull state in ${vector.file} round-trips byte for byte`, async () => {
      const message = await readStream(sourceFromBytes(bytesOf(vector.hex)), optionsFor(vector));
      assert.ok(message?.kind === "pushPull");
      assert.equal(encodeState(decodeState(message.userState)).toHex(), message.userState.toHex());
    });
  }

  it("encodeTags and decodeTags use Serf's format, and meta without the magic byte is read as the role", () => {
    assert.equal(encodeTags({}).toHex(), "ff80");
    assert.equal(encodeTags({ extra: "yes" }).toHex(), "ff81a56578747261a3796573");
    assert.deepEqual(decodeTags(encodeTags({ role: "db", "": "empty" })), { role: "db", "": "empty" });
    assert.deepEqual(decodeTags(utf8("web")), { role: "web" });
    assert.deepEqual(decodeTags(undefined), { role: "" });
    assert.deepEqual(decodeTags(Uint8Array.of(255, 0xc1)), {});
  });

  it("decodeCoordinate round-trips a recorded coordinate and rejects other versions and invalid values", () => {
    const [ack] = messagesOf(vectors(/002-ml-ack-coordinate/)[0] as Vector);
    assert.ok(ack?.kind === "ack" && ack.payload !== undefined);
    const coordinate = decodeCoordinate(ack.payload);
    assert.equal(coordinate?.vec.length, 8);
    assert.equal(encodeCoordinate(coordinate).toHex(), ack.payload.toHex());
    assert.equal(decodeCoordinate(Uint8Array.of(2, ...ack.payload.subarray(1))), undefined);
    assert.equal(decodeCoordinate(encodeCoordinate({ ...coordinate, vec: [1] })), undefined);
    assert.equal(decodeCoordinate(encodeCoordinate({ ...coordinate, height: Number.NaN })), undefined);
  });

  it("decodeSerf rejects a Lamport time beyond Number.MAX_SAFE_INTEGER", () => {
    assert.throws(() => decodeSerf(bytesOf("0183a54c54696d65cf7fffffffffffffffa44e6f6465a161a55072756e65c2")), Malformed);
    const last = Number.MAX_SAFE_INTEGER;
    assert.deepEqual(decodeSerf(encodeSerf({ kind: "join", time: last, node: "a" })), { kind: "join", time: last, node: "a" });
  });

  it("the Serf decoders throw only Malformed on random bytes and mutated recordings", async () => {
    const attempt = (bytes: Bytes) => {
      for (const read of [decodeSerf, decodeState]) {
        try {
          read(bytes);
        } catch (error) {
          assert.ok(error instanceof Malformed, String(error));
        }
      }
      decodeTags(bytes);
      decodeCoordinate(bytes);
    };
    await fc.assert(
      fc.property(fc.nat(10), fc.uint8Array({ maxLength: 200 }), (type, noise) => attempt(Uint8Array.of(type, ...noise))),
    );
    const samples = payloads.map(({ payload }) => payload);
    await fc.assert(
      fc.property(fc.constantFrom(...samples), fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }), (sample, changes) => {
        const bytes = sample.slice();
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        attempt(bytes);
      }),
    );
  });
});
