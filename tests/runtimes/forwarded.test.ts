/**
 * The contracts of sockets, as a server with replicas uses them: ports are shared where the runtime
 * can do that, and each HTTP request is answered at the other end of a link.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { lackOf } from "../../adapters/node-api/threads.ts";
import type { Address, Datagrams, HttpServer, Streams } from "../../core/ports/mod.ts";
import type { MainEntrance } from "../../plugins/http/listener.ts";
import { Forwarder } from "../../plugins/http/threads/forward.ts";
import { answerForwardedRequests } from "../../plugins/http/threads/forwarded.ts";
import { datagramsContract } from "../contract/datagrams.ts";
import { httpServerContract } from "../contract/http-server.ts";
import { streamsContract } from "../contract/streams.ts";
import { freePorts } from "../support/free-ports.ts";
import { linkPair } from "../support/links.ts";
import { otherLoopback } from "../support/system.ts";
import { createRuntime, name } from "../support/this-runtime.ts";

const runtime = createRuntime({ logSink: () => {} });
const canShare = lackOf({ name, platform: process.platform, version: process.versions.node }) === undefined;
const port = async (): Promise<number> => (await freePorts(1))[0] as number;
const folder = mkdtempSync(join(tmpdir(), "proconsul-forwarded-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));

/** A contract names a port to see it refused or free again, and an agent checks that unshared. */
async function place(at: Address): Promise<{ readonly at: Address; readonly isShared: boolean }> {
  return at.port === 0 ? { at: { ...at, port: await port() }, isShared: canShare } : { at, isShared: false };
}

const httpServer: HttpServer = {
  async serve(options) {
    const { main, replica } = linkPair(runtime.clock);
    answerForwardedRequests(main, runtime.clock, () => options as unknown as MainEntrance);
    const forwarder = new Forwarder(replica);
    return runtime.httpServer.serve({
      ...options,
      ...("port" in options.at && (await place(options.at))),
      direct: (request) => forwarder.direct(request, "http"),
      fetch: (request, from) => forwarder.fetch(request as Request, from),
    });
  },
};
const streams: Streams = {
  ...runtime.streams,
  listen: (wanted, accept, options) =>
    place(wanted).then(({ at, isShared }) => runtime.streams.listen(at, accept, { ...options, isShared })),
};
const datagrams: Datagrams = {
  ...runtime.datagrams,
  bind: (wanted, receive, options) =>
    place(wanted).then(({ at, isShared }) => runtime.datagrams.bind(at, receive, { ...options, isShared })),
};

const subject = {
  name: `${name}, as replicas use it`,
  runtime: { ...runtime, httpServer, streams, datagrams },
  address: "127.0.0.1",
  ...otherLoopback,
  port,
  run: (body: () => Promise<void>): Promise<void> => body(),
};

httpServerContract(subject, join(folder, "http.sock"));
if (canShare) streamsContract(subject);
if (canShare && name !== "deno") datagramsContract(subject);
