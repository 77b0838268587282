/**
 * Finds the instances that a new registration replaces, by the UID in their check's notes.
 *
 * Name, address and port alone cannot decide this. Workers that share a port would remove each
 * other's instances, and a crashed instance on a random port would stay passing until its TTL ends.
 */
import { sameName } from "../../core/base/text/names.ts";
import { type Definition, processTag } from "./definition.ts";
import { type ConsulError, isRejection } from "./errors.ts";
import type { RequestOptions } from "./options.ts";
import { pathTo } from "./paths.ts";
import type { BoundPort, Platform } from "./platform.ts";
import { singleton } from "./singleton.ts";
import type { Transport } from "./transport.ts";

/**
 * Matches "proconsul(PROCESS_TAG,SERIAL,LOOPBACK_PORT,NETWORK_ID)" at the end of a check's notes.
 */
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
  /** The new registration's ID is in maintenance mode, or the agent did not say. */
  readonly mayBeInMaintenance: boolean;
}

export interface Ownership {
  readonly owner?: "self" | "other";
  readonly mayBeInMaintenance?: boolean;
}

/** A UID and its parts. */
interface ParsedUid {
  readonly uid: string;
  readonly tag: string;
  readonly loopbackPort: string;
  readonly network: string;
}

interface AgentService {
  readonly Service: string;
  readonly Address: string;
  readonly Port?: number;
}

/** An instance that a client has registered, and that the new registration may replace. */
interface Candidate extends ParsedUid {
  readonly id: string;
  readonly hasChosenId: boolean;
  readonly service: AgentService | undefined;
}

type Checks = Record<string, { readonly Notes: string; readonly Output: string; readonly ServiceID: string }>;
type Services = Record<string, AgentService>;

function parseUid(notes: string): ParsedUid | undefined {
  const match = uidPattern.exec(notes);
  if (!match) return undefined;
  const [uid, tag = "", loopbackPort = "", network = ""] = match;
  return { uid, tag, loopbackPort, network };
}

/** An unknown network is never the same. */
function isInSameNetwork({ network }: ParsedUid, identity: RegistrationIdentity): boolean {
  return network !== "" && network === identity.network;
}

export async function createIdentity(
  platform: Platform | undefined,
  stop: () => Promise<unknown>,
): Promise<RegistrationIdentity> {
  const bound = await platform?.bindLoopbackPort(0);
  const network = platform?.networkId();
  const uid = `proconsul(${[processTag, serial, bound?.port, network].join(",")})`;
  serial++;

  const identity = {
    uid,
    network,
    bound,
    platform,
    stop,
    release() {
      const wasRegistered = registrations.delete(uid);
      if (wasRegistered) bound?.close();
    },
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

  const atCurrentAgent = findAt(transport, currentAgent, own, identity, false).catch((error: ConsulError) => {
    const isRejectedByAgent = isRejection(error) && error.agentStatus !== undefined;
    if (!isRejectedByAgent) throw error;

    // A proxy may allow only the registration itself.
    transport.report(error);
    return unknown;
  });

  const atOtherAgents = others.map((agent) => findAt(transport, agent, own, identity, true).catch(() => unknown));
  const results = await Promise.all([atCurrentAgent, ...atOtherAgents]);

  return {
    predecessors: results.flatMap(({ predecessors }) => predecessors),
    mayBeInMaintenance: results[0].mayBeInMaintenance,
  };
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
    const parsed = parseUid(Notes);
    if (!parsed || parsed.uid === identity.uid) continue;

    // At another agent, another machine may have the same address, such as 127.0.0.1.
    if (isOtherAgent && !isInSameNetwork(parsed, identity)) continue;

    services ??= await readList<Services>(transport, agent, "services", options);
    const hasChosenId = !id.endsWith(`-${parsed.tag}`);
    const candidate = { ...parsed, id, hasChosenId, service: services[id] };

    const running = registrations.get(parsed.uid);
    const isReplaced = running
      ? replacesRunning(own, identity, candidate, running)
      : await replacesEnded(own, identity, candidate);
    if (isReplaced) predecessors.push({ agent, id, uid: parsed.uid, hasChosenId });
  }

  return { predecessors, mayBeInMaintenance: isInMaintenance(checks, own.id) };
}

/** A registration that still runs in this thread is replaced if it has the same ID or is stale. */
function replacesRunning(
  own: Definition,
  identity: RegistrationIdentity,
  candidate: Candidate,
  running: RegistrationIdentity,
): boolean {
  const isSameEndpoint = hasSameEndpoint(own, candidate);

  // Default IDs cannot be compared, because each copy of this module has its own tag.
  const comparesIds = candidate.hasChosenId || own.hasChosenId;
  const isSameId = comparesIds ? sameName(candidate.id, own.id) : isSameEndpoint;
  if (isSameId) return true;

  const isSameModule = identity.platform !== undefined && running.platform?.moduleUrl === identity.platform.moduleUrl;
  const isFromBeforeHotReload = isSameModule && candidate.tag !== processTag;
  return isSameEndpoint && isFromBeforeHotReload;
}

/** Any other instance is replaced if it looks like an earlier run, and its process has ended. */
async function replacesEnded(own: Definition, identity: RegistrationIdentity, candidate: Candidate): Promise<boolean> {
  const port = candidate.service?.Port;
  const hasSamePort = Boolean(port) && port === own.port;
  const isDefaultIdOfService = hasSameName(own, candidate) && !candidate.hasChosenId;

  // The loopback port of another network looks free. There, only the address shows a restart.
  const looksLikeEarlierRun = isInSameNetwork(candidate, identity)
    ? hasSamePort || isDefaultIdOfService
    : hasSamePort && hasSameEndpoint(own, candidate);
  if (!looksLikeEarlierRun || !identity.platform) return false;
  return identity.platform.hasEnded(candidate.loopbackPort, identity.bound);
}

function hasSameName(own: Definition, { service }: Candidate): boolean {
  return sameName(service?.Service ?? "", own.name);
}

/** Compares the name, the address and the port. */
function hasSameEndpoint(own: Definition, candidate: Candidate): boolean {
  const { Address, Port } = candidate.service ?? {};
  return hasSameName(own, candidate) && Address === (own.address ?? "") && (Port ?? 0) === (own.port ?? 0);
}

function isInMaintenance(checks: Checks, id: string): boolean {
  return Boolean(findCheck(checks, `_service_maintenance:${id}`));
}

/** Tells whose instance has an ID. There is no `owner` if the instance or its process is gone. */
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

  const parsed = parseUid(check.Notes);
  if (parsed?.uid === identity.uid) return { owner: "self" };

  // Only missing heartbeats show the end of a process in another network.
  let hasEnded = check.Output.startsWith("TTL expired");
  if (!hasEnded && parsed && identity.platform && isInSameNetwork(parsed, identity)) {
    hasEnded = await identity.platform.hasEnded(parsed.loopbackPort, identity.bound);
  }

  if (hasEnded) return { mayBeInMaintenance: isInMaintenance(checks, id) };
  return { owner: "other" };
}

async function readList<Body>(transport: Transport, agent: string, list: string, options: RequestOptions): Promise<Body> {
  const response = await transport.sendTo<Body>(agent, `/v1/agent/${list}`, options);
  return response.body;
}

/** Our agent has one check for all spellings of an ID. Consul's has one for each. */
function findCheck(checks: Checks, id: string): Checks[string] | undefined {
  if (checks[id]) return checks[id];
  const spelling = Object.keys(checks).find((key) => sameName(key, id));
  return spelling === undefined ? undefined : checks[spelling];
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
    const check = findCheck(checks, `service:${id}`);
    const isTakenOver = check !== undefined && !check.Notes.endsWith(uid);
    if (isTakenOver) return;

    const path = pathTo("/v1/agent/service/deregister/", id);
    await transport.sendTo(agent, path, { method: "PUT" }).catch((error: ConsulError) => {
      if (error.agentStatus !== 404) throw error;
    });
  } finally {
    lock?.close();
  }
}
