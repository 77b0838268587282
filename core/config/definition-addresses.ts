/** Fills in the address templates of services and checks from files. The API takes none. */
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";

/** Returns `text` with its templates filled in. `key` names it in a problem. */
type Fill = (key: string, text: string) => string;

export function expandServiceAddresses(service: ServiceDefinition, fill: Fill): ServiceDefinition {
  const key = `service[${service.id || service.name}]`;
  const tagged = Object.entries(service.taggedAddresses ?? {}).map(
    ([tag, { address, port }]) => [tag, { address: fill(`${key}.tagged_addresses.${tag}`, address), port }] as const,
  );
  return {
    ...service,
    address: fill(`${key}.address`, service.address),
    taggedAddresses: service.taggedAddresses && Object.fromEntries(tagged),
    checks: service.checks.map((check) => expandCheckAddresses(check, fill)),
    sidecar: service.sidecar && expandServiceAddresses(service.sidecar, fill),
  };
}

export function expandCheckAddresses(check: CheckDefinition, fill: Fill): CheckDefinition {
  const filled = { ...check };
  for (const kind of ["http", "tcp", "udp", "grpc", "h2ping"] as const)
    filled[kind] = fill(`check[${check.id || check.name}].${kind}`, check[kind]);
  return filled;
}
