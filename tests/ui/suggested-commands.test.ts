/** The commands that the web UI offers for copying. */
import { after } from "node:test";
import { describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { RunningAgent } from "../support/program.ts";
import { closeBrowser, needsChromium, sees, visit } from "./support/browser.ts";

describe("suggested commands", needsChromium, () => {
  after(closeBrowser);

  it("the web UI begins suggested commands with the agent's CONSUL_UI_COMMAND", async (test) => {
    const agent = await RunningAgent.start({ env: { CONSUL_UI_COMMAND: "npm run -s consul --" } });
    test.after(() => agent.stop());
    await visit(`http://127.0.0.1:${agent.ports.http}/ui/dc1/overview`, {}, async (page) => {
      await sees(page, `npm run -s consul -- services register -http-addr=127.0.0.1:${agent.ports.http} -name=web -port=80`);
      await sees(page, "in the directory where you started the agent");
      await sees(page, /^dig @127/);
    });
  });

  it("the first page suggests commands that reach an agent on another address", async (test) => {
    const address = `${(await ownPortRange()).network}.0.1`;
    const agent = await RunningAgent.start({ address });
    test.after(() => agent.stop());
    await visit(`http://${address}:8500/ui/dc1/overview`, {}, async (page) => {
      await sees(page, `dig @${address} -p 8600 web.service.consul`);
      await sees(page, `consul services register -http-addr=${address}:8500 -name=web -port=80`);
      await sees(page, `consul kv put -http-addr=${address}:8500 redis/config/minconns 1`);
    });
  });
});
