import { self } from "../base/agent.ts";

/**
 * The primary datacenter takes all writes of config entries and intentions. A copy in another one
 * has other indexes, so a check-and-set must read there, too.
 */
export function primaryDatacenterQuery(): { readonly dc?: string } {
  const dc = self.value?.Config.PrimaryDatacenter || self.value?.DebugConfig?.PrimaryDatacenter;
  return dc ? { dc } : {};
}

export const entryPath = (kind: string, name: string): string => `config/${encodeURIComponent(kind)}/${encodeURIComponent(name)}`;

/**
 * Consul 1.8 says so in the error message. Our client agent answers 501 if its servers run Consul
 * 1.8.
 */
export const isUnknownKind = (error: Error & { readonly status?: number }): boolean =>
  error.status === 501 || /invalid config entry kind/i.test(error.message);
