import { type ConnectApi, connectApi } from "../../plugins/connect/plugin.ts";
import type { AgentHandle } from "./embedded.ts";

/** Returns what the plugin "connect" of a running agent offers to other plugins. */
export function connectOf(agent: Pick<AgentHandle, "extensions">): ConnectApi {
  return agent.extensions(connectApi)[0]!;
}
