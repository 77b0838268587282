/** Reads the files that the keys of a provider name. */
import { AgentError, type Bytes, type Runtime, text } from "../../core/plugin/mod.ts";
import { requireCapability } from "./needs.ts";

const credentialBytesMax = 1024 * 1024;

/** Rejects unless `path` is a regular file within the bound: a pipe or a device may never end. */
export async function readBounded(runtime: Runtime, path: string, bytesMax: number): Promise<Bytes> {
  const host = requireCapability(runtime, "host");
  const found = await host.stat(path);
  if (found !== undefined && (found.kind !== "file" || found.size > bytesMax))
    throw new AgentError("config-invalid", { message: `${path} must be a regular file of at most ${bytesMax} bytes` });
  return host.readFile(path, { checksLinks: false });
}

/** The text of a token, a key or certificates. Rejects as {@link readBounded} does. */
export async function readCredential(runtime: Runtime, path: string): Promise<string> {
  return text(await readBounded(runtime, path, credentialBytesMax));
}
