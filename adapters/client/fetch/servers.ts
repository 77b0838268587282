/** Registers a running server, and deregisters it before it stops. */
import { ConsulError } from "../errors.ts";
import { register, type Registration } from "../register.ts";
import type { Transport } from "../transport.ts";
import { waitAtMost } from "../waiting.ts";
import type { HttpServer, ServerRegistrationOptions } from "./types.ts";

/** After a signal, the agent gets this long, and then running requests do. */
const drainTimeMax = 5000;
/** With the exit codes that a shell reports for them. */
const signals = { SIGINT: 130, SIGTERM: 143 } as const;

interface Bound {
  readonly address?: string;
  readonly hostname?: string;
  readonly port?: number;
}

/** The members of all three kinds of server. */
interface AnyServer {
  readonly address?: (() => Bound | string | null) | Bound;
  readonly addr?: Bound;
  readonly listening?: boolean;
  once?(event: string, listener: (error?: unknown) => void): unknown;
  close?(...given: unknown[]): unknown;
  stop?(...given: unknown[]): unknown;
  shutdown?(...given: unknown[]): unknown;
}

interface Member {
  leave(): Promise<void>;
  drain(): Promise<unknown>;
}

/** Signals belong to the process, so all clients share these. */
const members = new Set<Member>();

export async function registerHttpServer(
  transport: Transport,
  given: HttpServer,
  options: ServerRegistrationOptions | undefined,
): Promise<Registration> {
  const server = given as AnyServer;
  const method = (["shutdown", "stop", "close"] as const).find((name) => typeof server?.[name] === "function");
  if (!method || !options?.name)
    throw new ConsulError(
      "invalid",
      "register needs a server of node:http, Bun.serve or Deno.serve, and { name }. For Hono, pass the server that runs the app",
    );
  const check = () => server.listening !== false && (options.check ? options.check() : true);
  const registering = boundOf(server, transport.timeout).then((bound) => register(transport, { ...bound, ...options, check }));
  const stop = server[method]!;
  const deregister = async (): Promise<void> => {
    try {
      await (await registering).deregister();
    } finally {
      if (server[method] === stopAfterLeaving) server[method] = stop;
      dismiss(member);
    }
  };
  const member: Member = {
    leave: () => deregister().catch(transport.report),
    drain: async () => (method === "close" ? new Promise((closed) => stop.call(server, closed)) : stop.call(server)),
  };
  function stopAfterLeaving(...parameters: unknown[]): unknown {
    const stopped = member.leave().then(() => stop.apply(server, parameters));
    return method === "close" ? server : stopped;
  }
  // The server may be told to stop while it is being registered.
  server[method] = stopAfterLeaving;
  if (options.signals !== false) admit(member);
  await registering.catch(deregister);
  return { id: (await registering).id, deregister, [Symbol.asyncDispose]: deregister };
}

/** Leaves out the address of a server that listens on all, so that the agent's applies. */
async function boundOf(server: AnyServer, timeout: number): Promise<{ readonly address?: string; readonly port: number }> {
  if (server.listening === false) await waitAtMost(new Promise((wake) => server.once?.("listening", wake)), timeout);
  const bound = server.addr ?? (typeof server.address === "function" ? server.address() : server.address);
  if (typeof bound !== "object" || !bound?.port)
    throw new ConsulError("invalid", "The server does not listen on a TCP port. Call listen() before register()");
  const address = bound.address ?? bound.hostname;
  return { port: bound.port, ...(address && address !== "0.0.0.0" && address !== "::" && { address }) };
}

function admit(member: Member): void {
  // Ours comes first, so that it still sees the program's listeners that are called only once.
  if (members.size === 0)
    for (const name of Object.keys(signals)) globalThis.process?.prependListener(name as "SIGINT", onSignal);
  members.add(member);
}

function dismiss(member: Member): void {
  if (members.delete(member) && members.size === 0)
    for (const name of Object.keys(signals)) globalThis.process?.off(name, onSignal);
}

/** A listener keeps the signal from ending the process. So if it is the only one, it does that. */
async function onSignal(name: string): Promise<void> {
  const isOnlyListener = process.listenerCount(name) === 1;
  const leaving = [...members];
  // Other listeners may follow the same rule, as signal-exit does. Then none would end the process.
  if (!isOnlyListener) leaving.forEach(dismiss);
  await waitAtMost(Promise.all(leaving.map(({ leave }) => leave())), drainTimeMax);
  if (!isOnlyListener) return;
  await waitAtMost(Promise.allSettled(leaving.map(({ drain }) => drain())), drainTimeMax);
  process.exit(signals[name as keyof typeof signals]);
}
