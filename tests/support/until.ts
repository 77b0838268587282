/**
 * Waits until a cluster has done something by itself, through Consul's own means: blocking queries.
 */

import type { RunningAgent } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

/**
 * Resolves with the first answer that `holds` accepts. There is one request at a time, and it
 * blocks if the path supports that.
 */
export async function until<Body>(agent: RunningAgent, path: string, holds: (body: Body) => boolean): Promise<Body> {
  const separator = path.includes("?") ? "&" : "?";
  let index = "0";
  const { body } = await waitFor(
    async () => {
      const response = await agent.request("GET", `${path}${separator}index=${index}&wait=2s`);
      index = String(response.headers["x-consul-index"] ?? "0");
      return response;
    },
    ({ status, body }) => status === 200 && holds(JSON.parse(body) as Body),
    ({ status, body }) => `${path}: ${status} ${body}\n${agent.output}`,
  );
  return JSON.parse(body) as Body;
}
