/** Runs plugins/audit, which is written for the stable interface, as a built-in feature. */

import type { AuditConfig } from "../../core/config/audit.ts";
import type { InternalContext, InternalPlugin, Lifecycle } from "../../core/interfaces/plugin/plugin.ts";
import type { Plugin } from "../plugin-host/plugin.ts";

type AuditSettings = AuditConfig & { readonly print: (stream: "stdout" | "stderr", line: string) => void };
type AuditPlugin = Pick<Plugin<AuditSettings>, "name" | "setup">;

/** Most agents have no audit log, and load neither the plugin nor the stable interface. */
export function auditFeature(load: () => Promise<{ readonly auditPlugin: AuditPlugin }>): InternalPlugin {
  return {
    kind: "internal",
    name: "audit",
    setup: async (context) => (context.agent.config.audit.isEnabled ? setUp(context, (await load()).auditPlugin) : {}),
  };
}

async function setUp(context: InternalContext<undefined>, auditPlugin: AuditPlugin): Promise<Lifecycle> {
  const { agent, runtime } = context;
  const { PluginInstance, requiredPluginError } = await import("../plugin-host/instance.ts");
  const { StatusTracker } = await import("../plugin-host/support/status.ts");

  const config: AuditSettings = {
    ...agent.config.audit,
    print(stream, line) {
      if (runtime.host === undefined) throw new Error(`this runtime has no ${stream}`);
      runtime.host[stream](line);
    },
  };
  const status = new StatusTracker({ name: auditPlugin.name, source: "built-in" }, runtime);
  status.isRequired = true;
  const instance = new PluginInstance({
    plugin: auditPlugin as Plugin,
    config,
    tokenIn: () => "",
    status,
    clock: runtime.clock,
    requireFeature() {},
    onFatal() {},
  });

  const lifecycle = await instance.setup(context);
  return {
    ...lifecycle,
    async start() {
      await lifecycle.start?.();
      // This wait is limited, so a disk that hangs does not keep the agent from starting.
      await instance.waitUntilRunning();
      if (status.state === "failed") throw requiredPluginError(status);
    },
  };
}
