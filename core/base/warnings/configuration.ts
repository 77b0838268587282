/** The types of warnings about an agent's configuration, and its services and checks. */
import { agentTokenInvalid, catalogSyncFailing, noLeaderWarnings } from "./network.ts";
import { pluginFailed } from "./plugins.ts";
import { procedures, restartAdvice } from "./procedures.ts";
import type { WarningType } from "./warnings.ts";

// A warning without a delay describes a state that does not resolve by itself.

export const reloadFailed: WarningType = {
  code: "reload-failed",
  severity: "warning",
  summary: "The last reload failed, so the agent runs with its earlier configuration, and may not start again.",
  remedy: "Fix the error shown in the cause, and run consul reload.",
  delay: 0,
};

export const restartRequired: WarningType = {
  code: "restart-required",
  severity: "warning",
  summary: "Settings have changed that take effect only after a restart.",
  remedy: `Undo the changes and run consul reload, or restart the agent. ${restartAdvice}`,
  delay: 0,
};

export const encryptOutdated: WarningType = {
  code: "encrypt-outdated",
  severity: "warning",
  summary: "The setting `encrypt` is not the gossip key in use, so a new or restored agent with this configuration cannot join.",
  remedy: `Set \`encrypt\` to the key that \`consul keyring -list-primary\` shows on a server, also in your backups, and run consul reload. If it is that key already, this agent has missed a rotation: see ${procedures.repairGossipKey}.`,
  delay: 0,
};

export const registrationNotLoaded: WarningType = {
  code: "registration-not-loaded",
  severity: "warning",
  summary: "The file of a service or check in the data directory is damaged, so that service or check is missing.",
  remedy:
    "Register the service or check again, because services that may lack the check are critical until then. If it is no longer needed, move the file aside and restart the agent.",
  delay: 0,
};

export const checkCannotRun: WarningType = {
  code: "check-cannot-run",
  severity: "warning",
  summary: "A health check cannot run, so it does not show whether its service works.",
  remedy: `Replace the check. Or load the plugin or enable the setting named in the cause, and restart the agent. Without ACLs, enable_script_checks lets every caller run commands. ${restartAdvice}`,
  delay: 0,
  causedBy: [pluginFailed],
};

export const serviceDefaultsUnavailable: WarningType = {
  code: "service-defaults-unavailable",
  severity: "warning",
  summary: "The agent cannot read the central defaults of a proxy or gateway, so its configuration may be out of date.",
  remedy: "Fix the error shown in the cause. With ACLs, the registration's token needs service:read for the service.",
  delay: 30_000,
  causedBy: [catalogSyncFailing, ...noLeaderWarnings, agentTokenInvalid],
};

export const rebootCleanupFailing: WarningType = {
  code: "reboot-cleanup-failing",
  severity: "warning",
  summary: "The machine has rebooted, and the agent cannot invalidate its node's earlier sessions, which may still hold locks.",
  remedy: "Fix the error shown in the cause. With ACLs, the agent token needs node:write for this node.",
  delay: 30_000,
  causedBy: [catalogSyncFailing, ...noLeaderWarnings, agentTokenInvalid],
};
