/** Follows /v1/agent/monitor. The agent keeps no earlier lines, so each interruption is a gap. */
import { type ReadonlySignal, useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { retryDelay } from "../base/agent.ts";
import { request } from "../base/api.ts";
import { tabInFront, tryReserveConnection } from "../base/connections.ts";
import { pause } from "../base/time.ts";

export const linesMax = 1000;
const lineLengthMax = 4000;
/** A busy log is drawn this often, and not for each line. */
const drawInterval = 200;

interface LogLine {
  readonly id: number;
  /** Undefined marks a gap. */
  readonly text: string | undefined;
}

interface Followed {
  readonly lines: readonly LogLine[];
  readonly isConnected: boolean;
  readonly error?: unknown;
}

let lastId = 0;

export function useLog(level: string, isPaused: boolean): ReadonlySignal<Followed> {
  const log = useSignal<Followed>({ lines: [], isConnected: false });
  const isFollowed = !isPaused && tabInFront.value;
  useEffect(() => {
    if (!isFollowed) return;
    const stop = new AbortController();
    const add = (texts: readonly (string | undefined)[]) => {
      const added = texts.slice(-linesMax).map((text) => ({ id: ++lastId, text }));
      log.value = { lines: [...log.value.lines, ...added].slice(-linesMax), isConnected: true };
    };
    const disconnect = (error?: unknown) => {
      log.value = { lines: log.value.lines, isConnected: false, error };
    };
    void (async () => {
      for (let failures = 0; !stop.signal.aborted; await pause(retryDelay(failures++), stop.signal)) {
        const releaseConnection = tryReserveConnection();
        if (releaseConnection === undefined) continue;
        try {
          const response = await request("GET", "agent/monitor", {
            query: { loglevel: level, dc: undefined },
            signal: stop.signal,
          });
          failures = 0;
          add(log.value.lines.at(-1)?.text === undefined ? [] : [undefined]);
          await readLines(response, add, stop.signal);
          if (!stop.signal.aborted) disconnect();
        } catch (error) {
          if (!stop.signal.aborted) disconnect(error);
        } finally {
          releaseConnection();
        }
      }
    })();
    return () => {
      stop.abort();
      disconnect();
    };
  }, [level, isFollowed]);
  return log;
}

async function readLines(response: Response, onLines: (lines: readonly string[]) => void, stop: AbortSignal): Promise<void> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let unfinished = "";
  let waiting = [] as string[];
  const draw = () => waiting.length > 0 && !stop.aborted && onLines(waiting.splice(0));
  const timer = setInterval(draw, drawInterval);
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = (unfinished + read.value).split("\n").map((line) => line.slice(0, lineLengthMax));
      unfinished = lines.pop()!;
      waiting = [...waiting, ...lines.filter(Boolean)].slice(-linesMax);
    }
  } finally {
    clearInterval(timer);
    draw();
  }
}
