/** The two forms of a plugin: `{ name, setup }`, and the short `{ name, discover }`. */

import { type DiscoveryProvider, discoveryProviders } from "../../../core/plugin/discovery.ts";
import type { AnyPlugin } from "../../../core/plugin/host.ts";
import { AgentError } from "../../../core/types/errors.ts";

/** Throws `config-invalid` if `given` has neither form, or both. */
export function asPlugin(given: unknown): AnyPlugin {
  const { name, setup, discover, config } = (given ?? {}) as Partial<AnyPlugin & DiscoveryProvider>;
  if (typeof name !== "string" || name === "" || (typeof setup === "function") === (typeof discover === "function"))
    throw refuse("A plugin is either { name, discover() {…} } or { name, setup() {…} }, and the default export of its module");
  if (typeof setup !== "function") return { name, setup: ({ extend }) => extend(discoveryProviders, given as DiscoveryProvider) };
  if (config !== undefined && typeof config?.schema?.parse !== "function")
    throw refuse(`The config of plugin "${name}" must be { schema: { parse(section) {…} } }`);
  return given as AnyPlugin;
}

function refuse(message: string): AgentError {
  return new AgentError("config-invalid", { message });
}
