/** Finds the entries that can never join, for `consul validate`. It asks no provider. */

import { AgentError, hasErrorCode, messageOf } from "../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { isAutoJoinEntry, parseAutoJoinEntry } from "../../core/config/discovery-text.ts";
import type { DiscoveryOptions, InternalDiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import type { ValidationContext } from "../../core/interfaces/plugin/validators.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { loadProvider, providerNames } from "./built-in.ts";
import { readCertificateFile, readTextFile } from "./files.ts";
import { resolveProviderOptions } from "./options.ts";

interface JoinValidationOptions extends ValidationContext {
  readonly config: AgentConfig;
  /** The providers of plugins. */
  readonly added: readonly InternalDiscoveryProvider[];
  readonly runtime: Runtime;
}

/** Rejects with `config-invalid`. Like all errors about entries, it shows no value. */
export async function validateJoinEntries({ config, added, runtime, hasAllPlugins, warn }: JoinValidationOptions): Promise<void> {
  const lists = { retry_join: config.retryJoin, retry_join_wan: config.retryJoinWan };
  for (const [key, entries] of Object.entries(lists)) {
    for (const { provider: name, options } of entries.filter(isAutoJoinEntry).map(parseAutoJoinEntry)) {
      try {
        const provider = await loadProvider(name, added);
        const resolved = resolveProviderOptions(provider, options, runtime.host);
        provider.validate?.(resolved);
        if (!added.includes(provider)) await checkNamedFiles(runtime, resolved);
      } catch (cause) {
        const message = `${key}: provider=${name}: ${messageOf(cause)}`;
        // A plugin may replace one of our providers, or add one through the agent's -plugin.
        const mayBelongToPlugin = !hasAllPlugins || !providerNames(added).includes(name);
        if (!mayBelongToPlugin) throw new AgentError("config-invalid", { message, cause });
        warn(message);
      }
    }
  }
}

/** How our providers read the files that their keys name. */
const readersByKey = {
  path: readTextFile,
  token_file: readTextFile,
  key_file: readTextFile,
  credentials_file: readTextFile,
  kubeconfig: readTextFile,
  ca_file: readCertificateFile,
  cert_file: readCertificateFile,
};

/** Passes over a file that it cannot open: it may appear later, or be only for the agent's user. */
async function checkNamedFiles(runtime: Runtime, options: DiscoveryOptions): Promise<void> {
  for (const [key, read] of Object.entries(readersByKey)) {
    const path = options[key];
    if (path === undefined) continue;

    await read(runtime, path).catch((error: unknown) => {
      if (hasErrorCode(error, "config-invalid")) throw error;
    });
  }
}
