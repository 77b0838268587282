/**
 * Connect: the certificate authority, the certificates of services and of client agents,
 * intentions, config entries and discovery chains.
 *
 *   ca/                    a server signs; its leader rotates roots and follows the primary's
 *   leaf-certificates.ts   an agent makes keys for its services, and renews their certificates
 *   auto-encrypt.ts        a client agent gets its own certificate
 *   config-entries.ts      the leader bootstraps and replicates config entries and intentions
 *   supported-kinds.ts     tells servers of Consul 1.8 from later ones
 *   table-copy.ts          copies a table from the primary datacenter
 *   routes/                the HTTP API
 *
 * The tables, and the RPC methods with which our agents read them, belong to every
 * server. So central service configuration works without this plugin.
 */

import { checkBootstrapEntries } from "../../core/config/bootstrap-entries.ts";
import { meshHandlers } from "../../core/interfaces/endpoints/config-entry.ts";
import { caRoots } from "../../core/interfaces/endpoints/connect-ca.ts";
import { discoveryChain } from "../../core/interfaces/endpoints/discovery-chain.ts";
import { readHandler } from "../../core/interfaces/endpoints/dispatch/read-method.ts";
import { intentionApplyHandler } from "../../core/interfaces/endpoints/intention.ts";
import { authorizeRequest } from "../../core/interfaces/operations/admit.ts";
import type { AgentApi, ExtensionPoint, InternalContext, InternalPlugin } from "../../core/interfaces/plugin/mod.ts";
import { gaugeEmitters } from "../../core/interfaces/plugin/plugin.ts";
import type { ServerContext } from "../../core/interfaces/plugin/rpc.ts";
import { leaderRoutines, queryPrerequisites, rpcMethods } from "../../core/interfaces/plugin/server.ts";
import { permissionsTo } from "../../core/state/acl/operations.ts";
import { type ApiContext, apiContext } from "../http/context.ts";
import { httpRoutes, type Route } from "../http/route.ts";
import { setUpAutoEncrypt } from "./auto-encrypt.ts";
import { Ca } from "./ca/ca.ts";
import { createCaExpiryEmitter } from "./ca/expiry.ts";
import { CaLeaderRoutine } from "./ca/leader.ts";
import { CaProvider } from "./ca/provider.ts";
import { RootExpiryMonitor } from "./ca/root-expiry.ts";
import { type CaApi, caMethods, remoteCa } from "./ca/rpc.ts";
import { configEntryLeaderRoutine, intentionReplicationRoutine } from "./config-entries.ts";
import { LeafCertificates } from "./leaf-certificates.ts";
import { authorizeRoutes } from "./routes/authorize.ts";
import { caRoutes } from "./routes/ca.ts";
import { configEntryRoutes } from "./routes/config.ts";
import { discoveryChainRoutes } from "./routes/discovery-chain.ts";
import { intentionRoutes } from "./routes/intentions.ts";

export interface ConnectApi {
  readonly ca: CaApi;
  readonly leafCertificates: Pick<LeafCertificates, "read">;
}

/** The Connect plugin extends this point, so that other plugins can get certificates. */
export const connectApi: ExtensionPoint<ConnectApi> = { name: "connect.api" };

/** The service mesh (Consul Connect): its certificate authority and intentions. */
export const connectPlugin: InternalPlugin = {
  kind: "internal",
  name: "connect",
  setup(context) {
    const { agent, runtime, rpc, server, client, extend } = context;
    checkBootstrapEntries(agent.config.bootstrapEntries);
    const ca = withPermissions(agent, server === undefined ? remoteCa(rpc) : setUpServer(context, server));
    const api = { ca, leafCertificates: new LeafCertificates(agent, runtime, ca) };
    extend(connectApi, api);
    const leafCount = runtime.metrics.gauge("leaf-certs.entries_count");
    extend(gaugeEmitters, () => leafCount.set(api.leafCertificates.size));
    for (const route of connectRoutes(apiContext(context), api)) extend(httpRoutes, route);
    return client !== undefined && agent.config.autoEncrypt.tls ? setUpAutoEncrypt(context, client) : undefined;
  },
};

export function connectRoutes(context: ApiContext, { ca, leafCertificates }: ConnectApi): readonly Route[] {
  return [
    ...authorizeRoutes(context),
    ...caRoutes(context, ca, leafCertificates),
    ...configEntryRoutes(context),
    ...discoveryChainRoutes(context),
    ...intentionRoutes(context),
  ];
}

function setUpServer({ agent, runtime, logger, rpc, extend }: InternalContext<unknown>, server: ServerContext): Ca {
  const { catalog, store, datacenters, tls, raft } = server;
  const { config, tokens, warnings } = agent;
  const { clock, crypto } = runtime;
  const currentConfig = () => agent.config;
  const signing = { runtime, currentConfig, logger, warnings, tls, catalog, store };
  const provider = new CaProvider(signing);
  const ca = new Ca({ ...signing, provider, datacenters, acl: rpc.acl });
  extend(queryPrerequisites, provider);
  extend(gaugeEmitters, createCaExpiryEmitter(runtime, server, config.datacenter));

  const leading = { clock, crypto, config, currentConfig, tokens, logger, warnings, catalog, store, datacenters, provider, raft };
  for (const routine of [intentionReplicationRoutine(leading), new CaLeaderRoutine(leading), configEntryLeaderRoutine(leading)])
    extend(leaderRoutines, routine);
  if (config.connect.isEnabled) extend(leaderRoutines, new RootExpiryMonitor(leading));

  const served = { acl: rpc.acl, store: rpc.store, config: currentConfig };
  for (const read of [caRoots, discoveryChain])
    extend(rpcMethods, { name: read.method, needs: "store", handle: readHandler(served, read) });
  for (const [name, handle] of [...meshHandlers(served), intentionApplyHandler({ ...served, clock, crypto })])
    extend(rpcMethods, { name, needs: "store", handle });
  for (const method of caMethods(ca)) extend(rpcMethods, method);
  return ca;
}

/** For callers in this process. The `needs` of each method check those of the server port. */
function withPermissions(agent: AgentApi, ca: CaApi): CaApi {
  const { operate } = permissionsTo;
  return {
    // The signer demands the permission for the identity in the request.
    sign: async (request, where = {}) => ca.sign(request, await authorizeRequest(agent, where, [])),
    configuration: async (where) => ca.configuration(await authorizeRequest(agent, where, operate)),
    configure: async (configuration, where = {}) => ca.configure(configuration, await authorizeRequest(agent, where, operate)),
  };
}
