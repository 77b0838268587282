/**
 * The library `proconsul` in browsers and under workerd. On any runtime, it can be imported as
 * `proconsul/web`.
 */

import { parseOptions } from "../../core/config/arguments.ts";
import { AgentError } from "../../core/errors/errors.ts";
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
export { AgentError, type ErrorCode } from "../../core/errors/errors.ts";
export type { Logger } from "../../core/ports/telemetry.ts";
export type { AgentHandle } from "../compose/embed.ts";
export type { NodeHandle } from "../compose/repair.ts";
export { type Override, override, type Token, tokens } from "../compose/tokens.ts";
export { eraseData } from "./indexed-db.ts";
export type { KeyValueStore } from "./key-value-store.ts";

const openPlatformStore = typeof indexedDB === "undefined" ? undefined : openIndexedDb;

/** The options of {@link createAgent} in browsers and edge runtimes. */
export interface CreateWebAgentOptions extends CreateAgentOptions {
  /** Opens the database that `dataDir` names. In a browser, the default is IndexedDB. */
  readonly openStore?: OpenKeyValueStore;
}

/**
 * Starts a single server without sockets, and resolves when it is ready. Use it through
 * `agent.consul` or `agent.fetch`. Its data stays in memory unless `dataDir` names a database.
 *
 * @throws {AgentError} With the code `"config-invalid"` if an option is invalid, or needs sockets
 *   or files.
 * @example
 * import { createAgent } from "proconsul/web";
 *
 * const agent = await createAgent({ dataDir: "my-app" });
 * await agent.consul.kv.put("theme", "dark");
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
