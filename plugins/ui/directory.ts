/** `ui_dir`: somebody's own page. Its security policy is theirs to set, by `response_headers`. */
import type { Host } from "../../core/ports/host.ts";
import { fileReply, type PageRoute, pageRoute, refusal } from "./replies.ts";

/** A file is held in memory while it is sent. */
const fileBytesMax = 32 * 1024 * 1024;
/** Matches hidden files such as .git, and every spelling of a way out of the directory. */
const forbidden = /(?:^|\/)\.|[\\\0]/;

/** A path that names no file gets index.html, as with Consul, so that a page can have routes. */
export function directoryRoute({ path, directory, host }: { path: string; directory: string; host: Host }): PageRoute {
  return pageRoute(path, async ({ rest }) => {
    const named = forbidden.test(rest) ? [] : [rest, `${rest}/index.html`];
    for (const name of [...named, "index.html"]) {
      const file = `${directory}/${name}`;
      const found = await host.stat(file).catch(() => undefined);
      if (found?.kind !== "file") continue;
      if (found.size > fileBytesMax) return refusal(500, `${name} is too large: ui_dir serves at most ${fileBytesMax} bytes`);
      return fileReply(name, await host.readFile(file), ["Cache-Control", "no-cache"]);
    }
    return refusal(404, "ui_dir holds neither this file nor an index.html");
  });
}
