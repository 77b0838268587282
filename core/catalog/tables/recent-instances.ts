/**
 * The instances of the large services that were evaluated last. If a service is evaluated again, as
 * after each change while it is watched, its unchanged instances are the same objects as before,
 * and frozen. A materialized view gives its readers the same promise, so they can keep what they
 * have made of a frozen instance, such as its JSON, for as long as the instance lives.
 */
import type { CheckedInstance, ServiceRecord } from "../model/records.ts";

/** For all services together. The JSON of an instance takes about a kilobyte. */
export const recentInstancesMax = 32_768;
/** A smaller service is encoded in less than a millisecond. */
export const recentServiceSizeMin = 128;

interface Service {
  readonly size: number;
  readonly instances: WeakMap<ServiceRecord, CheckedInstance>;
}

export class RecentInstances {
  /** The least recently evaluated first. */
  readonly #services = new Map<string, Service>();
  #size = 0;

  /** Returns a function that replaces an instance by its earlier object, if that is equal. */
  of(key: string, size: number): (instance: CheckedInstance) => CheckedInstance {
    const instances = this.#remove(key) ?? new WeakMap();
    if (size < recentServiceSizeMin || size > recentInstancesMax) return (instance) => instance;
    this.#services.set(key, { size, instances });
    this.#size += size;
    while (this.#size > recentInstancesMax) this.#remove(this.#services.keys().next().value as string);
    return (instance) => {
      const known = instances.get(instance.service);
      if (known !== undefined && hasSameRows(known, instance)) return Object.freeze(known);
      instances.set(instance.service, instance);
      return instance;
    };
  }

  #remove(key: string): Service["instances"] | undefined {
    const service = this.#services.get(key);
    this.#services.delete(key);
    this.#size -= service?.size ?? 0;
    return service?.instances;
  }
}

function hasSameRows(known: CheckedInstance, { node, checks }: CheckedInstance): boolean {
  return known.node === node && known.checks.length === checks.length && known.checks.every((check, at) => check === checks[at]);
}
