/** Adds `fetch` and the registration of servers to the client. */
import { defined, listOf, nonEmpty, optionsOf, type Rules, rule, timeLimit } from "../../../core/values/rules.ts";
import type { RegistrationOptions } from "../client.ts";
import { createClientParts } from "../create.ts";
import { withDefaults } from "../defaults.ts";
import type { Platform } from "../platform.ts";
import { addParticipant } from "../shutdown.ts";
import { updateSignalListeners } from "../signals.ts";
import { clientRules, parseClientOptions } from "../transport.ts";
import { Discovery } from "./discovery.ts";
import { pickEndpoint, watchEndpoint } from "./endpoints.ts";
import type { PickContext } from "./picker.ts";
import { fetchService } from "./request.ts";
import type { Sender } from "./sending.ts";
import { registerHttpServer } from "./servers.ts";
import type { FetchClient, FetchClientOptions, HttpServer, InstanceTlsOptions, ServerRegistrationOptions } from "./types.ts";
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

const fetchClientRules: Rules<FetchClientOptions> = {
  ...clientRules,
  // An unset variable must not turn mutual TLS off.
  as: defined(nonEmpty),
  plaintext: listOf(nonEmpty),
  tls: (value, name) => keyPair(optionsOf(tlsRules)(value, name), name),
  idleTimeout: timeLimit,
  requestTimeout: timeLimit,
};

/** Recognizes a server without options, so that the error can name what is missing. */
function looksLikeServer(value: unknown): boolean {
  return ["fetch", "listen", "addr"].some((member) => member in Object(value));
}

export function createFetchClient<OwnSender extends Sender>(
  given: FetchClientOptions | string,
  createSender: (options: FetchClientOptions, onPrepared: () => void) => OwnSender,
  withEnvironment = <Options extends FetchClientOptions>(options: Options): Options => options,
  platform?: Platform,
): { readonly client: FetchClient; readonly context: PickContext; readonly sender: OwnSender } {
  const options = withEnvironment(parseClientOptions(fetchClientRules, given));
  const { as, plaintext = [], idleTimeout = idleTimeoutDefault, requestTimeout = requestTimeoutDefault } = options;
  const { client, transport, tracked, lifecycle } = createClientParts(options, updateSignalListeners, platform);
  const forDiscovery = withDefaults(transport, options);
  const watches = new BlockingQueryCache(forDiscovery, idleTimeout, () => sender.suspend());

  // A call that `close` has overtaken must not leave the watches of the certificates running.
  const sender: OwnSender = createSender(options, () => watches.checkIdle());
  const context = {
    discovery: new Discovery(forDiscovery, watches),
    sender,
    as,
    plaintext,
    requestTimeout,
  };

  addParticipant(lifecycle, { end: () => watches.stop() });
  const fetchClient: FetchClient = {
    ...client,
    fetch: (input, init) => fetchService(context, input, init),
    pickEndpoint: (service, options) => pickEndpoint(context, service, options),
    watchEndpoint: (service, options) => watchEndpoint({ ...context, transport: tracked, watches }, service, options),
    register(first: HttpServer | RegistrationOptions, second?: ServerRegistrationOptions) {
      if (second || looksLikeServer(first)) return registerHttpServer(transport, lifecycle, first as HttpServer, second);
      return client.register(first as RegistrationOptions);
    },
    [Symbol.dispose]() {
      void client.close();
    },
  };

  return { client: fetchClient, context, sender };
}
