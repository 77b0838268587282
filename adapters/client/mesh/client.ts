/** Adds the members that need the sockets of Node, Bun or Deno. */
import { assembleClient, type ClientFactory } from "../fetch/client.ts";
import type { Client } from "../fetch/types.ts";
import { registerGrpcResolver } from "../integrations/grpc.ts";
import { ServiceAgent } from "../integrations/http-agent.ts";
import { composeDispatcher } from "../integrations/undici.ts";
import { addParticipant } from "../shutdown.ts";
import { createSocketSender } from "./sender.ts";

export const createSocketClient: ClientFactory = (options, hooks) => {
  const parts = assembleClient(options, hooks, createSocketSender);
  const { context, sender, transport, lifecycle } = parts;

  const client: Client = {
    ...parts.client,
    async serve(handler, serveOptions) {
      // A shutdown can begin and end before there is a server for it to close.
      const closed = new AbortController();
      const untrack = addParticipant(lifecycle, { end: () => closed.abort() });
      try {
        const { openServer } = await import("./serve.ts");
        return await openServer({ service: options.as, transport, lifecycle, closed: closed.signal }, handler, serveOptions);
      } finally {
        untrack();
      }
    },
    httpAgent: () => new ServiceAgent(context, sender) as never,
    dispatcher: (agent) => composeDispatcher(context, agent) as never,
    registerGrpcResolver: (grpc) => registerGrpcResolver(context, grpc),
  };

  return { ...parts, client };
};
