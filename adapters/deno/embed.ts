/** The library `proconsul` on Deno. */
import { autoJoinPlugin } from "../../plugins/auto-join/plugin.ts";
import { dnsPlugin } from "../../plugins/dns/plugin.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { uiPlugin } from "../../plugins/ui/plugin.ts";
import { watchesPlugin } from "../../plugins/watches/plugin.ts";
import { type AgentHandle, type CreateAgentOptions, createEmbeddedAgent } from "../compose/embed.ts";
import { createRuntime } from "./runtime.ts";

export type { AgentHandle, CreateAgentOptions } from "../compose/embed.ts";

/** Starts an agent in this process. Resolves when it is ready. */
export function createAgent(options?: CreateAgentOptions): Promise<AgentHandle> {
  return createEmbeddedAgent({ createRuntime, httpPlugin, dnsPlugin, uiPlugin, watchesPlugin, autoJoinPlugin }, options);
}
