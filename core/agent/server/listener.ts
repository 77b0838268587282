/**
 * The server port. One listener serves all connections to this server.
 *
 *   first byte ──► Consul's RPC: clients, other datacenters      core/interfaces/endpoints
 *              ──► another server of the cluster                  core/protocols/peers
 *              ──► an archive to save or restore                  core/interfaces/archive/stream.ts
 *              ──► a protocol of a plugin                         plugins/grpc
 */

import { AgentError } from "../../base/errors/errors.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import { type AgentConfig, clientConnectionLimit } from "../../config/config.ts";
import { Fields } from "../../formats/codec/fields.ts";
import type { AclApi } from "../../interfaces/api/acl.ts";
import type { SnapshotApi } from "../../interfaces/api/archive.ts";
import type { RequestsApi } from "../../interfaces/api/requests.ts";
import { archiveBytesMax } from "../../interfaces/archive/format.ts";
import { type SnapshotServerOptions, serveSnapshotStream } from "../../interfaces/archive/stream.ts";
import type { NamedHandler } from "../../interfaces/endpoints/dispatch/method.ts";
import { withDatacenterForwarding } from "../../interfaces/endpoints/dispatch/remote-datacenter.ts";
import { requirePermissions } from "../../interfaces/operations/admit.ts";
import { tokenForRemote } from "../../interfaces/operations/remote-datacenter.ts";
import type { ServerProtocol } from "../../interfaces/plugin/server.ts";
import type { ByteStream, Logger, Runtime } from "../../ports/mod.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import { firstByte } from "../../protocols/rpc/first-byte.ts";
import { createRpcServer, type RpcHandler, type RpcServer } from "../../protocols/rpc/server.ts";
import { permissionsTo } from "../../state/acl/operations.ts";
import type { AgentTls } from "../../tls/tls.ts";
import type { Resolver } from "../acl/resolver.ts";
import { RpcRequestObserver } from "../requests/rpc.ts";
import type { ServerCallMetrics } from "./call-metrics.ts";
import type { DatacenterRouter } from "./datacenters.ts";
import type { RequestLimiter } from "./request-limiter.ts";
import { type SubscribeOptions, subscribeHandlers } from "./subscriptions/rpc.ts";

export interface ListenerOptions extends Pick<SubscribeOptions, "catalog" | "store" | "lag" | "aclStore"> {
  readonly tls: AgentTls;
  readonly runtime: Runtime;
  readonly config: AgentConfig;
  readonly currentConfig: () => AgentConfig;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly handlers: ReadonlyMap<string, RpcHandler>;
  /** Methods that a caller without a client certificate may use. */
  readonly unverifiedMethods: readonly string[];
  readonly protocols: readonly ServerProtocol[];
  readonly datacenters: DatacenterRouter;
  readonly acl: AclApi;
  readonly peers: Peers;
  readonly requestLimiter: RequestLimiter;
  readonly requests: RequestsApi;
  readonly callMetrics: ServerCallMetrics;
  /** Undefined without ACLs. */
  readonly resolver: Resolver | undefined;
  /** Undefined if archives are not supported. */
  readonly snapshots: SnapshotApi | undefined;
}

/**
 * Creates the listener without starting it. Throws `config-invalid` if the runtime has no sockets.
 */
export function createRpcListener(options: ListenerOptions): RpcServer {
  const { runtime, config, currentConfig, logger, handlers, datacenters, peers } = options;
  const { clock, metrics, streams, datagrams } = runtime;
  if (streams === undefined || datagrams === undefined)
    throw new AgentError("config-invalid", {
      message: `The runtime "${runtime.name}" has no sockets: start the agent without them (listen: "none")`,
    });
  const { datacenter } = config;
  const observer = new RpcRequestObserver(options.requests, clock);
  const snapshots: SnapshotServerOptions = {
    clock,
    observer,
    fileBytesMax: archiveBytesMax,
    snapshots: (of) => snapshotsOf(of, options),
    async admit({ datacenter: of, token, isRestore }) {
      const isHere = of === "" || of === datacenter;
      // A file for another datacenter takes this server's bandwidth, too.
      if (isRestore || isHere) await requirePermissions(options.acl, token, permissionsTo.archive);
      return isHere ? token : tokenForRemote(options.acl, token);
    },
  };
  if (config.acl.isEnabled && !(config.tls.rpc.verifyIncoming && config.tls.verifyServerHostname))
    logger.log(
      "warn",
      "ACLs can be bypassed: a caller of the server port can pose as a server. Set verify_incoming and verify_server_hostname",
    );
  return createRpcServer({
    streams,
    clock,
    logger: logger.child("rpc"),
    warnings: options.warnings,
    metrics,
    at: { host: config.bindAddr, port: config.ports.server },
    handlers: withLimitsAndMetrics(options, [
      ...withDatacenterForwarding(handlers, {
        datacenter,
        forward: async (to, method, args, cancel) => datacenters.forward(to, method, await leaving(args, options), cancel),
      }),
      // These are not forwarded, because a forwarded call has only one reply.
      ...subscribeHandlers({ ...options, clock, datacenter }),
    ]),
    observer,
    acceptor: options.tls.acceptor(),
    unverifiedMethods: options.unverifiedMethods,
    upgrades: new Map<number, (stream: ByteStream) => Promise<void>>([
      ...options.protocols.map(({ firstByte, serve }) => [firstByte, serve] as const),
      [firstByte.ownRaft, (stream) => peers.accept(stream)],
      [firstByte.snapshot, (stream) => serveSnapshotStream(stream, snapshots)],
    ]),
    limits: {
      connectionsPerClientMax: () => clientConnectionLimit(currentConfig().limits.rpcMaxConnsPerClient),
      descriptorsMax: runtime.host?.fileDescriptorsMax(),
      handshakeTimeout: config.limits.rpcHandshakeTimeout,
    },
  });
}

/** As in Consul, a call for another datacenter counts here, and again at the server there. */
function withLimitsAndMetrics(
  { requestLimiter, callMetrics }: ListenerOptions,
  handlers: readonly NamedHandler[],
): ReadonlyMap<string, RpcHandler> {
  const limited = (handler: RpcHandler): RpcHandler => {
    return (args, call) => {
      requestLimiter.admitMethod(call.method, call.from.host);
      return handler(args, call);
    };
  };
  return new Map(handlers.map(([method, handler]) => [method, limited(callMetrics.measuredHandler(handler))]));
}

function snapshotsOf(datacenter: string, { config, datacenters, snapshots }: ListenerOptions): SnapshotApi {
  if (datacenter !== "" && datacenter !== config.datacenter) return datacenters.snapshots(datacenter);
  if (snapshots === undefined)
    throw new AgentError("not-supported", { message: "snapshots are not supported in a runtime without compression" });
  return snapshots;
}

/** Takes a local token out of a call for another datacenter. */
async function leaving(args: Fields, { resolver }: ListenerOptions): Promise<Fields> {
  if (resolver === undefined) return args;
  const kept = new Map(args.map);
  // ACL.TokenRead has the secret twice.
  for (const field of args.text("TokenIDType") === "secret" ? ["Token", "TokenID"] : ["Token"]) {
    const given = args.text(field);
    if ((await tokenForRemote(resolver, given)) !== given) kept.set(field, null);
  }
  return new Fields(kept);
}
