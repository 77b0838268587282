import { assert } from "../../support/harness.ts";
import { sees, visit } from "./browser.ts";
import { button, heading, press } from "./hands.ts";
import type { Site } from "./site.ts";

/** Removes a node, registers a part of it again, and undoes. `nodes` is that page's URL. */
export async function undoKeepsNewer(site: Site, nodes: string): Promise<void> {
  const register = (Service: string, Port: number, checks: readonly string[]) =>
    site.put("/v1/catalog/register", {
      Node: "outside",
      Address: `10.0.0.${Port}`,
      Service: { Service, Port },
      Checks: checks.map((Name) => ({ Name, ServiceID: Service })),
    });
  const stateOf = async (service: string) => {
    const { body } = await site.agent.request("GET", `/v1/health/service/${service}`);
    const [{ Node, Service, Checks }] = JSON.parse(body);
    return [Node.Address, Service.Port, ...Checks.map(({ Name }: { Name: string }) => Name)];
  };
  await register("renewed", 1, ["old"]);
  await register("gone", 1, ["own", "taken"]);
  await visit(`${nodes}/outside`, {}, async (page) => {
    await heading(page, "outside");
    await sees(page, "gone");
    await press(page, "d");
    await button(page.getByRole("dialog"), "Remove outside").click();
    await sees(page, "Removed outside");
    await register("renewed", 2, ["taken"]);
    await button(page, "Bring back").click();
    await sees(page, /Kept the newer registration of outside.* renewed on outside/);
  });
  assert.deepEqual(await stateOf("renewed"), ["10.0.0.2", 2, "taken"]);
  assert.deepEqual(await stateOf("gone"), ["10.0.0.2", 1, "own"]);
}
