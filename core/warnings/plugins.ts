/** The types of warnings about the plugins of users. */
import type { WarningType } from "./warnings.ts";

export const pluginFailed: WarningType = {
  code: "plugin-failed",
  severity: "warning",
  summary: "A plugin has failed, and the agent runs without it.",
  remedy: "Fix the plugin or its configuration, and restart the agent.",
  // Only a restart ends this state.
  delay: 0,
};
