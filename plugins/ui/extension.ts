/** The web UI's page for any HTTP server that also answers under /v1/. It needs no agent. */
import type { PageFacts } from "./facts.ts";
import { type PageRoute, pageRoute } from "./replies.ts";

/** `path` begins and ends with a slash. The first request loads the page's bytes. */
export function consoleRoute(path: string, facts: () => PageFacts = () => ({})): PageRoute {
  return pageRoute(path, async (request) => (await import("./built-in.ts")).serveBuiltIn(request, path, facts()));
}
