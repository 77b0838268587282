/**
 * Limits answers to the size that the client accepts.
 *
 *   UDP             512 bytes and at most 3 answers (`dns_config.udp_answer_limit`, never above 8)
 *   UDP with EDNS   the size that the client states, and as many answers as fit
 *   TCP             64 KiB, measured without compression; 4096 answers, or 1024 for SRV
 *
 * Answers are removed from the end. The additional section then keeps one record for each remaining
 * SRV target.
 *
 * Consul 1.8 differs in three ways: it limits only answers about services, it sends a single answer
 * even if that is too large, and it does not count the OPT record. Here no answer exceeds its
 * limit. If removing answers is not enough, the additional section is removed as well, and then all
 * records; the reply is marked as truncated.
 */

import type { Bytes } from "../../core/base/bytes.ts";
import { assert } from "../../core/base/errors/errors.ts";
import { readUint16 } from "../../core/protocols/dns/packets.ts";
import { type DnsQuery, flagTruncated, messageBytesMax } from "./message.ts";
import { type DnsRecord, recordTypes } from "./records.ts";
import { copyWrittenMessage, optRecordLength, type Sections, uncompressedLength, writeReply } from "./writer.ts";

export type Transport = "udp" | "tcp";

/** The sender of a question. */
export interface QuerySender {
  readonly host: string;
  readonly transport: Transport;
}

export interface SizeRules {
  readonly udpAnswerLimit: number;
  readonly compress: boolean;
  /**
   * Marks answers as truncated when records are missing. This is off by default, because some
   * resolvers never accept a truncated answer.
   */
  readonly enableTruncate: boolean;
}

const udpBytes = 512;
/** 64 KiB minus the largest IP header (60 bytes) and the UDP header (8 bytes), as in Consul. */
const udpBytesMax = 65467;
const udpAnswersMax = 8;
const tcpBytesMax = 65523;
const tcpAnswersMax = 4096;
const tcpSrvAnswersMax = 1024;
/** Kept free at the end of a UDP answer, as in Consul 1.8. */
const spareBytes = 7;
/** The size of the smallest answer: an A record with a compressed name. */
const answerBytesMin = 16;

/** The maximum number of answers that can reach the client. */
export function answersMax(query: DnsQuery, transport: Transport, rules: SizeRules): number {
  if (transport === "tcp") return query.type === recordTypes.SRV ? tcpSrvAnswersMax : tcpAnswersMax;
  const size = udpSize(query);
  return size === udpBytes ? Math.min(udpAnswersMax, rules.udpAnswerLimit) : Math.ceil(size / answerBytesMin);
}

export interface Reply extends Sections {
  /** Whether answers are already missing because of `answersMax`. */
  readonly more: boolean;
  /**
   * Whether the answers are instances of a service. A client needs only a few of them, so their
   * number is limited too. Other answers are limited only by their size, and are always marked as
   * truncated when records are missing.
   */
  readonly anyFew: boolean;
}

/** Returns the encoded reply, shortened if necessary. */
export function encodeReplyToFit(query: DnsQuery, flags: number, reply: Reply, transport: Transport, rules: SizeRules): Bytes {
  const countMax = reply.anyFew ? answersMax(query, transport, rules) : Number.POSITIVE_INFINITY;
  const cutByCount = reply.more || reply.answers.length > countMax;
  const whole: Sections = reply.answers.length > countMax ? cutterOf(reply, reply.authorities)(countMax) : reply;
  const truncated = rules.enableTruncate || !reply.anyFew ? flags | flagTruncated : flags;
  const wholeFlags = cutByCount ? truncated : flags;
  // If the client stated no size, software between it and us may decode the answer and send it on
  // without compression. So the size is measured without compression.
  const plain = transport === "tcp" || (udpSize(query) === udpBytes && cutByCount);
  const tcpMax = Math.min(tcpBytesMax, messageBytesMax - optRecordLength(query));
  const bytesMax = transport === "tcp" ? tcpMax : udpSize(query) - Math.max(spareBytes, optRecordLength(query));
  const bytes = (candidate: Sections): number =>
    plain
      ? uncompressedLength(query, candidate)
      : (writeReply(query, wholeFlags, candidate, rules.compress) ?? messageBytesMax) - optRecordLength(query);

  if (bytes(whole) <= bytesMax) return plain ? write(query, wholeFlags, whole, rules) : copyWrittenMessage();
  const fewer = whole.answers.length > 1 ? mostAnswers(whole, (candidate) => bytes(candidate) <= bytesMax) : whole;
  const fewerFlags = fewer.answers.length < whole.answers.length ? truncated : wholeFlags;
  // If only one answer is left, it may use the bytes that are otherwise kept free.
  const hardMax = transport === "tcp" ? tcpMax : udpSize(query) - optRecordLength(query);
  const fits = (candidate: Sections): boolean => bytes(candidate) <= hardMax;
  const fitted = fits(fewer) ? fewer : mostAdditionals(fewer, fits);
  if (fits(fitted)) return write(query, fewerFlags, fitted, rules);
  return write(query, flags | flagTruncated, nothing, rules);
}

/**
 * Returns the reply of a recursor unchanged. If it is too long for a client on UDP, returns only
 * its header and question, marked as truncated.
 */
export function truncateRecursorReply(query: DnsQuery, reply: Bytes, transport: Transport): Bytes {
  if (transport === "tcp" || reply.length <= udpSize(query)) return reply;
  const length = writeReply(query, readUint16(reply, 2) | flagTruncated, nothing, true);
  assert(length !== undefined, "a DNS header and question fit the buffer");
  return copyWrittenMessage();
}

const nothing: Sections = { answers: [], authorities: [], additionals: [] };

function udpSize(query: DnsQuery): number {
  return Math.min(Math.max(query.edns?.size ?? 0, udpBytes), udpBytesMax);
}

function write(query: DnsQuery, flags: number, sections: Sections, rules: SizeRules): Bytes {
  const length = writeReply(query, flags, sections, rules.compress);
  assert(length !== undefined, "a trimmed DNS response fits the buffer");
  return copyWrittenMessage();
}

/**
 * Keeps as many answers as fit, but at least one. Finds the number by binary search, because the
 * length grows with it.
 */
function mostAnswers(sections: Sections, fits: (candidate: Sections) => boolean): Sections {
  const cut = cutterOf(sections, []);
  let fitting = Math.min(1, sections.answers.length);
  let tooMany = sections.answers.length + 1;
  while (tooMany - fitting > 1) {
    const middle = (fitting + tooMany) >> 1;
    if (fits(cut(middle))) fitting = middle;
    else tooMany = middle;
  }
  return cut(fitting);
}

function mostAdditionals(sections: Sections, fits: (candidate: Sections) => boolean): Sections {
  let fitting = 0;
  let tooMany = sections.additionals.length + 1;
  const take = (count: number): Sections => ({ ...sections, additionals: sections.additionals.slice(0, count) });
  while (tooMany - fitting > 1) {
    const middle = (fitting + tooMany) >> 1;
    if (fits(take(middle))) fitting = middle;
    else tooMany = middle;
  }
  return take(fitting);
}

/**
 * Returns a function that keeps the first `count` answers. Of the additional records it keeps the
 * first for each SRV target, and those that its aliases lead to.
 */
function cutterOf(sections: Sections, authorities: readonly DnsRecord[]): (count: number) => Sections {
  const byOwner = new Map<string, DnsRecord>();
  for (const record of sections.additionals) {
    const owner = record.owner?.toLowerCase();
    if (owner !== undefined && !byOwner.has(owner)) byOwner.set(owner, record);
  }

  const additionals: DnsRecord[] = [];
  /** By the number of answers, how many of `additionals` belong to them. */
  const additionalCounts = [0];
  for (const answer of sections.answers) {
    let target = answer.kind === "srv" ? answer.target.toLowerCase() : undefined;
    while (target !== undefined) {
      const record = byOwner.get(target);
      byOwner.delete(target);
      if (record !== undefined) additionals.push(record);
      target = record?.kind === "name" && record.type === recordTypes.CNAME ? record.target.toLowerCase() : undefined;
    }
    additionalCounts.push(additionals.length);
  }

  return (count) => ({
    answers: sections.answers.slice(0, count),
    authorities,
    additionals: additionals.slice(0, additionalCounts[count]),
  });
}
