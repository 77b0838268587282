/**
 * A session that exists as long as this process. It has a short TTL, is renewed after half of that,
 * and is destroyed at the end. If the process dies, its locks become free after the TTL and the
 * lock delay.
 */
import { parseDuration } from "../../../core/go/duration.ts";
import type { Clock, Timer } from "../../../core/ports/clock.ts";
import { utf8 } from "../../../core/types/bytes.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { type Api, ApiError, readBody, unexpected } from "../api/api.ts";
import { isObject } from "../../../core/types/json.ts";

const timeToLive = "15s";
const timeToLiveMillis: Millis = 15_000;
const renewRetry: Millis = 1_000;

export interface SessionOptions {
  readonly name: string;
  /** The node of the session. Default: the agent's own node. */
  readonly node?: string;
  readonly behavior?: "release" | "delete";
  /** The checks that the session depends on. Default: the health of its node. */
  readonly checks?: readonly string[];
}

/** Creates a session on the server. Rejects with `ApiError`. */
export async function createLockSession(
  api: Api,
  clock: Clock,
  { name, node, behavior, checks }: SessionOptions,
): Promise<LockSession> {
  const fields = {
    Name: name,
    ...(node !== undefined && { Node: node }),
    ...(checks !== undefined && { Checks: checks }),
    ...(behavior !== undefined && { Behavior: behavior }),
    TTL: timeToLive,
  };
  const answer = readBody(await api.put("/v1/session/create", {}, utf8(JSON.stringify(fields))));
  const id = isObject(answer) ? answer["ID"] : undefined;
  if (typeof id !== "string") throw new ApiError("the answer names no session");
  return new LockSession(api, clock, id);
}

export class LockSession {
  readonly id: string;
  readonly #api: Api;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #ttl: Millis = timeToLiveMillis;
  #renewedAt: Millis;
  #ended = false;

  constructor(api: Api, clock: Clock, id: string) {
    this.#api = api;
    this.#clock = clock;
    this.id = id;
    this.#renewedAt = clock.monotonic();
    this.#schedule(this.#ttl / 2);
  }

  /**
   * Stops the renewals and destroys the session. Never rejects, because the session also expires
   * without renewals.
   */
  async destroy(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    this.#timer?.cancel();
    await this.#api.put(`/v1/session/destroy/${this.id}`).catch(() => {});
  }

  #schedule(delay: Millis): void {
    if (!this.#ended) this.#timer = this.#clock.after(delay, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    // The session has expired, so renewing it is useless. The code that watches the lock notices
    // that it is lost.
    if (this.#clock.monotonic() - this.#renewedAt > this.#ttl) return;
    try {
      const response = await this.#api.send({ method: "PUT", path: `/v1/session/renew/${this.id}`, body: utf8("") });
      if (response.status === 404) return;
      if (response.status !== 200) throw unexpected(response);
      const [session] = [readBody(response)].flat();
      const ttl = isObject(session) ? parseDuration(String(session["TTL"] ?? "")) : undefined;
      if (ttl?.kind === "duration" && ttl.millis > 0) this.#ttl = ttl.millis;
      this.#renewedAt = this.#clock.monotonic();
      this.#schedule(this.#ttl / 2);
    } catch {
      this.#schedule(renewRetry);
    }
  }
}
