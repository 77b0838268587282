import type { Answers } from "../catalog/queries.ts";
import type { EpochMillis } from "../types/ids.ts";

/** The roots of the CA as Consul's struct, for JSON and for RPC. */
export function writeRoots<Time>({ roots, activeId, trustDomain }: Answers["caRoots"], time: (time: EpochMillis) => Time) {
  return {
    ActiveRootID: activeId,
    TrustDomain: trustDomain,
    Roots: roots.map((root) => ({
      ID: root.id,
      Name: root.name,
      SerialNumber: BigInt(root.serial),
      SigningKeyID: root.keyId,
      ExternalTrustDomain: root.clusterId,
      NotBefore: time(root.notBefore),
      NotAfter: time(root.notAfter),
      RootCert: root.cert,
      IntermediateCerts: root.intermediates.length === 0 ? null : root.intermediates,
      Active: root.id === activeId,
      PrivateKeyType: root.keyKind.type,
      PrivateKeyBits: root.keyKind.bits,
      CreateIndex: root.createIndex,
      ModifyIndex: root.modifyIndex,
    })),
  };
}
