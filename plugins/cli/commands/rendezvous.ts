/** `consul rendezvous`: hosts the rendezvous server at which agents find each other. */

import { fileText, utf8 } from "../../../core/base/bytes.ts";
import type { Millis } from "../../../core/base/types/ids.ts";
import type { StringMap } from "../../../core/base/types/json.ts";
import { expandIp } from "../../../core/config/addresses/addresses.ts";
import { readCertificates, readPrivateKey } from "../../../core/formats/codec/pem.ts";
import { inNetworks, parseNetwork, parseUnmappedIp } from "../../../core/formats/go/ip.ts";
import { type Address, formatAddress, type HttpListener, type HttpServeOptions } from "../../../core/ports/mod.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { type Call, CommandError, defineCommand, orFail, printLine } from "../command.ts";
import { listFlag, textFlag } from "../flags.ts";
import {
  adminFile,
  adminTokenVariable,
  dataDirectoryFlag,
  dataDirectoryOf,
  withRendezvousDirectory,
} from "../rendezvous/rendezvous.ts";

const flags = {
  "data-dir": dataDirectoryFlag,
  bind: { kind: "string", initial: "0.0.0.0", placeholder: "address", help: "IP address to listen on, or an address template." },
  port: { kind: "int", initial: 7223, help: "Port to listen on. 0 picks a free one." },
  "cert-file": textFlag("Certificate chain in PEM, to serve HTTPS.", "path"),
  "key-file": textFlag("The certificate's private key in PEM.", "path"),
  "trusted-proxy": listFlag("Network of a proxy whose X-Forwarded-For names the client.", "cidr"),
  lease: {
    kind: "duration",
    initial: 90_000,
    help: "How long an agent stays listed after its last contact with the rendezvous server.",
  },
} as const;

export const command = defineCommand({
  usage: "consul rendezvous [options]",
  allowsOverrides: true,
  surplusHint: 'The subcommands are "token" and "invite". Options follow the subcommand.',
  description: `
Hosts the rendezvous server at which agents with -atlas-join find each other, until interrupted. The server is not a member of
any cluster, and clusters keep running without it. It prints one line for each join.

"consul rendezvous token" creates, lists and revokes the agents' tokens on this machine. To do that from elsewhere, start the
host with a secret in ${adminTokenVariable}. "consul rendezvous invite" creates join codes.`,
  examples: [
    { purpose: "Serve agents that have -atlas-endpoint=http://THIS-MACHINE:7223", line: "consul rendezvous" },
    { purpose: "Serve HTTPS", line: "consul rendezvous -cert-file=cert.pem -key-file=key.pem" },
    { purpose: "Serve behind a proxy", line: "consul rendezvous -bind=127.0.0.1 -trusted-proxy=127.0.0.1/32" },
  ],
  flags,
  run,
});

type HostCall = Call<typeof flags>;

const portMax = 65_535;
const leaseMin: Millis = 3000;
const closeTimeMax: Millis = 2000;
const handshakeTimeMax: Millis = 30_000;
const limits = { headerBytesMax: 16 * 1024, bodyBytesMax: 16 * 1024, connectionsPerClientMax: () => 500 };

async function run(call: HostCall): Promise<number> {
  checkFlags(call);
  const bind = bindAddressOf(call);
  const { context, flags } = call;
  const { host, httpServer, clock } = context;
  if (httpServer === undefined) throw new CommandError("This runtime cannot serve HTTP.");
  const secure = await orFail("Error reading the TLS files", tlsOf(call));
  const directory = dataDirectoryOf(context, flags["data-dir"]);
  const line = (event: string, fields: StringMap): string =>
    JSON.stringify({ time: new Date(clock.wall()).toISOString(), event, ...fields });
  const audit = (event: string, fields: StringMap): void => printLine(context, line(event, fields));
  const options = { directory, audit, adminToken: host.env[adminTokenVariable], limits: { leaseTime: flags.lease } };
  await withRendezvousDirectory(context, options, async (held) => {
    const listeners: HttpListener[] = [];
    const listen = async (at: Address, how: Pick<HttpServeOptions, "fetch" | "tls">): Promise<string> => {
      const listener = await orFail("Error serving the rendezvous server", httpServer.serve({ at, limits, ...how }));
      listeners.push(listener);
      return `${how.tls ? "https" : "http"}://${formatAddress({ ...at, port: (listener.local as Address).port })}`;
    };
    const stop = new CancelSource();
    try {
      const fetch: HttpServeOptions["fetch"] = (request, from) =>
        held.fetch(request as Request, clientOf(request as Request, from.host, flags["trusted-proxy"]));
      const url = await listen({ host: bind, port: flags.port }, { fetch, ...secure });
      if (secure.tls) await orFail("Error using -cert-file and -key-file", tryHandshake(call, url));
      // The admin has a listener of its own, because the certificate is not for 127.0.0.1.
      const endpoint = await listen(
        { host: "127.0.0.1", port: 0 },
        { fetch: (request) => held.fetch(request as Request, "local") },
      );
      await held.storage.files.put(adminFile, utf8(JSON.stringify({ endpoint, token: held.adminToken, listensAt: url })));
      host.outputInBackground((lines) => line("lines dropped", { lines: String(lines) }));
      if (!secure.tls && flags["trusted-proxy"].length === 0)
        host.stderr("Warning: tokens travel in the clear. Use -cert-file and -key-file, or a proxy with TLS.\n");
      await new Promise<void>((resolve) => {
        for (const signal of ["SIGINT", "SIGTERM"] as const) host.onSignal(signal, resolve, stop);
        printLine(context, `The rendezvous server is at ${url} and keeps its data in ${directory}`);
      });
      await held.storage.files.delete(adminFile);
    } finally {
      stop.abort();
      await Promise.all(listeners.map((listener) => listener.close(closeTimeMax)));
    }
  });
  return 0;
}

function checkFlags({ flags }: HostCall): void {
  if (flags.port < 0 || flags.port > portMax) throw new CommandError(`-port must be between 0 and ${portMax}.`);
  if (flags.lease < leaseMin) throw new CommandError(`-lease must be at least ${leaseMin / 1000}s.`);
  if ((flags["cert-file"] === "") !== (flags["key-file"] === "")) throw new CommandError("Give both -cert-file and -key-file.");
  const odd = flags["trusted-proxy"].find((network) => parseNetwork(network) === undefined);
  if (odd !== undefined) throw new CommandError(`-trusted-proxy must be a network such as 127.0.0.1/32, not "${odd}".`);
}

function bindAddressOf({ context, flags }: HostCall): string {
  const errors: string[] = [];
  const address = expandIp("-bind", flags.bind, context.host, errors);
  if (address !== undefined) return address;
  throw new CommandError(
    [`-bind must be an IP address or a template that finds one, not "${flags.bind}".`, ...errors].join("\n"),
  );
}

async function tlsOf({ context: { host }, flags }: HostCall): Promise<Pick<HttpServeOptions, "tls">> {
  if (flags["cert-file"] === "") return {};
  const { "cert-file": certFile, "key-file": keyFile } = flags;
  const certificatePem = readCertificates(fileText(await host.readFile(certFile), certFile), certFile).join("");
  const keyPem = readPrivateKey(fileText(await host.readFile(keyFile), keyFile), keyFile);
  return { tls: () => ({ certificatePem, keyPem, verifyPeer: false }) };
}

/** A listener uses its TLS files only when a client comes. */
function tryHandshake({ context }: HostCall, listening: string): Promise<unknown> {
  const url = `${listening.replace(/\/\/(?:0\.0\.0\.0|\[::\]):/, "//127.0.0.1:")}/v1/health`;
  const tls = { skipVerify: true };
  return context.httpClient.request({ method: "GET", url, tls, timeout: handshakeTimeMax, withoutProxy: true, closeAfter: true });
}

/** Each proxy appends its peer. All before the last trusted proxy's entry is the client's claim. */
function clientOf(request: Request, peer: string, proxies: readonly string[]): string {
  let client = peer;
  for (const hop of (request.headers.get("x-forwarded-for") ?? "").split(",").reverse()) {
    const ip = parseUnmappedIp(client);
    if (ip === undefined || !inNetworks(ip, proxies) || parseUnmappedIp(hop.trim()) === undefined) break;
    client = hop.trim();
  }
  return client;
}
