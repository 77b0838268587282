/**
 * Filters for what was registered with this agent, and for members. The catalog applies the filters
 * of queries itself.
 */
import { compileFilter } from "../../../core/catalog/filter/filter.ts";
import { checkFields, type FieldTable, serviceFields } from "../../../core/catalog/filter/filter-fields.ts";
import type { CheckRecord, ServiceFields } from "../../../core/catalog/model/records.ts";
import type { Member } from "../../../core/api/cluster.ts";
import { memberStatus } from "../shapes.ts";
import { filterBudget } from "../../../core/types/budget.ts";
import { AgentError, messageOf } from "../../../core/types/errors.ts";

/** Returns undefined for an empty expression. Throws `rejected` with Consul's text. */
export function serviceFilter(expression: string): ((service: ServiceFields) => boolean) | undefined {
  return compileFilter(expression, serviceFields, filterBudget(true));
}

/** The selectors for members, under the names that /v1/agent/members shows. */
const memberFields: FieldTable<Member> = {
  Name: { kind: "text", get: (member) => member.name },
  Addr: { kind: "text", get: (member) => member.address },
  Port: { kind: "integer", get: (member) => member.port },
  Tags: { kind: "map", get: (member) => member.tags, element: { kind: "text", get: (tag: string) => tag } },
  Status: { kind: "integer", get: (member) => memberStatus[member.status] },
  ProtocolMin: { kind: "integer", get: (member) => member.protocolMin },
  ProtocolMax: { kind: "integer", get: (member) => member.protocolMax },
  ProtocolCur: { kind: "integer", get: (member) => member.protocolCur },
  DelegateMin: { kind: "integer", get: (member) => member.delegateMin },
  DelegateMax: { kind: "integer", get: (member) => member.delegateMax },
  DelegateCur: { kind: "integer", get: (member) => member.delegateCur },
};

/** Does the same for members. */
export function memberFilter(expression: string): ((member: Member) => boolean) | undefined {
  return compileFilter(expression, memberFields, filterBudget(false));
}

const evaluatorProblem = "Failed to create boolean expression evaluator: ";

/**
 * Does the same for checks. Consul's agent leaves out the beginning of the error text if a selector
 * is unknown, but only for checks.
 */
export function checkFilter(expression: string): ((check: CheckRecord) => boolean) | undefined {
  try {
    return compileFilter(expression, checkFields, filterBudget(true));
  } catch (error) {
    const text = messageOf(error);
    throw new AgentError("rejected", {
      message: text.startsWith(`${evaluatorProblem}Selector `) ? text.slice(evaluatorProblem.length) : text,
    });
  }
}
