/**
 * The effects of the block `tls` on a running agent. precedence.test.ts has the other ways to write
 * its keys, and runtimes/quick/tls.test.ts the attacks on an agent that verifies everything.
 */
import { once } from "node:events";
import { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { SocketStream } from "../../adapters/ports/node-api/net/socket-stream.ts";
import { type Bytes, utf8 } from "../../core/base/bytes.ts";
import { rpcMethods } from "../../core/interfaces/plugin/server.ts";
import type { CertificateWithKey } from "../../core/ports/certificates.ts";
import { type ByteStream, formatAddress } from "../../core/ports/mod.ts";
import { encodeDnsQuery } from "../../core/protocols/dns/codec.ts";
import { encodeFrame, frameType } from "../../core/protocols/peers/frames.ts";
import { encodeHello } from "../../core/protocols/peers/handshake.ts";
import { callOnce } from "../../core/protocols/rpc/client.ts";
import { firstByte } from "../../core/protocols/rpc/first-byte.ts";
import { leafSubjectNames } from "../../plugins/connect/ca/names.ts";
import { autoEncryptSignCall } from "../../plugins/connect/ca/rpc.ts";
import { assert, describe, itWithCleanup } from "../support/harness.ts";
import { helloOf } from "../support/hello.ts";
import { streamPair } from "../support/virtual.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";
import { assertCases, type ConfiguredAgent, type Settings } from "./configured-agent.ts";
import { addressOf, foreign, identities, ours, presenting, runtime, startAgent, succeeds } from "./loopback.ts";

const withCertificates = 'ca_file = "ours.pem" cert_file = "server.pem" key_file = "server.key" ports { https = 0 }';
const limits = { clock: runtime.clock, timeout: waitLimit };
const done = new Error("The test is done with this connection");

function ping(stream: ByteStream): Promise<unknown> {
  stream.write(Uint8Array.of(firstByte.consul));
  return callOnce(stream, limits, "Status.Ping", {});
}

/** Opens a connection on which the next byte starts the TLS handshake. */
async function openForTls(server: ConfiguredAgent, listener: string): Promise<ByteStream> {
  const stream = await runtime.streams.connect(addressOf(server, listener), limits);
  if (listener === "server") stream.write(Uint8Array.of(firstByte.tls));
  return stream;
}

/** Lists the protocols in which the server responds to a caller with this certificate, or none. */
async function protocolsThatServe(server: ConfiguredAgent, identity?: CertificateWithKey): Promise<string[]> {
  const tls = presenting(identity);
  const url = `https://${formatAddress(addressOf(server, "https"))}/v1/status/leader`;
  const rpc = await succeeds(runtime.tls.wrap(await openForTls(server, "server"), "client", tls).then(ping));
  const https = await succeeds(
    runtime.httpClient.request({ method: "GET", url, tls: { ...tls, skipVerify: true }, closeAfter: true }),
  );
  return [rpc ? "rpc" : [], https ? "https" : []].flat();
}

async function exchange(stream: ByteStream, request: Bytes): Promise<void> {
  stream.write(request);
  assert.notEqual(await stream.read(), undefined);
}

const dnsQuery = encodeDnsQuery("a.example", 1)!;
const callsByListener: Readonly<Record<string, (stream: ByteStream) => Promise<unknown>>> = {
  server: ping,
  https: (stream) => exchange(stream, utf8("GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n")),
  dns_tls: (stream) => exchange(stream, Uint8Array.of(0, dnsQuery.length, ...dnsQuery)),
};

/** Offers only TLS 1.2 with AES-128, which the port `Tls` cannot be told to do. */
async function handshakeAsOldClient(stream: ByteStream): Promise<ByteStream> {
  const socket = new Duplex({
    read: () =>
      void stream.read().then(
        (chunk) => socket.push(chunk ?? null),
        () => socket.push(null),
      ),
    write(chunk, _encoding, written) {
      stream.write(chunk);
      written();
    },
  });
  const secured = connectTls({
    socket,
    maxVersion: "TLSv1.2",
    ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256",
    rejectUnauthorized: false,
  });
  secured.on("error", () => {});
  await once(secured, "secureConnect");
  return new SocketStream(secured, { local: stream.local, remote: stream.remote });
}

describe("incoming TLS", () => {
  itWithCleanup("a reload turns verify_incoming on and off for each protocol", async (test) => {
    const server = await startAgent(test, withCertificates);
    const openToAnybody = async () => {
      const plain = await succeeds(runtime.streams.connect(addressOf(server, "server"), limits).then(ping));
      return [plain ? "plain rpc" : [], await protocolsThatServe(server)].flat();
    };
    await server.assertAfterReloads(
      [
        ["tls { defaults { verify_incoming = true } }", []],
        ["tls { internal_rpc { verify_incoming = true } }", ["https"]],
        ["tls { https { verify_incoming = true } }", ["plain rpc", "rpc"]],
        ["tls { defaults { verify_incoming = false } }", ["plain rpc", "rpc", "https"]],
        ["verify_incoming = true", []],
      ],
      openToAnybody,
    );
  });

  itWithCleanup("each protocol trusts only its own ca_file, and a reload withdraws the trust in the old CA", async (test) => {
    const server = await startAgent(test, [withCertificates, "verify_incoming = true"]);
    const foreignFiles = 'ca_file = "foreign.pem" cert_file = "foreignServer.pem" key_file = "foreignServer.key"';
    await server.assertAfterReloads(
      [
        ["", { ours: ["rpc", "https"], foreign: [] }],
        [`tls { https { ${foreignFiles} } }`, { ours: ["rpc"], foreign: ["https"] }],
        [`tls { internal_rpc { ${foreignFiles} } }`, { ours: ["https"], foreign: ["rpc"] }],
      ],
      async () => ({
        ours: await protocolsThatServe(server, identities.client),
        foreign: await protocolsThatServe(server, identities.foreignServer),
      }),
    );
  });

  itWithCleanup("a reload with an unreadable certificate leaves verify_incoming on", async (test) => {
    const server = await startAgent(test, withCertificates, "verify_incoming = true");
    await assert.rejects(server.reload('verify_incoming = false cert_file = "missing.pem"'), /missing\.pem/);
    assert.deepEqual(await protocolsThatServe(server), []);
  });

  itWithCleanup("a reload applies tls_min_version and tls_cipher_suites to each protocol", async (test) => {
    const server = await startAgent(test, [withCertificates, "ports { dns = 0 dns_tls = 0 }"]);
    const listenersThatAccept = async () => {
      const accepting: string[] = [];
      for (const [listener, call] of Object.entries(callsByListener)) {
        const stream = await openForTls(server, listener);
        if (await succeeds(handshakeAsOldClient(stream).then(call))) accepting.push(listener);
        stream.abort(done);
      }
      return accepting;
    };
    const suite = '"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"';
    await server.assertAfterReloads(
      [
        ["", ["server", "https", "dns_tls"]],
        ['tls { https { tls_min_version = "TLSv1_3" } }', ["server"]],
        ['tls { internal_rpc { tls_min_version = "TLSv1_3" } }', ["https", "dns_tls"]],
        [`tls { https { tls_cipher_suites = ${suite} } }`, ["server"]],
        [`tls { internal_rpc { tls_cipher_suites = ${suite} } }`, ["https", "dns_tls"]],
      ],
      listenersThatAccept,
    );
  });
});

describe("the server port", () => {
  itWithCleanup("a caller without a certificate can call only AutoEncrypt.Sign and Invite.Redeem", async (test) => {
    const server = await startAgent(test, withCertificates, "verify_incoming = true");
    const open = server.agent.extensions(rpcMethods).filter(({ allowsUnverifiedCallers }) => allowsUnverifiedCallers);
    assert.deepEqual(open.map(({ name }) => name).sort(), ["AutoEncrypt.Sign", "Invite.Redeem"]);

    for (const method of ["Status.Ping", "ConnectCA.Sign", "Invite.Create"]) {
      const stream = await runtime.streams.connect(addressOf(server, "server"), limits);
      stream.write(Uint8Array.of(firstByte.tlsInsecure));
      const unverified = await runtime.tls.wrap(stream, "client", presenting());
      await assert.rejects(callOnce(unverified, limits, method, {}), /can't find (?:service|method)/, method);
    }
  });

  itWithCleanup(
    "without verify_server_hostname, Raft still refuses certificates of services and of auto_encrypt",
    async (test) => {
      const server = await startAgent(test, withCertificates, "verify_incoming = true");
      server.agent.tls.trustAlso([foreign.ca]);
      const callers = {
        "a client": identities.client,
        "a service": await ours.identify("spiffe://a.consul/ns/default/dc/dc1/svc/web"),
        "an agent of auto_encrypt": await foreign.identify("spiffe://a.consul/agent/client/dc/dc1/id/c1"),
      };
      const accepted: string[] = [];
      for (const [caller, identity] of Object.entries(callers)) {
        const stream = await runtime.tls.wrap(await openForTls(server, "server"), "client", presenting(identity));
        const hello = encodeHello(helloOf({ from: "intruder", to: server.agent.nodeId }));
        stream.write(Uint8Array.of(firstByte.ownRaft));
        if (await succeeds(exchange(stream, encodeFrame(frameType.hello, hello)))) accepted.push(caller);
        stream.abort(done);
      }
      assert.deepEqual(accepted, ["a client"]);
    },
  );

  itWithCleanup("servers with verify_outgoing use TLS for Raft and for their calls to each other", async (test) => {
    const verifying = [withCertificates, "verify_incoming = true verify_outgoing = true"];
    const first = await startAgent(test, verifying, 'autopilot { server_stabilization_time = "0s" }');
    await first.agent.ready();
    const role = `node_name = "server-2" bootstrap = false retry_join = ["${formatAddress(addressOf(first, "serf_lan"))}"]`;
    const second = await startAgent(test, verifying, role);

    // The first server refuses plain text. A follower knows it by Raft, and asks it by RPC.
    await waitFor(async () => second.agent.cluster.leader(), Boolean);
    await waitFor(() => succeeds(second.agent.autopilot.health({})), Boolean);
  });
});

/** Lists the kinds of servers to which an agent sends its RPCs. The server's side is in memory. */
async function serversTrustedBy({ agent }: ConfiguredAgent): Promise<string[]> {
  const identityByKind = {
    "no TLS": undefined,
    "another CA": identities.foreignServer,
    "a client's certificate": identities.client,
    "a server's certificate": identities.server,
  };
  const trusted: string[] = [];
  for (const [kind, identity] of Object.entries(identityByKind)) {
    const address = { host: "127.0.0.1", port: 8300 };
    const [near, far] = streamPair(address, address);
    respond(far, identity).catch(() => far.abort(done));

    const streams = agent.tls.secured({ ...runtime.streams, connect: async () => near }, { datacenter: "dc1" });
    const call = streams.connect(address, limits).then((stream) => exchange(stream, Uint8Array.of(firstByte.consul)));
    if (await succeeds(call)) trusted.push(kind);
    near.abort(done);
  }
  return trusted;
}

/** Responds in plain text if it has no certificate, and otherwise only over TLS. */
async function respond(plain: ByteStream, identity: CertificateWithKey | undefined): Promise<void> {
  const usesTls = (await plain.read())?.[0] === firstByte.tls;
  assert.equal(usesTls, identity !== undefined);

  const stream = usesTls ? await runtime.tls.wrap(plain, "server", presenting(identity)) : plain;
  if (usesTls) await stream.read();
  stream.write(utf8("a response"));
}

describe("outgoing TLS", () => {
  itWithCleanup("a reload turns verify_outgoing and verify_server_hostname on and off", async (test) => {
    const caller = await startAgent(test, withCertificates);
    await caller.assertAfterReloads(
      [
        ["tls { internal_rpc { verify_outgoing = true } }", ["a client's certificate", "a server's certificate"]],
        ["tls { internal_rpc { verify_server_hostname = true } }", ["a server's certificate"]],
        ["verify_outgoing = false", ["no TLS"]],
      ],
      () => serversTrustedBy(caller),
    );
  });
});

describe("auto_encrypt", () => {
  itWithCleanup("a server signs a client's certificate only with auto_encrypt.allow_tls", async (test) => {
    const { certificates } = runtime;
    const id = { trustDomain: "unknown.consul", datacenter: "dc1", node: "client-1" };
    const request = await certificates.createRequest(await certificates.createKeys(), leafSubjectNames(id));
    const { method, args } = autoEncryptSignCall(request);

    const signs = async (settings: Settings): Promise<boolean> => {
      const server = await startAgent(test, withCertificates, settings);
      await server.agent.ready();
      const stream = await runtime.streams.connect(addressOf(server, "server"), limits);
      stream.write(Uint8Array.of(firstByte.consul));
      return succeeds(callOnce(stream, limits, method, { ...args, Datacenter: "dc1" }));
    };
    await assertCases(
      [
        ["", false],
        ["auto_encrypt { allow_tls = true }", true],
      ],
      signs,
    );
  });

  itWithCleanup(
    "an auto_encrypt client takes over the servers' verify_server_hostname, and keeps it at a reload",
    async (test) => {
      const server = await startAgent(test, [
        withCertificates,
        "verify_server_hostname = true auto_encrypt { allow_tls = true }",
      ]);
      await server.agent.ready();
      const role = `node_name = "client-1" server = false bootstrap = false retry_join = ["${formatAddress(addressOf(server, "serf_lan"))}"]`;
      const client = await startAgent(test, [role, 'ca_file = "ours.pem" auto_encrypt { tls = true }']);
      await waitFor(async () => client.agent.tls.usesAutoEncrypt, Boolean);

      await client.reload("verify_server_hostname = false");
      assert.deepEqual(await serversTrustedBy(client), ["a server's certificate"]);
    },
  );
});
