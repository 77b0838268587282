/** Reports how long the certificates of the mesh's authority are still valid. */

import type { Runtime } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";

/** Returns a function that must be called once a second. As in Consul, only the leader reports. */
export function createCaExpiryEmitter(
  { clock, metrics, certificates }: Pick<Runtime, "clock" | "metrics" | "certificates">,
  { catalog, raft }: Pick<ServerContext, "catalog" | "raft">,
  datacenter: string,
): () => void {
  const rootGauge = metrics.gauge("mesh.active-root-ca.expiry", { datacenter });
  const signingGauge = metrics.gauge("mesh.active-signing-ca.expiry", { datacenter });
  let intermediate: { readonly cert: string; notAfter?: number } | undefined;

  /** Undefined until the certificate has been parsed. */
  function intermediateExpiry(cert: string): number | undefined {
    if (intermediate?.cert !== cert) {
      const parsing: typeof intermediate = { cert };
      intermediate = parsing;
      certificates?.describe(cert).then(
        ({ notAfter }) => {
          parsing.notAfter = notAfter;
        },
        // Signing fails with such a certificate, and reports why.
        () => {},
      );
    }
    return intermediate.notAfter;
  }

  function emit(gauge: typeof rootGauge, notAfter: number | undefined): void {
    if (notAfter === undefined) gauge.remove?.();
    else gauge.set(Math.floor((notAfter - clock.wall()) / 1000));
  }

  return () => {
    const ca = raft.isLeader() ? catalog.ca : undefined;
    emit(rootGauge, ca?.root.notAfter);
    emit(signingGauge, ca?.intermediate ? intermediateExpiry(ca.intermediate) : ca?.root.notAfter);
  };
}
