/** The parts that the built-in page and `ui_dir` share. */
import { type Bytes, utf8 } from "../../core/values/bytes.ts";
import type { HttpReply, HttpRequest, Route } from "../http/extension.ts";

export type PageRequest = Pick<HttpRequest, "method" | "rest" | "target" | "header">;

export interface PageRoute extends Route {
  handle(request: PageRequest): Promise<HttpReply>;
}

/** A route that can only be read. */
export function pageRoute(path: string, read: PageRoute["handle"]): PageRoute {
  const handle = async (request: PageRequest) =>
    request.method === "GET" || request.method === "HEAD"
      ? read(request)
      : plainErrorReply(405, `method ${request.method} not allowed`, ["Allow", "GET,HEAD"]);
  return { path, methods: [], kind: "page", handle };
}

const mediaTypes = new Map(
  Object.entries({
    html: "text/html; charset=utf-8",
    css: "text/css; charset=utf-8",
    js: "text/javascript; charset=utf-8",
    mjs: "text/javascript; charset=utf-8",
    txt: "text/plain; charset=utf-8",
    json: "application/json",
    wasm: "application/wasm",
    svg: "image/svg+xml",
    png: "image/png",
    jpg: "image/jpeg",
    jpeg: "image/jpeg",
    gif: "image/gif",
    webp: "image/webp",
    ico: "image/x-icon",
    woff: "font/woff",
    woff2: "font/woff2",
  }),
);

/** The ending of `name` decides the media type. */
export function fileReply(name: string, body: Bytes, headers: readonly string[]): HttpReply {
  const type = mediaTypes.get(name.slice(name.lastIndexOf(".") + 1).toLowerCase()) ?? "application/octet-stream";
  return { status: 200, headers: ["Content-Type", type, "X-Content-Type-Options", "nosniff", ...headers], body };
}

export function plainErrorReply(status: number, reason: string, headers: readonly string[] = []): HttpReply {
  return { ...fileReply(".txt", utf8(`${reason}\n`), headers), status };
}
