/** The conditions that are the same for all subjects of a comparison. */
import { join } from "node:path";
import { RunningAgent, request, temporaryFolder } from "../../support/program.ts";
import type { Size } from "./features/data.ts";

export interface BenchOptions {
  /** The command that starts an agent. */
  readonly command: string;
  /** True if `command` is etcd, which only the families `etcd` and `failover` measure. */
  readonly isEtcd: boolean;
  /** The real Consul of this comparison. */
  readonly consul: string;
  /** The duration of each period of load. */
  readonly seconds: number;
  /** Scale 1 has 5,000 nodes in the production workload and the large fleet; the fleet has 120. */
  readonly scale: number;
  /** How fast the agents of the large fleet join. */
  readonly joinsPerSecond: number;
  /** Decides the catalog and the requests of `production`, and the data of `features`. */
  readonly seed: number;
  /** The duration of the production workload before its second measurement. 0 for none. */
  readonly warmUpSeconds: number;
  /** The amount of data in the family `features`. */
  readonly size: Size;
  /** A regular expression that selects rows of the families `features` and `interfaces`. */
  readonly rows: string;
  /** Multiplies the duration of those rows. */
  readonly effort: number;
}

/**
 * Settings in addition to those that make the agent a server. By default, Consul accepts only 200
 * connections from one client. The log level stays "info", because Consul 1.21 does not report its
 * start at a higher level.
 */
export const settings = `
  disable_update_check = true
  limits { http_max_conns_per_client = 5000 }`;

/** Milliseconds between two attempts to write. */
const breath = 10;
const firstWriteMax = 60_000;

/**
 * Resolves when a write that was sent after the call is acknowledged. A server without a leader
 * holds requests back and tries them again at times of its own. So a new write is sent every few
 * milliseconds.
 */
export function firstWrite(port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const done = (settle: () => void): void => {
      clearInterval(retryTimer);
      clearTimeout(giveUp);
      settle();
    };
    const tryWrite = async (): Promise<void> => {
      try {
        const { status } = await request(port, "PUT", "/v1/kv/first", "x");
        if (status === 200) done(resolve);
      } catch {
        // The server is not listening yet. A later attempt may succeed.
      }
    };
    const retryTimer = setInterval(tryWrite, breath);
    const giveUp = setTimeout(() => done(() => reject(new Error("no write was acknowledged"))), firstWriteMax);
  });
}

/** Starts a single server with its data on the disk. Resolves when it accepts writes. */
export async function startServer(
  { command }: BenchOptions,
  folder: string = temporaryFolder(),
  hcl = "",
): Promise<RunningAgent> {
  const role = ["-server", "-bootstrap", "-node=alone", "-bind=127.0.0.1", `-data-dir=${join(folder, "data")}`];
  const agent = await RunningAgent.start({
    command,
    args: [...role, `-hcl=performance { raft_multiplier = 1 } ${settings} ${hcl}`],
    ready: /Consul agent running!/,
  });
  await firstWrite(agent.ports.http);
  return agent;
}

/** Sends a PUT request, and rejects unless it succeeds. */
export async function put(agent: RunningAgent, path: string, body: string): Promise<void> {
  const response = await agent.request("PUT", path, body);
  if (response.status !== 200) throw new Error(`PUT ${path}: ${response.status} ${response.body}`);
}
