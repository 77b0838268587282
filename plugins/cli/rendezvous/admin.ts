/**
 * Takes a call of the admin to the rendezvous server. All three ways end in the same routes.
 *
 *   -endpoint ─────────────────► over the network, with the admin token from the environment
 *   the directory is free ─────► a rendezvous server in this process
 *   a host has the directory ──► that host, as its admin.json says
 */

import { text } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { JsonObject, StringMap } from "../../../core/base/types/json.ts";
import { parseRendezvousUrl } from "../../../core/config/atlas-names.ts";
import { pause } from "../../../core/ports/clock.ts";
import type { HttpClient } from "../../../core/ports/http.ts";
import { directoryInUseCause } from "../../../core/ports/storage.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { callRendezvous, type Rendezvous, type RendezvousCall } from "../../auto-join/rendezvous/extension.ts";
import { CommandError } from "../command.ts";
import type { CliContext } from "../context.ts";
import { type FlagValues, textFlag } from "../flags.ts";
import { adminFile, adminTokenVariable, dataDirectoryFlag, dataDirectoryOf, withRendezvousDirectory } from "./rendezvous.ts";

export const adminFlags = {
  "data-dir": dataDirectoryFlag,
  endpoint: textFlag(
    `A rendezvous server on another machine, instead of -data-dir. Needs its admin token in ${adminTokenVariable}.`,
    "url",
  ),
} as const;

type AdminRequest = Pick<RendezvousCall, "method" | "path" | "body" | "responseBytesMax">;

const responseBytesMax = 16 * 1024 * 1024;
/** Another command, or a host that is starting, has the directory for a moment. */
const attemptsMax = 100;
const attemptPause: Millis = 100;

/** Resolves with the answer of a route below /v1/admin/, and rejects with its error. */
export async function sendAdminRequest(
  { context, flags }: { readonly context: CliContext; readonly flags: FlagValues<typeof adminFlags> },
  adminRequest: AdminRequest,
): Promise<JsonObject> {
  const request = { responseBytesMax, ...adminRequest };
  if (flags.endpoint === "") return handleOffline(context, dataDirectoryOf(context, flags["data-dir"]), request);
  if (flags["data-dir"] !== "") throw new CommandError("Give either -endpoint or -data-dir.");
  const endpoint = parseRendezvousUrl(flags.endpoint);
  const token = context.host.env[adminTokenVariable];
  if (endpoint === undefined) throw new CommandError("-endpoint must be a URL such as https://meet.example.com.");
  if (!token) throw new CommandError(`-endpoint needs the rendezvous server's admin token in ${adminTokenVariable}.`);
  return callRendezvous(context.httpClient, { ...request, endpoint, token });
}

async function handleOffline(context: CliContext, directory: string, request: AdminRequest): Promise<JsonObject> {
  if ((await context.host.stat(directory)) === undefined) {
    if (request.method !== "POST") throw new CommandError(`No rendezvous server has data in ${directory}. Check -data-dir.`);
    context.host.stderr(`Creating a new rendezvous server in ${directory}\n`);
  }
  for (let attempt = 1; ; attempt++) {
    try {
      return await withRendezvousDirectory(context, { directory, audit: () => {} }, (held) =>
        callRendezvous(clientOf(held), { ...request, endpoint: "http://localhost", token: held.adminToken }),
      );
    } catch (error) {
      if (!(error instanceof AgentError) || error.cause !== directoryInUseCause || attempt === attemptsMax) throw error;
    }
    const host = await context.host.readFile(`${directory}/${adminFile}`).catch(() => undefined);
    try {
      if (host !== undefined) return await callRendezvous(context.httpClient, { ...request, ...JSON.parse(text(host)) });
    } catch (error) {
      // The file may be that of a host that has just ended.
      if (!(error instanceof AgentError) || error.code !== "connection-refused") throw error;
    }
    await pause(context.clock, attemptPause, new CancelSource());
  }
}

function clientOf({ fetch }: Rendezvous): HttpClient {
  return {
    async request({ url, method, headers, body }) {
      const response = await fetch(new Request(url, { method, headers: headers as StringMap, body: body ? text(body) : null }));
      const { status, statusText } = response;
      return { status, statusText, headers: {}, body: new Uint8Array(await response.arrayBuffer()), truncated: false };
    },
  };
}
