/** `proconsul/client` under load. It is too slow to run for each mutant of scripts/mutate. */
import { createSite } from "../adapters/fetch/suite.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, it } from "../support/harness.ts";

it("consul.fetch fails none of 10,000 requests while instances are killed and redeployed", async () => {
  await using agent = await createAgent({ config: { connect: { enabled: true } } });
  using site = createSite(agent.url!);
  const running = await Promise.all(["a", "b", "c"].map((id) => site.start("fleet", id)));
  const seen = new Set<string>();
  let sent = 0;
  async function redeploy(id: string): Promise<void> {
    const victim = running.shift()!;
    victim.kill();
    running.push(await site.start("fleet", id));
    // The dead instance stays listed as healthy until its successor serves.
    await site.reaches("http://fleet/", id);
    await site.put("/v1/catalog/deregister", { Node: victim.id });
  }
  let deploying = Promise.resolve();
  const caller = async (): Promise<void> => {
    while (sent < 10_000) {
      const at = ++sent;
      if (at % 1000 === 500) {
        deploying = deploying.then(() => redeploy(`new${at}`));
        await deploying;
      }
      seen.add(await site.said("http://fleet/", at % 4 ? {} : { method: "PUT", body: "a" }));
    }
  };
  await Promise.all(Array.from({ length: 16 }, caller));
  assert.ok(seen.size > 6, [...seen].join());
});
