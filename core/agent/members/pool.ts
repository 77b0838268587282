/**
 * Makes one of the agent's pools from its configuration: the datacenter's ("lan"), or that of the
 * servers of all datacenters ("wan").
 */

import { AgentError } from "../../base/errors/errors.ts";
import type { StringMap } from "../../base/types/json.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { FileStore, Logger, Runtime } from "../../ports/mod.ts";
import { createPool, type Pool, type PoolEvent, type PoolOptions } from "../../protocols/serf/pool.ts";
import { lanSnapshotFile } from "../../protocols/serf/snapshot.ts";
import { indexKeysOf } from "./index-keys.ts";
import { type PoolKeys, poolEncryption } from "./keyring-files.ts";
import { cidrAndReconnectConfig, lanRejectReason, wanRejectReason } from "./servers.ts";
import { nameInPool } from "./tags.ts";

export interface GossipPoolOptions {
  readonly kind: "lan" | "wan";
  readonly runtime: Runtime;
  readonly config: AgentConfig;
  readonly nodeId: string;
  /** Keeps the members across a restart. Undefined: they are not kept. */
  readonly files: FileStore | undefined;
  readonly logger: Logger;
  readonly tags: StringMap;
  readonly keys: PoolKeys | undefined;
  readonly onCall?: PoolOptions["onCall"];
  readonly onEvent: (event: PoolEvent) => void;
}

/** Between datacenters, rounds are slower and timeouts longer (memberlist's WAN defaults). */
const wanTiming = { pushPullInterval: 60_000, gossipToTheDead: 60_000, streamTimeout: 30_000 } as const;

/** Throws `config-invalid` if the runtime has no sockets. */
export function createGossipPool(options: GossipPoolOptions): Pool {
  const { kind, runtime, config, nodeId, files, logger, tags, keys, onEvent } = options;
  const { clock, random, crypto, metrics, datagrams, streams } = runtime;
  if (datagrams === undefined || streams === undefined)
    throw new AgentError("config-invalid", {
      message: `The runtime "${runtime.name}" has no sockets: an agent cannot gossip there`,
    });
  const { memory, ...surroundings } = surroundingsOf(config, kind);
  const { nodeName, datacenter, rejoinAfterLeave } = config;
  const self = { name: nodeName, id: nodeId, address: config.advertiseAddr, datacenter };
  return createPool({
    kind,
    clock,
    random,
    crypto,
    datagrams,
    streams,
    logger,
    metrics,
    name: nameInPool(config, kind),
    tags,
    descriptorsMax: runtime.host?.fileDescriptorsMax(),
    ...surroundings,
    ...poolEncryption(keys, config),
    ...(files === undefined ? {} : { snapshot: { files, name: memory, rejoinAfterLeave } }),
    serf: {
      ...cidrAndReconnectConfig(config, kind),
      refuse: kind === "lan" ? (members) => lanRejectReason(members, self) : wanRejectReason,
      indexKeys: indexKeysOf,
    },
    onEvent,
    onCall: kind === "lan" ? options.onCall : undefined,
  });
}

function surroundingsOf(
  config: AgentConfig,
  kind: "lan" | "wan",
): Pick<PoolOptions, "bind" | "advertise" | "gossip" | "timing"> & { readonly memory: string } {
  const { ports } = config;
  if (kind === "lan")
    return {
      bind: { host: config.serfLanBind, port: ports.serfLan },
      advertise: config.advertiseAddr,
      gossip: config.gossipLan,
      memory: lanSnapshotFile,
    };
  return {
    bind: { host: config.serfWanBind, port: ports.serfWan },
    advertise: config.advertiseAddrWan,
    gossip: config.gossipWan,
    timing: wanTiming,
    memory: "serf/remote.snapshot",
  };
}
