/** The library `proconsul` in browsers and under workerd. `proconsul/web` names it everywhere. */

import { parseOptions } from "../../core/config/arguments.ts";
import { AgentError } from "../../core/types/errors.ts";
import { callback, type Rules } from "../../core/values/rules.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { uiPlugin } from "../../plugins/ui/plugin.ts";
import { type AgentHandle, agentRules, type CreateAgentOptions, createEmbeddedAgent } from "../compose/embed.ts";
import { featurePlugins } from "../compose/features.ts";
import { openIndexedDb } from "./indexed-db.ts";
import type { OpenKeyValueStore } from "./key-value-store.ts";
import { createRuntimeWithHttpClient } from "./runtime.ts";
import { withoutCompression } from "./uncompressed.ts";

export type { CheckDefinitionInput, ServiceDefinitionInput } from "../../core/config/definitions-from-code.ts";
export type { ConfigInput } from "../../core/config/input.ts";
export type { Logger } from "../../core/ports/telemetry.ts";
export { AgentError, type ErrorCode } from "../../core/types/errors.ts";
export type { AgentHandle } from "../compose/embed.ts";
export type { NodeHandle } from "../compose/repair.ts";
export { type Override, override, type Token, tokens } from "../compose/tokens.ts";
export { eraseData } from "./indexed-db.ts";
export type { KeyValueStore } from "./key-value-store.ts";

const openPlatformStore = typeof indexedDB === "undefined" ? undefined : openIndexedDb;

export interface CreateWebAgentOptions extends CreateAgentOptions {
  /** Opens the database that `dataDir` names. In a browser, the default is IndexedDB. */
  readonly openStore?: OpenKeyValueStore;
}

/**
 * Starts a server without sockets, and resolves when it is ready. Rejects with `config-invalid` if
 * the options ask for sockets or files.
 */
export async function createAgent(given?: CreateWebAgentOptions): Promise<AgentHandle> {
  const rules: Rules<CreateWebAgentOptions> = { ...agentRules, openStore: callback };
  const { openStore = openPlatformStore, ...options } = parseOptions(rules, given, "createAgent");
  if ((options.listen ?? "none") !== "none" || options.joinCode !== undefined)
    refuse("Cannot listen or join: browsers and edge runtimes have no sockets. Ask the agent with agent.fetch");
  return createEmbeddedAgent(
    {
      createRuntime: (logging) => createRuntimeWithHttpClient({ ...logging, openStore }),
      plugins: [...featurePlugins, httpPlugin, uiPlugin],
    },
    { ...options, listen: "none" },
  ).then(withoutCompression);
}

function refuse(message: string): never {
  throw new AgentError("config-invalid", { message });
}
