/** Finds the instances that a new registration replaces, by the UID in their check's notes. */
import { type Definition, processTag } from "./definition.ts";
import type { ConsulError } from "./errors.ts";
import type { BoundPort, Platform } from "./platform.ts";
import { singleton } from "./singleton.ts";
import { pathTo, type RequestOptions, type Transport } from "./transport.ts";

/** Has the tag of the process, a serial number, the loopback port and the network's ID. */
const uidPattern = /proconsul\((\w+),\d+,(\d*),(\w*)\)$/;
/** An agent that is not in use must not hold up a start. */
const otherAgentTimeout = 1000;
let serial = 0;

/** The registrations of this thread, by UID. A hot reload evaluates this module again. */
const registrations = singleton("registrations", new Map<string, RegistrationIdentity>());

export interface RegistrationIdentity {
  /** Tells apart the registrations that have had the same ID. */
  readonly uid: string;
  readonly network: string | undefined;
  /** The loopback port that shows that this registration lives. */
  readonly bound: BoundPort | undefined;
  readonly platform: Platform | undefined;
  /** A successor in the same thread calls this. */
  stop(): Promise<unknown>;
  release(): void;
}

/** An instance at an agent. */
export interface AgentInstance {
  readonly agent: string;
  readonly id: string;
  readonly uid: string;
  readonly hasChosenId: boolean;
}

interface SearchResult {
  readonly predecessors: readonly AgentInstance[];
  /** Of the new registration's ID. Also true if the agent does not say. */
  readonly mayBeInMaintenance: boolean;
}

export interface Ownership {
  readonly owner?: "self" | "other";
  readonly mayBeInMaintenance?: boolean;
}

type Checks = Record<string, { readonly Notes: string; readonly Output: string; readonly ServiceID: string }>;
type Services = Record<string, { readonly Service: string; readonly Address: string; readonly Port?: number }>;

/** The tables of `sameName` would not fit into the portable client. */
const equalsIgnoringCase = (left: string, right: string): boolean => left.toLowerCase() === right.toLowerCase();

export async function createIdentity(
  platform: Platform | undefined,
  stop: () => Promise<unknown>,
): Promise<RegistrationIdentity> {
  const bound = await platform?.bindLoopbackPort(0);
  const network = platform?.networkId();
  const uid = `proconsul(${[processTag, serial++, bound?.port, network]})`;
  const identity = {
    uid,
    network,
    bound,
    platform,
    stop,
    release: () => void (registrations.delete(uid) && bound?.close()),
  };
  registrations.set(uid, identity);
  return identity;
}

/** An instance with an address may have moved to any agent of the client. */
export async function findPredecessors(
  transport: Transport,
  currentAgent: string,
  own: Definition,
  identity: RegistrationIdentity,
): Promise<SearchResult> {
  const others = own.address ? transport.addresses.filter((agent) => agent !== currentAgent) : [];
  const unknown: SearchResult = { predecessors: [], mayBeInMaintenance: true };
  const results = await Promise.all([
    findAt(transport, currentAgent, own, identity, false).catch((error: ConsulError) => {
      if (error.code !== "refused") throw error;
      // A proxy may allow only the registration itself.
      transport.report(error);
      return unknown;
    }),
    ...others.map((agent) => findAt(transport, agent, own, identity, true).catch(() => unknown)),
  ]);
  return { ...results[0], predecessors: results.flatMap(({ predecessors }) => predecessors) };
}

async function findAt(
  transport: Transport,
  agent: string,
  own: Definition,
  identity: RegistrationIdentity,
  isOtherAgent: boolean,
): Promise<SearchResult> {
  const options = isOtherAgent ? { timeout: otherAgentTimeout } : {};
  const checks = await readList<Checks>(transport, agent, "checks", options);
  const predecessors: AgentInstance[] = [];
  let services: Services | undefined;
  for (const { Notes, ServiceID: id } of Object.values(checks)) {
    const [uid, tag, loopbackPort, network] = uidPattern.exec(Notes) ?? [];
    const isSameNetwork = network && network === identity.network;
    // At another agent, another machine may have the same address, such as 127.0.0.1.
    if (!uid || uid === identity.uid || (isOtherAgent && !isSameNetwork)) continue;
    services ??= await readList<Services>(transport, agent, "services", options);
    const { Service = "", Address, Port } = services[id] ?? {};
    const hasChosenId = !id.endsWith(`-${tag}`);
    const hasName = equalsIgnoringCase(Service, own.name);
    const isEqual = hasName && Address === (own.address ?? "") && (Port ?? 0) === (own.port ?? 0);
    const hasPort = Boolean(Port) && Port === own.port;
    // The loopback port of another network looks free. There, only the address shows a restart.
    const isCandidate = isSameNetwork ? hasPort || (hasName && !hasChosenId) : hasPort && isEqual;
    const running = registrations.get(uid);
    // Default IDs also have the tag, in which the copies of this module differ.
    const isSameId = hasChosenId || own.hasChosenId ? equalsIgnoringCase(id, own.id) : isEqual;
    const isReloaded = tag !== processTag && identity.platform && running?.platform?.moduleUrl === identity.platform.moduleUrl;
    const isReplaced = running
      ? isSameId || (isEqual && isReloaded)
      : isCandidate && (await identity.platform?.hasEnded(loopbackPort, identity.bound));
    if (isReplaced) predecessors.push({ agent, id, uid, hasChosenId });
  }
  return { predecessors, mayBeInMaintenance: Boolean(findCheck(checks, `_service_maintenance:${own.id}`)) };
}

/** Tells whose instance has an ID. There is no `owner` if that is dead or gone. */
export async function findOwnership(
  transport: Transport,
  agent: string,
  id: string,
  identity: RegistrationIdentity,
  options: RequestOptions,
): Promise<Ownership> {
  const checks = await readList<Checks>(transport, agent, "checks", options);
  const check = findCheck(checks, `service:${id}`);
  if (!check) return { mayBeInMaintenance: true };
  const [uid, , loopbackPort, network] = uidPattern.exec(check.Notes) ?? [];
  if (uid === identity.uid) return { owner: "self" };
  // Only missing heartbeats show the end of a process in another network.
  const isSameNetwork = network && network === identity.network;
  if (
    check.Output.startsWith("TTL expired") ||
    (isSameNetwork && (await identity.platform?.hasEnded(loopbackPort, identity.bound)))
  )
    return { mayBeInMaintenance: Boolean(findCheck(checks, `_service_maintenance:${id}`)) };
  return { owner: "other" };
}

async function readList<Body>(transport: Transport, agent: string, list: string, options: RequestOptions): Promise<Body> {
  return (await transport.sendTo<Body>(agent, `/v1/agent/${list}`, options)).body;
}

/** Our agent has one check for all spellings of an ID. Consul's has one for each. */
function findCheck(checks: Checks, id: string): Checks[string] | undefined {
  return checks[id] ?? Object.entries(checks).find(([key]) => equalsIgnoringCase(key, id))?.[1];
}

/** Ends the heartbeats of a predecessor in this thread, which would bring its instance back. */
export async function stopPredecessor({ uid }: AgentInstance): Promise<void> {
  await registrations.get(uid)?.stop();
}

/**
 * Leaves the instance if a successor has taken over its ID. An agent has no conditional removal, so
 * a lock keeps the successor from registering between the read and the removal.
 */
export async function removeInstance(
  transport: Transport,
  platform: Platform | undefined,
  { agent, id, uid, hasChosenId }: AgentInstance,
): Promise<void> {
  const lock = hasChosenId ? await platform?.lockInstanceId(id) : undefined;
  try {
    const checks = hasChosenId ? await readList<Checks>(transport, agent, "checks", {}) : {};
    if (findCheck(checks, `service:${id}`)?.Notes.endsWith(uid) === false) return;
    await transport.sendTo(agent, pathTo("/v1/agent/service/deregister/", id), { method: "PUT" }).catch((error: ConsulError) => {
      if (error.status !== 404) throw error;
    });
  } finally {
    lock?.close();
  }
}
