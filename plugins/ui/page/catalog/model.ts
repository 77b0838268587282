/** The answer of /v1/internal/ui/nodes, as records with their health. Lists are worst first. */
import { rowsBetweenPauses, type Steps, sorted } from "../../../../core/types/steps.ts";
import type { Health } from "../parts/parts.ts";

export interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly Type?: string;
}

export type Meta = Readonly<Record<string, string>> | null;

export interface ServiceRecord {
  readonly ID: string;
  readonly Service: string;
  readonly Tags: readonly string[] | null;
  readonly Address: string;
  readonly Port?: number;
  readonly Meta: Meta;
  readonly Weights?: { readonly Passing: number; readonly Warning: number } | null;
}

export interface NodeRecord {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Meta: Meta;
  readonly Services: readonly ServiceRecord[] | null;
  readonly Checks: readonly Check[] | null;
}

interface Rated {
  readonly name: string;
  readonly health: Health;
  /** All checks that bear on the health. */
  readonly checks: readonly Check[];
}

export interface Instance extends Rated {
  readonly kind: "instance";
  readonly key: string;
  readonly node: Node;
  readonly record: ServiceRecord;
  readonly address: string;
}

export interface Node extends Rated {
  readonly kind: "node";
  readonly record: NodeRecord;
  /** "none" for a node that exists only in the catalog. */
  readonly agent: "alive" | "lost" | "none";
  readonly isServer: boolean;
  readonly machineChecks: readonly Check[];
  readonly instances: readonly Instance[];
}

export interface Service extends Rated {
  readonly kind: "service";
  readonly tags: readonly string[];
  readonly instances: readonly Instance[];
}

export type Subject = Instance | Node | Service;

export interface Catalog {
  readonly nodes: readonly Node[];
  readonly services: readonly Service[];
  readonly instances: readonly Instance[];
}

export const gossipCheck = "serfHealth";
export const severity: Readonly<Record<Health, number>> = { crit: 4, warn: 3, lost: 2, maint: 1, ok: 0 };

export function healthOf({ CheckID, Status }: Check): Health {
  if (CheckID === "_node_maintenance" || CheckID.startsWith("_service_maintenance:")) return "maint";
  return Status === "passing" ? "ok" : Status === "warning" ? "warn" : "crit";
}

export const worst = (all: readonly Health[]): Health => all.reduce((a, b) => (severity[b] > severity[a] ? b : a), "ok");
export const isTroubled = ({ health }: { health: Health }): boolean => health === "crit" || health === "warn";
/** DNS hands out instances that warn, too. */
export const answers = ({ health }: Rated): boolean => health === "ok" || health === "warn";
export const countOf = (all: readonly Rated[], health: Health): number => all.filter((one) => one.health === health).length;
/** The checks that give a subject its health. */
export const causesOf = ({ checks, health }: Rated): Check[] => checks.filter((check) => healthOf(check) === health);
export const keyOn = (node: string, id: string): string => `${node}\0${id}`;

export function endpointOf({ address, record: { Port } }: Instance): string {
  return Port ? `${address.includes(":") ? `[${address}]` : address}:${Port}` : address;
}

export const compareNames = new Intl.Collator("en", { numeric: true }).compare;
const worstFirst = (a: Rated, b: Rated): number => severity[b.health] - severity[a.health] || compareNames(a.name, b.name);

export function grouped<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}

/** Maintenance hides failures, because somebody is already at work on them. */
export function rate(checks: readonly Check[]): Health {
  const all = checks.map(healthOf);
  return all.includes("maint") ? "maint" : worst(all);
}

/** Pauses, because thousands of instances take longer than a frame. */
export function* buildCatalog(records: readonly NodeRecord[]): Steps<Catalog> {
  const nodes: Node[] = [];
  for (const record of records) {
    yield;
    nodes.push(buildNode(record));
  }
  const instances = nodes.flatMap((node) => node.instances);
  const services: Service[] = [];
  for (const [name, own] of grouped(instances, ({ name }) => name))
    if (services.push(buildService(name, own)) % rowsBetweenPauses === 0) yield;
  // Lost nodes lead the list, and servers lead the nodes of equal health.
  const rank = (node: Node) => 2 * (node.agent === "lost" ? severity.crit + 1 : severity[node.health]) + Number(node.isServer);
  return {
    nodes: yield* sorted(nodes, (a, b) => rank(b) - rank(a) || worstFirst(a, b)),
    services: yield* sorted(services, worstFirst),
    instances,
  };
}

function buildService(name: string, instances: Instance[]): Service {
  return {
    kind: "service",
    name,
    health: worst(instances.map(({ health }) => health)),
    checks: instances.flatMap(causesOf),
    tags: [...new Set(instances.flatMap(({ record }) => record.Tags ?? []))],
    instances: instances.sort(worstFirst),
  };
}

function buildNode(record: NodeRecord): Node {
  const checks = record.Checks ?? [];
  const byService = grouped(checks, (check) => check.ServiceID);
  const machineChecks = byService.get("") ?? [];
  const gossip = machineChecks.find((check) => check.CheckID === gossipCheck);
  const instances: Instance[] = [];
  const node: Node = {
    kind: "node",
    name: record.Node,
    health: rate(machineChecks) === "maint" ? "maint" : worst([...byService.values()].map(rate)),
    isServer: record.Services?.some(({ ID }) => ID === "consul") === true,
    agent: gossip === undefined ? "none" : gossip.Status === "passing" ? "alive" : "lost",
    record,
    checks,
    machineChecks,
    instances,
  };
  for (const service of record.Services ?? []) {
    const bearing = [...machineChecks, ...(byService.get(service.ID) ?? [])];
    instances.push({
      kind: "instance",
      key: keyOn(node.name, service.ID),
      name: service.Service,
      health: rate(bearing),
      checks: bearing,
      node,
      record: service,
      address: service.Address || record.Address,
    });
  }
  instances.sort(worstFirst);
  return node;
}
