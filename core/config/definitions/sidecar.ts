/** `connect.sidecar_service`: the short form of a second service, the proxy of the first. */

import type { Millis } from "../../base/types/ids.ts";
import { formatAddress } from "../../ports/net.ts";
import { defaultPort } from "../../state/catalog/model/ports.ts";
import { checkDefinition } from "./defaults.ts";
import type { ServiceDefinition } from "./definitions.ts";

const listeningInterval: Millis = 10_000;

/** Derives the ID of a sidecar from that of its service, and likewise the name. */
export function sidecarName(ofService: string): string {
  return `${ofService}-sidecar-proxy`;
}

/** The whole definition of a service's sidecar. Asks `portFor` if the sidecar names no port. */
export function sidecarOf(service: ServiceDefinition, portFor: (id: string) => number): ServiceDefinition | undefined {
  const { sidecar: given } = service;
  if (given === undefined) return undefined;
  const serviceId = service.id || service.name;
  const id = sidecarName(serviceId);
  const port = given.port > 0 ? given.port : defaultPort(given.ports) || portFor(id);
  const { proxy = {} } = given;
  const host = String(proxy["LocalServiceAddress"] || "127.0.0.1");
  const servicePort = proxy["LocalServicePort"] || service.port || defaultPort(service.ports);
  const hasOwnTarget = proxy["LocalServiceAddress"] || proxy["LocalServicePort"];
  const socket = proxy["LocalServiceSocketPath"] || (hasOwnTarget ? undefined : service.socketPath);
  const address = given.address || service.address;
  const listener = formatAddress({ host: address || host, port });
  const usualChecks = [
    checkDefinition({ name: "Connect Sidecar Listening", tcp: listener, interval: listeningInterval }),
    checkDefinition({ name: `Connect Sidecar Aliasing ${serviceId}`, aliasService: serviceId }),
  ];
  return {
    ...given,
    isSidecar: true,
    id,
    port,
    kind: given.kind || "connect-proxy",
    name: given.name || sidecarName(service.name),
    address,
    tags: given.tags.length > 0 ? given.tags : service.tags,
    meta: Object.keys(given.meta ?? {}).length > 0 ? given.meta : service.meta,
    ...(service.locality && { locality: given.locality ?? service.locality }),
    token: given.token || service.token,
    checks: given.checks.length > 0 ? given.checks : usualChecks,
    proxy: {
      ...proxy,
      DestinationServiceName: proxy["DestinationServiceName"] || service.name,
      DestinationServiceID: proxy["DestinationServiceID"] || serviceId,
      ...(socket
        ? { LocalServiceSocketPath: socket }
        : { LocalServiceAddress: host, ...(servicePort !== 0 && { LocalServicePort: servicePort }) }),
    },
  };
}
