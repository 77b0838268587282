/** An instance of a service that stays registered for as long as its process lives. */

import { isError } from "../../core/base/errors/message.ts";
import { redactUrls } from "../../core/base/text/redact-url.ts";
import { runDetached } from "./context.ts";
import { type Definition, parseRegistration, processTag, type RegistrationOptions } from "./definition.ts";
import { describeError } from "./errors.ts";
import { pathTo } from "./paths.ts";
import type { Platform } from "./platform.ts";
import {
  type AgentInstance,
  createIdentity,
  findOwnership,
  findPredecessors,
  type Ownership,
  type RegistrationIdentity,
  removeInstance,
  stopPredecessor,
} from "./predecessors.ts";
import { addParticipant, type Lifecycle, rejectAsClosed } from "./shutdown.ts";
import type { Transport } from "./transport.ts";
import { pause, whenAborted } from "./waiting.ts";
import { watch } from "./watch.ts";

const reportsPerTtl = 3;
/**
 * A heartbeat spends at most this share of the TTL on reading the ID's owner, so that its update
 * still arrives in time.
 */
const ownerReadShare = 0.25;

/**
 * A registered instance, whose health the client keeps reporting.
 *
 * It replaces a predecessor at once: an instance with the same name, address and port, or one on
 * the same machine with the same port, or with the same name and a generated `id`. To show that its
 * process is running, it binds a UDP port on `127.0.0.1`, which on Deno needs `--allow-net` and
 * `--allow-sys`.
 *
 * It takes over an instance with the same `id`, even from a running process. Maintenance mode stays
 * enabled. The earlier process stops reporting its health, and registers again if the new owner
 * deregisters, exits or misses its `ttl`.
 *
 * A hot reload replaces only a registration with the same `id`, or the same name, address and port.
 * If you change those values, restart the process.
 */
export interface Registration {
  /** The ID of the instance on its agent. */
  readonly id: string;
  /**
   * Stops reporting, and removes the instance.
   *
   * @throws {ConsulError} `"unavailable"` or `"permission-denied"`. A second call then tries again.
   */
  deregister(): Promise<void>;
  /** Calls `deregister`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

interface Health {
  readonly Status: "passing" | "warning" | "critical";
  readonly Output?: string;
}

export async function register(
  transport: Transport,
  lifecycle: Lifecycle,
  options: RegistrationOptions,
  server?: object,
): Promise<Registration> {
  const definition = parseRegistration(options);
  options.signal?.throwIfAborted();
  const { name, id, ttl, check } = definition;
  const reporting = new AbortController();
  const { signal } = reporting;
  const instance = new RegisteredInstance(transport, definition, lifecycle.platform, signal);
  let leaving: Promise<void> | undefined;
  let inFlight: Promise<unknown> | undefined;

  async function keepReporting(): Promise<void> {
    for (;;) {
      await pause(ttl / reportsPerTtl, signal);
      if (signal.aborted) return;

      const health = await healthOf(check);
      if (signal.aborted) return;

      inFlight = instance.report(health).catch(transport.report);
      await inFlight;
    }
  }

  async function stopReporting(): Promise<void> {
    reporting.abort();
    // A registration that is under way would bring the instance back.
    await inFlight;
    instance.release();
  }

  async function leave(): Promise<void> {
    await stopReporting();
    await instance.remove().catch((error: unknown) => {
      leaving = undefined;
      throw error;
    });
  }

  function leaveOnce(): Promise<void> {
    leaving ??= leave();
    return leaving;
  }

  if (lifecycle.closing) return rejectAsClosed(lifecycle);

  lifecycle.isClosed = false;
  const untrack = joinShutdown(transport, lifecycle, { name, id, server }, leaveOnce);
  const deregister = () => leaveOnce().then(untrack);

  // The successor removes the instance, or takes over its ID.
  function onReplaced(): Promise<void> {
    leaving ??= stopReporting();
    return leaving.then(untrack, untrack);
  }

  const health = await healthOf(check);
  if (signal.aborted) return rejectAsClosed(lifecycle);

  const starting = instance.start(health, onReplaced);
  inFlight = starting.catch(() => {
    instance.release();
    untrack();
  });

  await starting;
  void runDetached(keepReporting);
  if (options.signal) {
    const detach = whenAborted(options.signal, () => deregister().catch(transport.report));
    whenAborted(signal, detach);
  }

  return { id, deregister, [Symbol.asyncDispose]: deregister };
}

/** The requests of one registration. Its methods must not overlap. */
class RegisteredInstance {
  readonly #transport: Transport;
  readonly #definition: Definition;
  readonly #platform: Platform | undefined;
  /** Ends a heartbeat's waits, so that the removal can begin. */
  readonly #signal: AbortSignal;
  #lastOwner: "self" | "other" = "self";
  #identity: RegistrationIdentity | undefined;
  /** The agent that has the instance. */
  #currentAgent = "";
  #registeredToken: string | undefined;

  constructor(transport: Transport, definition: Definition, platform: Platform | undefined, signal: AbortSignal) {
    this.#transport = transport;
    this.#definition = definition;
    this.#platform = platform;
    this.#signal = signal;
  }

  /** Registers before it removes predecessors, so that the service is never without an instance. */
  async start(health: Health, onReplaced: () => Promise<void>): Promise<void> {
    const transport = this.#transport;
    const { id, hasChosenId, manualChecks, address, port } = this.#definition;
    // Without an address, callers connect to this port on the agent's machine.
    if (port && !address) await this.#platform?.requireLocalAgent(transport.addresses[0]!);

    const identity = await createIdentity(this.#platform, onReplaced);
    this.#identity = identity;

    // Another worker may be removing the predecessor that had this ID.
    const lock = hasChosenId ? await this.#platform?.lockInstanceId(id, this.#signal) : undefined;
    const announcing = this.#atAgent(async (agent) => {
      const { predecessors, mayBeInMaintenance } = await findPredecessors(transport, agent, this.#definition, identity);
      // The further checks of a predecessor with this ID would stay for ever. Maintenance mode is a
      // check, too, and only an operator may end it.
      const replacesChecks = hasChosenId && !mayBeInMaintenance;
      await this.#announce(agent, health, replacesChecks);
      return predecessors;
    });

    const predecessors = await announcing.finally(lock?.close);

    await Promise.all(predecessors.map((each) => this.#replace(each).catch(transport.report)));
    if (!hasChosenId && predecessors.length === 0) return;

    // An agent keeps the status of a check that it knows, whatever the registration says.
    await this.report(health).catch(transport.report);
    for (const { id: checkId, status = "critical" } of manualChecks) {
      await this.#update(checkId!, { Status: status }).catch(transport.report);
    }
  }

  async #replace(predecessor: AgentInstance): Promise<void> {
    await stopPredecessor(predecessor);

    const isOverwritten = predecessor.id === this.#definition.id && predecessor.agent === this.#currentAgent;
    if (!isOverwritten) await removeInstance(this.#transport, this.#platform, predecessor);
  }

  /** Another process may have taken over a chosen ID. It must not get this one's health. */
  async report(health: Health): Promise<void> {
    const { id, hasChosenId, ttl } = this.#definition;
    if (!hasChosenId) return this.#heartbeat(health);

    const signal = this.#signal;
    const timeout = Math.min(this.#transport.timeout, ttl * ownerReadShare);
    const lock = await this.#platform?.lockInstanceId(id, signal, ttl);

    try {
      const reading = findOwnership(this.#transport, this.#currentAgent, id, this.#identity!, { signal, timeout });
      // If the agent is down, the owner's update fails as well, and that starts the failover.
      const { owner, mayBeInMaintenance } = await reading.catch((): Ownership => ({ owner: this.#lastOwner }));
      this.#lastOwner = owner ?? "self";
      if (owner === "other" || signal.aborted) return;

      if (!owner) {
        await this.#atAgent((agent) => {
          const replacesChecks = !mayBeInMaintenance && agent === this.#currentAgent;
          return this.#announce(agent, health, replacesChecks);
        });
      }

      await this.#heartbeat(health);
    } finally {
      lock?.close();
    }
  }

  async #heartbeat(health: Health): Promise<void> {
    // Versions of Consul differ in their answer for an unknown check, so any failure counts.
    const response = await this.#update(`service:${this.#definition.id}`, health).catch(() => undefined);
    // The agent writes to the catalog with the token of the registration, which may expire.
    const isUpdatedWithSameToken = response?.token === this.#registeredToken;
    if (!isUpdatedWithSameToken) await this.#atAgent((agent) => this.#announce(agent, health));
  }

  async remove(): Promise<void> {
    if (!this.#currentAgent) return;
    const { id, hasChosenId } = this.#definition;
    const instance = { agent: this.#currentAgent, id, hasChosenId, uid: this.#identity!.uid };
    await removeInstance(this.#transport, this.#platform, instance);
  }

  release(): void {
    this.#identity?.release();
  }

  /** An instance without an address has that of its agent, so it cannot move to another. */
  #atAgent<Result>(attempt: (agent: string) => Promise<Result>): Promise<Result> {
    if (this.#definition.address) return this.#transport.failOver(attempt);
    return attempt(this.#transport.addresses[0]!);
  }

  #update(checkId: string, body: object) {
    return this.#transport.sendTo(this.#currentAgent, pathTo("/v1/agent/check/update/", checkId), { method: "PUT", body });
  }

  async #announce(agent: string, { Status }: Health, replacesChecks = false): Promise<void> {
    const body = this.#definition.body(Status, this.#identity!.uid);
    const query = { "replace-existing-checks": replacesChecks };
    const { token } = await this.#transport.sendTo(agent, "/v1/agent/service/register", { method: "PUT", body, query });
    this.#registeredToken = token;

    // If the old agent cannot be told, its copy expires.
    if (this.#currentAgent !== agent) this.remove().catch(this.#transport.report);
    this.#currentAgent = agent;
  }
}

/** An agent confirms a removal even if it cannot reach a leader, so this waits for the catalog. */
function joinShutdown(
  transport: Transport,
  lifecycle: Lifecycle,
  { name, id, server }: { readonly name: string; readonly id: string; readonly server: object | undefined },
  leave: () => Promise<void>,
): () => void {
  // An instance on another node may have the same ID.
  const isListed = (checks: readonly { ServiceID: string; Notes: string }[]) =>
    checks.some((check) => check.ServiceID === id && check.Notes.includes(processTag));
  const listings = watch(transport, pathTo("/v1/health/checks/", name), {}, isListed);

  const untrack = addParticipant(lifecycle, {
    server,
    async deregister() {
      await leave();
      for await (const isStillListed of listings) {
        if (!isStillListed) break;
      }
    },
    end() {
      void listings.return();
      untrack();
    },
  });

  return untrack;
}

async function healthOf(check?: () => unknown): Promise<Health> {
  try {
    const result = await check?.();
    if (result === "warning" || result === "critical") return { Status: result };
    if (result === undefined) return { Status: "passing" };

    // A Response is judged by its `ok`, and any other value by whether it is truthy.
    const { ok = result, status = result } = Object(result);
    if (ok && !isError(result)) return { Status: "passing" };
    return failureOf(status);
  } catch (error) {
    return failureOf(error);
  }
}

/** A driver's error may quote its URL, and every reader of the service sees the output. */
function failureOf(error: unknown): Health {
  return { Status: "critical", Output: redactUrls(describeError(error)) };
}
