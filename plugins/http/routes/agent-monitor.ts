/** /v1/agent/monitor: streams the agent's log. */

import { emptyBytes, utf8 } from "../../../core/base/bytes.ts";
import { parseLogLevel } from "../../../core/config/log-level.ts";
import type { LogLevel } from "../../../core/ports/telemetry.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest } from "../extension.ts";
import { parseQueryString } from "../query-string.ts";
import { HttpError } from "../reply.ts";
import { notSupported } from "./unsupported.ts";

/**
 * The maximum number of lines that wait for a slow client. Further lines are dropped and counted.
 */
const linesMax = 512;

function levelOf(given: string): LogLevel | undefined {
  return parseLogLevel(given || "INFO");
}

/** Returns true if the reply will be a stream. Errors are not streamed. */
export function isMonitorStream(method: string, rawQuery: string): boolean {
  return method === "GET" && levelOf(parseQueryString(rawQuery)?.get("loglevel") ?? "") !== undefined;
}

export function monitor({ logFollow, logger }: ApiContext, request: HttpRequest): HttpReply {
  const given = request.query.get("loglevel");
  const level = levelOf(given);
  if (level === undefined) throw new HttpError(400, `Bad request: Unknown log level: ${given}`);
  if (logFollow === undefined) throw notSupported("/v1/agent/monitor on this runtime");
  const lines = new FollowedLines();
  const unfollow = logFollow.follow({ level, json: request.query.flag("logjson") }, (line) => lines.add(line));
  const end = (): void => {
    unfollow();
    request.cancel.removeEventListener("abort", end);
    const dropped = lines.end();
    if (dropped > 0) logger.log("warn", "Dropped logs during monitor request", { dropped_count: dropped });
  };
  request.cancel.addEventListener("abort", end);
  if (request.cancel.aborted) end();
  const stream = new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const next = await lines.next();
        if (next === undefined) controller.close();
        else controller.enqueue(utf8(next));
      },
      cancel: end,
    },
    // With 0, lines are taken from the queue only when the client reads.
    { highWaterMark: 0 },
  );
  return { status: 200, headers: [], body: emptyBytes, stream };
}

/** Buffers lines between the logger, which never blocks, and a client that may be slow. */
class FollowedLines {
  #waiting: string[] = [];
  #dropped = 0;
  #ended = false;
  #wake: () => void = () => {};

  add(line: string): void {
    if (this.#ended) return;
    if (this.#waiting.length >= linesMax) this.#dropped++;
    else this.#waiting.push(line);
    this.#wake();
  }

  /**
   * Returns all waiting lines, each with a line break. Returns undefined at the end. Only one call
   * may be running at a time.
   */
  async next(): Promise<string | undefined> {
    if (this.#waiting.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#ended) return undefined;
    const text = this.#waiting.map((line) => `${line}\n`).join("");
    this.#waiting = [];
    return text;
  }

  /** Ignores all further lines, and returns the number of lines that were dropped. */
  end(): number {
    const dropped = this.#dropped;
    this.#ended = true;
    this.#dropped = 0;
    this.#waiting = [];
    this.#wake();
    return dropped;
  }
}
