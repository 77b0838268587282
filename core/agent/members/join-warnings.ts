/** Finds the cause of failed joins in their errors, which have memberlist's texts. */

import type { Problem } from "../../base/warnings/group.ts";
import {
  discoveryFailing,
  gossipKeyMismatch,
  joinAddressesFailing,
  joinFailing,
  joinPortWrong,
  nodeIdConflict,
  wanJoinFailing,
  wrongDatacenter,
} from "../../base/warnings/network.ts";
import type { WarningType } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { AutoJoinResult } from "../../interfaces/api/discovery.ts";
import { parseAddress } from "../../ports/net.ts";
import { decryptFailedMessage } from "../../protocols/swim/packets.ts";

const typesByText: readonly (readonly [string, WarningType])[] = [
  [decryptFailedMessage, gossipKeyMismatch],
  ["encryption is not configured", gossipKeyMismatch],
  ["remote state is not encrypted", gossipKeyMismatch],
  ["part of wrong datacenter", wrongDatacenter],
  ["has conflicting node ID", nodeIdConflict],
];

export interface JoinFailures {
  readonly config: Pick<AgentConfig, "ports" | "retryJoin">;
  readonly errors: readonly string[];
  /** The last result of each provider of the pool. */
  readonly discovered: readonly AutoJoinResult[];
  /**
   * True for a server that has found other servers, but has no leader. Silent addresses are
   * expected then, and reporting them would hide the warning that names the missing servers.
   */
  readonly awaitsLeader: boolean;
  /** True if the agent has found the servers in another way, such as through its data directory. */
  readonly hasPeers: boolean;
}

export function lanJoinProblems({ config, errors, discovered, awaitsLeader, hasPeers }: JoinFailures): readonly Problem[] {
  const failures = errors.flatMap(splitFailures);
  for (const [text, type] of typesByText) {
    const cause = failures.find((failure) => failure.includes(text));
    // An agent that has joined its cluster has the right gossip key and datacenter. Such an error
    // then means that a join address belongs to another cluster.
    const isOwnMistake = !hasPeers || type === nodeIdConflict;
    if (cause !== undefined && isOwnMistake) return [{ type, cause }];
  }
  if (failures.length === 0 || awaitsLeader) return [];

  const providers = discovered.filter(({ error }) => error !== "");
  if (hasPeers) return [{ type: joinAddressesFailing, cause: describe([...providers.map(({ error }) => error), ...failures]) }];
  return [
    ...providers.map(({ provider, error }) => ({ type: discoveryFailing, cause: error, subject: provider })),
    ...wrongPortProblems(config),
    { type: joinFailing, cause: describe(failures) },
  ];
}

/** Agents nearly always share their port numbers, so this agent's own ports show the mistake. */
function wrongPortProblems({ ports, retryJoin }: JoinFailures["config"]): readonly Problem[] {
  const otherPorts = new Map([
    [ports.server, "the server port"],
    [ports.http, "the HTTP port"],
    [ports.https, "the HTTPS port"],
    [ports.dns, "the DNS port"],
  ]);
  const causes = retryJoin.flatMap((entry) => {
    // The settings of a provider may contain secrets.
    const address = entry.includes("=") ? undefined : parseAddress(entry);
    const name = address && otherPorts.get(address.port);
    return name === undefined ? [] : [`${entry} has ${name}, but this agent's gossip port is ${ports.serfLan}`];
  });
  return causes.length === 0 ? [] : [{ type: joinPortWrong, cause: describe(causes) }];
}

export function wanJoinProblems(errors: readonly string[]): readonly Problem[] {
  return errors.length === 0 ? [] : [{ type: wanJoinFailing, cause: describe(errors.flatMap(splitFailures)) }];
}

/** A join reports a list: "2 errors occurred:", and a line with "*" for each address. */
function splitFailures(error: string): readonly string[] {
  return error
    .split(/\d+ errors? occurred:|\n\t\* /)
    .map((failure) => failure.trim())
    .filter((failure) => failure !== "");
}

function describe(failures: readonly string[]): string {
  return [...new Set(failures)].join("; ");
}
