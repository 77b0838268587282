/** A check's definition as anybody may see it. */

import { unreachable } from "../../base/errors/errors.ts";
import { redactUrl } from "../../base/text/redact-url.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { CheckRunReport } from "../../interfaces/api/local.ts";
import { type CheckPlan, planCheck } from "../checks/plan.ts";

/** `definition` is undefined for a check that nothing triggers, such as that of maintenance. */
export function redactDefinition(type: string, definition: CheckDefinition | undefined): CheckRunReport["definition"] {
  const none = { type, target: "", method: "", interval: 0, timeout: 0, ttl: 0, failuresBeforeCritical: 0, hiddenFields: [] };
  const plan = definition && planCheck(definition);
  if (definition === undefined || plan === undefined) return none;
  return {
    ...none,
    type: definition.type || plan.kind,
    target: targetOf(plan.kind, definition),
    ...(plan.kind === "http" && { method: definition.method || "GET", hiddenFields: hiddenHttpFields(definition) }),
    ...(plan.kind === "ttl" && { ttl: plan.ttl }),
    ...("interval" in plan && { interval: plan.interval, timeout: plan.timeout, failuresBeforeCritical: plan.failuresNeeded }),
  };
}

function hiddenHttpFields(definition: CheckDefinition): string[] {
  const isSet = {
    HTTP: redactUrl(definition.http) !== definition.http,
    Header: Object.keys(definition.header).length > 0,
    Body: definition.body !== "",
    TLSServerName: definition.tlsServerName !== "",
    TLSSkipVerify: definition.tlsSkipVerify,
    DisableRedirects: definition.disableRedirects,
  };
  return Object.entries(isSet).flatMap(([field, isHidden]) => (isHidden ? [field] : []));
}

/** Omits the parts that often hold secrets: a URL's user and query, a program's arguments. */
function targetOf(kind: CheckPlan["kind"], definition: CheckDefinition): string {
  switch (kind) {
    case "http":
      return redactUrl(definition.http);
    case "tcp":
    case "udp":
    case "grpc":
    case "h2ping":
      return definition[kind];
    case "script":
      return definition.args[0] ?? "";
    case "docker":
      return definition.dockerContainerId;
    case "os_service":
      return definition.osService;
    case "alias":
      return definition.aliasService || definition.aliasNode;
    case "ttl":
    case "plugin":
      return "";
    default:
      return unreachable(kind);
  }
}
