/** Adds `fetch` and the registration of servers to the basic client. */
import {
  boolean,
  defined,
  listOf,
  nonEmpty,
  optionsOf,
  type Parsed,
  type Rules,
  rule,
  timeLimit,
} from "../../../core/base/argument-rules.ts";
import { type ClientParts, createClientParts, type LifecycleHooks } from "../create.ts";
import { withDefaults } from "../defaults.ts";
import { ConsulError } from "../errors.ts";
import { basicClientRules } from "../options.ts";
import { addParticipant } from "../shutdown.ts";
import type { Transport, TransportOptions } from "../transport.ts";
import type { RegistrationOptions } from "../types.ts";
import { Discovery } from "./discovery.ts";
import { pickEndpoint, watchEndpoint } from "./endpoints.ts";
import { liveConfig } from "./live-config.ts";
import type { PickContext } from "./picker.ts";
import { fetchService } from "./request.ts";
import { createFetchSender, type Sender } from "./sending.ts";
import { registerHttpServer } from "./servers.ts";
import type { Client, ClientOptions, FetchInit, HttpServer, InstanceTlsOptions, ServerRegistrationOptions } from "./types.ts";
import { BlockingQueryCache } from "./watches.ts";

const idleTimeoutDefault = 10_000;
/** The same as the timeout of a route in Envoy. */
const requestTimeoutDefault = 15_000;

const isPem = (value: unknown): boolean => typeof value === "string" && value.includes("-----BEGIN ");
const isPemOrPemList = (value: string | readonly string[]): boolean => value?.length > 0 && [value].flat().every(isPem);
const pemText = 'PEM text, such as readFileSync(path, "utf8")';
const keyPair = rule<InstanceTlsOptions>('given with both "cert" and "key", or neither', ({ cert, key }) => !cert === !key);
const tlsRules: Rules<InstanceTlsOptions> = {
  // Neither an unset variable nor an empty list may bring back the CAs of the machine.
  ca: defined(rule<string | readonly string[]>(pemText, isPemOrPemList)),
  cert: rule<string>(pemText, isPem),
  key: rule<string>(pemText, isPem),
  servername: nonEmpty,
};

export const clientRules: Rules<ClientOptions> = {
  ...basicClientRules,
  // An unset variable must not turn mutual TLS off.
  as: defined(nonEmpty),
  plaintext: listOf(nonEmpty),
  tls: (value, name) => keyPair(optionsOf(tlsRules)(value, name), name),
  idleTimeout: timeLimit,
  requestTimeout: timeLimit,
  handleSignals: boolean,
};

/** Recognizes a server without options, so that the error can name what is missing. */
function looksLikeServer(value: unknown): boolean {
  return ["fetch", "listen", "addr"].some((member) => member in Object(value));
}

type ParsedClientOptions = Parsed<ClientOptions> & TransportOptions;

interface AssembledClient<OwnSender extends Sender> extends Pick<ClientParts, "transport" | "lifecycle"> {
  readonly client: Client;
  readonly context: PickContext;
  readonly sender: OwnSender;
}

/** Creates the client of one kind of runtime. */
export type ClientFactory = (options: ParsedClientOptions, hooks: LifecycleHooks) => AssembledClient<Sender>;

/** For the runtimes that have only `fetch`. mesh/client.ts has the factory for the others. */
export const createPortableClient: ClientFactory = (options, hooks) => assembleClient(options, hooks, createFetchSender);

/** The members that need sockets fail with "not-supported". */
export function assembleClient<OwnSender extends Sender>(
  options: ParsedClientOptions,
  hooks: LifecycleHooks,
  createSender: (options: ClientOptions, transport: Transport, onPrepared: () => void) => OwnSender,
): AssembledClient<OwnSender> {
  const { as, plaintext = [], idleTimeout = idleTimeoutDefault, requestTimeout = requestTimeoutDefault } = options;
  const { client: basicClient, transport, tracked, lifecycle } = createClientParts(options, hooks);
  let leaveShutdown: (() => void) | undefined;

  // An agent holds on to each of its clients that has a participant, so an idle one must have none.
  function onBusy(): void {
    leaveShutdown ??= addParticipant(lifecycle, { end: () => watches.stop() });
  }

  function onIdle(): void {
    leaveShutdown?.();
    leaveShutdown = undefined;
    sender.suspend();
  }

  const discoveryTransport = withDefaults(transport, options);
  const watches = new BlockingQueryCache(discoveryTransport, idleTimeout, onIdle, onBusy);
  const discovery = new Discovery(discoveryTransport, watches);

  // A call that `close` has overtaken must not leave the watches of the certificates running.
  const sender: OwnSender = createSender(options, transport, () => watches.checkIdle());
  const context = { discovery, sender, as, plaintext, requestTimeout };

  function fetchByName(input: string | URL | Request, init?: FetchInit): Promise<Response> {
    return fetchService(context, input, init);
  }

  async function close(): Promise<void> {
    await basicClient.close();
    // A call that has ended after the watches may have left an idle connection.
    watches.checkIdle();
  }

  const client: Client = {
    ...basicClient,
    // Bun's `fetch` has the hint `preconnect`, which is of no use before an instance is chosen.
    fetch: Object.assign(fetchByName, { preconnect: (): void => {} }),
    pickEndpoint: (service, options) => pickEndpoint(context, service, options),
    watchEndpoint: (service, options) => watchEndpoint({ ...context, transport: tracked, watches }, service, options),
    liveConfig: (key, schema, options) => liveConfig(tracked, key, schema, options),
    register(first: HttpServer | RegistrationOptions, second?: ServerRegistrationOptions) {
      if (second || looksLikeServer(first)) return registerHttpServer(transport, lifecycle, first as HttpServer, second);
      return basicClient.register(first as RegistrationOptions);
    },
    serve: async () => refuseMember("serve"),
    httpAgent: () => refuseMember("httpAgent"),
    dispatcher: () => refuseMember("dispatcher"),
    registerGrpcResolver: () => refuseMember("registerGrpcResolver"),
    close,
    [Symbol.asyncDispose]: close,
    [Symbol.dispose]() {
      void close();
    },
  };

  return { client, context, sender, transport, lifecycle };
}

function refuseMember(name: string): never {
  throw new ConsulError("not-supported", `consul.${name}() needs Node, Bun or Deno`);
}
