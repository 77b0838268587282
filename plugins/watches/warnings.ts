/** The types of warnings about the `watches` of the configuration. */
import { noLeaderWarnings } from "../../core/warnings/network.ts";
import type { WarningType } from "../../core/warnings/warnings.ts";

export const watchFailing: WarningType = {
  code: "watch-failing",
  severity: "warning",
  summary: "The query of a watch fails, so its handler is not called.",
  remedy: "Fix the error that the cause names. With ACLs, check the token of the watch.",
  // The third attempt comes 25 s after the first.
  delay: 30_000,
  causedBy: noLeaderWarnings,
};

export const watchHandlerFailed: WarningType = {
  code: "watch-handler-failed",
  severity: "warning",
  summary: "The last call of a watch's handler failed, so it may have missed a change.",
  remedy: "Fix the handler. It is called again at the next change, or after consul reload.",
};
