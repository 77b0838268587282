/** Chooses the ports of sidecars that name none. */
import type { LocalService } from "../../api/local.ts";
import type { AgentConfig } from "../../config/config.ts";
import { AgentError } from "../../types/errors.ts";

export interface PortHolders {
  readonly services: ReadonlyMap<string, Pick<LocalService, "service">>;
  /** The ports that sidecars had before a reload, by ID. Only those that the files still define. */
  readonly earlier: ReadonlyMap<string, number>;
  /** The port of the sidecar's own service, which may not be registered yet. */
  readonly servicePort: number;
}

/**
 * A sidecar keeps its port, because its proxy listens there. A new one gets the lowest port that no
 * service has. Throws `rejected` with Consul's text.
 */
export function sidecarPort(id: string, holders: PortHolders, { sidecarMin, sidecarMax }: AgentConfig["ports"]): number {
  if (sidecarMin < 1 || sidecarMax < 1) throw noPort("auto-assignment disabled in config");
  const { services, earlier, servicePort } = holders;
  const taken = new Set([servicePort]);
  for (const { service } of services.values()) if (service.id !== id) taken.add(service.port);
  const own = services.get(id)?.service.port ?? earlier.get(id) ?? 0;
  if (own >= sidecarMin && own <= sidecarMax && !taken.has(own)) return own;
  for (const port of earlier.values()) taken.add(port);
  for (let port = sidecarMin; port <= sidecarMax; port++) if (!taken.has(port)) return port;
  throw noPort(`none left in the configured range [${sidecarMin}, ${sidecarMax}]`);
}

function noPort(reason: string): AgentError {
  const message = `Bad request: Invalid SidecarService: no port provided for sidecar_service and ${reason}`;
  return new AgentError("rejected", { message });
}
