/** The types of warnings about the sync of Kubernetes Services. */
import type { WarningType } from "../../core/plugin/mod.ts";

export const syncFailing: WarningType = {
  code: "kubernetes-sync-failing",
  severity: "warning",
  summary: "The leader cannot sync Kubernetes Services, so their instances in the catalog are out of date.",
  remedy: "Fix the error that the cause names. Check that the servers can reach the API server, and have its permissions.",
};

export const serviceNotSynced: WarningType = {
  code: "kubernetes-service-not-synced",
  severity: "warning",
  summary: "Some Kubernetes Services cannot be synced to the catalog.",
  remedy: "Fix the Service that the cause names. The leader's log has the reason for each of them.",
};
