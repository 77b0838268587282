/**
 * Every port in one list. A runtime implements them, and they are the only access that core and
 * plugins have to the outside.
 */
import type { RuntimeWarnings } from "../warnings/relay.ts";
import type { Alarms } from "./alarms.ts";
import type { Certificates } from "./certificates.ts";
import type { Clock } from "./clock.ts";
import type { Compression } from "./compression.ts";
import type { Crypto } from "./crypto.ts";
import type { Datagrams } from "./datagrams.ts";
import type { FileWatch } from "./file-watch.ts";
import type { Host } from "./host.ts";
import type { HttpClient, HttpServer } from "./http.ts";
import type { Http2 } from "./http2.ts";
import type { Memory } from "./memory.ts";
import type { ProcessRunner } from "./process-runner.ts";
import type { Random } from "./random.ts";
import type { Storage } from "./storage.ts";
import type { Streams, Tls } from "./streams.ts";
import type { Logger, LogMonitor, Metrics } from "./telemetry.ts";

export type { Alarms } from "./alarms.ts";
export type { Clock, Timer } from "./clock.ts";
export type { Compression } from "./compression.ts";
export type { Crypto } from "./crypto.ts";
export { uuid } from "./crypto.ts";
export type { DatagramSocket, Datagrams, Packet } from "./datagrams.ts";
export type {} from "./file-watch.ts";
export type { Host } from "./host.ts";
export type { HttpClient, HttpClientRequest, HttpClientResponse, HttpListener, HttpServeOptions } from "./http.ts";
export type { Http2, Http2Headers, Http2ServerStream, Http2Stream } from "./http2.ts";
export type { Address } from "./net.ts";
export { formatAddress, parseAddress } from "./net.ts";
export type { ProcessCommand, ProcessExit, ProcessResult, ProcessRunner, StreamingCommand } from "./process-runner.ts";
export type { Random } from "./random.ts";
export { randomBelow, shuffle } from "./random.ts";
export type { FileStore, Storage } from "./storage.ts";
export type { ByteStream, SecureStream, StreamListener, Streams, Tls, TlsOptions } from "./streams.ts";
export type { Counter, Logger, LogLevel, LogMonitor, MetricListener, Metrics, MetricsSettings, Sample } from "./telemetry.ts";
export { noMetrics } from "./telemetry.ts";

/**
 * The ports that a runtime provides. Some ports are optional: an edge runtime, for example, has no
 * datagrams.
 */
export interface Runtime {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly datagrams?: Datagrams;
  readonly streams?: Streams;
  readonly tls?: Tls;
  readonly certificates?: Certificates;
  /** Opens the stores in a data directory or, if undefined, in memory. */
  readonly openStorage?: (dataDirectory: string | undefined) => Promise<Storage>;
  /**
   * Resolves with an ID that changes on every reboot of the machine, and only then, or with
   * undefined if the system provides none. Undefined on runtimes without a machine of their own.
   */
  readonly bootId?: () => Promise<string | undefined>;
  readonly processes?: ProcessRunner;
  readonly httpServer?: HttpServer;
  readonly httpClient?: HttpClient;
  readonly http2?: Http2;
  readonly host?: Host;
  readonly memory?: Memory;
  readonly fileWatch?: FileWatch;
  readonly logFollow?: LogMonitor;
  readonly compression?: Compression;
  readonly alarms?: Alarms;
  readonly warnings?: RuntimeWarnings;
}

/** The name of a port of {@link Runtime}, such as "httpClient". Plugins list them in `needs`. */
export type Capability = Exclude<keyof Runtime, "name">;
