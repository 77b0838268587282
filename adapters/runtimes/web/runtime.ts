/**
 * The ports over the standards of the web, for browsers and workerd. There are no sockets, files or
 * processes, so an agent here is a server by itself, and is asked through `fetch`.
 *
 *   Storage ─► adapters/ports/portable/storage/key-value-storage.ts ─► KeyValueStore
 *                                                              ├─► IndexedDB
 *                                                              └─► a Durable Object's SQLite
 *
 * No file here imports a `node:` module. clock.ts, crypto.ts and host.ts are the other ports, and
 * embed.ts is the library.
 */

import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Crypto, Storage } from "../../../core/ports/mod.ts";
import { compression } from "../../ports/portable/compression.ts";
import { createRandom, seedFromBytes } from "../../ports/portable/crypto/random.ts";
import { buildRuntime, type Factories } from "../../ports/portable/factories.ts";
import { type HostedRuntime, type RuntimeOptions, telemetryFactories } from "../../ports/portable/hosted-runtime.ts";
import { openKeyValueStorage } from "../../ports/portable/storage/key-value-storage.ts";
import type { OpenKeyValueStore } from "../../ports/portable/storage/key-value-store.ts";
import { memoryStorage } from "../../ports/portable/storage/memory.ts";
import { createClock } from "./clock.ts";
import { webCrypto } from "./crypto.ts";
import { webHost } from "./host.ts";
import { fetchClient } from "./http-client.ts";

export interface WebRuntimeOptions extends RuntimeOptions {
  /** Without it, data can only be kept in memory. */
  readonly openStore?: OpenKeyValueStore | undefined;
}

/** Its agent can send requests to other hosts, for HTTP checks and for the plugin "follow". */
export function createRuntime(options: WebRuntimeOptions): HostedRuntime {
  const factories: Factories<HostedRuntime> = {
    ...webFactories(options, webCrypto),
    httpClient: ({ clock }) => fetchClient(clock),
  };
  return buildRuntime(factories, options.container);
}

export function webFactories(options: WebRuntimeOptions, crypto: Crypto): Factories<HostedRuntime> {
  return {
    ...telemetryFactories(options),
    name: () => "web",
    clock: () => createClock(),
    crypto: () => crypto,
    random: ({ crypto }) => createRandom(seedFromBytes(crypto.randomBytes(16))),
    host: () => webHost,
    // Vercel's runtime has no compression streams.
    ...(typeof CompressionStream !== "undefined" && { compression: () => compression }),
    openStorage: () => (name) => openStorage(name, options.openStore),
  };
}

async function openStorage(name: string | undefined, openStore: OpenKeyValueStore | undefined): Promise<Storage> {
  if (name === undefined) return memoryStorage();
  if (openStore !== undefined) return openKeyValueStorage(openStore, name);
  const message = `Cannot keep data in "${name}": this platform has no storage. Pass the option "storage", or use proconsul/edge`;
  throw new AgentError("config-invalid", { message });
}
