/**
 * Formats the answer of /v1/agent/evidence as a table: one line for each suspicion, the latest
 * last.
 */
import { type ExactJson, isObject } from "../../core/types/json.ts";
import { table } from "./table.ts";
import { fieldsOf, listOf } from "./api/fields.ts";

export function evidenceTable(answer: ExactJson): string {
  const found = fieldsOf(answer);
  const accusations = listOf(found["Accusations"]).map((one) => [
    textOf(one["Time"]),
    textOf(one["Node"]),
    textOf(one["By"]),
    groundsOf(one["Grounds"]),
    listOf(one["Confirmations"])
      .map((confirmation) => textOf(confirmation["By"]))
      .join(",") || "-",
    outcomeOf(one),
  ]);
  const lines = [`Own health score: ${textOf(found["HealthScore"])} (0 is healthy)`];
  for (const stall of listOf(found["Stalls"]))
    lines.push(`This agent was paused for ${textOf(stall["LateMillis"])} ms until ${textOf(stall["Time"])}`);
  for (const { Provider, Time, Addresses, Error: problem } of listOf(found["Discovered"])) {
    if (Array.isArray(Addresses) && Addresses.length > 0) lines.push(`provider=${textOf(Provider)} found ${Addresses.join(" ")}`);
    if (problem !== "") lines.push(`${textOf(problem)} (${textOf(Time)})`);
  }
  if (accusations.length === 0) lines.push("Nobody was accused");
  else lines.push(table([["Time", "Node", "Accuser", "Grounds", "Confirmed by", "Outcome"], ...accusations]));
  return lines.join("\n");
}

function groundsOf(grounds: ExactJson | undefined): string {
  if (!isObject(grounds)) return "-";
  if (grounds["Kind"] !== "probe") return `heard by ${textOf(grounds["Kind"])}`;
  const helpers = listOf(grounds["Indirect"]).map((helper) => `${textOf(helper["Via"])}:${textOf(helper["Answer"])}`);
  return `no answer in ${textOf(grounds["TotalMillis"])} ms, via ${helpers.join(",") || "nobody"}, TCP ${textOf(grounds["TCP"])}`;
}

function outcomeOf(one: { readonly [key: string]: ExactJson | undefined }): string {
  const by = one["SettledBy"] === null || one["SettledBy"] === undefined ? "" : ` by ${textOf(one["SettledBy"])}`;
  const at = one["Settled"] === null || one["Settled"] === undefined ? "" : ` at ${textOf(one["Settled"])}`;
  const back = one["Returned"] === null || one["Returned"] === undefined ? "" : `, back at ${textOf(one["Returned"])}`;
  return `${textOf(one["Outcome"])}${by}${at}${back}`;
}

function textOf(value: ExactJson | undefined): string {
  return typeof value === "string" ? value : value === undefined || value === null ? "-" : JSON.stringify(value);
}
