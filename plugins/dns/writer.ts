/**
 * Writes an answer. Names are compressed (RFC 1035 section 4.1.4), and the question is repeated as
 * it was sent.
 *
 * All answers are written into the same buffer. This is safe because writing is synchronous and
 * `takeWritten` returns a copy.
 */
import { assert, unreachable } from "../../core/types/errors.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { headerBytes, roomToSend, word } from "../../core/dns/packets.ts";
import { byteString, type DnsQuery, messageBytesMax } from "./message.ts";
import { type DnsRecord, type Owner, recordType, recordTypes } from "./records.ts";

export interface Sections {
  readonly answers: readonly DnsRecord[];
  readonly authorities: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

/**
 * Larger than the longest message, so that a record may exceed the limit before this is checked.
 */
const scratch = new Uint8Array(2 * messageBytesMax);
/**
 * The offset at which each name, and each tail of a name, was written. The keys are byte strings
 * (see `byteString`).
 */
const offsets = new Map<string, number>();
const pointerOffsetMax = 0x3fff;
let compressing = true;
let questionKnown = false;
let used = 0;

/**
 * Writes the message into the buffer and returns its length. `takeWritten` then returns the
 * message. Returns undefined if the message would exceed 64 KiB.
 */
export function writeReply(query: DnsQuery, flags: number, sections: Sections, compress: boolean): number | undefined {
  if (offsets.size > 0) offsets.clear();
  compressing = compress;
  questionKnown = false;
  used = query.questionEnd;
  scratch.set(query.packet.subarray(0, used), 0);
  setWord(2, flags);
  setWord(6, sections.answers.length);
  setWord(8, sections.authorities.length);
  setWord(10, sections.additionals.length + (query.edns === undefined ? 0 : 1));
  for (const records of [sections.answers, sections.authorities, sections.additionals]) {
    for (const record of records) {
      if (!writeRecord(query, record)) return undefined;
    }
  }
  if (query.edns !== undefined) writeOpt(query.edns.size, query.edns.subnet);
  return used <= messageBytesMax ? used : undefined;
}

/** Returns a copy of the message that `writeReply` has written. */
export function takeWritten(): Bytes {
  const message = roomToSend(used);
  message.set(scratch.subarray(0, used));
  return message;
}

/** The size of the answer's OPT record. */
export function optBytes(query: DnsQuery): number {
  if (query.edns === undefined) return 0;
  return 11 + (query.edns.subnet === undefined ? 0 : 4 + query.edns.subnet.length);
}

/** The length of the message without compression and without the OPT record. */
export function plainLength(query: DnsQuery, sections: Sections): number {
  const questionName = query.questionEnd - headerBytes - 4;
  let length = query.questionEnd;
  for (const records of [sections.answers, sections.authorities, sections.additionals]) {
    for (const record of records)
      length += (record.owner === undefined ? questionName : nameLength(record.owner)) + 10 + contentLength(record);
  }
  return length;
}

function contentLength(record: DnsRecord): number {
  switch (record.kind) {
    case "data":
      return record.data.length;
    case "name":
      return nameLength(record.target);
    case "srv":
      return 6 + nameLength(record.target);
    case "soa":
      return nameLength(record.primary) + nameLength(record.mailbox) + 20;
    default:
      return unreachable(record);
  }
}

function nameLength(name: string): number {
  return name === "" ? 1 : byteString(name).length + 2;
}

/** Returns false if the message has become too long. */
function writeRecord(query: DnsQuery, record: DnsRecord): boolean {
  // From here on, one more record always fits into the buffer: its content is at most 64 KiB, and a
  // name at most 255 bytes.
  if (used > messageBytesMax) return false;
  writeOwner(query, record.owner);
  setWord(used, recordType(record));
  setWord(used + 2, 1);
  setWord(used + 4, (record.ttl >>> 16) & 0xffff);
  setWord(used + 6, record.ttl & 0xffff);
  const lengthAt = used + 8;
  used += 10;
  switch (record.kind) {
    case "data":
      if (used + record.data.length > messageBytesMax) return false;
      if (record.data.length <= 16)
        for (let at = 0; at < record.data.length; at++) scratch[used + at] = record.data[at] as number;
      else scratch.set(record.data, used);
      used += record.data.length;
      break;
    case "name":
      writeName(query, record.target, compressing);
      break;
    case "srv":
      setWord(used, record.priority);
      setWord(used + 2, record.weight);
      setWord(used + 4, record.port);
      used += 6;
      // The target of an SRV record must not be compressed (RFC 2782), but later names may point to
      // it.
      writeName(query, record.target, false);
      break;
    case "soa":
      writeName(query, record.primary, compressing);
      writeName(query, record.mailbox, compressing);
      for (const number of record.numbers) {
        setWord(used, (number >>> 16) & 0xffff);
        setWord(used + 2, number & 0xffff);
        used += 4;
      }
      break;
    default:
      return unreachable(record);
  }
  setWord(lengthAt, used - lengthAt - 2);
  return used <= messageBytesMax;
}

function writeOwner(query: DnsQuery, owner: Owner): void {
  if (owner !== undefined) {
    writeName(query, owner, compressing);
    return;
  }
  const nameEnd = query.questionEnd - 4;
  if (compressing && nameEnd - headerBytes > 1) {
    setWord(used, 0xc000 | headerBytes);
    used += 2;
  } else {
    scratch.copyWithin(used, headerBytes, nameEnd);
    used += nameEnd - headerBytes;
  }
}

/**
 * Writes `name` and remembers the offsets of its tails. If `shorten` is set and a tail of the name
 * was written before, a pointer replaces that tail.
 */
function writeName(query: DnsQuery, name: string, shorten: boolean): void {
  if (compressing && !questionKnown) rememberQuestion(query);
  let rest = byteString(name);
  while (rest !== "") {
    if (compressing) {
      const known = offsets.get(rest);
      if (known === undefined) {
        if (used <= pointerOffsetMax) offsets.set(rest, used);
      } else if (shorten) {
        setWord(used, 0xc000 | known);
        used += 2;
        return;
      }
    }
    const dot = rest.indexOf(".");
    const end = dot < 0 ? rest.length : dot;
    assert(end > 0 && end < 64, "a label has 1 to 63 bytes");
    scratch[used++] = end;
    for (let at = 0; at < end; at++) scratch[used++] = rest.charCodeAt(at);
    rest = dot < 0 ? "" : rest.slice(dot + 1);
  }
  scratch[used++] = 0;
}

/**
 * Remembers the offsets of the question's name and its tails, so that other names can point to
 * them.
 */
function rememberQuestion(query: DnsQuery): void {
  questionKnown = true;
  const starts: number[] = [];
  for (let at = headerBytes; scratch[at] !== 0; at += (scratch[at] as number) + 1) starts.push(at);
  let tail = "";
  for (let index = starts.length - 1; index >= 0; index--) {
    const start = starts[index] as number;
    let label = "";
    for (let at = start + 1; at <= start + (scratch[start] as number); at++) {
      const byte = scratch[at] as number;
      // A dot inside a label must not look like the end of the label. So it is replaced by a
      // character that no byte string contains.
      label += byte === 46 ? "\u0100" : String.fromCharCode(byte);
    }
    tail = tail === "" ? label : `${label}.${tail}`;
    offsets.set(tail, start);
  }
  assert(word(query.packet, 4) === 1, "a query that is answered has one question");
}

function writeOpt(size: number, subnet: Bytes | undefined): void {
  scratch.fill(0, used, used + 11);
  setWord(used + 1, recordTypes.OPT);
  setWord(used + 3, size);
  used += 11;
  if (subnet === undefined) return;
  setWord(used - 2, 4 + subnet.length);
  setWord(used, 8);
  setWord(used + 2, subnet.length);
  scratch.set(subnet, used + 4);
  used += 4 + subnet.length;
}

function setWord(at: number, value: number): void {
  scratch[at] = value >> 8;
  scratch[at + 1] = value & 255;
}
