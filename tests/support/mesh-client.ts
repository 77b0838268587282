/** Servers and callers in the mesh, each with a client of its own. */
import { type ClientOptions, createClient, type Handler, type ServeOptions } from "../../adapters/client/mesh/mesh.ts";

export function serveAs(as: string, handler: Handler, { consul, ...options }: ServeOptions & { readonly consul: ClientOptions }) {
  return createClient({ ...consul, as }).serve(handler, options);
}

/** Calls the paths of one service. */
export function upstreamOf(service: string, { as, consul }: { readonly as: string; readonly consul: ClientOptions }) {
  const client = createClient({ ...consul, as });
  return {
    fetch: (path: string, init?: RequestInit) => client.fetch(`http://${encodeURIComponent(service)}${path}`, init),
    [Symbol.asyncDispose]: client.close,
  };
}
