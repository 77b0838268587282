/** Finds the instances that a new registration replaces, by the marker in their check's notes. */
import { type Definition, processTag } from "./definition.ts";
import type { ConsulError } from "./errors.ts";
import { bindLoopbackPort, isLoopbackPortFree, networkId } from "./liveness.ts";
import { singleton } from "./singleton.ts";
import { pathTo, type RequestOptions, type Transport } from "./transport.ts";

/** Has the tag of the process, a serial number, the loopback port and the network's ID. */
const markerPattern = /proconsul\((\w+),\d+,(\d*),(\w*)\)$/;
/** An agent that is not in use must not hold up a start. */
const otherAgentTimeout = 1000;
let serial = 0;

/** Stops the registrations of this thread, by marker. A hot reload evaluates this module again. */
const stoppers = singleton("registrations", new Map<string, () => Promise<unknown>>());

/** The identity of one registration. */
export interface Owner {
  readonly marker: string;
  readonly network: string;
  readonly loopbackPort: number | undefined;
  release(): void;
}

/** An instance at an agent. */
export interface AgentInstance {
  readonly agent: string;
  readonly id: string;
  readonly marker: string;
  readonly hasChosenId: boolean;
}

type Checks = Record<string, { readonly Notes: string; readonly ServiceID: string }>;
type Services = Record<string, { readonly Service: string; readonly Address: string; readonly Port?: number }>;

/** A successor in the same thread calls `stop`. */
export async function createOwner(stop: () => Promise<unknown>): Promise<Owner> {
  const socket = await bindLoopbackPort(0);
  const loopbackPort = socket?.address().port;
  const network = networkId();
  const marker = `proconsul(${[processTag, serial++, loopbackPort, network]})`;
  stoppers.set(marker, stop);
  return { marker, network, loopbackPort, release: () => void (stoppers.delete(marker) && socket?.close()) };
}

/** An instance with an address may have moved to any agent of the client. */
export async function findPredecessors(
  transport: Transport,
  home: string,
  own: Definition,
  owner: Owner,
): Promise<AgentInstance[]> {
  const others = own.address ? transport.addresses.filter((agent) => agent !== home) : [];
  const found = await Promise.all([
    findAt(transport, home, own, owner, {}).catch((error: ConsulError) => {
      if (error.code !== "refused") throw error;
      // A proxy may allow only the registration itself.
      transport.report(error);
      return [];
    }),
    ...others.map((agent) => findAt(transport, agent, own, owner, { timeout: otherAgentTimeout }).catch(() => [])),
  ]);
  // At another agent, another machine may have the same address, such as 127.0.0.1.
  return found.flat().filter(({ agent, marker }) => agent === home || (owner.network && marker.endsWith(`,${owner.network})`)));
}

async function findAt(transport: Transport, agent: string, own: Definition, owner: Owner, options: RequestOptions) {
  const read = async <Body>(path: string) => (await transport.sendTo<Body>(agent, `/v1/agent/${path}`, options)).body;
  const found: AgentInstance[] = [];
  let services: Services | undefined;
  for (const { Notes, ServiceID: id } of Object.values(await read<Checks>("checks"))) {
    const [marker, tag, loopbackPort, network] = markerPattern.exec(Notes) ?? [];
    if (!marker || marker === owner.marker) continue;
    services ??= await read<Services>("services");
    const { Service, Address, Port } = services[id] ?? {};
    const hasChosenId = !id.endsWith(`-${tag}`);
    const hasName = Service === own.name;
    const isEqual = hasName && Address === (own.address ?? "") && (Port ?? 0) === (own.port ?? 0);
    const hasPort = Boolean(Port) && Port === own.port;
    // The loopback port of another network looks free. There, only the address shows a restart.
    const isCandidate = network && network === owner.network ? hasPort || (hasName && !hasChosenId) : hasPort && isEqual;
    const port = Number(loopbackPort);
    const isReplaced = stoppers.has(marker)
      ? id === own.id || (isEqual && tag !== processTag)
      : isCandidate && port > 0 && (port === owner.loopbackPort || (await isLoopbackPortFree(port)));
    if (isReplaced) found.push({ agent, id, marker, hasChosenId });
  }
  return found;
}

/** Also true if the agent does not say. */
export function mayBeInMaintenance(transport: Transport, agent: string, id: string): Promise<boolean> {
  return transport
    .sendTo<Checks>(agent, "/v1/agent/checks", {})
    .then(({ body }) => `_service_maintenance:${id}` in body)
    .catch(() => true);
}

/** Ends the heartbeats of a predecessor in this thread, which would bring its instance back. */
export async function stopPredecessor({ marker }: AgentInstance): Promise<void> {
  await stoppers.get(marker)?.();
}

/** Leaves the instance if a successor has taken over its ID. */
export async function removeInstance(transport: Transport, { agent, id, marker, hasChosenId }: AgentInstance): Promise<void> {
  const checks = hasChosenId ? (await transport.sendTo<Checks>(agent, "/v1/agent/checks", {})).body : {};
  if (checks[`service:${id}`]?.Notes.endsWith(marker) === false) return;
  await transport.sendTo(agent, pathTo("/v1/agent/service/deregister/", id), { method: "PUT" }).catch((error: ConsulError) => {
    if (error.status !== 404) throw error;
  });
}
