/** `consul console`: serves the web UI on this machine, for an agent of any make. */

import { messageOf } from "../../../core/base/errors/errors.ts";
import type { Address } from "../../../core/ports/net.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { Api } from "../api/api.ts";
import { clientFlags } from "../client-flags.ts";
import { type ClientSettings, clientSettings } from "../client-settings.ts";
import { CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { consoleHandlers } from "../console-proxy.ts";

export const command = defineCommand({
  usage: "consul console [options]",
  surplusHint: "To choose the agent, write -http-addr=ADDRESS.",
  description: `
Serves the web UI on this machine until interrupted, and forwards its API requests to the agent at -http-addr. That agent can
also be an unmodified Consul agent.

If you pass a token or other credentials, the web UI uses them. Its URL then contains a secret, so that other users of this
machine cannot access it.`,
  examples: [{ purpose: "Look at a cluster", line: "consul console -http-addr=https://consul.example.com" }],
  flags: {
    port: { kind: "int", initial: 8585, help: "Port of 127.0.0.1 on which the web UI is served. 0 picks a free one." },
    ...clientFlags,
  },
  async run(call) {
    const { context, given, flags } = call;
    const { port } = flags;
    if (port < 0 || port > portMax) throw new CommandError(`-port must be between 0 and ${portMax}, not ${port}.`);
    if (context.httpServer === undefined) throw new CommandError("This runtime cannot serve HTTP.");
    await context.requireFeature?.("ui", "This command");
    const settings = await clientSettings(context, given, flags);
    const api = new Api(context, settings);
    // Any answer will do, because the web UI is needed most when the cluster is ill.
    await orFail("Error connecting to Consul agent", api.send({ method: "GET", path: "/v1/agent/self" }));

    const prefix = holdsCredentials(settings) ? `/${context.crypto.randomBytes(secretBytes).toHex()}` : "";
    const listener = await context.httpServer
      .serve({
        at: { host: "127.0.0.1", port },
        ...consoleHandlers({ api, prefix }),
        limits,
      })
      .catch((error) => {
        throw new CommandError(`Error serving the web UI: ${messageOf(error)}. Choose another port with -port.`);
      });
    const stop = new CancelSource();
    await new Promise<void>((resolve) => {
      for (const signal of ["SIGINT", "SIGTERM"] as const) context.host.onSignal(signal, resolve, stop);
      printLine(
        context,
        `The web UI of ${settings.address} is at http://127.0.0.1:${(listener.local as Address).port}${prefix}/ui/`,
      );
    });
    stop.abort();
    await listener.close(0);
    return 0;
  },
});

const portMax = 65_535;
const secretBytes = 16;
const limits = { headerBytesMax: 1024 * 1024, connectionsPerClientMax: () => 200 };

/** The permission to open a Unix socket is a credential, too. */
function holdsCredentials({ token, authorization, tls, socketPath }: ClientSettings): boolean {
  return Boolean(token || authorization || tls?.keyPem || socketPath);
}
