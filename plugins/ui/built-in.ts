/**
 * Serves the embedded page. Its files lie under "~VERSION/", which is no datacenter's name, and
 * may be cached forever. Every other path gets the HTML document.
 */
import { type Bytes, fromBase64, utf8 } from "../../core/values/bytes.ts";
import { acceptsGzip } from "../http/gzip.ts";
import type { HttpReply } from "../http/route.ts";
import { type Bundle, bundle } from "./bundle.ts";
import type { PageConfig } from "./facts.ts";
import { fileReply, type PageRequest, plainErrorReply } from "./replies.ts";

const policy = [
  ...["default-src", "form-action", "frame-ancestors"].map((directive) => `${directive} 'none'`),
  ...["script-src", "style-src", "img-src", "connect-src", "base-uri"].map((directive) => `${directive} 'self'`),
].join("; ");
const securityHeaders = ["Content-Security-Policy", policy, "X-Frame-Options", "DENY", "Referrer-Policy", "no-referrer"];
const immutableHeaders = [...securityHeaders, "Cache-Control", "public, max-age=31536000, immutable", "Vary", "Accept-Encoding"];

const notBuiltMessage =
  "This agent runs from its TypeScript sources, which hold no built web UI. Import createAgent from the npm package " +
  "(on Deno too), or run `consul console -http-addr=ADDRESS` with the address of this agent.";

const files = new Map(
  Object.entries(bundle?.files ?? {}).map(([name, encoded]) => [
    `~${bundle?.version}/${name}`,
    (fromBase64(encoded) as { bytes: Bytes }).bytes,
  ]),
);

/** `path` is the path under which the page is served, such as "/ui/". */
export async function serveBundledUi(request: PageRequest, path: string, facts: PageConfig): Promise<HttpReply> {
  if (bundle === undefined) return plainErrorReply(501, notBuiltMessage);
  if (typeof DecompressionStream === "undefined")
    return plainErrorReply(501, "The web UI needs DecompressionStream, which this runtime lacks. Use `consul console` instead.");

  const { rest, target } = request;
  if (!rest.startsWith("~")) {
    // The browser resolves against the path as it was sent, in which "%2F" is no slash.
    const base = upwards(depth(target.split("?")[0] as string) - depth(path));
    const html = documentOf(bundle, base, rest.split("/")[1] || "overview", { ...facts, api: `${upwards(depth(path))}v1/` });
    return fileReply("index.html", utf8(html), [...securityHeaders, "Cache-Control", "no-cache"]);
  }
  const zipped = files.get(rest);
  if (zipped === undefined) return plainErrorReply(404, "This version of the web UI has no such file. Load the page again.");
  if (acceptsGzip(request.header("accept-encoding")))
    return fileReply(rest, zipped, [...immutableHeaders, "Content-Encoding", "gzip"]);
  const plain = new Blob([zipped as Uint8Array<ArrayBuffer>]).stream().pipeThrough(new DecompressionStream("gzip"));
  return fileReply(rest, new Uint8Array(await new Response(plain).arrayBuffer()), immutableHeaders);
}

const depth = (path: string): number => path.split("/").length - 2;
const upwards = (levels: number): string => (levels > 0 ? "../".repeat(levels) : "./");

/** Every address in it is relative, so a reverse proxy may put any path before it. */
function documentOf(
  { version, sprite, preloads, files }: Bundle,
  base: string,
  page: string,
  facts: PageConfig & { api: string },
): string {
  const assets = `~${version}/`;
  const scripts = new Set(preloads.flatMap(({ entry, scripts }) => (entry === "main" || entry === page ? scripts : [])));
  const style = `${page}/${page}.css`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<base href="${base}">
<title>Proconsul</title>
<link rel="icon" href="${assets}style/tab.svg">
<link rel="stylesheet" href="${assets}style/style.css">
<script type="application/json" id="facts">${JSON.stringify({ ...facts, assets }).replaceAll("<", "\\u003c")}</script>
<script type="module" src="${assets}main.js"></script>
${[...scripts].map((file) => `<link rel="modulepreload" href="${assets}${file}">`).join("\n")}
${style in files ? `<link rel="preload" as="style" href="${assets}${style}">` : ""}
<body>
${sprite}
<noscript>The web UI of this Consul agent needs JavaScript.</noscript>
<div id="console"><header class="side"><div class="brand">
<svg class="logo" aria-hidden="true"><use href="#logo"/></svg><span>Proconsul</span>
</div></header></div>
`;
}
