/**
 * A server of TLS 1.2 (RFC 5246) that shows any bytes as its certificate, and signs with any ECDSA
 * key. Libraries refuse to do that.
 */
import { createCipheriv, createECDH, createHash, createHmac, randomBytes, sign } from "node:crypto";
import type { ByteStream } from "../../core/ports/streams.ts";

const joined = (...parts: readonly (Uint8Array | readonly number[])[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const sized = (body: Uint8Array) => joined([body.length >> 8, body.length & 255], body);
const message = (type: number, body: Uint8Array) => joined([type, 0], sized(body));
const record = (type: number, body: Uint8Array) => joined([type, 3, 3], sized(body));

const handshake = 22;
const changeCipherSpec = 20;
/** No session, ECDHE-ECDSA-AES128-GCM-SHA256, no compression, and the extension of RFC 5746. */
const choices = [0, 0xc0, 0x2b, 0, 0, 5, 0xff, 1, 0, 1, 0];

/** Plays the handshake. Rejects if the client gives up. */
export async function pose(stream: ByteStream, certificate: Uint8Array, keyPem: string): Promise<void> {
  const [hello, ownRandom, exchange] = [await firstRecord(stream), randomBytes(32), createECDH("prime256v1")];
  const randoms = joined(hello.subarray(6, 38), ownRandom);
  const share = joined([3, 0, 23, 65], exchange.generateKeys());
  const flight = joined(
    message(2, joined([3, 3], ownRandom, choices)),
    message(11, joined([0], sized(joined([0], sized(certificate))))),
    message(12, joined(share, [4, 3], sized(sign("sha256", joined(randoms, share), keyPem)))),
    message(14, joined()),
  );
  stream.write(record(handshake, flight));

  const answer = await firstRecord(stream);
  const master = expand(exchange.computeSecret(answer.subarray(5)), "master secret", randoms).subarray(0, 48);
  const finished = (side: string, heard: Uint8Array) =>
    message(20, expand(master, `${side} finished`, createHash("sha256").update(heard).digest()).subarray(0, 12));
  const heard = joined(hello, flight, answer);
  const last = finished("server", joined(heard, finished("client", heard)));
  const keys = expand(master, "key expansion", joined(ownRandom, randoms.subarray(0, 32)));
  const sequence = new Uint8Array(8);
  const cipher = createCipheriv("aes-128-gcm", keys.subarray(16, 32), joined(keys.subarray(36, 40), sequence));
  cipher.setAAD(joined(sequence, record(handshake, last).subarray(0, 5)));
  const sealed = joined(sequence, cipher.update(last), cipher.final(), cipher.getAuthTag());
  stream.write(joined(record(changeCipherSpec, joined([1])), record(handshake, sealed)));
}

/** Returns the content of the next record, and drops the bytes that came with it. */
async function firstRecord(stream: ByteStream): Promise<Buffer> {
  let held = joined();
  while (held.length < 5 || held.length < 5 + held.readUInt16BE(3)) {
    const chunk = await stream.read();
    if (chunk === undefined) throw new Error("EOF");
    held = joined(held, chunk);
  }
  return held.subarray(5, 5 + held.readUInt16BE(3));
}

/** The first 64 bytes of the function in section 5. */
function expand(secret: Uint8Array, label: string, seed: Uint8Array): Buffer {
  const mac = (content: Uint8Array) => createHmac("sha256", secret).update(content).digest();
  const start = joined(Buffer.from(label), seed);
  return joined(mac(joined(mac(start), start)), mac(joined(mac(mac(start)), start)));
}
