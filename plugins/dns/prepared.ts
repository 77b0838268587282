/** The parts of an answer that are special to prepared queries: order, TTL and the source. */

import type { Bytes } from "../../core/base/bytes.ts";
import { parseDuration } from "../../core/formats/go/duration.ts";
import { formatIp, parseSocketIp } from "../../core/formats/go/ip.ts";
import type { ExecuteResponse } from "../../core/interfaces/operations/prepared-queries.ts";
import { readUint16 } from "../../core/protocols/dns/packets.ts";
import type { Steps } from "../../core/scheduling/limits/steps.ts";
import { buildAnswerPools, type InstanceAnswerPools } from "./instances.ts";
import type { DnsQuery } from "./message.ts";
import { type Settings, toTtlSeconds } from "./settings.ts";

export function* preparedQueryAnswerPools(
  result: ExecuteResponse["result"],
  type: number,
  settings: Settings,
): Steps<InstanceAnswerPools> {
  const own = parseDuration(result.dnsTtl);
  const ttl = own.kind === "duration" ? toTtlSeconds(own.millis) : settings.serviceTtl(result.service.toLowerCase());
  const entries = yield* buildAnswerPools(result.instances, type, { datacenter: result.datacenter, ttl, settings });
  return { ...entries, keepsOrder: !result.isShuffled };
}

/** Instances that are fetched beyond those that fit, because some may give no answer. */
const spareInstances = 8;

/** How many instances to fetch at first. The cache needs all, to give each an equal share. */
export function preparedQueryLimit(answersMax: number, settings: Settings): number {
  return settings.config.dns.useCache ? 0 : answersMax + spareInstances;
}

/** The address in the client-subnet option (RFC 7871), or else that of the sender. */
export function sourceIpOf(host: string, subnet: Bytes | undefined): string {
  const ip = subnet === undefined || readUint16(subnet, 0) === 0 ? parseSocketIp(host) : addressIn(subnet);
  return (ip && formatIp(ip)) ?? "";
}

/** Limits the answer to the subnet that asked, so that resolvers keep it apart. */
export function withSubnetScope(query: DnsQuery): DnsQuery {
  if (query.edns?.subnet === undefined) return query;
  const subnet = Uint8Array.from(query.edns.subnet);
  subnet[3] = subnet[2] as number;
  return { ...query, edns: { ...query.edns, subnet } };
}

function addressIn(subnet: Bytes): Bytes {
  const address = new Uint8Array(readUint16(subnet, 0) === 1 ? 4 : 16);
  address.set(subnet.subarray(4));
  return address;
}
