/**
 * Reads gRPC as an agent of Consul does. It knows the fields from the recordings, and shares no
 * table with plugins/grpc.
 */
import { Buffer } from "node:buffer";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { Address } from "../../core/ports/net.ts";
import type { ByteStream } from "../../core/ports/streams.ts";
import { firstByte } from "../../core/protocols/rpc/first-byte.ts";
import { flag, frame, frameType, Http2Peer, preface, requestFrame, word } from "./http2-peer.ts";
import { recording } from "./recordings.ts";
import { createRuntime } from "./this-runtime.ts";
import { waitLimit } from "./wait-limit.ts";

// biome-ignore lint/suspicious/noExplicitAny: messages are compared with JSON
export type Decoded = Record<string, any>;

const fields = recording<Record<string, Record<string, string>>>("2.1/subscribe/fields");
const runtime = createRuntime({ logSink: () => {} });

export const subscribePath = "/subscribe.StateChangeSubscription/Subscribe";
const windowMax = 2 ** 30;

/** As in the recordings, a message has only the fields that were on the wire. */
function decoded(type: string, bytes: Uint8Array, table = fields[type] ?? {}): Decoded {
  const reader = new BinaryReader(bytes);
  const message = {} as Decoded;
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const [name = `${number}`, stated] = table[number]?.split(": ") ?? [];
    if (stated === undefined) message[name] = Buffer.from(reader.skip(wireType)).toString("hex").replace(/^00$/, "");
    else if (stated.startsWith("repeated ")) message[name] = [...(message[name] ?? []), fieldOf(stated.slice(9), reader)];
    else if (stated.startsWith("map ")) {
      const { key, value } = decoded("", reader.bytes(), { 1: "key: string", 2: `value: ${stated.split(" ").at(-1)}` });
      message[name] = { ...message[name], [key]: value };
    } else message[name] = fieldOf(stated, reader);
  }
  return message;
}

function fieldOf(type: string, reader: BinaryReader): unknown {
  if (type === "string" || type === "bool" || type === "double") return reader[type]();
  return /^(?:enum|u?int\d+)$/.test(type) ? Number(reader.int64()) : decoded(type, reader.bytes());
}

export function messagesIn(type: string, body: Buffer): Decoded[] {
  const messages: Decoded[] = [];
  for (let at = 0; at + 5 <= body.length && at + 5 + body.readUInt32BE(at + 1) <= body.length;) {
    const end = at + 5 + body.readUInt32BE(at + 1);
    messages.push(decoded(type, body.subarray(at + 5, end)));
    at = end;
  }
  return messages;
}

/** The state that events add up to. `index` is 0 until the snapshot has ended. */
export function viewOf(events: readonly Decoded[]) {
  const instances: Record<string, Decoded> = {};
  let index = 0;
  for (const event of events) {
    if (event["EndOfSnapshot"] || index > 0) index = event["Index"];
    for (const { ServiceHealth } of event["EventBatch"]?.Events ?? [event]) {
      if (ServiceHealth === undefined) continue;
      const { Node, Service } = ServiceHealth.CheckServiceNode;
      // Consul's agents read the namespace of each service without a check for nil.
      const key = `${Node.Node}/${Service.EnterpriseMeta.Namespace ?? ""}${Service.ID}`;
      if (ServiceHealth.Op === 1) delete instances[key];
      else instances[key] = ServiceHealth.CheckServiceNode;
    }
  }
  return { instances, index, beginsAnew: events[0]?.["NewSnapshotToFollow"] === true };
}

export function connectTo(at: Address): Promise<ByteStream> {
  return runtime.streams.connect(at, { timeout: waitLimit });
}

/** A connection to a server port. Unless `window` is small, it reads all that it is sent. */
export class GrpcClient {
  readonly peer: Http2Peer;
  #lastId = -1;

  constructor(connection: ByteStream, window = windowMax) {
    const windows = [frame(frameType.settings, 0, 0, Buffer.concat([Uint8Array.of(0, 4), word(window)]))];
    windows.push(frame(frameType.window, 0, 0, word(windowMax)));
    this.peer = new Http2Peer(connection, Buffer.concat([Uint8Array.of(firstByte.grpc), preface, ...windows]));
  }

  /** Sends `body` as it is. Returns the number of the stream. */
  send(path: string, body: Uint8Array, headers: Record<string, string> = {}): number {
    this.#lastId += 2;
    const all = { ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers };
    this.peer.send(requestFrame(this.#lastId, all, 0), frame(frameType.data, flag.endStream, this.#lastId, body));
    return this.#lastId;
  }

  /** Resolves with the code and the text, such as "0 ". */
  async status(id: number): Promise<string> {
    const { headers } = await this.peer.response(id);
    return `${headers["grpc-status"]} ${decodeURIComponent(headers["grpc-message"] ?? "")}`;
  }

  subscribe(service: string, { topic = 1, token = "", index = 0, datacenter = "" } = {}) {
    const id = this.send(subscribePath, request({ 1: topic, 2: service, 3: token, 4: index, 5: datacenter }));
    const events = (): Decoded[] => messagesIn("Event", this.peer.stream(id).body);
    const names = (): string[] => Object.keys(viewOf(events()).instances).sort();
    return {
      id,
      events,
      status: () => this.status(id),
      /** Resolves when the view has exactly these instances, as "NODE/ID". */
      shows: (...wanted: string[]): Promise<void> =>
        this.peer.until(
          () => viewOf(events()).index > 0 && names().join() === wanted.sort().join(),
          () => `the view has [${names()}], and the headers are ${JSON.stringify(this.peer.stream(id).headers)}`,
        ),
    };
  }
}

/** A message of numbers and texts, with its length in front. */
export function request(values: Readonly<Record<number, string | number>>): Buffer {
  const writer = new BinaryWriter();
  for (const [number, value] of Object.entries(values))
    if (typeof value === "number") writer.tag(Number(number), WireType.Varint).uint64(value);
    else writer.tag(Number(number), WireType.LengthDelimited).string(value);
  const message = writer.finish();
  return Buffer.concat([Uint8Array.of(0), word(message.length), message]);
}
