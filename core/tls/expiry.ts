/** Reports how long the certificates still live: as metrics and warnings, and in `consul info`. */

import { formatLocalTimestamp, utc } from "../base/dates/time-zone.ts";
import type { EpochMillis, Millis } from "../base/types/ids.ts";
import type { StringMap } from "../base/types/json.ts";
import { type Problem, WarningGroup } from "../base/warnings/group.ts";
import {
  certificateExpired,
  certificateExpiring,
  certificateNotYetValid,
  httpsCertificateExpired,
} from "../base/warnings/network.ts";
import { autoEncryptWarningWindow, certExpiryWarningWindow } from "../base/warnings/thresholds.ts";
import type { WarningSink, WarningType } from "../base/warnings/warnings.ts";
import type { Clock, Logger, Metrics } from "../ports/mod.ts";
import type { LoadedTlsConfig, PemWithExpiry } from "./files.ts";

const hour: Millis = 3_600_000;
const day: Millis = 24 * hour;
const autoEncryptSource = "auto_encrypt";

interface Lifetime {
  readonly name: "cert" | "https_cert" | "ca" | "https_ca";
  readonly source: string;
  readonly expiresAt: EpochMillis;
  /** The period in which the certificate, or at least one of several CAs, is valid. */
  readonly usableFrom: EpochMillis;
  readonly usableUntil: EpochMillis;
  /** The log warns from this long before the end. */
  readonly notice: Millis;
}

interface ExpiryPorts {
  readonly clock: Pick<Clock, "wall">;
  readonly logger: Pick<Logger, "log">;
  readonly metrics: Metrics;
  readonly warnings: WarningSink;
}

export class ExpiryMonitor {
  readonly #ports: ExpiryPorts;
  readonly #warnings: WarningGroup;
  #lifetimes: readonly Lifetime[] = [];
  readonly #quietUntil = new WeakMap<Lifetime, EpochMillis>();

  constructor(ports: ExpiryPorts) {
    this.#ports = ports;
    this.#warnings = new WarningGroup(ports.warnings);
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
      const certificates = of.filter((certificate) => certificate !== undefined);
      if (certificates.length === 0 || all.some((known) => known.source === source)) return;
      const ends = certificates.map(({ expiresAt }) => expiresAt);
      const usableFrom = Math.min(...certificates.map(({ startsAt }) => startsAt));
      all.push({ name, source, expiresAt: Math.min(...ends), usableFrom, usableUntil: Math.max(...ends), notice: before });
    };
    if (rpc.identity === undefined) add("cert", autoEncryptSource, [adopted], autoEncryptWarningWindow);
    else add("cert", config.rpc.certFile, [rpc.identity]);
    add("https_cert", config.https.certFile, [https.identity]);
    add("ca", config.rpc.caFile || config.rpc.caPath, rpc.authorities);
    add("https_ca", config.https.caFile || config.https.caPath, https.authorities);

    const ended = this.#lifetimes.filter(({ name }) => !all.some((lifetime) => lifetime.name === name));
    for (const lifetime of ended) this.#gaugeOf(lifetime).remove?.();

    this.#lifetimes = all;
    this.emitMetrics();
  }

  /** Sets the gauges, in seconds. Warns of each certificate once a day, and when it expires. */
  emitMetrics(): void {
    const { clock, logger } = this.#ports;
    this.#warnings.set(this.#lifetimes.flatMap((lifetime) => problemOf(lifetime, clock.wall()) ?? []));
    for (const lifetime of this.#lifetimes) {
      const { source, expiresAt } = lifetime;
      const now = clock.wall();
      const left = expiresAt - now;
      this.#gaugeOf(lifetime).set(Math.floor(left / 1000));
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

  #gaugeOf({ name }: Lifetime): ReturnType<Metrics["gauge"]> {
    return this.#ports.metrics.gauge(`agent.tls.${name}.expiry`);
  }
}

function problemOf(
  { name, source, expiresAt, usableFrom, usableUntil, notice }: Lifetime,
  now: EpochMillis,
): Problem | undefined {
  const what = source === autoEncryptSource ? "The certificate from auto_encrypt" : `A certificate in ${source}`;
  const problem = (type: WarningType, state: string): Problem => ({ type, cause: `${what} ${state}`, subject: source });
  const isOfRpc = name === "cert" || name === "ca";

  if (now >= usableUntil) {
    const state = `expired at ${formatTime(usableUntil)}, and this machine's clock shows ${formatTime(now)}`;
    return problem(isOfRpc ? certificateExpired : httpsCertificateExpired, state);
  }
  if (now < usableFrom)
    return problem(
      certificateNotYetValid,
      `is valid from ${formatTime(usableFrom)}, but this machine's clock shows ${formatTime(now)}`,
    );
  return expiresAt - now <= notice ? problem(certificateExpiring, `is valid until ${describe(expiresAt, now)}`) : undefined;
}

function formatTime(time: EpochMillis): string {
  return `${formatLocalTimestamp(time, utc).slice(0, 19)}Z`;
}

/** "2027-12-25T06:47:10Z (in 364 days)" */
function describe(expiresAt: EpochMillis, now: EpochMillis): string {
  const left = expiresAt - now;
  const span = left >= 2 * day ? `${Math.floor(left / day)} days` : `${Math.floor(left / hour)} h`;
  return `${formatTime(expiresAt)} (${left > 0 ? `in ${span}` : "expired"})`;
}
