/** Finds the things to do. A failing machine is one trouble, however many services it has. */
import {
  type Catalog,
  type Check,
  causesOf,
  healthOf,
  type Instance,
  isTroubled,
  type Node,
  rate,
  type Service,
  severity,
} from "../catalog/model.ts";
import type { Health } from "../parts/parts.ts";

export interface Trouble {
  readonly key: string;
  readonly health: Health;
  /** Gives the trouble its name. */
  readonly subject: Service | Node;
  /** The node, if a check of the machine is the cause. */
  readonly machine?: Node;
  readonly instances: readonly Instance[];
  readonly causes: readonly Check[];
}

/** Worst first. */
export function troublesOf({ nodes, services }: Catalog): Trouble[] {
  const byName = new Map(services.map((service) => [service.name, service]));
  const ofServices = services.filter(isTroubled).flatMap((subject): Trouble[] => {
    const own = subject.instances.filter((one) => isTroubled(one) && one.health !== rate(one.node.machineChecks));
    const health = own[0]?.health;
    const instances = own.filter((one) => one.health === health);
    return health ? [{ key: `service ${subject.name}`, health, subject, instances, causes: instances.flatMap(causesOf) }] : [];
  });
  const ofMachines = nodes.filter(isTroubled).map((machine): Trouble => {
    const { instances, machineChecks } = machine;
    const health = rate(machineChecks);
    const only = instances.length === 1 ? byName.get(instances[0]!.name) : undefined;
    const causes = machineChecks.filter((check) => healthOf(check) === health);
    return { key: `node ${machine.name}`, health, subject: only ?? machine, machine, instances, causes };
  });
  return [...ofServices, ...ofMachines.filter(isTroubled)].sort((a, b) => severity[b.health] - severity[a.health]);
}
