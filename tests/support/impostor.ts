/**
 * Both sides of TLS 1.2 (RFC 5246), which show any bytes as their certificates, and sign with any
 * ECDSA key. Libraries refuse to do that.
 */
import {
  createCipheriv,
  createECDH,
  createHash,
  createHmac,
  createPublicKey,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, SubjectPublicKeyInfo, Version } from "@peculiar/asn1-x509";
import type { CertificateWithKey } from "../../core/ports/certificates.ts";
import type { ByteStream } from "../../core/ports/streams.ts";

type Part = Uint8Array | readonly number[];
type Side = "client" | "server";

/** Certificates in DER, the own one first, and a private key in PEM. */
export interface Disguise {
  readonly chain: readonly Uint8Array[];
  readonly key: string;
}

const joined = (...parts: readonly Part[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const sized = (body: Part) => joined([body.length >> 8, body.length & 255], body);
const message = (type: number, body: Part) => joined([type, 0], sized(body));
const record = (type: number, body: Part) => joined([type, 3, 3], sized(body));
const shown = ({ chain }: Disguise) => message(11, joined([0], sized(joined(...chain.map((link) => joined([0], sized(link)))))));
const signed = ({ key }: Disguise, content: Uint8Array) => joined([4, 3], sized(sign("sha256", content, key)));

const changeCipherSpec = 20;
const handshake = 22;
const applicationData = 23;
/** ECDHE-ECDSA-AES128-GCM-SHA256 */
const suite = [0xc0, 0x2b];
/** The extension of RFC 5746. */
const renegotiation = [0xff, 1, 0, 1, 0];
/** Extensions for P-256, plain points, and ECDSA with SHA-256. */
const abilities = [0, 10, 0, 4, 0, 2, 0, 23, 0, 11, 0, 2, 1, 0, 0, 13, 0, 4, 0, 2, 4, 3];
/** A key share of P-256 follows. */
const shareHead = [3, 0, 23, 65];
const helloDone = message(14, []);

/** The true holder of a certificate, and the ways to pass for it with another key. */
export function forgeriesOf(holder: CertificateWithKey, key: string): Record<string, Disguise> {
  const genuine = new X509Certificate(holder.cert).raw;
  const longer = Buffer.from([...genuine, 5, 0]);
  longer.writeUInt16BE(longer.length - 4, 2);
  const signedAnew = (changes: object): Uint8Array => {
    const forged = AsnConvert.parse(genuine, Certificate);
    const content = AsnConvert.serialize(Object.assign(forged.tbsCertificate, changes));
    forged.signatureValue = Uint8Array.from(sign("sha256", new Uint8Array(content), key)).buffer;
    return new Uint8Array(AsnConvert.serialize(forged));
  };
  const subjectPublicKeyInfo = AsnConvert.parse(
    createPublicKey(key).export({ type: "spki", format: "der" }),
    SubjectPublicKeyInfo,
  );
  return {
    "the true holder": { chain: [genuine], key: holder.key },
    "a copy": { chain: [genuine], key },
    "a copy with a byte after it": { chain: [joined(genuine, [0])], key },
    "a copy with a padded length": { chain: [joined([0x30, 0x83, 0], genuine.subarray(2))], key },
    "a copy with an extra field": { chain: [longer], key },
    "a copy before a malformed link": { chain: [genuine, longer], key },
    "a copy after an unreadable link": { chain: [joined([0x30, 0]), genuine], key },
    "another key": { chain: [signedAnew({ subjectPublicKeyInfo })], key },
    "another key with a byte after it": { chain: [joined(signedAnew({ subjectPublicKeyInfo }), [0])], key },
    "another key in version 1": { chain: [signedAnew({ subjectPublicKeyInfo, version: Version.v1 })], key },
    "version 1": { chain: [signedAnew({ version: Version.v1, extensions: undefined })], key },
    "version 1 with names": { chain: [signedAnew({ version: Version.v1 })], key },
  };
}

/** Resolves when the client sends application data. Rejects if it gives up. */
export async function poseAsServer(stream: ByteStream, disguise: Disguise): Promise<void> {
  const hello = await nextRecord(stream, handshake);
  const ownRandom = randomBytes(32);
  const exchange = createECDH("prime256v1");
  const randoms = joined(hello.subarray(6, 38), ownRandom);
  const share = joined(shareHead, exchange.generateKeys());
  const messages = joined(
    message(2, joined([3, 3], ownRandom, [0], suite, [0], sized(renegotiation))),
    shown(disguise),
    message(12, joined(share, signed(disguise, joined(randoms, share)))),
    helloDone,
  );
  stream.write(record(handshake, messages));

  const response = await nextRecord(stream, handshake);
  const { finished, sealed } = sessionOf("server", exchange.computeSecret(response.subarray(5)), randoms);
  const transcript = joined(hello, messages, response);
  const last = finished("server", joined(transcript, finished("client", transcript)));
  stream.write(joined(record(changeCipherSpec, [1]), sealed(handshake, last)));
  await nextRecord(stream, applicationData);
}

/** Sends `request`, and resolves when the server answers it. Rejects if the server gives up. */
export async function poseAsClient(stream: ByteStream, disguise: Disguise, request: string): Promise<void> {
  const ownRandom = randomBytes(32);
  const exchange = createECDH("prime256v1");
  const hello = message(1, joined([3, 3], ownRandom, [0], sized(suite), [1, 0], sized(joined(abilities, renegotiation))));
  stream.write(record(handshake, hello));
  let messages = joined();
  while (!messages.subarray(-helloDone.length).equals(helloDone))
    messages = joined(messages, await nextRecord(stream, handshake));

  const claim = joined(shown(disguise), message(16, joined([65], exchange.generateKeys())));
  const response = joined(claim, message(15, signed(disguise, joined(hello, messages, claim))));
  const share = messages.subarray(messages.indexOf(joined(shareHead)) + shareHead.length).subarray(0, 65);
  const { finished, sealed } = sessionOf("client", exchange.computeSecret(share), joined(ownRandom, messages.subarray(6, 38)));
  const last = sealed(handshake, finished("client", joined(hello, messages, response)));
  stream.write(
    joined(record(handshake, response), record(changeCipherSpec, [1]), last, sealed(applicationData, Buffer.from(request))),
  );
  await nextRecord(stream, applicationData);
}

/** `randoms` has the client's first. */
function sessionOf(own: Side, secret: Uint8Array, randoms: Buffer) {
  const master = expand(secret, "master secret", randoms).subarray(0, 48);
  const keys = expand(master, "key expansion", joined(randoms.subarray(32), randoms.subarray(0, 32)));
  const [keyAt, saltAt] = own === "client" ? [0, 32] : [16, 36];
  let count = 0;
  return {
    finished: (side: Side, transcript: Uint8Array) =>
      message(20, expand(master, `${side} finished`, createHash("sha256").update(transcript).digest()).subarray(0, 12)),
    sealed(type: number, content: Uint8Array) {
      const sequence = joined(new Uint8Array(7), [count++]);
      const nonce = joined(keys.subarray(saltAt, saltAt + 4), sequence);
      const cipher = createCipheriv("aes-128-gcm", keys.subarray(keyAt, keyAt + 16), nonce);
      cipher.setAAD(joined(sequence, record(type, content).subarray(0, 5)));
      return record(type, joined(sequence, cipher.update(content), cipher.final(), cipher.getAuthTag()));
    },
  };
}

/** Returns the content of the next record of a type, and skips others. */
async function nextRecord(stream: ByteStream, type: number): Promise<Buffer> {
  let held = joined();
  while (held.length < 5 || held.length < 5 + held.readUInt16BE(3)) {
    const chunk = await stream.read();
    if (chunk === undefined) throw new Error("EOF");
    held = joined(held, chunk);
  }
  const end = 5 + held.readUInt16BE(3);
  stream.unread?.(held.subarray(end));
  return held[0] === type ? held.subarray(5, end) : nextRecord(stream, type);
}

/** The first 64 bytes of the function in section 5. */
function expand(secret: Uint8Array, label: string, seed: Uint8Array): Buffer {
  const mac = (content: Uint8Array) => createHmac("sha256", secret).update(content).digest();
  const start = joined(Buffer.from(label), seed);
  return joined(mac(joined(mac(start), start)), mac(joined(mac(mac(start)), start)));
}
