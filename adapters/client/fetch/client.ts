/** Adds `fetch` and the registration of servers to the client. */
import { createClient, type RegistrationOptions } from "../client.ts";
import { ConsulError } from "../errors.ts";
import { createTransport } from "../transport.ts";
import { fetchService } from "./call.ts";
import { Discovery } from "./discovery.ts";
import type { MeshSender, ConnectionProbe } from "./sending.ts";
import { registerHttpServer } from "./servers.ts";
import type { FetchClient, FetchClientOptions, HttpServer, ServerRegistrationOptions } from "./types.ts";
import { BlockingQueryCache } from "./watches.ts";

const idleTimeoutDefault = 10_000;

export function createFetchClient(
  given: FetchClientOptions | string,
  createMeshSender?: (as: string, options: FetchClientOptions) => MeshSender,
  probe?: ConnectionProbe,
): FetchClient {
  const options = typeof given === "string" ? { address: given } : given;
  const { as, plaintext = [], idleTimeout = idleTimeoutDefault } = options;
  if (!(idleTimeout > 0)) throw new ConsulError("invalid", "The idleTimeout must be above 0 ms");
  if (!Array.isArray(plaintext)) throw new ConsulError("invalid", 'The option plaintext must be a list, such as ["legacy"]');
  // An unset variable must not turn mutual TLS off.
  if ("as" in options && !as) throw new ConsulError("invalid", 'The option "as" must name a service, or be left out');
  if (as && !createMeshSender)
    throw new ConsulError("invalid", 'The option "as" needs mutual TLS, which only Node, Bun and Deno have');
  const client = createClient(options);
  const transport = createTransport(options);
  const sender = as ? createMeshSender?.(as, options) : undefined;
  const watches = new BlockingQueryCache(transport, idleTimeout, () => sender?.rest());
  // A call that `close` has overtaken must not leave the watches of the certificates running.
  const mesh = sender && { ...sender, prepare: () => sender.prepare().finally(() => watches.checkIdle()) };
  const caller = { discovery: new Discovery(transport, watches), mesh, probe, plaintext };
  const close = (): void => watches.stop();
  return {
    ...client,
    fetch: (input, init) => fetchService(caller, input, init),
    register: (first: HttpServer | RegistrationOptions, second?: ServerRegistrationOptions) =>
      second || "fetch" in first || !("name" in first)
        ? registerHttpServer(transport, first as HttpServer, second)
        : client.register(first),
    close,
    [Symbol.dispose]: close,
  };
}
