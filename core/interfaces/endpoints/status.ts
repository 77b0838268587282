/** Status.…: requests about the servers themselves. Any server can answer them without a leader. */

import type { Millis } from "../../base/types/ids.ts";
import { Fields, textOf } from "../../formats/codec/fields.ts";
import { Malformed } from "../../formats/codec/msgpack.ts";
import { formatDuration, parseDuration } from "../../formats/go/duration.ts";
import { converted, millis, text, uint, type ValueOf } from "../../formats/schema/schema.ts";
import { defineRecord, field } from "../../formats/schema/table.ts";
import { diskColumns } from "../../state/catalog/model/operator-shapes.ts";
import type { ClusterApi } from "../api/cluster.ts";
import { type Call, type NamedHandler, readCall } from "./dispatch/method.ts";
import { wireReader, wireWriter } from "./wire/record-codec.ts";
import { decodeTextList } from "./wire/values.ts";

/** The state of a server's log. */
const raftStatsShape = defineRecord("autopilot.ServerStats", {
  /**
   * The time since the server last heard from the leader or, if it is behind, since its state was
   * last current. 0 on the leader, and Infinity if it never heard from one.
   */
  lastContact: field("LastContact", converted({ stored: millis, shown: text, write: encodeContact, read: decodeContact })),
  lastTerm: field("LastTerm", uint),
  lastIndex: field("LastIndex", uint),
  ...diskColumns,
});

export type RaftStats = ValueOf<typeof raftStatsShape>;

const encodeRaftStats = wireWriter(raftStatsShape);
const decodeRaftStats = wireReader(raftStatsShape);

export interface StatusHandlerContext {
  readonly cluster: ClusterApi;
  readonly raftStats: () => RaftStats;
  /**
   * Consul's agents switch to any server that answers a ping, so a server that is behind must
   * return an error.
   */
  readonly pingError?: () => Error | undefined;
}

export function statusHandlers({ cluster, raftStats, pingError }: StatusHandlerContext): readonly NamedHandler[] {
  return [
    [
      "Status.Ping",
      async () => {
        const error = pingError?.();
        if (error !== undefined) throw error;
        return {};
      },
    ],
    ["Status.Leader", async () => cluster.leader()],
    ["Status.Peers", async () => [...cluster.peers()]],
    ["Status.RaftStats", async () => encodeRaftStats(raftStats())],
  ];
}

/** Requests the leader's "ip:port". The result is "" if the server knows no leader. */
export const leaderCall: Call<string> = readCall("Status.Leader", {}, (reply) => textOf(reply, "leader"));

/** Requests the addresses of the servers. */
export const peersCall: Call<readonly string[]> = readCall("Status.Peers", {}, decodeTextList);

export const raftStatsCall: Call<RaftStats> = readCall("Status.RaftStats", {}, (reply) => decodeRaftStats(new Fields(reply)));

/** Consul writes "0" for the leader, and "never" for a server that never heard from one. */
function encodeContact(lastContact: Millis): string {
  if (lastContact === 0) return "0";
  return Number.isFinite(lastContact) ? formatDuration(lastContact) : "never";
}

/** Throws `Malformed`. */
function decodeContact(text: string): Millis {
  if (text === "never") return Number.POSITIVE_INFINITY;
  const parsed = parseDuration(text);
  if (parsed.kind !== "duration") throw new Malformed(`LastContact ${text} is not a duration`);
  return parsed.millis;
}
