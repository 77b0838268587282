/** An instance of a service that stays registered for as long as its process lives. */
import { runDetached } from "./context.ts";
import { ConsulError } from "./errors.ts";
import { addParticipant, type Lifecycle, rejectAsClosed } from "./shutdown.ts";
import { pathTo, type Transport } from "./transport.ts";
import { pause } from "./waiting.ts";
import { watch } from "./watch.ts";

const ttlDefault = 15_000;
const reportsPerTtl = 3;
/** The agent removes an instance that was critical for this long. Consul allows no less. */
const criticalMax = "1m";
/** Tells apart processes that share a port. Their PIDs can be equal, in containers. */
const processTag = Math.random().toString(36).slice(2, 8);

export interface RegistrationOptions {
  readonly name: string;
  /** Unique on its agent. Default: name, address, port and a random tag of the process. */
  readonly id?: string;
  /** Default: that of the client's first agent. The instance then never moves to another agent. */
  readonly address?: string;
  readonly port?: number;
  readonly tags?: readonly string[];
  readonly meta?: Readonly<Record<string, string>>;
  /** The instance becomes critical when its process is silent for this long. Default: 15 s. */
  readonly ttl?: number;
  /** Asked three times per `ttl`. The instance is critical while this throws or gives false. */
  readonly check?: () => unknown;
}

export interface Registration {
  readonly id: string;
  /** Stops reporting, and removes the instance. After a failure, a second call tries again. */
  deregister(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

interface Health {
  readonly Status: "passing" | "critical";
  readonly Output?: string;
}

export async function register(
  transport: Transport,
  lifecycle: Lifecycle,
  options: RegistrationOptions,
  server?: object,
): Promise<Registration> {
  const {
    name,
    address,
    port,
    tags,
    meta,
    check,
    ttl = ttlDefault,
    id = [name, address, port, processTag].filter(Boolean).join("-"),
  } = options;
  if (!(ttl > 0)) throw new ConsulError("invalid", "The ttl of a service must be above 0 ms");
  const removal = pathTo("service/deregister/", id);
  const reporting = new AbortController();
  const { signal } = reporting;
  const put = (agent: string, path: string, body?: object) =>
    transport.sendTo(agent, `/v1/agent/${path}`, { method: "PUT", body });
  const remove = (agent: string) => put(agent, removal);
  let home = "";
  let leaving: Promise<void> | undefined;
  let inFlight: Promise<unknown> | undefined;

  function announce({ Status }: Health): Promise<void> {
    const Check = { TTL: `${ttl}ms`, Status, Notes: processTag, DeregisterCriticalServiceAfter: criticalMax };
    const attempt = async (agent: string): Promise<void> => {
      await put(agent, "service/register", { ID: id, Name: name, Address: address, Port: port, Tags: tags, Meta: meta, Check });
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
      // Versions of Consul differ in their answer for an unknown check, so any failure counts.
      inFlight = put(home, pathTo("check/update/service:", id), health)
        .catch(() => announce(health))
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
    checks.some((check) => check.ServiceID === id && check.Notes === processTag);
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

async function healthOf(check: RegistrationOptions["check"]): Promise<Health> {
  try {
    return { Status: (await check?.()) === false ? "critical" : "passing" };
  } catch (error) {
    return { Status: "critical", Output: `${error}` };
  }
}
