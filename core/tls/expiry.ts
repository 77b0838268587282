/** Reports how long the certificates still live: as metrics, in the log and in `consul info`. */
import type { Clock, Logger, Metrics } from "../ports/mod.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";
import type { StringMap } from "../types/json.ts";
import { autoEncryptWarningWindow, certExpiryWarningWindow } from "../types/thresholds.ts";
import { formatLocalTimestamp, utc } from "../types/time-zone.ts";
import type { LoadedTlsConfig, PemWithExpiry } from "./files.ts";

const hour: Millis = 3_600_000;
const day: Millis = 24 * hour;

interface Lifetime {
  readonly name: "cert" | "https_cert" | "ca" | "https_ca";
  readonly source: string;
  readonly expiresAt: EpochMillis;
  /** The log warns from this long before the end. */
  readonly notice: Millis;
}

interface ExpiryPorts {
  readonly clock: Pick<Clock, "wall">;
  readonly logger: Pick<Logger, "log">;
  readonly metrics: Metrics;
}

export class ExpiryMonitor {
  readonly #ports: ExpiryPorts;
  #lifetimes: readonly Lifetime[] = [];
  readonly #quietUntil = new WeakMap<Lifetime, EpochMillis>();

  constructor(ports: ExpiryPorts) {
    this.#ports = ports;
  }

  /** Follows these certificates from now on. Of several CAs, the first to expire counts. */
  follow({ config, rpc, https }: LoadedTlsConfig, adopted: PemWithExpiry | undefined): void {
    const all: Lifetime[] = [];
    const add = (
      name: Lifetime["name"],
      source: string,
      of: readonly (PemWithExpiry | undefined)[],
      before = certExpiryWarningWindow,
    ): void => {
      const expiresAt = Math.min(...of.map((certificate) => certificate?.expiresAt ?? Infinity));
      if (expiresAt < Infinity && !all.some((known) => known.source === source))
        all.push({ name, source, expiresAt, notice: before });
    };
    if (rpc.identity === undefined) add("cert", "auto_encrypt", [adopted], autoEncryptWarningWindow);
    else add("cert", config.rpc.certFile, [rpc.identity]);
    add("https_cert", config.https.certFile, [https.identity]);
    add("ca", config.rpc.caFile || config.rpc.caPath, rpc.authorities);
    add("https_ca", config.https.caFile || config.https.caPath, https.authorities);
    this.#lifetimes = all;
    this.emitMetrics();
  }

  /** Sets the gauges, in seconds. Warns of each certificate once a day, and when it expires. */
  emitMetrics(): void {
    const { clock, logger, metrics } = this.#ports;
    for (const lifetime of this.#lifetimes) {
      const { name, source, expiresAt } = lifetime;
      const now = clock.wall();
      const left = expiresAt - now;
      metrics.gauge(`agent.tls.${name}.expiry`).set(Math.floor(left / 1000));
      if (left > lifetime.notice || now < (this.#quietUntil.get(lifetime) ?? 0)) continue;
      this.#quietUntil.set(lifetime, now + (left > 0 ? Math.min(day, left) : day));
      const fields = { source, expires: describe(expiresAt, now) };
      if (left > 0) logger.log("warn", "A certificate expires soon. Replace it; no restart is needed", fields);
      else logger.log("error", "A certificate has expired, and others refuse it. Replace it; no restart is needed", fields);
    }
  }

  /** The group `tls` of `consul info`, if there are certificates. */
  stats(): Readonly<Record<string, StringMap>> {
    const now = this.#ports.clock.wall();
    const lines = this.#lifetimes.map(({ name, expiresAt }) => [`${name}_expires`, describe(expiresAt, now)]);
    return lines.length === 0 ? {} : { tls: Object.fromEntries(lines) };
  }
}

/** "2027-12-25T06:47:10Z (in 364 days)" */
function describe(expiresAt: EpochMillis, now: EpochMillis): string {
  const left = expiresAt - now;
  const span = left >= 2 * day ? `${Math.floor(left / day)} days` : `${Math.floor(left / hour)} h`;
  return `${formatLocalTimestamp(expiresAt, utc).slice(0, 19)}Z (${left > 0 ? `in ${span}` : "expired"})`;
}
