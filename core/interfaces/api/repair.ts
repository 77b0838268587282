/** Repairs that are requested at any agent, and run at the agent that owns the service or check. */
import type { CheckRunReport } from "./local.ts";
import type { WriteOptions } from "./store.ts";

/**
 * The only operations that one agent can request from another. None of them registers or defines
 * anything. Each name is the path below /v1/agent/ that does the same at the owner itself.
 * "service" only tells whether the owner has the service.
 */
export const repairKinds = [
  "check/runs",
  "check/run",
  "service",
  "service/maintenance",
  "service/deregister",
  "maintenance",
] as const;

export interface Repair {
  readonly kind: (typeof repairKinds)[number];
  readonly node: string;
  /** The ID of the check or the service. "" for the maintenance of a node. */
  readonly id: string;
  /** This field and the next are used only for maintenance. */
  readonly enable?: boolean;
  readonly reason?: string;
  /**
   * The IP addresses that the request has come from and through. The owner's
   * `allow_write_http_from` must allow each of them.
   */
  readonly via?: readonly string[];
  /** Forbids removing a service from the catalog if no live agent has it. */
  readonly sparesCatalog?: boolean;
}

export interface RepairResult {
  /** "catalog": no live agent had the service. An agent that returns with it registers it again. */
  readonly at: "agent" | "catalog";
  /** Present if the repair was about a check. */
  readonly runs?: CheckRunReport;
}

export interface RepairApi {
  /**
   * Resolves when the owner has made the change and has sent it to the catalog. Rejects with
   * `not-found`, with `permission-denied` if the owner refuses, with `not-supported` if it is an
   * original Consul, with `rejected` if it is not alive, and with `timeout` if it does not answer.
   */
  carryOut(repair: Repair, options?: WriteOptions): Promise<RepairResult>;
}

export function aclActionOf({ kind }: Pick<Repair, "kind">): "read" | "write" {
  return kind === "check/runs" || kind === "service" ? "read" : "write";
}

/** The request that does the same at the owner's HTTP API. The same restrictions apply to both. */
export function httpRequestOf({ kind, id }: Pick<Repair, "kind" | "id">): {
  readonly method: "GET" | "PUT";
  readonly path: string;
} {
  return {
    method: aclActionOf({ kind }) === "read" ? "GET" : "PUT",
    path: `/v1/agent/${kind}${kind === "maintenance" ? "" : `/${id}`}`,
  };
}
