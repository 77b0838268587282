/** `consul operator autopilot state`: shows how the leader judges the servers. */
import { goQuote } from "../../../core/go/text.ts";
import { indentJson, jsonInOrder } from "../../../core/go/json-write.ts";
import { type ExactJson, isObject } from "../../../core/types/json.ts";
import { openOperatorApi } from "../api/api.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, CommandError, defineCommand, orFail, say } from "../command.ts";

const flags = {
  format: { kind: "string", initial: "pretty", placeholder: "pretty|json", help: "How to print it." },
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul operator autopilot state [options]",
  description: `
Shows whether the servers are healthy, how many of them may fail before the others lose their majority, and what the leader
knows of each.`,
  examples: [{ purpose: "See how the servers are", line: "consul operator autopilot state" }],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const { format } = call.flags;
  if (format !== "pretty" && format !== "json") throw new CommandError(`Unknown format: ${format}`);
  const api = await openOperatorApi(call);
  const state = await orFail("Error querying Autopilot state", api.getJson("/v1/operator/autopilot/state"));
  say(call.context, format === "json" ? indentJson(jsonInOrder(state)) : describe(isObject(state) ? state : {}));
  return 0;
}

type Fields = { readonly [key: string]: ExactJson };

const serverLines: readonly (readonly [label: string, field: string])[] = [
  ["Name:", "Name"],
  ["Address:", "Address"],
  ["Version:", "Version"],
  ["Status:", "Status"],
  ["Node Type:", "NodeType"],
  ["Node Status:", "NodeStatus"],
  ["Healthy:", "Healthy"],
  ["Last Contact:", "LastContact"],
  ["Last Term:", "LastTerm"],
  ["Last Index:", "LastIndex"],
];

/** Ends with an empty line, as Consul's output does. */
function describe(state: Fields): string {
  const voters = Array.isArray(state["Voters"]) ? state["Voters"].map(String) : [];
  const replicas = Array.isArray(state["ReadReplicas"]) ? state["ReadReplicas"].map(String) : [];
  const servers = isObject(state["Servers"]) ? Object.entries(state["Servers"]) : [];
  return [
    `Healthy:                      ${shown(state, "Healthy")}`,
    `Failure Tolerance:            ${shown(state, "FailureTolerance")}`,
    `Optimistic Failure Tolerance: ${shown(state, "OptimisticFailureTolerance")}`,
    `Leader:                       ${shown(state, "Leader")}`,
    "Voters:",
    ...voters.map((id) => `   ${id}`),
    ...(replicas.length === 0 ? [] : ["Read Replicas:"]),
    ...replicas.map((id) => `   ${id}`),
    "Servers:",
    ...servers.flatMap(([id, server]) => describeServer(id, isObject(server) ? server : {})),
    "",
  ].join("\n");
}

function describeServer(id: string, server: Fields): readonly string[] {
  const meta = isObject(server["Meta"]) ? Object.entries(server["Meta"]) : [];
  return [
    `   ${id}`,
    ...serverLines.map(([label, field]) => `      ${label.padEnd(17)}${shown(server, field)}`),
    ...(server["ReadReplica"] === true ? ["      Read Replica:    true"] : []),
    ...(meta.length === 0 ? [] : ["      Meta"]),
    ...meta.map(([key, value]) => `         ${goQuote(key)}: ${goQuote(String(value))}`),
  ];
}

function shown(fields: Fields, name: string): string {
  return String(fields[name] ?? "");
}
