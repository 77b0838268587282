import type { Server, Socket, TcpNetConnectOpts } from "node:net";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import { type Clock, pauseAwareClock } from "../../../../core/ports/clock.ts";
import { type Address, formatAddress } from "../../../../core/ports/net.ts";
import type { ByteStream, StreamListener, Streams } from "../../../../core/ports/streams.ts";
import type { DnsResolver } from "../../../../core/protocols/dns/names.ts";
import { type DialOptions, dial } from "../../portable/http/dial.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { connectionErrorCode, errnoOf, socketErrorText } from "../system/go-errors.ts";
import { requireNetPermission } from "../system/permissions.ts";
import { type ExhaustionRetrier, isOutOfFileDescriptors } from "../system/resource-exhaustion.ts";
import type { ConnectionAdmission } from "./admission.ts";
import { type OpenListener, openListener } from "./listener.ts";
import { SocketStream } from "./socket-stream.ts";

const net = lazyBuiltin<typeof import("node:net")>("node:net");

/** Where to connect: an address, or the path of a Unix socket. */
export type DialTarget = Address | { readonly path: string };

export type NameResolver = Pick<DnsResolver, "resolve" | "port">;

/**
 * An idle connection gets a keepalive probe after this time, as in Go. Otherwise firewalls drop it,
 * and a peer that has lost power is never noticed.
 */
export const keepAliveDelay: Millis = 15_000;

const evicted = new AgentError("connection-closed", { message: "too little memory is left for this connection" });

/** `Streams` over node:net, on Node, Bun and Deno. */
export function createStreams({ clock, names, admission, resourceExhaustion, open = openListener }: StreamsOptions): Streams {
  const connect = async (to: DialTarget, options: Parameters<Streams["connect"]>[1]): Promise<SocketStream> =>
    new SocketStream(
      await resourceExhaustion.retry(
        (left) => connectSocket(clock, names, to, { ...options, timeout: left }),
        options.timeout,
        options.onResourceWait,
      ),
    );
  return {
    connect,
    connectUnix: (path, options) => connect({ path }, options),
    resolve: (name) => names().resolve(name),
    portOf: (service, network) => names().port(service, network),
    budget: admission.budget,
    takeDescriptors: (owner, count) => admission.takeOutgoing(owner, count),
    listen: (at, accept) => listen(at, admission, open, accept),
  };
}

interface StreamsOptions {
  readonly clock: Clock;
  /** Called when the first name has to be resolved. */
  readonly names: () => NameResolver;
  readonly admission: ConnectionAdmission;
  readonly resourceExhaustion: ExhaustionRetrier;
  /** Default: listeners of node:net. */
  readonly open?: OpenListener | undefined;
}

export interface SocketOptions extends DialOptions {
  readonly from?: string;
  readonly allowsHalfOpen?: boolean;
}

/** Connects a socket, which is paused at first. Rejects as described at `Streams.connect`. */
export function connectSocket(time: Clock, names: () => NameResolver, to: DialTarget, options: SocketOptions): Promise<Socket> {
  // After a long turn, the timer would fire before the runtime reports an established connection.
  const clock = pauseAwareClock(time);
  const { from, cancel, timeout, allowsHalfOpen = false } = options;
  // Most connections need no name, and no command should load a resolver needlessly.
  if ("path" in to || net().isIP(to.host) !== 0) return connectTo(clock, to, { from, allowsHalfOpen, cancel, timeout });
  const dependencies = {
    clock,
    resolve: (name: string, cancel: Cancel) => names().resolve(name, cancel),
    connect: (address: Address, limits: { readonly timeout?: Millis; readonly cancel: Cancel }) =>
      connectTo(clock, address, { from, allowsHalfOpen, ...limits }),
    discard: (socket: Socket) => void socket.destroy(),
  };
  return dial(dependencies, to, options);
}

/** Connects to one target. If it is a name, the runtime resolves it. */
export function connectTo(
  clock: Clock,
  to: DialTarget,
  options: {
    readonly timeout?: Millis | undefined;
    readonly cancel?: Cancel | undefined;
    readonly from?: string | undefined;
    readonly allowsHalfOpen: boolean;
  },
): Promise<Socket> {
  const dialing = "path" in to ? `dial unix ${to.path}: ` : `dial tcp ${formatAddress(to)}: `;
  return new Promise((resolve, reject) => {
    const cancelled = (): AgentError =>
      new AgentError("cancelled", { message: `${dialing}operation was canceled`, cause: options.cancel?.reason });
    if (options.cancel?.aborted === true) return reject(cancelled());
    if ("port" in to) requireNetPermission(to);
    const socket =
      "path" in to
        ? net().connect({ path: to.path })
        : net().connect({ ...socketOptions(to, options.from), allowHalfOpen: options.allowsHalfOpen });
    socket.pause();
    const settle = (): void => {
      timer?.cancel();
      options.cancel?.removeEventListener("abort", onCancel);
      socket.off("connect", onConnect);
      socket.off("error", onError);
    };
    const fail = (error: AgentError): void => {
      settle();
      // An abandoned attempt may still fail later. Nothing waits for that error.
      socket.on("error", () => {});
      socket.destroy();
      reject(error);
    };
    const onConnect = (): void => {
      settle();
      resolve(socket);
    };
    const onError = (error: Error): void =>
      fail(
        new AgentError(isOutOfSlots(error, to, options.from) ? "exhausted" : connectionErrorCode(error), {
          message: `${dialing}connect: ${socketErrorText(error, to)}`,
          cause: error,
        }),
      );
    const onCancel = (): void => fail(cancelled());
    const timer =
      options.timeout === undefined || options.timeout === Infinity
        ? undefined
        : clock.after(options.timeout, () => fail(new AgentError("timeout", { message: `${dialing}i/o timeout` })));
    options.cancel?.addEventListener("abort", onCancel);
    socket.on("connect", onConnect);
    socket.on("error", onError);
  });
}

/**
 * True if a connection failed only because this machine has no port or file descriptor left for it.
 */
function isOutOfSlots(error: Error, to: DialTarget, from: string | undefined): boolean {
  const errno = errnoOf(error);
  // All local ports for connections to this address are in use (Deno reports EINVAL). With IPv6,
  // the error usually means that this machine has no IPv6, which is permanent. An address that
  // cannot be reached from `from` is EINVAL, too.
  if (errno === "EADDRNOTAVAIL" || (errno === "EINVAL" && from === undefined)) return "host" in to && net().isIPv4(to.host);
  // On Bun, a connection without a file descriptor is refused.
  return errno === "ECONNREFUSED" && isOutOfFileDescriptors();
}

function socketOptions(to: Address, from: string | undefined): TcpNetConnectOpts {
  const options = { host: to.host, port: to.port, noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAliveDelay };
  return from === undefined || net().isIP(from) !== net().isIP(to.host) ? options : { ...options, localAddress: from };
}

async function listen(
  at: Address,
  admission: ConnectionAdmission,
  open: OpenListener,
  accept: (stream: ByteStream) => void,
): Promise<StreamListener> {
  admission.budget();
  const accepted = new Set<SocketStream>();
  const listener = await open(at, createServer, (socket) => {
    const client = socket.remoteAddress ?? "";
    const account = admission.openAccount({ port: String(socket.localPort), host: client, evict: () => stream.abort(evicted) });
    if (account === undefined || !(admission.take(client) || admission.takeByEviction(client, account))) {
      account?.close();
      socket.destroy();
      return;
    }
    socket.setKeepAlive(true, keepAliveDelay);
    const stream = new SocketStream(socket, { account });
    accepted.add(stream);
    socket.once("close", () => {
      accepted.delete(stream);
      account.close();
      admission.leave(client);
    });
    accept(stream);
  });
  return {
    local: "port" in listener.local ? listener.local : at,
    close() {
      const closed = listener.close();
      for (const stream of accepted) stream.abort(new AgentError("closed", { message: "use of closed network connection" }));
      return closed;
    },
  };
}

function createServer(accept: (socket: Socket) => void): Server {
  return net().createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true }, accept);
}
