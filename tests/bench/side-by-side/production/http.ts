/** Sends requests as Consul's Go client does: on persistent connections, and accepting gzip. */
import { randomUUID } from "node:crypto";
import http from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import type { RunningAgent } from "../../../support/program.ts";

export const managementToken: string = randomUUID();

export interface Call {
  /** Anything but a Buffer is sent as JSON. */
  readonly body?: unknown;
  /** Default: the management token. */
  readonly token?: string;
  /** Milliseconds of silence after which the request fails. */
  readonly silenceMax?: number;
  readonly signal?: AbortSignal;
}

export interface Reply {
  /** 0 if no answer arrived. The body then has the reason. */
  readonly status: number;
  readonly body: Buffer;
  /** The time at which the last byte arrived. */
  readonly arrived: number;
  /** The size of the body before decompression. */
  readonly bytes: number;
  readonly index: string;
  /** The server's milliseconds since it heard the leader. It is 0 if the leader has answered. */
  readonly lastContact: number;
}

const attemptsMax = 41;
const pool = new http.Agent({ keepAlive: true, maxFreeSockets: 10_000 });

export function call(
  agent: { address: string; ports: { http: number } },
  method: string,
  path: string,
  options: Call = {},
): Promise<Reply> {
  const { body, token = managementToken, silenceMax = 120_000, signal } = options;
  const headers = { "X-Consul-Token": token, "Accept-Encoding": "gzip", "User-Agent": "Go-http-client/1.1" };
  const target = { host: agent.address, port: agent.ports.http, method, path };
  return new Promise((resolve) => {
    const fail = (error: Error): void =>
      resolve({ status: 0, body: Buffer.from(String(error)), arrived: performance.now(), bytes: 0, index: "0", lastContact: 0 });
    const request = http.request({ ...target, headers, agent: pool, timeout: silenceMax, signal }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk) => chunks.push(chunk)).on("error", fail);
      response.on("end", () => {
        const arrived = performance.now();
        const sent = Buffer.concat(chunks);
        resolve({
          status: response.statusCode as number,
          body: response.headers["content-encoding"] === "gzip" ? gunzipSync(sent) : sent,
          arrived,
          bytes: sent.length,
          index: String(response.headers["x-consul-index"] ?? "0"),
          lastContact: Number(response.headers["x-consul-lastcontact"] ?? 0),
        });
      });
    });
    request.on("error", fail).on("timeout", () => request.destroy(new Error("timeout")));
    request.end(body === undefined || Buffer.isBuffer(body) ? body : JSON.stringify(body));
  });
}

/** Repeats a request until it succeeds, and returns its JSON. */
export async function must<Body>(agent: RunningAgent, method: string, path: string, body?: unknown): Promise<Body> {
  for (let attempt = 1; ; attempt++) {
    const response = await call(agent, method, path, { body });
    if (response.status === 200) return JSON.parse(response.body.toString() || "null") as Body;
    if (attempt === attemptsMax) throw new Error(`${method} ${path}: ${response.status} ${response.body.subarray(0, 300)}`);
    await pause(500);
  }
}
