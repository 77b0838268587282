import { AgentError, messageOf } from "../../../core/base/errors/errors.ts";
import type { ConfigInput } from "../../../core/config/input.ts";
import { parseJsonFile } from "../../../core/formats/go/json.ts";
import { isStrongSecret } from "../../../plugins/auto-join/rendezvous/secrets.ts";

/** The Worker's variables and secrets. */
export interface ConsulVariables {
  /**
   * The token that every request must carry: 16 to 512 characters without spaces. If it is not set,
   * all requests fail with 500.
   */
  readonly CONSUL_HTTP_TOKEN?: string;
  /** The keys of a configuration file, as an object or as JSON. */
  readonly CONSUL_LOCAL_CONFIG?: string | ConfigInput;
}

export const agentDefaults = {
  node_name: "edge",
  log_level: "error",
  disable_coordinates: true,
  // Each start replays the log, and a run may last only for a moment.
  raft_snapshot_threshold: 1024,
  raft_snapshot_interval: "10ms",
  raft_trailing_logs: 1,
  // Leaving and reloading make no sense here; redeploy the Worker instead.
  http_config: { block_endpoints: ["/v1/agent/leave", "/v1/agent/reload"] },
};

/** Throws `config-invalid` if the token is missing or weak. */
export function httpTokenFromEnv({ CONSUL_HTTP_TOKEN: token = "" }: ConsulVariables): string {
  if (isStrongSecret(token)) return token;
  const message =
    'Set the secret CONSUL_HTTP_TOKEN of this Worker to 16 to 512 characters without spaces. "consul keygen" makes a good one';
  throw new AgentError("config-invalid", { message });
}

/** Throws `config-invalid` if the text is not JSON. */
export function localConfigFromEnv({ CONSUL_LOCAL_CONFIG: config = {} }: ConsulVariables): ConfigInput {
  try {
    return typeof config === "string" ? (parseJsonFile(config) as ConfigInput) : config;
  } catch (cause) {
    throw new AgentError("config-invalid", { message: `CONSUL_LOCAL_CONFIG must be JSON: ${messageOf(cause)}`, cause });
  }
}
