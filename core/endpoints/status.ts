/** Status.…: requests about the servers themselves. Any server can answer them without a leader. */
import type { ServerDisk } from "../api/autopilot.ts";
import type { ClusterApi } from "../api/cluster.ts";
import { Fields, textOf } from "../codec/fields.ts";
import { Malformed } from "../codec/msgpack.ts";
import { formatDuration, parseDuration } from "../go/duration.ts";
import type { LogIndex, Millis, Term } from "../types/ids.ts";
import { type Call, type NamedHandler, readCall } from "./dispatch/method.ts";
import { decodeTextList, optionalStructField } from "./wire/values.ts";

/** The state of a server's log. */
export interface RaftStats {
  /**
   * The time since the server last heard from the leader or, if it is behind, since its state was
   * last current. 0 on the leader, and Infinity if it never heard from one.
   */
  readonly lastContact: Millis;
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  /** Why the server cannot write to its disk. Absent if it can. Consul does not send it. */
  readonly writeFailure?: string;
  /** Absent if the server cannot tell. Consul does not send it. */
  readonly disk?: ServerDisk;
}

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
    [
      "Status.RaftStats",
      async () => {
        const { lastContact, lastIndex, lastTerm, writeFailure, disk } = raftStats();
        return {
          ...encodeDiskField(disk),
          LastContact: encodeContact(lastContact),
          LastIndex: lastIndex,
          LastTerm: lastTerm,
          ...(writeFailure && { WriteFailure: writeFailure }),
        };
      },
    ],
  ];
}

/** Requests the leader's "ip:port". The result is "" if the server knows no leader. */
export const leaderCall: Call<string> = readCall("Status.Leader", {}, (reply) => textOf(reply, "leader"));

/** Requests the addresses of the servers. */
export const peersCall: Call<readonly string[]> = readCall("Status.Peers", {}, decodeTextList);

export const raftStatsCall: Call<RaftStats> = readCall("Status.RaftStats", {}, (reply) => {
  const fields = new Fields(reply);
  const lastContact = decodeContact(fields.text("LastContact"));
  const writeFailure = fields.text("WriteFailure");
  return {
    ...decodeDiskField(fields),
    lastContact,
    lastIndex: fields.unsigned("LastIndex"),
    lastTerm: fields.unsigned("LastTerm"),
    ...(writeFailure && { writeFailure }),
  };
});

/** Returns the field `Disk`, or no field. */
export function encodeDiskField(disk: ServerDisk | undefined): { readonly Disk?: Readonly<Record<string, number>> } {
  if (disk === undefined) return {};
  return {
    Disk: {
      FreeBytes: disk.freeBytes,
      NeededBytes: disk.neededBytes,
      ReclaimableBytes: disk.reclaimableBytes,
      TotalBytes: disk.totalBytes,
      UsedBytes: disk.usedBytes,
    },
  };
}

/** Throws `Malformed`. */
export function decodeDiskField(fields: Fields): { readonly disk?: ServerDisk } {
  const disk = optionalStructField(fields, "Disk");
  if (disk === undefined) return {};
  return {
    disk: {
      freeBytes: disk.unsigned("FreeBytes"),
      neededBytes: disk.unsigned("NeededBytes"),
      reclaimableBytes: disk.unsigned("ReclaimableBytes"),
      totalBytes: disk.unsigned("TotalBytes"),
      usedBytes: disk.unsigned("UsedBytes"),
    },
  };
}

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
