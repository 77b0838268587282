/**
 * The addresses of recursors that the configuration names. Consul looks them up once, when it
 * starts, and does not start without them.
 */
import { parseUnmappedIp } from "../../core/go/ip.ts";
import type { Clock, Streams } from "../../core/ports/mod.ts";
import { withTimeout } from "../../core/time/with-timeout.ts";
import { AgentError } from "../../core/types/errors.ts";
import type { Millis } from "../../core/types/ids.ts";

/** A name is looked up again after this time, because servers move. */
const lookupInterval: Millis = 60_000;

interface Known {
  address: string;
  askedAt: Millis;
}

export class RecursorNames {
  readonly #clock: Clock;
  readonly #resolve: Streams["resolve"];
  readonly #known = new Map<string, Known>();

  constructor({ clock, streams }: { readonly clock: Clock; readonly streams: Pick<Streams, "resolve"> }) {
    this.#clock = clock;
    this.#resolve = streams.resolve;
  }

  /**
   * Waits for a name only if it was never found. The time is limited, because the machine may ask
   * this agent for the name.
   */
  async addressOf(host: string, timeout: Millis): Promise<string> {
    if (parseUnmappedIp(host) !== undefined) return host;
    const known = this.#known.get(host);
    if (known === undefined) return withTimeout(this.#clock, timeout, this.#lookUp(host), `lookup ${host}: i/o timeout`);
    if (this.#clock.monotonic() - known.askedAt >= lookupInterval) {
      known.askedAt = this.#clock.monotonic();
      this.#lookUp(host).catch(() => {}); // the old address remains
    }
    return known.address;
  }

  async #lookUp(host: string): Promise<string> {
    const [address] = (await this.#resolve?.(host)) ?? [];
    if (address === undefined) throw new AgentError("connection-refused", { message: `lookup ${host}: no such host` });
    this.#known.set(host, { address, askedAt: this.#clock.monotonic() });
    return address;
  }
}
