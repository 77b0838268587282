/**
 * The ports over the standards of the web, for browsers and workerd. There are no sockets, files or
 * processes, so an agent here is a server by itself, and is asked through `fetch`.
 *
 *   Storage ─► adapters/shared/storage/key-value-storage.ts ─► KeyValueStore
 *                                                              ├─► IndexedDB
 *                                                              └─► a Durable Object's SQLite
 *
 * No file here imports a `node:` module. clock.ts, crypto.ts and host.ts are the other ports, and
 * embed.ts is the library.
 */

import { AgentError } from "../../core/errors/errors.ts";
import type { Host, LogLevel, LogMonitor, Runtime } from "../../core/ports/mod.ts";
import { compression } from "../shared/compression.ts";
import { createRandom, seedFromBytes } from "../shared/crypto/random.ts";
import { openKeyValueStorage } from "../shared/storage/key-value-storage.ts";
import type { OpenKeyValueStore } from "../shared/storage/key-value-store.ts";
import { memoryStorage } from "../shared/storage/memory.ts";
import { createTelemetry, type LogSink, type RootLogger } from "../shared/telemetry/telemetry.ts";
import { createClock } from "./clock.ts";
import { webCrypto } from "./crypto.ts";
import { webHost } from "./host.ts";
import { fetchClient } from "./http-client.ts";

export interface WebRuntimeOptions {
  readonly logSink: LogSink;
  readonly logLevel: LogLevel;
  /** Without it, data can only be kept in memory. */
  readonly openStore?: OpenKeyValueStore | undefined;
}

export interface WebRuntime extends Runtime {
  readonly host: Host;
  readonly logger: RootLogger;
  readonly logFollow: LogMonitor;
}

/** Its agent can send requests to other hosts, for HTTP checks and for the plugin "follow". */
export function createRuntimeWithHttpClient(options: WebRuntimeOptions): WebRuntime {
  const runtime = createRuntime(options);
  return { ...runtime, httpClient: fetchClient(runtime.clock) };
}

export function createRuntime({ logSink, logLevel, openStore }: WebRuntimeOptions): WebRuntime {
  const clock = createClock();
  const { logger, metrics } = createTelemetry({ clock, level: logLevel, json: false, sink: logSink, gated: false });
  return {
    name: "web",
    clock,
    random: createRandom(seedFromBytes(webCrypto.randomBytes(16))),
    crypto: webCrypto,
    host: webHost,
    logger,
    logFollow: { follow: (options, take) => logger.addSink(take, options) },
    metrics,
    // Vercel's runtime has no compression streams.
    ...(typeof CompressionStream !== "undefined" && { compression }),
    async openStorage(name) {
      if (name === undefined) return memoryStorage();
      if (openStore !== undefined) return openKeyValueStorage(openStore, name);
      const message = `Cannot keep data in "${name}": this platform has no storage. Pass the option "storage", or use proconsul/edge`;
      throw new AgentError("config-invalid", { message });
    },
  };
}
