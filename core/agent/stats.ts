/** The groups of `consul info` and of Stats in /v1/agent/self. Every value is a text. */
import type { StringMap } from "../types/json.ts";
import { proconsulVersion } from "../version.ts";
import type { LocalState } from "./local/local.ts";
import { serverStats } from "./server/stats.ts";

export interface StatsOptions {
  /** The release of Consul that the agent reports. */
  readonly version: string;
  readonly localState: LocalState;
  /** The groups of the agent's role; see {@link serverStats}. */
  readonly role: Readonly<Record<string, StringMap>>;
  /** The runtime's name, version and operating system. */
  readonly runtime: StringMap;
}

export function agentStats({ version, localState, role, runtime }: StatsOptions): Readonly<Record<string, StringMap>> {
  const checks = [...localState.checks.values()];
  return {
    agent: {
      check_monitors: String(checks.filter(({ check }) => check.type === "script").length),
      check_ttls: String(checks.filter(({ check }) => check.type === "ttl").length),
      checks: String(checks.length),
      services: String(localState.services.size),
    },
    build: { prerelease: "", proconsul: proconsulVersion, revision: "", version },
    ...role,
    runtime,
  };
}
