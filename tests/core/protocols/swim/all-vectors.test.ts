/**
 * Every recorded exchange is read, and written back to the same bytes. Messages that this program
 * also sends are written by its own encoder, and the rest (Consul's own Raft) as MessagePack. The
 * test contains the number of recordings of each kind, so that none can be skipped unnoticed.
 */

import { type Bytes, concat, emptyBytes, utf8 } from "../../../../core/base/bytes.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import {
  decode,
  decodeFirst,
  type Encodable,
  encode,
  isMap,
  type Value,
  type ValueMap,
} from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../../../core/formats/codec/value-stream.ts";
import { encodeResponse, readRequest, readResponse } from "../../../../core/protocols/rpc/codec.ts";
import {
  decodeSerf,
  decodeState,
  decodeTags,
  encodeSerf,
  encodeState,
  encodeTags,
} from "../../../../core/protocols/serf/wire.ts";
import { type EncryptionContext, open as unseal } from "../../../../core/protocols/swim/encryption.ts";
import { Keyring } from "../../../../core/protocols/swim/keyring.ts";
import type { SwimMessage } from "../../../../core/protocols/swim/messages.ts";
import { openPacket, packPacket } from "../../../../core/protocols/swim/packets.ts";
import { encodeStream, readStream } from "../../../../core/protocols/swim/streams.ts";
import { encodeMessage, messageType } from "../../../../core/protocols/swim/wire.ts";
import { finish } from "../../../../core/scheduling/limits/steps.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { bytesOf, type Decoded, keysOf, platformCrypto, type Vector, vectors } from "./support.ts";

/** Returns whether the whole recording was written again, with its outer layers. */
type Check = (vector: Vector) => boolean | void | Promise<boolean | void>;

const open = new Keyring();
const sealerOf = (vector: Vector) => ({ crypto: platformCrypto, keyring: new Keyring(keysOf(vector)) });
const plainly = { crypto: platformCrypto, keyring: open };
const same = (ours: Bytes, recorded: Bytes): void => assert.equal(ours.toHex(), recorded.toHex());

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

/** Checks a datagram, the messages in it, and the parts of them that belong to Serf. */
function datagram(vector: Vector): boolean {
  const { messages, errors } = openPacket(bytesOf(vector.hex), { sealer: sealerOf(vector), verifyIncoming: true });
  assert.deepEqual(errors, []);
  assert.ok(messages.length > 0);
  assert.equal(
    packPacket(messages.map(encodeMessage), { checksum: false, compress: false, sealer: plainly }).toHex(),
    innermost(vector),
  );
  for (const message of messages) carried(vector, message);
  return whole(vector, (options) => packPacket(messages.map(encodeMessage), options));
}

/**
 * Writes the recording again, with its own key and nonce, and with compression if it has any. The
 * result must be the same. That does not work for members that write other forms than this program
 * does: version 0 of the encryption, or LZW as in Go before 1.17.
 */
function whole(
  vector: Vector,
  write: (options: { sealer: EncryptionContext; compress: boolean; checksum: boolean }) => Bytes,
): boolean {
  const recorded = bytesOf(vector.hex);
  const [key] = keysOf(vector).filter((one) => opened(vector, one) !== undefined);
  const sealed = key === undefined ? undefined : vector.transport === "udp" ? recorded : recorded.subarray(5);
  if (sealed?.[0] === 0) return false;
  let plain = key === undefined ? recorded : (opened(vector, key) as Bytes);
  const checksum = plain[0] === messageType.checksum;
  if (checksum) plain = plain.subarray(5);
  const compress = plain[0] === messageType.compress;
  if (compress && !startsWithClear(plain)) return false;
  const crypto = { ...platformCrypto, randomBytes: () => (sealed as Bytes).slice(1, 13) };
  same(write({ sealer: { crypto, keyring: new Keyring(key === undefined ? [] : [key]) }, compress, checksum }), recorded);
  return true;
}

function opened(vector: Vector, key: Bytes): Bytes | undefined {
  const recorded = bytesOf(vector.hex);
  const [sealed, head] = vector.transport === "udp" ? [recorded, emptyBytes] : [recorded.subarray(5), recorded.subarray(0, 5)];
  return unseal({ crypto: platformCrypto, keyring: new Keyring([key]) }, sealed, head);
}

/** True when the first nine bits are code 256. */
function startsWithClear(layer: Bytes): boolean {
  const packed = new Fields(decode(layer.subarray(1))).bytes("Buf") as Bytes;
  return packed[0] === 0 && ((packed[1] as number) & 1) === 1;
}

function carried(vector: Vector, message: SwimMessage): void {
  // User messages and meta of memberlist alone are not Serf's.
  const serf = /-(serf|consul)-/.test(vector.file);
  if (message.kind === "user" && serf) {
    const inner = decodeSerf(message.payload);
    same(encodeSerf(inner), message.payload);
    if (inner.kind === "relay") same(encodeSerf(decodeSerf(inner.inner)), inner.inner);
  }
  if (message.kind === "alive") tags(message.meta);
}

function tags(meta: Bytes | undefined): void {
  if (meta?.[0] !== 255) return;
  const written = encodeTags(decodeTags(meta));
  // Go writes maps in any order, so the comparison ignores the order.
  assert.equal(written.length, meta.length);
  const entries = (bytes: Bytes) => new Map(decode(bytes.subarray(1)) as ValueMap);
  assert.deepEqual(entries(written), entries(meta));
}

/** Checks a stream between members, and Serf's state in it. */
async function stream(vector: Vector): Promise<boolean> {
  const options = { sealer: sealerOf(vector), compress: true, verifyIncoming: true };
  const message = await readStream(sourceFromBytes(bytesOf(vector.hex)), options);
  assert.ok(message !== undefined);
  assert.equal(finish(encodeStream(message, { sealer: plainly, compress: false })).toHex(), innermost(vector));
  if (message.kind === "pushPull") {
    for (const { meta } of message.members) tags(meta);
    if (/-(serf|consul)-/.test(vector.file)) same(encodeState(decodeState(message.userState)), message.userState);
  }
  return whole(vector, (options) => finish(encodeStream(message, options)));
}

/** Checks a call and its answer. Each has a header and a body. */
async function call(vector: Vector): Promise<void> {
  const request = await readRequest(new ValueReader(sourceFromBytes(bytesOf(vector.hex))));
  assert.ok(request !== undefined);
  const header = encode({ Seq: request.sequence, ServiceMethod: request.method });
  same(concat([header, encode(request.args as Encodable)]), bytesOf(vector.hex));
  const response = await readResponse(new ValueReader(sourceFromBytes(bytesOf(vector.response_hex as string))));
  assert.ok(response !== undefined);
  const replyTo = { sequence: response.sequence, method: request.method };
  same(concat(encodeResponse(replyTo, response.error, response.body as Encodable)), bytesOf(vector.response_hex as string));
}

/**
 * Checks the frames of yamux: version 0, one of four types, flags, stream, length. Data frames
 * carry calls.
 */
function frames(vector: Vector): void {
  const bytes = bytesOf(vector.hex);
  // The first byte of a connection selects its protocol.
  let at = vector.file.includes("open-c") ? 1 : 0;
  let seen = 0;
  for (; at < bytes.length; seen++) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + at);
    const version = view.getUint8(0);
    const type = view.getUint8(1);
    const flags = view.getUint16(2);
    const length = view.getUint32(8);
    assert.ok(version === 0 && type <= 3 && flags <= 15, `frame ${seen} at ${at}`);
    at += 12;
    if (type !== 0) continue;
    for (let from = at; from < at + length;) {
      const { value, end } = decodeFirst(bytes, from);
      same(encode(value as Encodable), bytes.subarray(from, end));
      from = end;
    }
    at += length;
  }
  assert.ok(seen > 0 && at === bytes.length);
}

/**
 * Checks messages of Consul's own Raft, which this program neither reads nor writes: a type and a
 * map, or an error and a map.
 */
function raft(vector: Vector): void {
  const bytes = bytesOf(vector.hex);
  const parts: Value[] = [];
  for (let from = vector.file.includes("resp") ? 0 : 1; from < bytes.length;) {
    const { value, end } = decodeFirst(bytes, from);
    same(encode(value as Encodable), bytes.subarray(from, end));
    parts.push(value);
    from = end;
  }
  const body = parts.at(-1);
  assert.ok(isMap(body));
  assert.deepEqual([...body.keys()].sort(), Object.keys(vector.decoded["body"] as object).sort());
}

/** Checks the request for a snapshot, and the head of the answer, which an archive follows. */
function snapshot(vector: Vector): void {
  const request = bytesOf(vector.hex);
  assert.equal(request[0], 5);
  same(encode(decode(request.subarray(1)) as Encodable), request.subarray(1));
  const response = bytesOf(vector.response_hex as string);
  const { value, end } = decodeFirst(response, 0);
  same(encode(value as Encodable), response.subarray(0, end));
}

const classes: readonly {
  readonly name: string;
  readonly count: number;
  /** How many of them are written again with their outer layers. By default, they have none. */
  readonly whole?: number;
  readonly holds: (vector: Vector) => boolean;
  readonly check: Check;
}[] = [
  { name: "datagrams between members", count: 72, whole: 66, holds: ({ transport }) => transport === "udp", check: datagram },
  {
    name: "streams between members",
    count: 35,
    whole: 21,
    holds: ({ file, transport }) => transport === "tcp" && /^\d+-(pp|tcp|consul)-/.test(file),
    check: stream,
  },
  { name: "frames of multiplexed connections", count: 4, holds: ({ file }) => /-rpc-yamux-/.test(file), check: frames },
  { name: "calls between agents", count: 34, holds: ({ file }) => /-rpc-[A-Z]/.test(file), check: call },
  { name: "Consul's Raft", count: 7, holds: ({ file }) => /-raft-/.test(file), check: raft },
  { name: "the stream of a snapshot", count: 1, holds: ({ file }) => /-rpc-snapshot-/.test(file), check: snapshot },
];

describe("the recorded exchanges", () => {
  const all = vectors(/^\d{3}-.*\.json$/);

  it("the 153 recorded protocol vectors are numbered without a gap", () => {
    assert.deepEqual(
      all.map(({ file }) => Number(file.slice(0, 3))),
      Array.from({ length: 153 }, (_, index) => index + 1),
    );
  });

  it("each recorded protocol vector belongs to exactly one round-trip test", () => {
    for (const vector of all) assert.equal(classes.filter(({ holds }) => holds(vector)).length, 1, vector.file);
  });

  for (const { name, count, whole = 0, holds, check } of classes) {
    it(`all ${count} recorded vectors of ${name} round-trip byte for byte`, async () => {
      const members = all.filter(holds);
      assert.equal(members.length, count);
      let again = 0;
      for (const vector of members) {
        try {
          if ((await check(vector)) === true) again++;
        } catch (error) {
          throw new Error(`${vector.file}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
        }
      }
      assert.equal(again, whole);
    });
  }

  it("msgpack decode throws on bytes that are not one MessagePack value", () => {
    assert.throws(() => decode(utf8("\xc1")));
  });
});
