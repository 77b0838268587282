/** `consul checks list`: the checks of the datacenter, and since when each has had its status. */
import type { ExactJson } from "../../../core/types/json.ts";
import { openApi } from "../api/api.ts";
import { field, orExplain } from "../api/repair.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, complain, defineCommand, refuseArguments, say } from "../command.ts";
import { table } from "../table.ts";

const flags = {
  failing: { kind: "bool", initial: false, help: "Leave out the checks that pass." },
  node: { kind: "string", initial: "", placeholder: "name", help: "Only the checks on this node." },
  service: { kind: "string", initial: "", placeholder: "name", help: "Only the checks of this service and of its nodes." },
  ...clientAndServerFlags,
} as const;

export const command = defineCommand({
  usage: "consul checks list [options]",
  description: "Lists health checks, the worst first, and says since when each has had its status.",
  examples: [
    { purpose: "See what is wrong, and since when", line: "consul checks list -failing" },
    { purpose: "See all that decides the health of a service", line: "consul checks list -service=web" },
  ],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const { context, flags, args } = call;
  refuseArguments(args);
  const api = await openApi(call);
  const found = await orExplain(
    "Error listing checks",
    api.getJson("/v1/health/since", { node: flags.node, service: flags.service }),
  );
  const rank = (check: ExactJson): number => ["warning", "passing"].indexOf(field(check, "Status"));
  const rows = (Array.isArray(found) ? (found as readonly ExactJson[]) : [])
    .filter((check) => !flags.failing || field(check, "Status") !== "passing")
    .sort((left, right) => rank(left) - rank(right))
    .map((check) => ["Node", "CheckID", "ServiceID", "Status", "Since"].map((name) => field(check, name) || "-"));
  if (rows.length === 0) complain(context, "No checks match the given query.");
  else say(context, table([["Node", "Check", "Service", "Status", "Since"], ...rows]));
  if (Array.isArray(found) && found.length === 0) api.explainEmptyList("node:read");
  return 0;
}
