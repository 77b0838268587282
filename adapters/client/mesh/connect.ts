/** `connect`: a `fetch` into the mesh. */
import { connectTimeoutDefault } from "../../../core/connect/mesh/mesh.ts";
import type { Destination, DialTarget } from "../../../core/connect/mesh/targets.ts";
import { formatAddress } from "../../../core/ports/mod.ts";
import { boolean, nonEmpty, type Rules } from "../../../core/values/rules.ts";
import { parseArgument, parseOptions } from "../arguments.ts";
import { ConsulError } from "../errors.ts";
import { unlessAborted } from "../fetch/call.ts";
import { enforceRedirectMode } from "../fetch/redirect.ts";
import { hrefOf, toRequestInit } from "../fetch/request-init.ts";
import { verifyIntegrity, withFields } from "../fetch/response.ts";
import { isUnsent, Pool } from "../node-http/pool.ts";
import { consulRules, joinMesh, toConsulError } from "./join.ts";
import { meshRoute } from "./sender.ts";
import type { ConnectOptions, Upstream } from "./types.ts";

const connectRules: Rules<ConnectOptions> = { ...consulRules, as: nonEmpty, datacenter: nonEmpty, query: boolean };

export async function openUpstream(name: string, given: ConnectOptions): Promise<Upstream> {
  parseArgument(nonEmpty, name, "service");
  const options = parseOptions(connectRules, given);
  const joined = await joinMesh(options.as, options);

  const destination: Destination = {
    kind: options.query ? "prepared_query" : "service",
    name,
    datacenter: options.datacenter ?? "",
  };

  const pool = new Pool();
  const base = URL.canParse(`https://${name}`) ? `https://${name}` : "https://service";

  const close = async (): Promise<void> => {
    joined.leaving.abort();
    pool.close();
  };

  async function sendToFirstReachable(targets: readonly DialTarget[], url: URL, init: RequestInit): Promise<Response> {
    let firstFailure: unknown;
    for (const { service, datacenter, address } of targets) {
      const endpoint = { address: address.host, port: address.port, host: formatAddress(address), datacenter };
      const route = meshRoute(
        { service, endpoint, security: "mutual-tls", isHttp2: false, connectTimeout: connectTimeoutDefault },
        joined.mesh,
      );

      try {
        const path = url.pathname + url.search;
        const response = await pool.send({ ...route, authority: url.host }, path, init, 0);
        return withFields(response, { url: route.origin + path });
      } catch (error) {
        if (!isUnsent(error)) throw error;
        firstFailure ??= error;
      }
    }

    throw firstFailure ?? new ConsulError("no-instance", `"${name}" has no healthy instance in the mesh`);
  }

  const fetch: Upstream["fetch"] = async (input, given = {}) => {
    const url = new URL(hrefOf(input), base);
    const init = await toRequestInit(input, given);
    try {
      const targets = await unlessAborted(joined.mesh.find(destination), init.signal ?? undefined);
      const response = await sendToFirstReachable(targets, url, init);
      enforceRedirectMode(response, init, url.origin);
      if (init.integrity) await verifyIntegrity(response, `${init.integrity}`);
      return response;
    } catch (error) {
      init.signal?.throwIfAborted();
      if (Object(error).name === "TypeError") throw error;
      throw toConsulError(`The call of "${name}" failed`, error);
    }
  };

  return { fetch, close, [Symbol.asyncDispose]: close };
}
