/**
 * The ports over the `node:` modules, which Bun and Deno have too. A runtime uses every port from
 * here for which it passes the contract suite, except where a port of its own is faster.
 *
 * Nothing is loaded before it is first used, so that `consul members` does not pay for datagrams,
 * TLS and child processes.
 */

import type { Millis } from "../../../core/base/types/ids.ts";
import { WarningRelay } from "../../../core/base/warnings/relay.ts";
import { proxyFromEnvironment } from "../../../core/formats/go/http-proxy.ts";
import type { Certificates } from "../../../core/ports/certificates.ts";
import type { Crypto } from "../../../core/ports/crypto.ts";
import type { Datagrams } from "../../../core/ports/datagrams.ts";
import type { FileWatch } from "../../../core/ports/file-watch.ts";
import type { HttpClient, HttpServer } from "../../../core/ports/http.ts";
import type { Http2 } from "../../../core/ports/http2.ts";
import type { Memory } from "../../../core/ports/memory.ts";
import type { Compression } from "../../../core/ports/mod.ts";
import type { ProcessRunner } from "../../../core/ports/process-runner.ts";
import type { Random } from "../../../core/ports/random.ts";
import type { Storage } from "../../../core/ports/storage.ts";
import type { Streams, Tls } from "../../../core/ports/streams.ts";
import { ConnectionBudget } from "../../../core/scheduling/limits/connection-budget.ts";
import { memoryShareBytes } from "../../../core/scheduling/limits/memory-shares.ts";
import { certificates } from "../portable/crypto/certificates.ts";
import { createRandom, seedFromBytes } from "../portable/crypto/random.ts";
import type { Factories } from "../portable/factories.ts";
import { type HostedRuntime, type RuntimeOptions, telemetryFactories } from "../portable/hosted-runtime.ts";
import { createHttpClient } from "../portable/http/http-client.ts";
import { compression } from "./compression.ts";
import { createCrypto } from "./crypto.ts";
import { createHost } from "./host/host.ts";
import type { OutputSinkOptions } from "./host/output-sink.ts";
import { createHttp2 } from "./http/http2.ts";
import { ConnectionAdmission } from "./net/admission.ts";
import type { OpenListener } from "./net/listener.ts";
import { SocketStream } from "./net/socket-stream.ts";
import { connectSocket, createStreams, type NameResolver } from "./net/streams.ts";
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

type OnDemandPorts = typeof import("./on-demand.ts");
let onDemandPorts: OnDemandPorts | undefined;

export type { RuntimeOptions };

/** A runtime on a complete operating system. It has every port. */
export interface FullRuntime extends HostedRuntime {
  readonly compression: Compression;
  readonly warnings: WarningRelay;
  readonly datagrams: Datagrams;
  readonly streams: Streams;
  readonly tls: Tls;
  readonly certificates: Certificates;
  readonly processes: ProcessRunner;
  readonly httpServer: HttpServer;
  readonly httpClient: HttpClient;
  readonly http2: Http2;
  readonly fileWatch: FileWatch;
  readonly openStorage: (dataDirectory: string | undefined) => Promise<Storage>;
  /** Returns unused memory to the system. Absent where the engine does that by itself. */
  releaseMemory?(): void;
}

/** The ports, and the parts from which several of them are built. */
export interface NodeApiParts extends FullRuntime {
  readonly memory: Memory;
  /** How standard output is written without waiting. */
  readonly outputSink: OutputSinkOptions;
  /** Binds UDP sockets. `datagrams` adds retries, multicast and exchanges. */
  readonly udp: Datagrams;
  /** If undefined, listeners are plain ones of node:net and node:tls. */
  readonly openListener: OpenListener | undefined;
  readonly resourceExhaustion: ExhaustionRetrier;
  readonly admission: ConnectionAdmission;
  readonly names: () => NameResolver;
}

/** A runtime copies these factories, and replaces those in which it differs. */
export function nodeApiFactories(options: RuntimeOptions): Factories<NodeApiParts> {
  return {
    ...telemetryFactories(options),
    name: () => "node-api",
    clock: () => createClock(),
    crypto: () => createCrypto(),
    random: ({ crypto }) => new LateRandom(crypto),
    warnings: () => new WarningRelay(),
    certificates: () => certificates,
    compression: () => compression,
    memory: () => v8Memory,
    bootId: () => () => import("./system/boot-id.ts").then(({ bootId }) => bootId()),

    resourceExhaustion: ({ clock, logger, warnings }) => new ExhaustionRetrier(clock, logger, warnings),
    outputSink: () => ({}),
    host: ({ clock, resourceExhaustion, outputSink }) => createHost(clock, resourceExhaustion, outputSink),
    fileWatch: ({ clock, resourceExhaustion }) => createFileWatchOfDisk(clock, resourceExhaustion),
    processes: ({ clock, resourceExhaustion }) => createProcesses(clock, resourceExhaustion),
    openStorage: createStorageOpener,

    names: createLazyResolver,
    udp: createLazyUdp,
    datagrams: createRetryingDatagrams,
    openListener: () => undefined,
    admission: ({ host, resourceExhaustion, memory }) =>
      new ConnectionAdmission(host.fileDescriptorsMax, resourceExhaustion, () => budgetOf(memory), memory),
    streams: ({ clock, names, admission, resourceExhaustion, openListener }) =>
      createStreams({ clock, names, admission, resourceExhaustion, open: openListener }),
    tls: ({ clock }) => createTls(clock),
    http2: ({ clock }) => createHttp2(clock),
    httpServer: createLazyHttpServer,
    httpClient: createSocketHttpClient,
  };
}

function createStorageOpener({ clock, crypto, logger, warnings }: NodeApiParts): FullRuntime["openStorage"] {
  return async (dataDirectory) => {
    const { openStorage } = await import("./storage/storage.ts");
    return openStorage({ dataDirectory, clock, crypto, logger, warnings });
  };
}

/**
 * Every agent loads these ports when it starts to listen. Later it may have no free file descriptor
 * with which to read them.
 */
async function loadOnDemandPorts(): Promise<OnDemandPorts> {
  onDemandPorts ??= await import("./on-demand.ts");
  return onDemandPorts;
}

/** Returns a function that creates a port when it is first called. */
function createOnDemand<Port>(create: (ports: OnDemandPorts) => Port): () => Promise<Port> {
  let port: Port | undefined;
  return async () => {
    const ports = await loadOnDemandPorts();
    port ??= create(ports);
    return port;
  };
}

/** The resolver and the sockets use each other, so it reads the other parts at its first use. */
function createLazyResolver(parts: NodeApiParts): () => NameResolver {
  const load = createOnDemand(({ createDnsResolver }) => {
    const { clock, crypto, datagrams, streams, host } = parts;
    return createDnsResolver({ clock, crypto, datagrams, streams, host });
  });
  const resolver: NameResolver = {
    resolve: async (name, cancel) => (await load()).resolve(name, cancel),
    port: async (service, network) => (await load()).port(service, network),
  };
  return () => resolver;
}

function createLazyUdp({ clock }: NodeApiParts): Datagrams {
  const load = createOnDemand(({ createDatagrams }) => createDatagrams(clock));
  return { bind: async (at, receive, options) => (await load()).bind(at, receive, options) };
}

function createLazyHttpServer({ clock, logger, admission, openListener, warnings }: NodeApiParts): HttpServer {
  const load = createOnDemand(({ createHttpServer }) => createHttpServer(clock, logger, admission, openListener, warnings));
  return { serve: async (options) => (await load()).serve(options) };
}

function createRetryingDatagrams({ clock, udp, names, resourceExhaustion }: NodeApiParts): Datagrams {
  const { resolve } = names();
  return {
    // The default of net.inet.udp.maxdgram.
    ...(process.platform === "darwin" && { payloadBytesMax: 9216 }),
    async bind(at, receive, options) {
      // A runtime may have replaced `udp` with a port that does not load them.
      await loadOnDemandPorts();
      return resourceExhaustion.retry(() => udp.bind(at, receive, options), bindTimeout);
    },
    async joinGroup(group, via, receive) {
      const { joinMulticastGroup } = await loadOnDemandPorts();
      return joinMulticastGroup(clock, group, via, receive);
    },
    async exchange(to, payload, options) {
      const { exchange } = await loadOnDemandPorts();
      const attempt = (timeout: Millis) => exchange({ clock, resolve }, to, payload, { ...options, timeout });
      return resourceExhaustion.retry(attempt, options.timeout);
    },
  };
}

function createSocketHttpClient({ clock, tls, http2, host, names, resourceExhaustion }: NodeApiParts): HttpClient {
  return createHttpClient({
    clock,
    tls,
    http2,
    proxies: proxyFromEnvironment(host.env),
    async connect(to, options) {
      const connect = () => connectSocket(clock, names, to, options);
      const socket = await resourceExhaustion.retry(connect, options.waitMax, options.onResourceWait);
      return new SocketStream(socket);
    },
  });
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
