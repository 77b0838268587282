/**
 * Fills the catalog with 100 nodes. Each has one instance and one check. The service `few` has 3
 * instances, and `many` has 97.
 */
import type { RunningAgent } from "../../support/program.ts";
import { put } from "./options.ts";

const nodes = 100;
export const instances = { few: 3, many: nodes - 3 } as const;

export async function registerServices(agent: RunningAgent): Promise<void> {
  for (let at = 0; at < nodes; at++) {
    const service = at < instances.few ? "few" : "many";
    const registration = {
      Node: `node${at}`,
      Address: `10.1.0.${at}`,
      Service: { ID: `${service}${at}`, Service: service, Tags: ["v1", "primary"], Port: 8000 + at },
      Check: { CheckID: `check${at}`, Name: "http", Status: "passing", ServiceID: `${service}${at}` },
    };
    await put(agent, "/v1/catalog/register", JSON.stringify(registration));
  }
}
