/** The types of warnings about the certificates and config entries of the service mesh. */
import { noLeaderWarnings, type WarningType } from "../../core/plugin/mod.ts";

const rotate = "Rotate the root with consul connect ca set-config: docs/guides/connect.md#rotate-the-root-certificate";

export const meshRootExpired: WarningType = {
  code: "mesh-root-expired",
  severity: "critical",
  summary: "The root CA of the service mesh has expired, so its certificates are refused.",
  remedy: rotate,
  delay: 0,
};

export const meshRootExpiring: WarningType = {
  code: "mesh-root-expiring",
  severity: "warning",
  summary: "The root CA of the service mesh expires soon.",
  remedy: rotate,
  delay: 0,
};

export const meshCaFailing: WarningType = {
  code: "mesh-ca-failing",
  severity: "critical",
  summary: "The CA of the service mesh cannot be initialized, so no certificate can be signed.",
  remedy: "Fix the error that the cause names, usually in connect.ca_config.",
  // Only requests cause attempts.
  expiresAfter: 300_000,
  causedBy: noLeaderWarnings,
};

export const leafRenewalFailing: WarningType = {
  code: "leaf-renewal-failing",
  severity: "warning",
  summary: "The agent cannot renew the certificate of a service, whose connections fail when it expires.",
  remedy: "Fix the error that the cause names. The agent keeps trying while the certificate is in use.",
  // Only readers cause attempts, and a service that is gone has none.
  expiresAfter: 300_000,
  causedBy: noLeaderWarnings,
};

export const bootstrapEntryRejected: WarningType = {
  code: "bootstrap-entry-rejected",
  severity: "warning",
  summary: "The leader cannot write an entry of config_entries.bootstrap.",
  remedy: "Fix the entry in the configuration of each server, and run consul reload there.",
  delay: 0,
};
