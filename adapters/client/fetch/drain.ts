/** The steps of the shutdown for each kind of server, and the methods that start it. */
import type { ServerResponse } from "node:http";
import { addParticipant, closeClient, type Lifecycle, shutDown } from "../shutdown.ts";
import { singleton } from "../singleton.ts";

/** Node does not close a connection that becomes idle after `close()`. */
const idleSweepInterval = 50;

type Method = (...given: unknown[]) => unknown;

/** The members of the servers of Node, of Bun (`stop`) and of Deno (`shutdown`, `finished`). */
export interface StoppableServer {
  readonly listening?: boolean;
  readonly finished?: Promise<void>;
  prependListener?(event: string, listener: (...given: never[]) => void): unknown;
  listenerCount?(event: string): number;
  close?: Method;
  closeIdleConnections?: Method;
  closeAllConnections?: Method;
  stop?: Method;
  shutdown?: Method;
}

interface ServerSteps {
  prepare?(): void;
  drain(): unknown;
  abort(): void;
}

interface ManagedServer {
  isClosing: boolean;
  close(): Promise<void>;
  /** Makes the server part of a client's shutdown. Returns the function that undoes that. */
  attach(lifecycle: Lifecycle): () => void;
}

/** A server can be registered several times, but its methods must be replaced only once. */
const managedServers = singleton("servers", new WeakMap<object, ManagedServer>());

export function manageServer(server: StoppableServer): ManagedServer {
  const known = managedServers.get(server);
  if (known) return known;

  const owners = new Set<Lifecycle>();
  let closing: Promise<unknown> | undefined;
  let draining: Promise<unknown> | undefined;

  const managed: ManagedServer = {
    isClosing: false,
    async close() {
      managed.isClosing = true;
      closing ??= Promise.all([...owners].map((lifecycle) => closeServer(lifecycle, server)));
      await closing;

      // Without an owner, no shutdown has stopped the server.
      if (!draining) await drain();
    },
    attach(lifecycle) {
      if (owners.has(lifecycle)) return () => {};

      const detach = (): void => {
        owners.delete(lifecycle);
        remove();
      };

      const prepare = (): void => {
        managed.isClosing = true;
        steps.prepare?.();
      };

      const remove = addParticipant(lifecycle, { ...steps, server, prepare, drain, end: detach });
      owners.add(lifecycle);
      return detach;
    },
  };

  const steps = server.prependListener ? interceptNodeServer(server, managed) : interceptNativeServer(server, managed);

  function drain(): Promise<unknown> {
    draining ??= Promise.resolve(steps.drain());
    return draining;
  }

  // A server that listens again after it was closed can be closed again.
  server.prependListener?.("listening", () => {
    if (!draining) return;
    closing = undefined;
    draining = undefined;
    managed.isClosing = false;
  });

  Object.assign(server, { [Symbol.asyncDispose]: managed.close });
  managedServers.set(server, managed);
  return managed;
}

/** The client closes with the last of its registrations. */
function closeServer(lifecycle: Lifecycle, server: object): Promise<void> {
  const registrations = [...lifecycle.participants].filter((each) => each.deregister);
  const isLast = registrations.length > 0 && registrations.every((each) => managedServers.get(each.server!)?.isClosing);
  if (isLast || lifecycle.closing) return closeClient(lifecycle);
  return shutDown([lifecycle], server);
}

function interceptNativeServer(server: StoppableServer, managed: ManagedServer): ServerSteps {
  const method = server.shutdown ? "shutdown" : "stop";
  const stop = server[method]!.bind(server);
  let isForced: unknown;

  server[method] = (force) => {
    isForced ||= force;
    return managed.close();
  };

  // The `signal` of Deno.serve stops the server without a call of `shutdown`.
  server.finished?.then(managed.close, managed.close);
  return {
    drain: () => stop(isForced),
    abort() {
      // Only Bun's server can be forced to close its connections.
      if (method === "stop") stop(true);
    },
  };
}

function interceptNodeServer(server: StoppableServer, managed: ManagedServer): ServerSteps {
  const { close, closeIdleConnections, closeAllConnections } = server;
  const sockets = trackOpen<{ destroy(): void }>(server, "connection");
  const sessions = trackOpen<{ close(): void }>(server, "session");
  const responses = new Set<ServerResponse>();

  // A first listener would switch a server of node:http2 to its compatibility API.
  if (server.listenerCount!("request") > 0) {
    server.prependListener!("request", ({ httpVersionMajor }: ServerResponse["req"], response: ServerResponse) => {
      if (httpVersionMajor > 1) return;

      if (managed.isClosing) {
        disableKeepAlive(response);
      } else {
        response.on("close", () => responses.delete(response));
        responses.add(response);
      }
    });
  }

  server.close = (callback) => {
    void managed.close().then(() => (callback as Method | undefined)?.());
    return server;
  };

  // Programs call these right after `close()`, while callers still use the connections.
  const deferred = new Set<Method>();
  for (const [name, method] of Object.entries({ closeIdleConnections, closeAllConnections })) {
    if (!method) continue;

    const replacement = (): void => {
      if (managed.isClosing && server.listening) deferred.add(method);
      else method.call(server);
    };

    Object.assign(server, { [name]: replacement });
  }

  let sweeping: ReturnType<typeof setInterval> | undefined;
  return {
    prepare: () => responses.forEach(disableKeepAlive),
    async drain() {
      const closed = new Promise((resolve) => close!.call(server, resolve));
      for (const method of deferred) method.call(server);
      deferred.clear();
      for (const session of sessions) session.close();
      sweeping = setInterval(() => closeIdleConnections?.call(server), idleSweepInterval);
      await closed;
      clearInterval(sweeping);
    },
    abort() {
      clearInterval(sweeping);
      closeAllConnections?.call(server);
      // `closeAllConnections` leaves out WebSockets and HTTP/2.
      for (const socket of sockets) socket.destroy();
    },
  };
}

function disableKeepAlive(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader("Connection", "close");
}

function trackOpen<Item>(server: StoppableServer, event: string): Set<Item> {
  const open = new Set<Item>();
  server.prependListener!(event, (item: Item & { once(event: "close", listener: () => void): unknown }) => {
    open.add(item);
    item.once("close", () => open.delete(item));
  });

  return open;
}
