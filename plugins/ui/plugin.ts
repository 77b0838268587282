/**
 * The web UI. The agent only hands out files; the page uses the public HTTP API.
 *
 *   extension.ts   the route, for this plugin and for `consul console`
 *   built-in.ts    serves the page that bundle.ts holds
 *   replies.ts     headers of both
 *   page/          the program that runs in the browser; begin with main.tsx
 *
 * The page is made with Preact and its signals. They take a tenth of the first page's 90 KB, treat
 * every string as text, and need no `eval`, so the content security policy can be strict. They also
 * need no compiler but esbuild, which builds the agent anyway.
 */

import { AgentError } from "../../core/errors/errors.ts";
import type { InternalPlugin } from "../../core/plugin/plugin.ts";
import type { Host } from "../../core/ports/host.ts";
import { httpRoutes } from "../http/extension.ts";
import { consoleRoute } from "./extension.ts";
import { fileReply, type PageRoute, pageRoute, plainErrorReply } from "./replies.ts";

/** The web UI, which is served under `/ui/`. */
export const uiPlugin: InternalPlugin = {
  kind: "internal",
  name: "ui",
  setup(context) {
    const { agent, runtime } = context;
    const { ui, uiDir, uiContentPath: path } = agent.config;
    if (uiDir !== "") {
      if (runtime.host === undefined)
        throw new AgentError("config-invalid", { message: "ui_dir needs a runtime with files; use ui = true" });
      context.extend(httpRoutes, directoryRoute({ path, directory: uiDir, host: runtime.host }));
    } else if (ui) {
      const command = runtime.host?.env["CONSUL_UI_COMMAND"];
      const facts = () => ({
        datacenter: agent.config.datacenter,
        dashboard: agent.config.uiDashboards["service"] ?? "",
        command,
      });
      context.extend(httpRoutes, consoleRoute(path, facts));
    }
  },
};

/** A file is held in memory while it is sent. */
const fileBytesMax = 32 * 1024 * 1024;
/** Matches hidden files such as .git, and every spelling of a way out of the directory. */
const forbidden = /(?:^|\/)\.|[\\\0]/;
/** On Windows, GIT~1 is a second name of .git, and a colon names a hidden stream of a file. */
const forbiddenOnWindows = /:|~\d+(?:\.[^/.]{0,3})?[. ]*(?:\/|$)/;

/**
 * Serves `ui_dir`, whose owner sets its security policy with `response_headers`. A path that names
 * no file gets index.html, as with Consul, so that a page can have routes.
 */
function directoryRoute({ path, directory, host }: { path: string; directory: string; host: Host }): PageRoute {
  return pageRoute(path, async ({ rest }) => {
    const isHidden = forbidden.test(rest) || (host.platform === "win32" && forbiddenOnWindows.test(rest));
    const named = isHidden ? [] : [rest, `${rest}/index.html`];
    for (const name of [...named, "index.html"]) {
      const file = `${directory}/${name}`;
      const found = await host.stat(file).catch(() => undefined);
      if (found?.kind !== "file") continue;
      if (found.size > fileBytesMax)
        return plainErrorReply(500, `${name} is too large: ui_dir serves at most ${fileBytesMax} bytes`);
      return fileReply(name, await host.readFile(file), ["Cache-Control", "no-cache"]);
    }
    return plainErrorReply(404, "ui_dir holds neither this file nor an index.html");
  });
}
