/** `consul apply` must know the defaults that Consul adds, or each run would write again. */
import { checkLifecycle, checkRenames, consulAt } from "./apply.ts";
import { describe, it } from "./harness.ts";
import type { findPeer } from "./peer.ts";
import { RunningAgent } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

const hcl = 'acl { enabled = true default_policy = "deny" tokens { master = "root" } } disable_update_check = true';

/** `settings` and `checkMore` are for what only this version knows. */
export function describeApplyToConsul(
  peer: ReturnType<typeof findPeer>,
  settings: string,
  checkMore?: (url: string) => Promise<void>,
): void {
  describe("consul apply against Consul", { skip: "missing" in peer && peer.missing }, () => {
    it("apply creates, updates, dumps and prunes every kind in Consul, and a second run changes nothing", async () => {
      const command = "path" in peer ? peer.path : "";
      const agent = await RunningAgent.start({ command, args: ["-dev", `-hcl=${hcl} ${settings}`] });
      try {
        await waitFor(
          () => agent.request("GET", "/v1/acl/tokens?token=root"),
          ({ body }) => body.includes("Anonymous"),
        );
        const url = `http://127.0.0.1:${agent.ports.http}`;
        await checkLifecycle(consulAt(url, "root"));
        await checkRenames(url, "root");
        await checkMore?.(url);
      } finally {
        await agent.stop();
      }
    });
  });
}
