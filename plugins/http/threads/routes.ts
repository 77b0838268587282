/** /v1/internal/threads: the state of each thread, and two aids for debugging. */
import type { Permission } from "../../../core/acl/access.ts";
import type { ReadingAgent, ReplicaReport } from "../../../core/api/replicas.ts";
import { jsonArray } from "../../../core/go/json-write.ts";
import { callerOf } from "../access.ts";
import type { Route } from "../extension.ts";
import { isPretty } from "../query.ts";
import { emptyReply, jsonReply, Refusal } from "../reply.ts";

const operatorWrite: Permission = { resource: "operator", action: "write" };

interface Inspected {
  report(options: { readonly withHash: boolean }): Promise<readonly ReplicaReport[]>;
  /** Rejects with `not-found` if no replica has this slot. */
  restart(slot: number): Promise<void>;
}

/** docs/threads.md describes these routes. */
export function threadRoutes(agent: ReadingAgent, replicas: Inspected): readonly Route[] {
  const demandDebug = (act: string): void => {
    if (!agent.config.enableDebug) throw new Refusal(403, `${act} is for debugging. Set enable_debug to allow it.`);
  };
  return [
    {
      path: "/v1/internal/threads",
      methods: ["GET"],
      needs: { resource: "operator", action: "read" },
      async handle(request) {
        const withHash = request.query.has("hash");
        if (withHash) {
          agent.acl.demand(await callerOf(agent, request), operatorWrite);
          demandDebug("Hashing the catalog");
        }
        return jsonReply(jsonArray(await replicas.report({ withHash }), reportJson), isPretty(request, agent));
      },
    },
    {
      path: "/v1/internal/threads/",
      methods: ["DELETE"],
      needs: operatorWrite,
      async handle({ rest }) {
        demandDebug("Ending a thread");
        if (!/^\d+$/.test(rest)) throw new Refusal(400, "The path must end with the number of a slot.");
        await replicas.restart(Number(rest));
        return emptyReply();
      },
    },
  ];
}

function reportJson({ slot, state, starts, loads, reads, index, hash }: ReplicaReport): string {
  return JSON.stringify({ Slot: slot, State: state, Starts: starts, Loads: loads, Reads: reads, Index: index, Hash: hash });
}
