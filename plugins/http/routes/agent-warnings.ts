/**
 * /v1/agent/warnings has the current problems of this agent, and /v1/agent/members/warnings those
 * of all agents of its datacenter. Consul lacks both routes.
 */
import type { NodeWarnings } from "../../../core/api/cluster-warnings.ts";
import { jsonInInsertionOrder } from "../../../core/go/json-write.ts";
import type { Warning } from "../../../core/warnings/warnings.ts";
import { aclFilteredHeaders, agentRead, callerOf } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readToken } from "../query.ts";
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

export function memberWarningsRoute(context: ApiContext): Route {
  const handle = (request: HttpRequest) => memberWarnings(context, request);
  return { path: "/v1/agent/members/warnings", methods: ["GET"], needs: "inside", handle };
}

async function memberWarnings({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const caller = await callerOf(agent, request);
  const { nodes, unsupported, unknown, error, isFiltered } = await agent.clusterWarnings.list(caller, readToken(request));
  const body = {
    Nodes: nodes.map((node) => nodeFields(node, agent.config.nodeName)),
    Unsupported: unsupported,
    Unknown: unknown,
    Error: error,
  };
  return jsonReply(jsonInInsertionOrder(body), isPretty(request, agent), 200, aclFilteredHeaders(caller, isFiltered));
}

function nodeFields({ node, isServer, outOfDateReason, warnings }: NodeWarnings, localNode: string) {
  return {
    Node: node,
    Local: node === localNode,
    Server: isServer,
    HealthOutOfDate: outOfDateReason !== "",
    OutOfDateReason: outOfDateReason,
    Warnings: warnings.map(warningFields),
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
