/**
 * Runs the scripts in tests/cases/dns/*.txt. A file consists of blocks. Each block has commands, a
 * line "----", and the expected output.
 *
 *   node NAME ADDRESS [id=…] [dc=dc2] [meta:KEY=VALUE…] [tagged:NAME=ADDRESS…]
 *   service NAME [id=…] [on=NODE] [address=…] [port=…] [ports=NAME:PORT,…] [tags=a,b] [weights=PASSING/WARNING] [tagged:NAME=ADDRESS:PORT…]
 *   check STATUS on=NODE [of=SERVICE ID]
 *   config KEY=JSON…              configuration settings; "dns.KEY" for those in its `dns` part
 *   recursor NAME ADDRESS…        the addresses that the recursor returns for a name
 *   prepared NAME [regexp=…]      a prepared query without instances; with regexp, a template
 *   query NAME TYPE [edns=BYTES] [subnet=ADDRESS/BITS] [tcp]
 *   short TYPE NAME…              prints one line for each name: the status and the answers' data
 *
 * A word with spaces is written in double quotes. There is no randomness: instances come in the
 * order in which they were registered.
 */

import dnsPacket from "dns-packet";
import type { Bytes } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../core/config/config.ts";
import { parseUnmappedIp } from "../../../core/formats/go/ip.ts";
import type { QueryExecutor } from "../../../core/interfaces/operations/prepared-queries.ts";
import type { Logger, Metrics } from "../../../core/ports/telemetry.ts";
import type { ZoneExtension } from "../../../plugins/dns/extension.ts";
import { Lookup } from "../../../plugins/dns/lookup.ts";
import type { MaybePromise } from "../../../plugins/dns/maybe-promise.ts";
import { addressRecord, recordType } from "../../../plugins/dns/records.ts";
import type { Recursors } from "../../../plugins/dns/recursors.ts";
import { DnsServer } from "../../../plugins/dns/server.ts";
import { constantRandom, VirtualClock } from "../../support/virtual-clock.ts";
import { checkRecord, fakeAgent, nodeRecord, serviceRecord } from "./fake-agent.ts";

/** Keeps the level and the fields of each log line, and the sum of each metric. */
export class Telemetry {
  readonly logged: string[] = [];
  readonly sums: Record<string, number> = {};
  readonly logger: Logger = {
    log: (level, _message, fields) => void this.logged.push([level, ...Object.values(fields ?? {})].join(" | ")),
    enabled: () => true,
    child: () => this.logger,
  };
  readonly metrics: Metrics = {
    counter: (name) => ({ add: this.#adder(name) }),
    gauge: () => ({ set: () => {} }),
    sample: (name, labels) => ({ observe: this.#adder(`${name} ${labels?.["node"]}`) }),
  };

  #adder(name: string): (value: number) => void {
    return (value) => {
      this.sums[name] = (this.sums[name] ?? 0) + value;
    };
  }
}

export interface Bench {
  readonly telemetry: Telemetry;
  readonly clock: VirtualClock;
  readonly agent: ReturnType<typeof fakeAgent>;
  readonly server: DnsServer;
  readonly executor: QueryExecutor;
  /** The addresses that the recursor returns, by name. */
  readonly recursor: Map<string, readonly string[]>;
  respond(packet: Bytes, transport: "udp" | "tcp"): MaybePromise<Bytes | undefined>;
}

export function bench(
  random = constantRandom(0),
  { executesQueries = true, zones = [] as readonly ZoneExtension[] } = {},
): Bench {
  const executor: QueryExecutor = { execute: () => Promise.reject(new AgentError("not-found", { message: "Query not found" })) };
  const agent = fakeAgent();
  const clock = new VirtualClock();
  const recursor = new Map<string, readonly string[]>();
  const telemetry = new Telemetry();
  const common = { agent: agent.agent, clock, logger: telemetry.logger, metrics: telemetry.metrics };
  const lookup = new Lookup({
    ...common,
    random,
    zones,
    executor: executesQueries ? executor : undefined,
    resolve: async (name, types) =>
      (recursor.get(name) ?? [])
        .map((address) => addressRecord(name, 60, parseUnmappedIp(address) ?? new Uint8Array(4)))
        .filter((record) => types.includes(recordType(record))),
  });
  const recursors = { forward: async () => undefined } as unknown as Recursors;
  const server = new DnsServer({ ...common, lookup, recursors });
  return {
    telemetry,
    agent,
    clock,
    server,
    recursor,
    executor,
    respond: (packet, transport) => server.respond(packet, transport, "127.0.0.1"),
  };
}

/** Runs the commands of one block and returns the output of its queries. */
export async function runBlock(on: Bench, commands: readonly string[]): Promise<string[]> {
  const printed: string[] = [];
  for (const line of commands) {
    const words = splitWords(line);
    const [command, first = "", second = ""] = words;
    const { store } = on.agent;
    const options = readOptions(words.slice(command === "query" || command === "node" ? 3 : 2));
    switch (command) {
      case "node":
        store.nodes.push(
          nodeRecord({
            node: first,
            address: second,
            datacenter: options.plain["dc"] ?? "dc1",
            id: options.plain["id"] ?? "",
            meta: options.meta,
            taggedAddresses: options.tagged,
          }),
        );
        break;
      case "service": {
        const tagged = Object.entries(options.tagged ?? {}).map(([name, at]) => {
          const colon = at.lastIndexOf(":");
          return [name, { address: at.slice(0, colon), port: Number(at.slice(colon + 1)) }] as const;
        });
        const [passing, warning] = (options.plain["weights"] ?? "1/1").split("/").map(Number) as [number, number];
        store.services.push(
          serviceRecord({
            service: first,
            id: options.plain["id"] ?? first,
            node: options.plain["on"] ?? "node-a",
            kind: options.plain["kind"] ?? "",
            address: options.plain["address"] ?? "",
            port: Number(options.plain["port"] ?? 80),
            ports: options.plain["ports"]?.split(",").map((shown, at) => {
              const [name = "", port] = shown.split(":");
              return { name, port: Number(port), isDefault: at === 0 };
            }),
            tags: options.plain["tags"]?.split(",") ?? [],
            weights: { passing, warning },
            taggedAddresses: tagged.length === 0 ? undefined : Object.fromEntries(tagged),
            meta: options.meta,
          }),
        );
        break;
      }
      case "check": {
        const service = store.services.find((one) => one.id === options.plain["of"]);
        const ofService = service === undefined ? {} : { serviceId: service.id, serviceName: service.service };
        store.checks.push(checkRecord({ node: options.plain["on"] ?? "node-a", status: first, ...ofService }));
        break;
      }
      case "prepared": {
        const { regexp } = options.plain;
        store.queries.push({
          name: first,
          template: { type: regexp === undefined ? "" : "name_prefix_match", regexp: regexp ?? "" },
        });
        break;
      }
      case "short":
        for (const name of words.slice(2)) printed.push(`${name} ${first}: ${await shortAnswer(on, name, first)}`);
        break;
      case "config":
        configure(on, words.slice(1));
        break;
      case "recursor":
        on.recursor.set(first, words.slice(2));
        break;
      case "query": {
        const edns = options.plain["edns"] === undefined ? undefined : Number(options.plain["edns"]);
        const packet = encodeQuery(first, second, { edns, subnet: options.plain["subnet"] });
        const transport = words.includes("tcp") ? "tcp" : "udp";
        const reply = await on.respond(packet, transport);
        printed.push(...(reply === undefined ? ["no answer"] : printReply(reply)));
        break;
      }
      default:
        throw new Error(`unknown command: ${line}`);
    }
    if (["node", "service", "check", "prepared"].includes(command)) store.changed();
  }
  return printed;
}

/** The status and the data of the answers, such as "NOERROR 10.0.0.1, 10.0.0.2". */
export async function shortAnswer(on: Bench, name: string, type = "A"): Promise<string> {
  const [head = "", ...records] = printReply((await on.respond(encodeQuery(name, type), "udp")) as Bytes);
  const answers = records.filter((line) => line.startsWith("answer")).map((line) => line.split(" ").slice(4).join(" "));
  return `${head.split(" ")[0]} ${answers.join(", ")}`.trim();
}

/** A bench on which these commands have run. */
export async function benchWith(...commands: readonly string[]): Promise<Bench> {
  const on = bench();
  await runBlock(on, commands);
  return on;
}

function configure(on: Bench, settings: readonly string[]): void {
  const config = on.agent.agent.config;
  const top: Record<string, unknown> = {};
  const dns: Record<string, unknown> = { ...config.dns };
  for (const setting of settings) {
    const equals = setting.indexOf("=");
    const key = setting.slice(0, equals);
    const value: unknown = JSON.parse(setting.slice(equals + 1));
    if (key.startsWith("dns.")) dns[key.slice(4)] = value;
    else top[key] = value;
  }
  on.agent.configure({ ...top, dns: dns as unknown as AgentConfig["dns"] });
}

interface Options {
  readonly plain: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>> | undefined;
  readonly tagged: Readonly<Record<string, string>> | undefined;
}

function readOptions(words: readonly string[]): Options {
  const found: Record<"plain" | "meta" | "tagged", Record<string, string>> = { plain: {}, meta: {}, tagged: {} };
  for (const word of words) {
    const match = /^(?:(meta|tagged):)?([^=]+)=(.*)$/.exec(word);
    if (match !== null) found[(match[1] ?? "plain") as "plain"][match[2] as string] = match[3] as string;
  }
  const some = (part: Record<string, string>) => (Object.keys(part).length === 0 ? undefined : part);
  return { plain: found.plain, meta: some(found.meta), tagged: some(found.tagged) };
}

function splitWords(line: string): string[] {
  return (line.match(/(?:[^\s"]|"[^"]*")+/g) ?? []).map((word) => (word.startsWith('"') ? word.slice(1, -1) : word));
}

export function encodeQuery(
  name: string,
  type: string,
  options: { readonly edns?: number | undefined; readonly subnet?: string | undefined } = {},
): Bytes {
  const [ip, bits] = options.subnet?.split("/") ?? [];
  const subnet = ip === undefined ? [] : [{ code: 8, ip, sourcePrefixLength: Number(bits), family: ip.includes(":") ? 2 : 1 }];
  const opt = { type: "OPT", name: ".", udpPayloadSize: options.edns, flags: 0, options: subnet };
  const additionals = options.edns === undefined ? [] : [opt];
  const message = { id: 4660, type: "query", flags: 0x100, questions: [{ name, type }], additionals };
  return dnsPacket.encode(message as unknown as dnsPacket.Packet);
}

interface LooseRecord {
  readonly name: string;
  readonly type: string;
  readonly ttl?: number;
  readonly data?: unknown;
  readonly udpPayloadSize?: number;
  readonly options?: readonly {
    readonly code: number;
    readonly data: Buffer;
    readonly ip?: string;
    readonly sourcePrefixLength?: number;
    readonly scopePrefixLength?: number;
  }[];
}

/** Formats a message for people: status, flags and size, then the records of each section. */
export function printReply(reply: Bytes): string[] {
  const message = dnsPacket.decode(Buffer.from(reply)) as unknown as Record<
    "answers" | "authorities" | "additionals",
    readonly LooseRecord[]
  > & {
    readonly rcode: string;
    readonly flags: number;
  };
  const flags = [
    [0x400, "aa"],
    [0x200, "tc"],
    [0x100, "rd"],
    [0x80, "ra"],
  ] as const;
  const lines = [
    `${message.rcode} ${flags.flatMap(([bit, name]) => ((message.flags & bit) === 0 ? [] : [name])).join(" ")} ${reply.length} bytes`,
  ];
  for (const [section, title] of [
    ["answers", "answer"],
    ["authorities", "authority"],
    ["additionals", "additional"],
  ] as const) {
    for (const record of message[section]) lines.push(`${title}: ${printRecord(record)}`);
  }
  return lines;
}

function printRecord(record: LooseRecord): string {
  if (record.type === "OPT") {
    const subnets = (record.options ?? []).map((option) =>
      option.code === 15
        ? ` EDE ${option.data.readUInt16BE()}`
        : ` subnet ${option.ip}/${option.sourcePrefixLength}/${option.scopePrefixLength}`,
    );
    return `OPT ${record.udpPayloadSize}${subnets.join("")}`;
  }
  const { data } = record;
  const texts = Array.isArray(data) ? data.map((text) => JSON.stringify(String(text))).join(" ") : undefined;
  const fields = typeof data === "object" && data !== null ? Object.values(data).join(" ") : String(data);
  return `${record.name} ${record.ttl} ${record.type} ${texts ?? fields}`;
}
