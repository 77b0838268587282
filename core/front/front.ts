/**
 * Decides which threads listen at the agent's addresses for HTTP and DNS (docs/threads.md).
 *
 *   a plugin's offer ─► front.ts ─► shared-port.ts ── link ──► thread-ports.ts, in each replica
 *                                        └─ no replica listens ─► the main thread does
 *
 * An address that another program holds is refused, even if that program would share it.
 */
import type { Listening, Offer } from "../plugin/listening.ts";
import type { Link } from "../threads/link.ts";
import { type PortParts, SharedPort } from "./shared-port.ts";
import { readiness } from "./thread-ports.ts";

export class SharedPorts {
  readonly #parts: PortParts;
  readonly #starting = new Set<Promise<void>>();
  readonly #ready = new Set<Link>();
  readonly #ports = new Set<SharedPort>();

  constructor(parts: Omit<PortParts, "ready">) {
    this.#parts = { ...parts, ready: this.#ready };
  }

  /** Lets a new thread listen at all ports, until its link closes. */
  add(link: Link): void {
    const starting = this.#admit(link).finally(() => this.#starting.delete(starting));
    this.#starting.add(starting);
    link.closed.addEventListener("abort", () => {
      this.#ready.delete(link);
      this.#arrange();
    });
  }

  /** Resolves when each thread listens or has failed. Rejects if nobody can listen. */
  async open(offer: Offer): Promise<Listening> {
    // A thread that never gets ready is ended for its silence, which bounds this wait.
    await Promise.all(this.#starting);
    // A socket that is not shared finds a port for 0, and meets a second agent at the address.
    const probe = await offer.listen(offer.at, false);
    const { local } = probe;
    await probe.close(0);
    const port = new SharedPort(this.#parts, { ...offer, at: { host: offer.at.host, port: local.port } });
    const close: Listening["close"] = (deadline) => {
      this.#ports.delete(port);
      return port.close(deadline);
    };
    this.#ports.add(port);
    await port.arrange();
    const { failure } = port;
    if (failure === undefined) return { local, close };
    await close(0);
    throw failure;
  }

  async #admit(link: Link): Promise<void> {
    try {
      await link.call(readiness, undefined);
    } catch {
      return; // The thread has ended, and its owner logs why.
    }
    if (!link.closed.aborted) this.#ready.add(link);
    this.#arrange();
  }

  #arrange(): void {
    for (const port of this.#ports) void port.arrange();
  }
}
