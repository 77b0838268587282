/**
 * The ports over the `node:` modules, which Bun and Deno have too. A runtime uses every port from
 * here for which it passes the contract suite, except where a port of its own is faster.
 *
 * Nothing is loaded before it is first used, so that `consul members` does not pay for datagrams,
 * TLS and child processes.
 */

import type { DnsResolver } from "../../core/dns/names.ts";
import { proxyFromEnvironment } from "../../core/go/http-proxy.ts";
import { ConnectionBudget } from "../../core/limits/connection-budget.ts";
import { memoryShareBytes } from "../../core/limits/memory-shares.ts";
import type { Certificates } from "../../core/ports/certificates.ts";
import type { Clock } from "../../core/ports/clock.ts";
import type { Crypto } from "../../core/ports/crypto.ts";
import type { Datagrams } from "../../core/ports/datagrams.ts";
import type { FileWatch } from "../../core/ports/file-watch.ts";
import type { Host } from "../../core/ports/host.ts";
import type { HttpClient, HttpServer } from "../../core/ports/http.ts";
import type { Http2 } from "../../core/ports/http2.ts";
import type { Memory } from "../../core/ports/memory.ts";
import type { Compression, Runtime } from "../../core/ports/mod.ts";
import type { ProcessRunner } from "../../core/ports/process-runner.ts";
import type { Random } from "../../core/ports/random.ts";
import type { Storage } from "../../core/ports/storage.ts";
import type { Streams, Tls } from "../../core/ports/streams.ts";
import type { Logger, LogLevel, LogMonitor } from "../../core/ports/telemetry.ts";
import type { Millis } from "../../core/types/ids.ts";
import { WarningRelay } from "../../core/warnings/relay.ts";
import { certificates } from "../shared/crypto/certificates.ts";
import { createRandom, seedFromBytes } from "../shared/crypto/random.ts";
import { createHttpClient } from "../shared/http/http-client.ts";
import { createTelemetry, type LogSink, type MetricsReader, type RootLogger } from "../shared/telemetry/telemetry.ts";
import { compression } from "./compression.ts";
import { createCrypto } from "./crypto.ts";
import { createHost } from "./host/host.ts";
import type { OutputSinkOptions } from "./host/output-sink.ts";
import { createHttpServer } from "./http/http-server.ts";
import { createHttp2 } from "./http/http2.ts";
import { ConnectionAdmission } from "./net/admission.ts";
import { createDatagrams, exchange, joinMulticastGroup } from "./net/datagrams.ts";
import type { OpenListener } from "./net/listener.ts";
import { createDnsResolver } from "./net/names.ts";
import { SocketStream } from "./net/socket-stream.ts";
import { connectSocket, createStreams } from "./net/streams.ts";
import { createProcesses } from "./processes/processes.ts";
import { createFileWatchOfDisk } from "./storage/file-watch.ts";
import { createClock } from "./system/clock.ts";
import { garbageLimiter } from "./system/garbage.ts";
import { v8Memory } from "./system/memory.ts";
import { ExhaustionRetrier } from "./system/resource-exhaustion.ts";
import { createTls } from "./tls/tls.ts";

/** How long resource exhaustion may delay a datagram socket. DNS clients soon retry. */
const bindTimeout: Millis = 1_000;

/** All agents of a thread have one memory limit, and so one budget. */
let threadBudget: ConnectionBudget | undefined;

export interface RuntimeOptions {
  /** Receives the log lines. Default: standard output, indented by four spaces as in Consul. */
  readonly logSink?: LogSink;
  /** Default "info". */
  readonly logLevel?: LogLevel;
  readonly logJson?: boolean;
  /** True: log lines are held back until `logger.openGate()`, so that the banner comes first. */
  readonly gated?: boolean;
}

/** A runtime on a complete operating system. It has every port. */
export interface FullRuntime extends Runtime {
  readonly compression: Compression;
  readonly logger: RootLogger;
  readonly logFollow: LogMonitor;
  readonly metrics: MetricsReader;
  readonly warnings: WarningRelay;
  readonly datagrams: Datagrams;
  readonly streams: Streams;
  readonly tls: Tls;
  readonly certificates: Certificates;
  readonly processes: ProcessRunner;
  readonly httpServer: HttpServer;
  readonly httpClient: HttpClient;
  readonly http2: Http2;
  readonly host: Host;
  readonly fileWatch: FileWatch;
  readonly openStorage: (dataDirectory: string | undefined) => Promise<Storage>;
  /** Returns unused memory to the system. Absent where the engine does that by itself. */
  releaseMemory?(): void;
}

/** The parts that each runtime implements separately. */
export interface RuntimeSpecificParts {
  readonly name: string;
  /** How standard output is written without waiting. */
  readonly outputSink?: OutputSinkOptions;
  /** AES-GCM for keys of 24 bytes. Default: node:crypto. */
  readonly aes192?: Pick<Crypto, "seal" | "open">;
  /** Default: that of V8. */
  createMemory?(host: Host): Memory;
  /** Default: `setImmediate`. */
  readonly soon?: Clock["soon"];
  /** Default: node:dgram. */
  createDatagrams?(clock: Clock): Datagrams;
  /** Default: plain listeners of node:net and node:tls. */
  createListeners?(clock: Clock): OpenListener;
}

export function createNodeApiRuntime(parts: RuntimeSpecificParts, options: RuntimeOptions): FullRuntime {
  const clock = createClock(parts.soon);
  const crypto = createCrypto(parts.aes192);
  const warnings = new WarningRelay();
  const laterLogger: Pick<Logger, "log"> = { log: (level, message, fields) => logger.log(level, message, fields) };
  const resourceExhaustion = new ExhaustionRetrier(clock, laterLogger, warnings);
  const host = createHost(clock, resourceExhaustion, parts.outputSink);
  const { logger, metrics } = createTelemetry({
    clock,
    level: options.logLevel ?? "info",
    json: options.logJson === true,
    sink: options.logSink ?? ((line) => host.stdout(`${line}\n`)),
    gated: options.gated === true,
  });
  const tls = createTls(clock);
  const sockets = parts.createDatagrams?.(clock) ?? createDatagrams(clock);
  const memory = parts.createMemory?.(host) ?? v8Memory;
  const datagrams: Datagrams = {
    // The default of net.inet.udp.maxdgram.
    ...(process.platform === "darwin" && { payloadBytesMax: 9216 }),
    bind: (at, receive, options) => resourceExhaustion.retry(() => sockets.bind(at, receive, options), bindTimeout),
    joinGroup: (group, via, receive) => joinMulticastGroup(clock, group, via, receive),
    exchange: (to, payload, options) =>
      resourceExhaustion.retry(
        (timeout) =>
          exchange({ clock, resolve: (name, cancel) => names().resolve(name, cancel) }, to, payload, { ...options, timeout }),
        options.timeout,
      ),
  };
  const admission = new ConnectionAdmission(host.fileDescriptorsMax, resourceExhaustion, () => budgetOf(memory), memory);
  const listeners = parts.createListeners?.(clock);
  let known: DnsResolver | undefined;
  const names = (): DnsResolver => {
    known ??= createDnsResolver({ clock, crypto, datagrams, streams, host });
    return known;
  };
  const streams = createStreams({ clock, names, admission, resourceExhaustion, open: listeners });
  return {
    name: parts.name,
    clock,
    random: new LateRandom(crypto),
    crypto,
    host,
    memory,
    fileWatch: createFileWatchOfDisk(clock, resourceExhaustion),
    logger,
    logFollow: { follow: (options, take) => logger.addSink(take, options) },
    metrics,
    warnings,
    tls,
    certificates,
    compression,
    datagrams,
    streams,
    processes: createProcesses(clock, resourceExhaustion),
    httpServer: createHttpServer(clock, logger, admission, listeners, warnings),
    http2: createHttp2(clock),
    httpClient: createHttpClient({
      clock,
      tls,
      proxies: proxyFromEnvironment(host.env),
      connect: async (to, options) =>
        new SocketStream(
          await resourceExhaustion.retry(() => connectSocket(clock, names, to, options), options.waitMax, options.onResourceWait),
        ),
    }),
    bootId: () => import("./system/boot-id.ts").then(({ bootId }) => bootId()),
    async openStorage(dataDirectory) {
      const { openStorage } = await import("./storage/storage.ts");
      return openStorage({ dataDirectory, clock, crypto, logger, warnings });
    },
  };
}

function budgetOf(memory: Memory): ConnectionBudget {
  threadBudget ??= new ConnectionBudget(memoryShareBytes("connections", memory.limits()), garbageLimiter(memory));
  return threadBudget;
}

/**
 * The seed is created at the first draw, because it loads node:crypto, and most commands draw
 * nothing.
 */
class LateRandom implements Random {
  readonly #crypto: Crypto;
  #random: Random | undefined;

  constructor(crypto: Crypto) {
    this.#crypto = crypto;
  }

  uint32(): number {
    return this.#seeded().uint32();
  }

  fork(label: string): Random {
    return this.#seeded().fork(label);
  }

  #seeded(): Random {
    this.#random ??= createRandom(seedFromBytes(this.#crypto.randomBytes(16)));
    return this.#random;
  }
}
