/** Reads the answer of /v1/agent/metrics. */

interface Aggregate {
  readonly Name: string;
  readonly Count: number;
  readonly Sum: number;
  readonly Max: number;
}

/** One interval. Names begin with a prefix that is configured, and gauges may have a host name. */
export interface Metrics {
  /** The start of the interval, such as "2026-12-27 04:50:10 +0000 UTC". */
  readonly Timestamp: string;
  readonly Gauges: readonly { readonly Name: string; readonly Value: number }[];
  readonly Counters: readonly Aggregate[];
  readonly Samples: readonly Aggregate[];
}

/** The length of an interval in milliseconds, which neither Consul nor Proconsul can change. */
export const metricsInterval = 10_000;

export const intervalStartTime = ({ Timestamp }: Metrics): number => Date.parse(`${Timestamp.slice(0, 19).replace(" ", "T")}Z`);

const isNamed = (name: string) => (metric: { readonly Name: string }) => `.${metric.Name}`.endsWith(`.${name}`);

/** Undefined if the agent does not report it. */
export const gaugeOf = ({ Gauges }: Metrics, name: string): number | undefined => Gauges.find(isNamed(name))?.Value;

const total = (all: readonly Aggregate[], field: "Count" | "Sum"): number => all.reduce((sum, one) => sum + one[field], 0);

/** Requests per second. An agent leaves out a metric that had no value in the interval. */
export function requestRates({ Samples, Counters }: Metrics): {
  readonly http: number;
  readonly dns: number;
  readonly rpc: number;
} {
  const seconds = metricsInterval / 1000;
  const byRoute = Samples.filter(({ Name }) => /(?:^|\.)http\.[A-Z]+\./.test(Name));
  // Consul 1.9 added one sample for all routes, and some releases report both.
  const http = Math.max(total(byRoute, "Count"), total(Samples.filter(isNamed("api.http")), "Count"));
  const dns = total([...Samples.filter(isNamed("dns.domain_query")), ...Samples.filter(isNamed("dns.ptr_query"))], "Count");
  return { http: http / seconds, dns: dns / seconds, rpc: total(Counters.filter(isNamed("rpc.request")), "Sum") / seconds };
}

/** Milliseconds. Undefined if the agent has committed nothing, as any but the leader. */
export function commitTime({ Samples }: Metrics): { readonly mean: number; readonly max: number } | undefined {
  const sample = Samples.find(isNamed("raft.commitTime"));
  return sample?.Count ? { mean: sample.Sum / sample.Count, max: sample.Max } : undefined;
}

export interface MemoryUse {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/** Undefined for an agent without a limit for its data: a client agent, or Consul. */
export function memoryUse(metrics: Metrics): MemoryUse | undefined {
  const usedBytes = gaugeOf(metrics, "memory.used_bytes");
  const limitBytes = gaugeOf(metrics, "memory.limit_bytes");
  if (usedBytes === undefined || !limitBytes) return undefined;
  return { usedBytes, limitBytes };
}

export interface CertificateExpiry {
  /** "connect_ca" is the active root of the service mesh. The others are the agent's own files. */
  readonly name: "cert" | "https_cert" | "ca" | "https_ca" | "connect_ca";
  /** Milliseconds until it expires. Negative if it has. */
  readonly left: number;
}

/** The certificates that the agent reports. Consul 1.8 reports none. */
export function certificateExpiries(metrics: Metrics): CertificateExpiry[] {
  return (["cert", "https_cert", "ca", "https_ca"] as const).flatMap((name) => {
    const seconds = gaugeOf(metrics, `agent.tls.${name}.expiry`);
    return seconds === undefined ? [] : [{ name, left: seconds * 1000 }];
  });
}

/** The answer of /v1/connect/ca/roots. */
export interface CaRoots {
  readonly Roots: readonly { readonly Active: boolean; readonly NotAfter: string }[] | null;
}

/** The active root of the service mesh, if there is one. `now` is in milliseconds since 1970. */
export function activeRootExpiry(roots: CaRoots | null | undefined, now: number): CertificateExpiry[] {
  const root = roots?.Roots?.find(({ Active }) => Active);
  return root ? [{ name: "connect_ca", left: Date.parse(root.NotAfter) - now }] : [];
}
