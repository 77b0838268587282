/**
 * The web UI. The agent only hands out files; the page uses the public HTTP API.
 *
 *   extension.ts   the route, for this plugin and for `consul console`
 *   built-in.ts    serves the page that bundle.ts holds
 *   directory.ts   serves `ui_dir` instead
 *   replies.ts     headers of both
 *   page/          the program that runs in the browser; begin with main.tsx
 *
 * The page is made with Preact and its signals. They take a tenth of the first page's 90 KB, treat
 * every string as text, and need no `eval`, so the content security policy can be strict. They also
 * need no compiler but esbuild, which builds the agent anyway.
 */
import type { Plugin } from "../../core/plugin/plugin.ts";
import { AgentError } from "../../core/types/errors.ts";
import { httpRoutes } from "../http/extension.ts";
import { directoryRoute } from "./directory.ts";
import { consoleRoute } from "./extension.ts";

export const uiPlugin: Plugin = {
  name: "ui",
  setup(context) {
    const { agent, runtime } = context;
    const { ui, uiDir, uiContentPath: path } = agent.config;
    if (uiDir !== "") {
      if (runtime.host === undefined)
        throw new AgentError("config-invalid", { message: "ui_dir needs a runtime with files; use ui = true" });
      context.extend(httpRoutes, directoryRoute({ path, directory: uiDir, host: runtime.host }));
    } else if (ui) {
      const facts = () => ({ datacenter: agent.config.datacenter, dashboard: agent.config.uiDashboards["service"] ?? "" });
      context.extend(httpRoutes, consoleRoute(path, facts));
    }
  },
};
