/** The types of warnings about gossip, TLS, tokens, and the connections to the servers. */
import type { WarningType } from "./warnings.ts";

export const serversUnreachable: WarningType = {
  code: "servers-unreachable",
  severity: "critical",
  summary: "The agent cannot connect to any server, so its requests fail and its health data is out of date.",
  remedy: "Make sure that the servers run, and that no firewall blocks their server port (TCP 8300 by default).",
};

export const noLeader: WarningType = {
  code: "no-leader",
  severity: "critical",
  summary: "The cluster has no leader, so writes fail.",
  remedy: "Start the servers that are down. If a majority is lost for good, follow the guide to outage recovery.",
  causedBy: [serversUnreachable],
};

export const catalogSyncFailing: WarningType = {
  code: "catalog-sync-failing",
  severity: "critical",
  summary: "The agent cannot update its services and checks in the catalog, so its health data is out of date.",
  remedy: "Fix the error that the cause names. The agent keeps trying.",
  causedBy: [serversUnreachable, noLeader],
};
