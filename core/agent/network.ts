/**
 * The parts of an agent that talk to other agents. They are passed in, so that a bundle for the
 * edge or a browser contains no gossip, no RPC server and no client agent.
 */
import { Client } from "./client/client.ts";
import { createGossipPool } from "./members/pool.ts";
import type { Role, RoleOptions } from "./role.ts";
import { createListener } from "./server/listener.ts";

export interface Network {
  readonly createClient: (options: RoleOptions) => Role;
  readonly createPool: typeof createGossipPool;
  readonly createListener: typeof createListener;
}

export const network: Network = { createClient: (options) => new Client(options), createPool: createGossipPool, createListener };
