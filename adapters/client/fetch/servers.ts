/** Registers a server, or the server of an app. */
import { boolean, type Rules } from "../../../core/base/argument-rules.ts";
import { parseOptions } from "../arguments.ts";
import { registrationRules, splitChecks } from "../definition.ts";
import { ConsulError, describeError } from "../errors.ts";
import { type Registration, register } from "../register.ts";
import { type Lifecycle, rejectAsClosed } from "../shutdown.ts";
import type { Transport } from "../transport.ts";
import { waitAtMost } from "../waiting.ts";
import { manageServer, type StoppableServer } from "./drain.ts";
import { diagnostics } from "./events.ts";
import type { HttpServer, ServerRegistrationOptions } from "./types.ts";

const serverRules: Rules<ServerRegistrationOptions> = { ...registrationRules, handleSignals: boolean };

interface Bound {
  readonly address?: string;
  readonly hostname?: string;
  readonly port?: number;
}

/** The members of all kinds of server and app. */
interface AnyServer extends StoppableServer {
  readonly address?: (() => Bound | string | null) | Bound;
  readonly addr?: Bound;
  readonly url?: URL;
  readonly server?: AnyServer;
  getHttpServer?(): AnyServer;
  once?(event: string, listener: (error?: unknown) => void): unknown;
  listeners?(event: string): object[];
  listen?(at: object, done: (error?: unknown) => void): AnyServer;
}

/**
 * An Express app does not know its server, and a server does not know its Fastify app. These maps
 * learn both from diagnostics channels.
 */
const expressServers = new WeakMap<object, AnyServer>();
const fastifyApps = new WeakMap<object, AnyServer>();
diagnostics?.subscribe("tracing:net.server.listen:asyncStart", (message) => {
  const { server } = message as { readonly server: AnyServer };
  for (const app of server.listeners!("request")) expressServers.set(app, server);
});
diagnostics?.subscribe("fastify.initialization", (message) => {
  const { fastify } = message as { readonly fastify: AnyServer };
  fastifyApps.set(fastify.server!, fastify);
});
/** A server may have started before this module loaded. Bun does not list its active resources. */
const mayHaveMissedServers = !diagnostics || "Bun" in globalThis || hasTcpServer();

function hasTcpServer(): boolean {
  try {
    return process.getActiveResourcesInfo().some((name) => name === "TCPServerWrap" || name === "GetAddrInfoReqWrap");
  } catch {
    // workerd does not implement it.
    return true;
  }
}

export async function registerHttpServer(
  transport: Transport,
  lifecycle: Lifecycle,
  target: HttpServer,
  given: ServerRegistrationOptions | undefined,
): Promise<Registration> {
  // An app of NestJS wraps one of Express or Fastify.
  const inner = (target as AnyServer | undefined)?.getHttpServer?.() ?? target;
  const app = (fastifyApps.get(inner) ?? inner) as AnyServer;
  const { handleSignals, ...options } = parseOptions(serverRules, given);
  const isExpress = typeof target === "function" && app.listen;
  const isSupported = isExpress || isServer(app?.server ?? app);

  if (!isSupported || !options.name) {
    throw new ConsulError(
      "bad-request",
      "register needs a server or an app of Express, Fastify or NestJS, and { name }. For Hono, Koa or Next.js, pass the server that runs the app",
    );
  }

  if (handleSignals === false) Object.assign(lifecycle.options, { handleSignals });
  const running = isExpress ? expressServers.get(app) : (app.server ?? app);
  const server = running ?? (await listen(app, options));

  // The server may be told to stop while it is being registered.
  const managed = manageServer(server);
  const detach = managed.attach(lifecycle);
  if (app.server && app.close) {
    // Fastify answers 503 from the moment at which its own `close` is called.
    const close = app.close.bind(app);
    app.close = (...parameters) => managed.close().then(() => close(...parameters));
  }

  try {
    const bound = await boundOf(server, transport.timeout);
    if (managed.isClosing) {
      await managed.close();
      await rejectAsClosed(lifecycle);
    }

    const [ownCheck, checks] = splitChecks(options);
    const check = () => server.listening !== false && ownCheck?.();
    const meta = { ...protocolMetaOf(server), ...options.meta };
    const port = options.port || bound.port;
    return await register(transport, lifecycle, { ...bound, ...options, port, meta, check, checks }, server);
  } catch (error) {
    if (!managed.isClosing) detach();
    if (!running) await managed.close();
    throw error;
  }
}

function isServer(server: AnyServer | undefined): boolean {
  const isNodeServer = Boolean(server?.prependListener);
  const stop = isNodeServer ? server?.close : (server?.shutdown ?? server?.stop);
  return typeof stop === "function";
}

function listen(app: AnyServer, { address: host, port }: ServerRegistrationOptions): Promise<AnyServer> {
  // A second listener could expose an app that listens only on loopback.
  if (mayHaveMissedServers && port === undefined) {
    throw new ConsulError("bad-request", "register needs the result of app.listen(), or a port for the app to listen on");
  }

  return new Promise((resolve, reject) => {
    const fail = (cause: unknown): void => {
      const message = `The app cannot listen (${describeError(cause)}). Pass the result of app.listen()`;
      reject(new ConsulError("bad-request", message, { cause }));
    };

    // node:cluster gives all workers the same free port, even those of different apps under PM2.
    const at = { host, port: port ?? 0, exclusive: !port };
    const server = app.listen!(at, (error) => {
      if (error) fail(error);
      else resolve(server);
    });

    server.once?.("error", fail);
  });
}

/** Leaves out the address of a server that listens on all, so that the agent's applies. */
async function boundOf(server: AnyServer, timeout: number): Promise<{ readonly address?: string; readonly port: number }> {
  if (server.listening === false) {
    const listening = new Promise((resolve) => server.once?.("listening", resolve));
    await waitAtMost(listening, timeout);
  }

  const bound = server.addr ?? (typeof server.address === "function" ? server.address() : server.address);
  if (typeof bound !== "object" || !bound?.port) {
    throw new ConsulError("bad-request", "The server does not listen on a TCP port. Call listen() before register()");
  }

  const address = bound.address ?? bound.hostname;
  const isWildcard = !address || address === "0.0.0.0" || address === "::";
  return isWildcard ? { port: bound.port } : { port: bound.port, address };
}

/** Tells callers how to reach a server that does not speak HTTP/1.1 in cleartext. */
function protocolMetaOf(server: AnyServer): Record<string, string> {
  const speaksTls = "setSecureContext" in server || "ALPNProtocols" in server || server.url?.protocol === "https:";
  if (speaksTls) return { scheme: "https" };
  const speaksHttp2 = "updateSettings" in server;
  return speaksHttp2 ? { protocol: "http2" } : {};
}
