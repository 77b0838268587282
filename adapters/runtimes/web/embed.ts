/**
 * Starts a server without sockets, on any runtime. In a browser and under workerd, `proconsul` is
 * this module.
 *
 * @module proconsul/web
 */

import { AgentError } from "../../../core/base/errors/errors.ts";
import { parseOptions } from "../../../core/config/arguments.ts";
import { isInternalPlugin } from "../../../core/interfaces/plugin/host.ts";
import { httpPlugin } from "../../../plugins/http/plugin.ts";
import { uiPlugin } from "../../../plugins/ui/plugin.ts";
import { type AgentHandle, agentRules, type CreateAgentOptions, createEmbeddedAgent } from "../../composition/embed.ts";
import { featurePlugins } from "../../composition/features.ts";
import { openIndexedDb } from "./indexed-db.ts";
import { createRuntime } from "./runtime.ts";
import { withoutCompression } from "./uncompressed.ts";

export * from "../../composition/library-exports.ts";
export { eraseData } from "./indexed-db.ts";

const openStore = typeof indexedDB === "undefined" ? undefined : openIndexedDb;

/**
 * Starts a single server without sockets, and resolves when it is ready. Use it through
 * `agent.consul` or `agent.fetch`. Its data stays in memory unless `dataDir` names a database.
 * That is one of IndexedDB, unless you pass `storage`.
 *
 * All features of `proconsul/features` are built in, including the UI, and `without` leaves them
 * out. The service mesh has intentions, config entries and routing, but no certificates.
 *
 * @throws {AgentError} With the code `"config-invalid"` if an option is invalid, or needs sockets
 *   or files.
 * @example
 * import { createAgent } from "proconsul/web";
 *
 * const agent = await createAgent({ dataDir: "my-app" });
 * await agent.consul.kv.put("theme", "dark");
 */
export async function createAgent(given?: CreateAgentOptions): Promise<AgentHandle> {
  const options = parseOptions(agentRules, given, "createAgent");
  if ((options.listen ?? "none") !== "none" || options.joinCode !== undefined)
    refuse("Cannot listen or join: browsers and edge runtimes have no sockets. Ask the agent with agent.fetch");
  return createEmbeddedAgent(
    {
      createRuntime: (logging) => createRuntime({ ...logging, openStore }),
      plugins: [...featurePlugins.filter(isInternalPlugin), httpPlugin, uiPlugin],
    },
    { ...options, listen: "none" },
  ).then(withoutCompression);
}

function refuse(message: string): never {
  throw new AgentError("config-invalid", { message });
}
