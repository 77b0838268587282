/**
 * The procedures that remedies link to. An operator follows a remedy literally, on a running
 * cluster, so a remedy whose steps have an order names a procedure instead of listing settings.
 */
export const procedures = {
  encryptGossip: "docs/guides/secure-running-cluster.md#encrypt-gossip",
  enableTls: "docs/guides/secure-running-cluster.md#enable-tls",
  enableAcls: "docs/guides/secure-running-cluster.md#enable-acls",
  rotateGossipKey: "docs/guides/rotation.md#rotate-the-gossip-key",
  repairGossipKey: "docs/guides/troubleshooting.md#gossip-key-mismatch",
  repairWanKey: "docs/guides/troubleshooting.md#wan-key-mismatch",
  replaceCa: "docs/guides/rotation.md#replace-the-ca",
  restart: "docs/guides/operating.md#restart-agents",
  upgrade: "docs/guides/operating.md#upgrade-one-by-one",
  lostMajority: "docs/guides/recovery.md#a-majority-of-the-servers-is-permanently-lost",
  lostLog: "docs/guides/recovery.md#the-log-is-lost",
  restoreCluster: "docs/guides/backup.md#restore-a-lost-cluster",
  twoClusters: "docs/guides/recovery.md#two-clusters-have-met",
  resetServer: "docs/guides/recovery.md#reset-a-server",
} as const;

/** Ends each remedy that needs a restart of an agent that may be a server of a working cluster. */
export const restartAdvice = `Restart servers one at a time: ${procedures.restart}`;
