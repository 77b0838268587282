/** `consul connect ca get-config`: shows the configuration of the certificate authority. */
import { indentJson, jsonInOrder } from "../../../core/go/json-write.ts";
import { isObject } from "../../../core/types/json.ts";
import { openOperatorApi } from "../api/api.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { type Call, defineCommand, orFail, say } from "../command.ts";

const flags = { ...clientAndServerFlags } as const;

export const command = defineCommand({
  usage: "consul connect ca get-config [options]",
  description: `
Shows the configuration of the mesh's certificate authority as JSON. It holds a private key only if you gave one.`,
  examples: [{ purpose: "See how long certificates live", line: "consul connect ca get-config" }],
  flags,
  run,
});

async function run(call: Call<typeof flags>): Promise<number> {
  const api = await openOperatorApi(call);
  const answer = await orFail("Error querying CA configuration", api.getJson("/v1/connect/ca/configuration"));
  // The output is the input of set-config, and one forced rotation must not force the next.
  const shown = Object.entries(isObject(answer) ? answer : {}).filter(([key]) => key !== "ForceWithoutCrossSigning");
  say(call.context, indentJson(jsonInOrder(Object.fromEntries(shown)), "\t"));
  return 0;
}
