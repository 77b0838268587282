/** `consul intention get`: shows one intention. */
import type { EpochMillis } from "../../../core/types/ids.ts";
import { isObject } from "../../../core/types/json.ts";
import { type TimeZone, utc } from "../../../core/types/time-zone.ts";
import { openApi } from "../api/api.ts";
import { endText, intentionFrom, pathFromArguments } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { defineCommand, orFail, say } from "../command.ts";
import { table } from "../table.ts";

export const command = defineCommand({
  usage: "consul intention get [options] SRC DST | ID",
  description: "Shows the intention that has exactly these names, or this ID.",
  examples: [{ purpose: "Show the intention from web to db", line: "consul intention get web db" }],
  flags: clientAndServerFlags,
  async run(call) {
    const api = await openApi(call);
    const found = await orFail("Error reading the intention", api.getJson(await pathFromArguments(api, call.args)));
    const { source, destination, action, id, fields } = intentionFrom(found);
    const { Description, Meta, CreatedAt } = fields;
    const rows = [
      ["Source:", endText(source)],
      ["Destination:", endText(destination)],
      ["Action:", action],
      ["ID:", id],
      ...(Description ? [["Description:", String(Description)]] : []),
      ...Object.entries(isObject(Meta) ? Meta : {}).map(([key, value]) => [`Meta[${key}]:`, String(value)]),
      ["Created At:", rfc850(Date.parse(String(CreatedAt)), call.context.clock.zone ?? utc)],
    ];
    say(call.context, table(rows));
    return 0;
  },
});

const weekdays = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];

/** "Friday, 20-Nov-26 11:39:19 UTC" */
function rfc850(moment: EpochMillis, zone: TimeZone): string {
  const { seconds, name } = zone.at(moment);
  const local = new Date(moment + seconds * 1000);
  const [, day, month, year = "", time] = local.toUTCString().split(" ");
  return `${weekdays[local.getUTCDay()]}, ${day}-${month}-${year.slice(2)} ${time} ${name}`;
}
