import type { Bytes } from "../../core/values/bytes.ts";
import type { OutputDescriptor } from "../node-api/host/output-sink.ts";
import { createNodeApiRuntime, type FullRuntime, type RuntimeOptions } from "../node-api/runtime.ts";
import { aesGcm } from "../shared/crypto/aes-gcm.ts";
import { selfHealingListeners } from "./self-healing-listener.ts";
import { soon } from "./soon.ts";

const outputSink = { write, hidesPartialWrites: true };

/**
 * The runtime on Deno. All ports are those of node-api, which pass their contracts here.
 * `Deno.serve` is not used. It supports neither client certificates nor limits on connections.
 */
export function createRuntime(options: RuntimeOptions = {}): FullRuntime {
  return createNodeApiRuntime({ name: "deno", aes192: aesGcm, createListeners: selfHealingListeners, outputSink, soon }, options);
}

/** The part of Deno's own API that is used here. No installed package declares it. */
interface DenoOutput {
  readonly stdout: { write(bytes: Bytes): Promise<number> };
  readonly stderr: { write(bytes: Bytes): Promise<number> };
}

/** Deno's fs.write waits for the reader in the main thread. */
function write(descriptor: OutputDescriptor, bytes: Bytes): Promise<number> {
  const { stdout, stderr } = (globalThis as unknown as { readonly Deno: DenoOutput }).Deno;
  return (descriptor === 1 ? stdout : stderr).write(bytes);
}
