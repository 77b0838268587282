/** The types of warnings about the recursors. */
import type { WarningType } from "../../core/warnings/warnings.ts";

export const recursorFailing: WarningType = {
  code: "dns-recursor-failing",
  severity: "warning",
  summary: "A DNS recursor does not respond, so queries for other domains are slow or fail.",
  remedy: "Make sure that it runs and that the agent can reach it, or remove it from recursors and run consul reload.",
  // Only queries cause attempts.
  expiresAfter: 60_000,
};

export const recursorInvalid: WarningType = {
  code: "dns-recursor-invalid",
  severity: "warning",
  summary: "An entry of recursors is not an address, so it is not used.",
  remedy: "Write it as an IP address or a name, with an optional port, and run consul reload.",
  delay: 0,
};
