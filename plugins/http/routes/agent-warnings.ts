/** /v1/agent/warnings: the current problems of this agent. Consul lacks this route. */
import { jsonInInsertionOrder } from "../../../core/go/json-write.ts";
import type { Warning } from "../../../core/warnings/warnings.ts";
import { agentRead } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { Route } from "../extension.ts";
import { isPretty } from "../query.ts";
import { jsonReply } from "../reply.ts";

export function agentWarningsRoute({ agent }: ApiContext): Route {
  return {
    path: "/v1/agent/warnings",
    methods: ["GET"],
    // The same permission shows these causes in the log, through /v1/agent/monitor.
    needs: agentRead,
    handle: (request) => jsonReply(jsonInInsertionOrder(agent.warnings.list().map(warningFields)), isPretty(request, agent)),
  };
}

export function warningFields({ code, severity, summary, subject, cause, remedy, since, consequences }: Warning) {
  return {
    Code: code,
    Severity: severity,
    Summary: summary,
    Subject: subject,
    Cause: cause,
    Remedy: remedy,
    Since: new Date(since).toISOString(),
    Consequences: consequences,
  };
}
