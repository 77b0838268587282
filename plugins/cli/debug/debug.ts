/**
 * Gathers the files of `consul debug` from an agent. output.ts writes them.
 *
 *   host.json agent.json cluster.json …      once
 *   SECONDS/metrics.json consul.log …        for each interval, named by its start
 *
 * An agent in trouble answers some requests and not others. So a failed request costs only its own
 * file, and no request waits without end. The memory holds one interval.
 */

import { type Bytes, concat } from "../../../core/base/bytes.ts";
import { messageOf } from "../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import { pause } from "../../../core/ports/clock.ts";
import { abortWith, CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { type Api, ApiError, type ApiRequest, isFilteredByAcls } from "../api/api.ts";
import { printLine } from "../command.ts";
import type { CliContext } from "../context.ts";
import type { DebugFile } from "./output.ts";

export const allTargets: readonly string[] = ["metrics", "logs", "pprof", "host", "agent", "members"];

const fileBytesMax = 64 * 1024 * 1024;
/** How long an answer may take beyond the interval. */
const lateMax: Millis = 30_000;
/** An agent answers with one of these if it does not allow profiles. */
const deniedStatuses: readonly unknown[] = [401, 403, 404];

export interface CaptureOptions {
  readonly context: CliContext;
  readonly api: Api;
  readonly targets: readonly string[];
  readonly duration: Millis;
  readonly interval: Millis;
  readonly cancel: Cancel;
  readonly warn: (text: string) => void;
}

interface Source extends Pick<ApiRequest, "path" | "query"> {
  readonly target: string;
  readonly name: string;
  /** Replaces ".prof" in the name if the answer is JSON. A real Consul answers in Go's format. */
  readonly jsonSuffix?: string;
}

const once: readonly Source[] = [
  { target: "host", name: "host.json", path: "/v1/agent/host" },
  { target: "agent", name: "agent.json", path: "/v1/agent/self" },
  { target: "members", name: "cluster.json", path: "/v1/agent/members", query: { wan: "1" } },
  { target: "members", name: "members.json", path: "/v1/agent/members" },
  { target: "members", name: "raft.json", path: "/v1/operator/raft/configuration", query: { stale: "" } },
];

function during(interval: Millis): readonly Source[] {
  const query = { seconds: String(Math.ceil(interval / 1000)) };
  return [
    { target: "metrics", name: "metrics.json", path: "/v1/agent/metrics" },
    { target: "logs", name: "consul.log", path: "/v1/agent/monitor", query: { loglevel: "DEBUG" } },
    { target: "pprof", name: "profile.prof", jsonSuffix: ".cpuprofile", path: "/debug/pprof/profile", query },
    { target: "pprof", name: "heap.prof", jsonSuffix: ".heapprofile", path: "/debug/pprof/heap", query },
    { target: "pprof", name: "trace.prof", jsonSuffix: ".json", path: "/debug/pprof/trace", query },
    { target: "pprof", name: "goroutine.prof", jsonSuffix: ".json", path: "/debug/pprof/goroutine" },
  ];
}

/** Ends early when cancelled. Failed requests become warnings. */
export async function* captureDebugFiles(capture: CaptureOptions): AsyncGenerator<DebugFile> {
  const { context, targets, cancel } = capture;
  const wanted = (sources: readonly Source[]) => sources.filter(({ target }) => targets.includes(target));
  yield* (await Promise.all(wanted(once).map((source) => fetchFile(capture, source)))).flat();
  for (let left = capture.duration; left > 0 && !cancel.aborted; left -= capture.interval) {
    const interval = Math.min(left, capture.interval);
    const sources = wanted(during(interval));
    if (sources.length === 0) return;
    const folder = Math.floor(context.clock.wall() / 1000);
    printLine(context, `==> Beginning capture interval ${folder}`);
    const files = Promise.all(sources.map((source) => fetchFile({ ...capture, interval }, source)));
    await pause(context.clock, interval, cancel);
    for (const { name, content } of (await files).flat()) yield { name: `${folder}/${name}`, content };
  }
}

async function fetchFile(capture: CaptureOptions, { target, name, jsonSuffix, ...where }: Source): Promise<DebugFile[]> {
  const { context, api, interval } = capture;
  const isLog = target === "logs";
  const cancel = new CancelSource();
  const abort = abortWith(capture.cancel, cancel);
  const timer = context.clock.after(isLog ? interval : interval + lateMax, abort);
  const pieces: Bytes[] = [];
  let bytes = 0;
  const receive = (piece: Bytes): void => {
    pieces.push(piece.slice());
    bytes += piece.length;
    if (bytes > fileBytesMax) abort();
  };
  try {
    const { headers } = await api.request({ method: "GET", ...where, cancel, receive });
    if (isFilteredByAcls(headers)) capture.warn(`${name} is incomplete: the token may not read all of it`);
    const suffix = headers["content-type"] === "application/json" ? jsonSuffix : undefined;
    return [{ name: suffix === undefined ? name : name.replace(".prof", suffix), content: concat(pieces) }];
  } catch (error) {
    // The log has no end of its own, and its last lines matter most if the agent has crashed.
    if (isLog && (cancel.aborted || bytes > 0)) return [{ name, content: concat(pieces) }];
    if (target === "pprof" && error instanceof ApiError && deniedStatuses.includes(error.status))
      capture.warn("Unable to capture pprof. Profiles need enable_debug at the agent or, with ACLs, operator:read");
    else if (!capture.cancel.aborted) capture.warn(`Unable to capture ${name}: ${messageOf(error)}`);
    return [];
  } finally {
    timer.cancel();
    abort();
  }
}
