/** Adds `fetch` and the registration of servers to the client. */
import { defined, listOf, nonEmpty, type Rules, timeLimit } from "../../../core/types/rules.ts";
import { pickOptions } from "../arguments.ts";
import type { RegistrationOptions } from "../client.ts";
import { createClientParts } from "../create.ts";
import { ConsulError } from "../errors.ts";
import { addParticipant } from "../shutdown.ts";
import { updateSignalListeners } from "../signals.ts";
import { clientRules, parseClientOptions } from "../transport.ts";
import { Discovery } from "./discovery.ts";
import { fetchService } from "./request.ts";
import { createFetchSender, type MeshSender, type ConnectionProbe } from "./sending.ts";
import { registerHttpServer } from "./servers.ts";
import type { FetchClient, FetchClientOptions, HttpServer, ServerRegistrationOptions } from "./types.ts";
import { BlockingQueryCache } from "./watches.ts";

const idleTimeoutDefault = 10_000;
/** The same as the timeout of a route in Envoy. */
const requestTimeoutDefault = 15_000;

const fetchClientRules: Rules<FetchClientOptions> = {
  ...clientRules,
  // An unset variable must not turn mutual TLS off.
  as: defined(nonEmpty),
  plaintext: listOf(nonEmpty),
  idleTimeout: timeLimit,
  requestTimeout: timeLimit,
};

export function createFetchClient(
  given: FetchClientOptions | string,
  createMeshSender?: (as: string, options: FetchClientOptions) => MeshSender,
  probe?: ConnectionProbe,
): FetchClient {
  const options = parseClientOptions(fetchClientRules, given);
  const { as, plaintext = [], idleTimeout = idleTimeoutDefault, requestTimeout = requestTimeoutDefault } = options;
  if (as && !createMeshSender)
    throw new ConsulError("invalid", 'The option "as" needs mutual TLS, which only Node, Bun and Deno have');
  const { client, transport, lifecycle } = createClientParts(options, updateSignalListeners);
  const sender = as ? createMeshSender?.(as, pickOptions(clientRules, options)) : undefined;
  const watches = new BlockingQueryCache(transport, idleTimeout, () => sender?.rest());
  // A call that `close` has overtaken must not leave the watches of the certificates running.
  const mesh = sender && { ...sender, prepare: () => sender.prepare().finally(() => watches.checkIdle()) };
  const caller = {
    discovery: new Discovery(transport, watches),
    sender: createFetchSender(mesh, probe),
    as,
    plaintext,
    requestTimeout,
  };
  addParticipant(lifecycle, { end: () => watches.stop() });
  return {
    ...client,
    fetch: (input, init) => fetchService(caller, input, init),
    register: (first: HttpServer | RegistrationOptions, second?: ServerRegistrationOptions) =>
      second || typeof first !== "object" || "fetch" in first || !("name" in first)
        ? registerHttpServer(transport, lifecycle, first as HttpServer, second)
        : client.register(first),
    [Symbol.dispose]: () => void client.close(),
  };
}
