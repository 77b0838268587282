/** `proconsul/fetch` on Node, Bun and Deno: adapters/client/fetch, with mutual TLS. */
import { connect } from "node:net";
import { waitAtMost } from "../waiting.ts";
import { createFetchClient } from "../fetch/client.ts";
import type { MeshSender, ConnectionProbe } from "../fetch/sending.ts";
import type { FetchClient, FetchClientOptions } from "../fetch/types.ts";

export { ConsulError } from "../errors.ts";
export type { FetchClient, FetchClientOptions, HttpServer, ServerRegistrationOptions } from "../fetch/types.ts";

/** Makes a client from options or from an address. Sends nothing yet. */
export function createClient(options: FetchClientOptions | string = {}): FetchClient {
  return createFetchClient(options, loadedAtFirstCall, probe);
}

const probe: ConnectionProbe = async ({ address: host, port }, timeout) => {
  const socket = connect({ host, port });
  const settled = new Promise((resolve) => socket.on("connect", () => resolve(true)).on("error", resolve));
  if (await waitAtMost(settled, timeout).finally(() => socket.destroy())) return;
  throw Object.assign(new Error(`no connection within the ConnectTimeout of ${timeout} ms`), { syscall: "connect" });
};

function loadedAtFirstCall(as: string, options: FetchClientOptions): MeshSender {
  let sender: MeshSender | undefined;
  return {
    async prepare() {
      if (sender) return sender.prepare();
      const { createMeshSender } = await import("./sender.ts");
      sender ??= createMeshSender(as, options);
      return sender.prepare();
    },
    isConnectFailure: (error) => sender?.isConnectFailure(error) ?? false,
    rest: () => sender?.rest(),
  };
}
