import type { Server, Socket } from "node:net";
import { messageOf, unreachable } from "../../../../core/base/errors/errors.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import type { WarningSink } from "../../../../core/base/warnings/warnings.ts";
import type { Clock, Timer } from "../../../../core/ports/clock.ts";
import type { ConnectionAccount } from "../../../../core/ports/connection-account.ts";
import type { HttpServeOptions, HttpServer } from "../../../../core/ports/http.ts";
import type { Http2 } from "../../../../core/ports/http2.ts";
import type { Address } from "../../../../core/ports/net.ts";
import type { PeerCertificate, TlsOptions } from "../../../../core/ports/streams.ts";
import type { Logger } from "../../../../core/ports/telemetry.ts";
import { FairSemaphore } from "../../../../core/scheduling/limits/fair-semaphore.ts";
import { RefusalLog } from "../../../../core/scheduling/limits/refusal-log.ts";
import { SocketIoBatcher } from "../../portable/batches.ts";
import type { ConnectionAdmission } from "../net/admission.ts";
import { type Listener, type OpenListener, openListener } from "../net/listener.ts";
import { SocketStream } from "../net/socket-stream.ts";
import { removeStaleSocket } from "../net/stale-socket.ts";
import { keepAliveDelay } from "../net/streams.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { type AdmittedClient, PerIpLimiter } from "./connection/clients.ts";
import { Exchange } from "./connection/exchange.ts";
import { callFetchHandler } from "./connection/fetch.ts";
import { HttpConnection, lingerBytesMax, type SharedServerContext, type TimeoutTarget } from "./connection/http-connection.ts";
import { HttpQueues } from "./connection/queues.ts";
import { createHttp2 } from "./http2.ts";
import { HttpsHandshakes } from "./https-handshake.ts";

/**
 * The maximum time from the first byte of a request to the end of its head. This limits how long a
 * client can hold a connection by sending its headers slowly.
 */
export const readHeaderTimeout: Millis = 10_000;

/** The maximum time from the first byte of a request to the end of its body. */
export const readRequestTimeout: Millis = 300_000;

/**
 * The maximum time that a connection stays open without a request. Go has no limit. This one is
 * longer than any client or proxy keeps a connection.
 */
export const idleTimeout: Millis = 3_600_000;

/** The maximum time that a client may take to read its response. */
export const writeTimeout: Millis = 300_000;

/**
 * How long to wait for the client to close after we have closed our side. Closing the connection at
 * once could reset it before the client has read the response. Go waits 500 ms.
 */
const lingerTimeout: Millis = 1_000;

/** How often connections are checked against these limits. */
export const timeoutSweepInterval: Millis = 500;
/** How often they are checked while all connections are idle or in blocking queries. */
const quietSweepInterval: Millis = 10_000;

/** The maximum number of concurrent requests on one HTTP/2 connection. Go's server allows 250. */
export const streamsPerConnectionMax = 1000;
/** No more fits into the frames of one request, unless its headers repeat each other. */
const streamHeaderBytesMax = 256 * 1024;
/** The most that a connection is charged besides the content of its request: TLS and HTTP/2. */
const connectionBytesMax = 192 * 1024;

/**
 * How many connections beyond a client's limit stay open just to receive an error, at all listeners
 * together. A single client can have at most half. Further ones are closed at once.
 */
const rejectionsMax = 128;
/** Their file descriptors come from the reserve for Raft and files, so their share is small. */
const rejectionsDescriptorShare = 1 / 32;

const net = lazyBuiltin<typeof import("node:net")>("node:net");

/**
 * HTTP over node:net, for all runtimes. There is no other way in, so every request meets the same
 * grammar and the same limits.
 *
 *   node:net / node:tls ──▶ HTTP/1.x: one request at a time ─┬─▶ `direct`, which answers the agent's API
 *              node:tls ──▶ HTTP/2: one on each stream ──────┘└▶ `fetch`, for web-standard handlers
 *
 * The runtimes' own HTTP/1 servers are not used, because their buffers cannot be charged to the
 * memory budget. `node:http` also starts all pipelined requests at once, and parses some requests
 * differently than proxies do. ARCHITECTURE.md has the details.
 *
 * There are limits for the size of headers (431), for the time that a head, a request, a pause
 * between requests and the reading of an answer may take, and for the
 * connections of one client (connection/clients.ts). Memory is charged to the account of each
 * connection (core/scheduling/limits/connection-budget.ts).
 */
export function createHttpServer(
  clock: Clock,
  logger: Logger,
  admission: ConnectionAdmission,
  open: OpenListener = openListener,
  warnings?: WarningSink,
): HttpServer {
  const refusals = new RefusalLog(clock, logger, warnings);
  const clients = new PerIpLimiter(admission, refusals);
  const http2 = createHttp2(clock);
  let rejections: FairSemaphore | undefined;
  return {
    async serve(options) {
      admission.budget();
      const handshakes = new HttpsHandshakes(clock, admission.descriptorsMax, refusals);
      rejections ??= new FairSemaphore(Math.min(rejectionsMax, Math.ceil(admission.descriptorsMax * rejectionsDescriptorShare)));
      const connections = new Connections(clock, options, logger, {
        admission,
        clients,
        http2,
        handshakes,
        rejections,
        refusals,
      });
      if ("path" in options.at && (await removeStaleSocket(options.at.path)))
        logger.child("agent").log("warn", "Replacing socket", { path: options.at.path });
      const listener = await open(
        "path" in options.at ? { ...options.at, access: options.socketAccess } : options.at,
        createServer,
        (socket) => connections.accept(socket),
      );
      return { local: listener.local, close: (deadline) => connections.close(listener, deadline) };
    },
  };
}

function createServer(accept: (socket: Socket) => void): Server {
  return net().createServer({ allowHalfOpen: true, noDelay: true }, accept);
}

/** A client at a Unix socket has no address. It gets the host "" and the port 0. */
function addressOf(socket: Socket): Address {
  return { host: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 };
}

interface Resources {
  readonly admission: ConnectionAdmission;
  readonly clients: PerIpLimiter;
  readonly http2: Http2;
  readonly handshakes: HttpsHandshakes;
  readonly rejections: FairSemaphore;
  readonly refusals: RefusalLog;
}

/** All connections of one listener. */
class Connections implements SharedServerContext {
  readonly direct: SharedServerContext["direct"];
  readonly fetch: SharedServerContext["fetch"];
  readonly headerBytesMax: number;
  readonly queues: HttpQueues;
  readonly batches: SocketIoBatcher;
  readonly #clock: Clock;
  readonly #options: HttpServeOptions;
  readonly #logger: Logger;
  readonly #resources: Resources;
  /** Connections, and the streams of HTTP/2. */
  readonly #open = new Set<TimeoutTarget>();
  readonly #shakingHands = new Set<Socket>();
  /** The layer of TLS above a socket. */
  readonly #secured = new WeakMap<Socket, Socket>();
  /** Keyed by a connection's address, which is the same object for all its requests. */
  readonly #peers = new WeakMap<Address, PeerCertificate>();
  /**
   * The time of the last sweep. The limits are seconds long, so the clock need not be read for each
   * request.
   */
  #now: Millis;
  #whenEmpty: (() => void) | undefined;
  /** Runs only while there are connections, so that an idle agent is not woken up. */
  #sweeping: Timer | undefined;
  #sweepInterval: Millis = timeoutSweepInterval;
  /** Whether a connection has asked for the time since the last sweep. */
  #isActive = false;

  constructor(clock: Clock, options: HttpServeOptions, logger: Logger, resources: Resources) {
    this.#clock = clock;
    this.#options = options;
    this.#logger = logger;
    this.#resources = resources;
    this.queues = new HttpQueues(clock, resources.refusals, options.limits.renewalPaths);
    this.batches = new SocketIoBatcher(clock);
    this.#now = clock.monotonic();
    this.headerBytesMax = options.limits.headerBytesMax;
    this.fetch = (request) => callFetchHandler(options, request, this.#peers.get(request.from));
    this.direct = options.direct ?? (() => undefined);
  }

  now(): Millis {
    this.#isActive = true;
    if (this.#sweepInterval > timeoutSweepInterval) this.#keepTime();
    return this.#now;
  }

  accept(socket: Socket): void {
    socket.on("error", ignored);
    const from = addressOf(socket);
    // After a reset, the request can still be read, but not the address. Its sender would pass for
    // a client of a Unix socket, which counts as local.
    if (from.host === "" && "port" in this.#options.at) {
      socket.destroy();
      return;
    }
    this.batches.onAccepted();
    socket.setKeepAlive(true, keepAliveDelay);
    const { tls, at, limits } = this.#options;
    const port = "path" in at ? at.path : String(socket.localPort);
    const connectionsMax = limits.connectionsPerClientMax();
    // A body is charged up to twice its size.
    const configuredBytes = connectionsMax * (connectionBytesMax + 2 * (limits.requestBytesMax ?? 0));
    const owner = { port, host: from.host, configuredBytes, evict: () => this.#evict(socket) };
    const account = this.#resources.admission.openAccount(owner, "limits.http_max_conns_per_client");
    if (account === undefined) {
      if (tls === undefined) socket.end(tooManyConnections, () => socket.destroy());
      else socket.destroy();
      return;
    }
    socket.once("close", () => account.close());
    const client = this.#resources.clients.admit(from, account, connectionsMax);
    if (tls !== undefined)
      void (client === undefined ? this.#refuseSecure(socket, account, tls()) : this.#secure(socket, client, tls()));
    else if (client === undefined) this.#refuse(socket, from.host);
    else this.#serve(socket, client);
  }

  #evict(socket: Socket): void {
    this.#secured.get(socket)?.destroy();
    socket.destroy();
  }

  /** The client's limit counts this connection already, so handshakes cannot pile up. */
  async #secure(socket: Socket, client: AdmittedClient, options: TlsOptions): Promise<void> {
    const secured = await this.#handshake(socket, client.account, options);
    if (secured === undefined) return client.left();
    const { socket: secure, peer } = secured;
    this.#peers.set(client.address, peer);
    const secureClient = { ...client, isSecure: true };
    if (secure.alpnProtocol === "h2") return this.#serveStreams(secure, secureClient);
    this.#serve(secure, secureClient);
    secure.resume();
  }

  #refuse(socket: Socket, host: string): void {
    if (this.#resources.rejections.take(host)) this.#sendRefusal(socket, host);
    else socket.end(tooManyConnections, () => socket.destroy());
  }

  /** The handshake is paid from the same budget of time as all others. */
  async #refuseSecure(socket: Socket, account: ConnectionAccount, options: TlsOptions): Promise<void> {
    const { rejections } = this.#resources;
    const { host } = addressOf(socket);
    if (!rejections.take(host)) return void socket.destroy();
    const secured = await this.#handshake(socket, account, { ...options, protocols: ["http/1.1"] });
    if (secured === undefined) return rejections.leave(host);
    this.#sendRefusal(secured.socket, host);
  }

  /**
   * Sends a 429, and waits for the client to close. If we closed first, the client's request would
   * cause a reset, after which Windows discards the response. Releases the slot in `rejections`.
   */
  #sendRefusal(socket: Socket, host: string): void {
    const forget = this.#track({ waitsFor: "end", since: this.#clock.monotonic(), destroy: () => socket.destroy() });
    socket.once("close", () => {
      forget();
      this.#resources.rejections.leave(host);
    });

    let discardedBytes = 0;
    socket.on("data", (chunk: Uint8Array) => {
      discardedBytes += chunk.length;
      if (discardedBytes > lingerBytesMax) socket.pause();
    });
    socket.end(tooManyConnections);
    socket.resume();
  }

  /** Resolves with a paused socket. Closes the connection and returns undefined if that fails. */
  async #handshake(
    socket: Socket,
    account: ConnectionAccount,
    options: TlsOptions,
  ): Promise<Awaited<ReturnType<HttpsHandshakes["run"]>> | undefined> {
    const from = socket.remoteAddress ?? "";
    this.#shakingHands.add(socket);
    const secured = await this.#resources.handshakes
      .run(socket, options, account)
      .catch((error: unknown) => this.#logger.log("debug", "TLS handshake error", { from, error: messageOf(error) }));
    if (!this.#shakingHands.delete(socket) || !secured || secured.socket.destroyed) return void socket.destroy();
    secured.socket.on("error", ignored);
    this.#secured.set(socket, secured.socket);
    // A paused layer reads nothing, so it would not learn of a reset.
    socket.once("error", () => secured.socket.destroy());
    return secured;
  }

  #serve(socket: Socket, client: AdmittedClient): void {
    this.#keepTime();
    const forget = this.#track(new HttpConnection(this, socket, client));
    socket.once("close", () => {
      client.left();
      forget();
    });
  }

  async #serveStreams(socket: Socket, client: AdmittedClient): Promise<void> {
    const { http2 } = this.#resources;
    const { host } = client.address;
    let activeRequests = 0;
    const session = http2.serve(new SocketStream(socket, { account: client.account }), {
      streamsMax: streamsPerConnectionMax,
      // Twice the limit, so that a client whose headers are slightly too long gets a 431.
      headerBytesMax: Math.min(2 * this.headerBytesMax, streamHeaderBytesMax),
      headTimeout: readHeaderTimeout,
      handleRequest: async (stream) => {
        const exchange = new Exchange(this, stream, client);
        // Track the stream, which always closes, whereas a handler may ignore its cancellation.
        stream.cancel.addEventListener("abort", this.#track(exchange));
        activeRequests++;
        try {
          await exchange.run();
        } finally {
          activeRequests--;
          connection.since = this.now();
          if (exchange.closesConnection) session.close();
        }
      },
    });
    const connection: TimeoutTarget = {
      get waitsFor() {
        return activeRequests === 0 ? "request" : "response";
      },
      since: this.#clock.monotonic(),
      closeSoon: () => session.close(),
      destroy: () => socket.destroy(),
    };
    const forget = this.#track(connection);
    const error = await session.closed;
    if (error !== undefined) this.#logger.log("debug", "HTTP/2 error", { from: host, error: error.message });
    client.left();
    forget();
  }

  /** Enforces the time limits of a connection or stream, until the returned function is called. */
  #track(timed: TimeoutTarget): () => void {
    this.#keepTime();
    this.#open.add(timed);
    return () => {
      if (this.#open.delete(timed) && this.#open.size === 0) this.#whenEmpty?.();
    };
  }

  /** Starts the frequent sweeps, unless they are running. */
  #keepTime(): void {
    if (this.#sweeping !== undefined && this.#sweepInterval === timeoutSweepInterval) return;
    this.#sweeping?.cancel();
    this.#now = this.#clock.monotonic();
    this.#sweepAfter(timeoutSweepInterval);
  }

  onHeadersTooLarge(): void {
    const message = "Refusing requests whose headers are too large. Raise http_config.max_header_bytes";
    this.#resources.refusals.log(message, { limit: this.headerBytesMax });
  }

  failed(error: unknown): void {
    this.#logger.log("error", "Failed to handle an HTTP request", { error });
  }

  async close(listener: Listener, deadline: Millis): Promise<void> {
    const closed = listener.close();
    for (const socket of this.#shakingHands) socket.destroy();
    this.#shakingHands.clear();
    for (const connection of this.#open) connection.closeSoon?.();
    const timer = this.#clock.after(deadline, () => {
      for (const connection of this.#open) connection.destroy();
    });
    if (this.#open.size > 0) {
      await new Promise<void>((resolve) => {
        this.#whenEmpty = resolve;
      });
    }
    timer.cancel();
    this.#sweeping?.cancel();
    await closed;
  }

  #sweepAfter(interval: Millis): void {
    this.#sweepInterval = interval;
    this.#sweeping = this.#clock.after(interval, () => {
      this.#sweep();
      this.#sweeping = undefined;
      if (this.#open.size > 0) this.#sweepAfter(this.#nextSweepInterval());
      this.#isActive = false;
    });
  }

  #nextSweepInterval(): Millis {
    if (this.#isActive) return timeoutSweepInterval;
    for (const { waitsFor, since } of this.#open) {
      const isQuiet = waitsFor === "response" || waitsFor === "request";
      const timeLeft = since + allowance(waitsFor) - this.#now;
      if (!isQuiet || timeLeft < quietSweepInterval) return timeoutSweepInterval;
    }
    return quietSweepInterval;
  }

  #sweep(): void {
    const now = this.#clock.monotonic();
    // While this process was paused, it could not read from or serve its clients, so that time does
    // not count.
    const lost = Math.max(now - this.#now - this.#sweepInterval - timeoutSweepInterval, 0);
    this.#now = now;
    this.#sweepInterval = timeoutSweepInterval;
    for (const connection of this.#open) {
      connection.since += lost;
      if (now - connection.since >= allowance(connection.waitsFor)) connection.destroy();
    }
  }
}

/** Returns how long a connection may stay in this state. */
function allowance(waitsFor: TimeoutTarget["waitsFor"]): Millis {
  switch (waitsFor) {
    case "request":
      return idleTimeout;
    case "head":
      return readHeaderTimeout;
    case "body":
      return readRequestTimeout;
    case "write":
      return writeTimeout;
    case "end":
      return lingerTimeout;
    case "response":
      return Infinity;
    default:
      return unreachable(waitsFor);
  }
}

const tooManyText = "Your IP is issuing too many concurrent connections, please rate limit your calls\n";
/**
 * Later versions of Consul send this on a connection beyond the limit, whatever the client sends.
 * Version 1.8 closes it silently, which looks like a broken network.
 */
const tooManyConnections =
  `HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain\r\nContent-Length: ${tooManyText.length}\r\n` +
  `Connection: close\r\n\r\n${tooManyText}`;

/** The "close" event shows that a connection has ended. The reason does not matter. */
function ignored(): void {}
