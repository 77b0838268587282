/** A client of the HTTP API that treats every status but the expected one as an error. */
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { stepTimeout } from "./checks.ts";

export const ports = { http: 8500, https: 8501, dns: 8600 } as const;

const pool = new http.Agent({ keepAlive: true, maxFreeSockets: 1000 });

interface Settings {
  readonly host: string;
  readonly token: string;
  /** Default: 200. */
  readonly status?: number;
  readonly acceptsGzip?: boolean;
  /** With a CA, each request uses HTTPS on a new connection. */
  readonly ca?: string;
}

export interface Reply {
  readonly text: string;
  readonly index: string;
}

type Body = string | object;

/** Paths are relative to `/v1/`. */
export class Api {
  readonly #settings: Settings;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  get host(): string {
    return this.#settings.host;
  }

  with(changes: Partial<Settings>): Api {
    return new Api({ ...this.#settings, ...changes });
  }

  get(path: string): Promise<Reply> {
    return this.send("GET", path);
  }

  put(path: string, body?: Body): Promise<Reply> {
    return this.send("PUT", path, body);
  }

  read<Result = object>(path: string): Promise<Result> {
    return this.json("GET", path);
  }

  /** For the writes that report their success with `true`. */
  async write(path: string, body?: Body): Promise<void> {
    assert.equal(await this.json("PUT", path, body), true);
  }

  async delete(path: string): Promise<void> {
    assert.equal(await this.json("DELETE", path), true);
  }

  async json<Result>(method: string, path: string, body?: Body): Promise<Result> {
    const { text } = await this.send(method, path, body);
    return JSON.parse(text);
  }

  async send(method: string, path: string, body?: Body): Promise<Reply> {
    const { host, token, status = 200, acceptsGzip, ca } = this.#settings;
    const headers = { "X-Consul-Token": token, ...(acceptsGzip && { "Accept-Encoding": "gzip" }) };
    const options = { host, method, path: `/v1/${path}`, headers, timeout: stepTimeout };
    const request =
      ca === undefined
        ? http.request({ ...options, port: ports.http, agent: pool })
        : https.request({ ...options, port: ports.https, agent: false, ca, servername: "localhost" });
    request.on("timeout", () => request.destroy(new Error(`${method} ${path}: no response`)));
    request.end(typeof body === "object" ? JSON.stringify(body) : body);

    const [response] = (await once(request, "response")) as [http.IncomingMessage];
    // From here on, the response reports a broken connection.
    request.on("error", () => {});
    const bytes = await buffer(response);
    const isCompressed = response.headers["content-encoding"] === "gzip";
    const text = String(isCompressed ? gunzipSync(bytes) : bytes);
    if (response.statusCode !== status) throw new Error(`${method} ${path}: ${response.statusCode} ${text.slice(0, 200)}`);
    return { text, index: String(response.headers["x-consul-index"]) };
  }
}

export function withQuery(path: string, parameters: Readonly<Record<string, string>>): string {
  return `${path}?${new URLSearchParams(parameters)}`;
}
