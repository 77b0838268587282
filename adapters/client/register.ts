/** An instance of a service that stays registered for as long as its process lives. */
import { runDetached } from "./context.ts";
import { isError } from "../../core/types/errors.ts";
import { parseRegistration, processTag, type RegistrationOptions } from "./definition.ts";
import type { ConsulError } from "./errors.ts";
import { addParticipant, type Lifecycle, rejectAsClosed } from "./shutdown.ts";
import { pathTo, type Transport } from "./transport.ts";
import { pause } from "./waiting.ts";
import { watch } from "./watch.ts";

const reportsPerTtl = 3;

export interface Registration {
  readonly id: string;
  /** Stops reporting, and removes the instance. After a failure, a second call tries again. */
  deregister(): Promise<void>;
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
  const { name, id, address, ttl, check, body } = parseRegistration(options);
  const reporting = new AbortController();
  const { signal } = reporting;
  const put = (agent: string, path: string, body?: object) =>
    transport.sendTo(agent, `/v1/agent/${path}`, { method: "PUT", body });
  async function remove(agent: string): Promise<void> {
    // A successor may have taken over the ID.
    const { body: checks } = await transport.sendTo<Record<string, { Notes: string }>>(agent, "/v1/agent/checks", {});
    if (checks[`service:${id}`]?.Notes.includes(processTag) !== false) await put(agent, pathTo("service/deregister/", id));
  }
  let home = "";
  let registeredToken: string | undefined;
  let leaving: Promise<void> | undefined;
  let inFlight: Promise<unknown> | undefined;

  function announce({ Status }: Health): Promise<void> {
    const attempt = async (agent: string): Promise<void> => {
      registeredToken = (await put(agent, "service/register", body(Status))).token;
      // If the old agent cannot be told, its copy expires.
      if (home && home !== agent) remove(home).catch(transport.report);
      home = agent;
    };
    return address ? transport.failOver(attempt) : attempt(transport.addresses[0]!);
  }
  async function keepReporting(): Promise<void> {
    for (;;) {
      await pause(ttl / reportsPerTtl, signal);
      if (signal.aborted) return;
      const health = await healthOf(check);
      if (signal.aborted) return;
      const again = () => announce(health);
      // Versions of Consul differ in their answer for an unknown check, so any failure counts.
      // The agent writes to the catalog with the token of the registration, which may expire.
      inFlight = put(home, pathTo("check/update/service:", id), health)
        .then<unknown, void>(({ token }) => token === registeredToken || again(), again)
        .catch(transport.report);
      await inFlight;
    }
  }
  async function leave(): Promise<void> {
    reporting.abort();
    // A registration that is under way would bring the instance back.
    await inFlight;
    if (home)
      await remove(home).catch((error: ConsulError) => {
        if (error.status === 404) return;
        leaving = undefined;
        throw error;
      });
  }
  if (lifecycle.closing) return rejectAsClosed(lifecycle);
  lifecycle.isClosed = false;
  const leaveOnce = (): Promise<void> => (leaving ??= leave());
  const untrack = joinShutdown(transport, lifecycle, { name, id, server }, leaveOnce);
  const deregister = () => leaveOnce().then(untrack);

  const health = await healthOf(check);
  if (signal.aborted) return rejectAsClosed(lifecycle);
  const announcing = announce(health);
  inFlight = announcing.catch(untrack);
  await announcing;
  void runDetached(keepReporting);
  return { id, deregister, [Symbol.asyncDispose]: deregister };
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
      for await (const isStillListed of listings) if (!isStillListed) break;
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
    // A Response has `ok`.
    const { ok = result, status = result } = Object(result);
    if (result === undefined || (ok && !isError(result))) return { Status: "passing" };
    return { Status: "critical", Output: `${status}` };
  } catch (error) {
    return { Status: "critical", Output: `${error}` };
  }
}
