/** The common part of `consul checks read` and `consul checks run`. */
import { ownRequest } from "../../core/api/repair.ts";
import { isObject } from "../../core/types/json.ts";
import { openApi, readBody } from "./api/api.ts";
import { agentPath, field, nodeFlag, orExplain } from "./api/repair.ts";
import { clientAndServerFlags, clientFlags } from "./client-flags.ts";
import { type Call, CommandError, say } from "./command.ts";
import { record } from "./table.ts";

export const checkFlags = { ...nodeFlag, ...clientFlags, datacenter: clientAndServerFlags.datacenter } as const;

/** Asks about the check that the argument names, prints the answer, and returns its status. */
export async function reportCheck(call: Call<typeof checkFlags>, kind: "check/runs" | "check/run"): Promise<string> {
  const [id] = call.args;
  if (id === undefined || call.args.length > 1)
    throw new CommandError("Name one check by its ID. `consul checks list` shows the IDs.");
  const api = await openApi(call);
  const asked = api.request({ method: ownRequest({ kind, id }).method, path: agentPath(call.flags.node, `${kind}/${id}`) });
  const runs = await orExplain(`Error ${kind === "check/run" ? "running" : "reading"} the check`, asked.then(readBody));
  const definition = isObject(runs) ? runs["Definition"] : undefined;
  const rows = [
    ...["CheckID", "Status", "Since", "FailuresInARow", "LastRun", "NextRun"].map((name) => [name, field(runs, name)]),
    ...["Type", "Method", "Target", "Interval", "Timeout", "TTL"].map((name) => [name, field(definition, name)]),
    ["Output", field(runs, "Output").trimEnd()],
  ];
  say(call.context, record(rows.filter(([, value]) => value !== "")));
  return field(runs, "Status");
}
