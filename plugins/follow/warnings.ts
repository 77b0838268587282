/** The types of warnings about a replica. */
import type { WarningType } from "../../core/plugin/mod.ts";

export const followFailing: WarningType = {
  code: "follow-failing",
  severity: "critical",
  summary: "The replica cannot follow its origin, so its data is out of date.",
  remedy: "Make sure that the origin is reachable and has a leader, and that the token in the block follow is valid.",
};
