/** Agents with certificates, on the runtime's own TLS, against honest and hostile callers. */

import { generateKeyPairSync, randomBytes } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import type * as x509Types from "@peculiar/x509";
import type { DnsZone, Plugin } from "../../../adapters/plugin-host/mod.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import type { Agent } from "../../../core/agent/agent.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import { noWarnings } from "../../../core/base/warnings/warnings.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import type { CertificateWithKey } from "../../../core/ports/certificates.ts";
import { type Address, type ByteStream, formatAddress, type TlsOptions } from "../../../core/ports/mod.ts";
import { encodeDnsQuery } from "../../../core/protocols/dns/codec.ts";
import { readFrame, writeFrame } from "../../../core/protocols/dns/frames.ts";
import { encodeFrame, FrameReader, frameType } from "../../../core/protocols/peers/frames.ts";
import { encodeHello } from "../../../core/protocols/peers/handshake.ts";
import { callOnce } from "../../../core/protocols/rpc/client.ts";
import { firstByte } from "../../../core/protocols/rpc/first-byte.ts";
import { AgentTls } from "../../../core/tls/tls.ts";
import { readAll } from "../../contract/streams.ts";
import { testAuthority } from "../../support/certificates.ts";
import type { AgentHandle, CreateAgentOptions } from "../../support/embedded.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { helloOf } from "../../support/hello.ts";
import { joinCodesAt } from "../../support/join-codes.ts";
import { deferred } from "../../support/plugins.ts";
import { RaisedWarnings } from "../../support/raised-warnings.ts";
import { slowTest } from "../../support/repetitions.ts";
import { tlsFiles, verifyAll } from "../../support/tls-files.ts";
import { settle } from "../../support/virtual-clock.ts";
import { waitFor, waitLimit } from "../../support/wait-limit.ts";

const runtime = createRuntime({ logSink: () => {} });
const limits = { clock: runtime.clock, timeout: waitLimit };
/** `mesh` stands for the CA of auto_encrypt. */
const ours = await testAuthority();
const foreign = await testAuthority();
const mesh = await testAuthority();
// The library needs what the CAs above have loaded.
const x509 = await import("@peculiar/x509");
const client = await ours.issue({ role: "client" });
const agentId = "spiffe://a.consul/agent/client/dc/dc1/id/c1";
const serviceId = "spiffe://a.consul/ns/default/dc/dc1/svc/web";

interface Scene {
  readonly folder: string;
  /** A server's files. */
  readonly files: Awaited<ReturnType<typeof tlsFiles>>;
  /** Starts an agent with `files`, unless `config` names others. */
  start(config: object, options?: CreateAgentOptions): Promise<AgentHandle>;
  logged(pattern: RegExp): Promise<unknown>;
}

function scene(name: string, play: (scene: Scene) => Promise<void>, declare: typeof slowTest = it): void {
  declare(name, async () => {
    const folder = mkdtempSync(join(tmpdir(), "proconsul-"));
    const files = await tlsFiles(folder, ours, { role: "server" });
    const [agents, lines]: [AgentHandle[], string[]] = [[], []];
    const start: Scene["start"] = async (config, options) => {
      const longTimeouts = { rpc_handshake_timeout: "3m", https_handshake_timeout: "3m" };
      const all = { node_name: `n${agents.length}`, limits: longTimeouts, ...files, ...config };
      const agent = await createAgent({ config: all, logger: (line) => lines.push(line), ...options });
      agents.push(agent);
      return agent;
    };
    try {
      await play({
        folder,
        files,
        start,
        logged: (pattern) =>
          waitFor(
            async () => lines.join("\n"),
            (log) => pattern.test(log),
          ),
      });
    } finally {
      await Promise.all(agents.map((agent) => agent.stop()));
      rmSync(folder, { recursive: true });
    }
  });
}

const at = (agent: AgentHandle, surface: string) => agent.api.addresses(surface)[0] as Address;
const connect = (agent: AgentHandle, surface: string) => runtime.streams.connect(at(agent, surface), limits);
const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

function showing(own?: CertificateWithKey): TlsOptions {
  return { caPem: [ours.ca], verifyPeer: true, timeout: waitLimit, ...(own && { certificatePem: own.cert, keyPem: own.key }) };
}

function https(agent: AgentHandle, path: string, tls = showing(), body?: Uint8Array) {
  const url = `https://${formatAddress(at(agent, "https"))}${path}`;
  return runtime.httpClient.request({ method: body ? "PUT" : "GET", url, tls, closeAfter: true, ...(body && { body }) });
}

/** Opens the server port; without options, in plain text. */
async function enter(agent: AgentHandle, tls: TlsOptions | undefined, byte: number = firstByte.tls): Promise<ByteStream> {
  const stream = await connect(agent, "server");
  if (tls === undefined) return stream;
  stream.write(Uint8Array.of(byte));
  return runtime.tls.wrap(stream, "client", tls);
}

function ping(stream: ByteStream): Promise<unknown> {
  stream.write(Uint8Array.of(firstByte.consul));
  return callOnce(stream, limits, "Status.Ping", {});
}

async function greetAsServer(agent: AgentHandle, stream: ByteStream): Promise<void> {
  const hello = helloOf({ from: "intruder", to: agent.nodeId });
  stream.write(Uint8Array.of(firstByte.ownRaft));
  stream.write(encodeFrame(frameType.hello, encodeHello(hello)));
  assert.equal((await new FrameReader(stream).read())?.type, frameType.hello);
}

describe("the server port", () => {
  scene("the server port accepts Raft connections only with a server certificate (CVE-2021-37219)", async ({ start }) => {
    const agent = await start(verifyAll);
    (agent.api as Agent).tls.trustAlso([mesh.ca]);
    const posing = await mesh.identify(agentId);
    const server = await ours.issue({ role: "server" });
    // biome-ignore format: a table
    const table = [
      ["plain text", undefined, { calls: false, raft: false }],
      ["no certificate", showing(), { calls: false, raft: false }],
      ["another authority's server", showing(await foreign.issue({ role: "server" })), { calls: false, raft: false }],
      ["an expired server", showing(await ours.issue({ role: "server", days: -1 })), { calls: false, raft: false }],
      ["a client", showing(client), { calls: true, raft: false }],
      ["a client that appends a server's", showing({ ...client, cert: client.cert + server.cert }), { calls: true, raft: false }],
      ["the command line", showing(await ours.issue({ role: "cli" })), { calls: true, raft: false }],
      ["a server of dc2", showing(await ours.issue({ role: "server", datacenter: "dc2" })), { calls: true, raft: false }],
      ["auto_encrypt with a server's name", showing(posing), { calls: true, raft: false }],
      ["the same, with our authority appended", showing({ ...posing, cert: posing.cert + ours.ca }), { calls: true, raft: false }],
      ["a service", showing(await mesh.identify(serviceId)), { calls: false, raft: false }],
      ["a service that also names an agent", showing(await mesh.identify(serviceId, agentId)), { calls: false, raft: false }],
      ["a service, if Connect has our authority", showing(await ours.identify(serviceId)), { calls: false, raft: false }],
      ["no identity from Connect", showing(await mesh.identify()), { calls: false, raft: false }],
      ["a server", showing(server), { calls: true, raft: true }],
    ] as const;
    for (const [who, tls, expected] of table) {
      const calls = await succeeds(enter(agent, tls).then(ping));
      const raft = await succeeds(
        enter(agent, tls).then((stream) => greetAsServer(agent, stream).finally(() => stream.abort(new Error("done")))),
      );
      assert.deepEqual({ who, calls, raft }, { who, ...expected });
    }
  });

  scene(
    "the server port hides ordinary RPC methods from unverified TLS callers, and rejects nested TLS",
    async ({ start, logged }) => {
      const agent = await start(verifyAll);
      const unverified = await enter(agent, showing(), firstByte.tlsInsecure);
      await assert.rejects(callOnce(unverified, limits, "KVS.Get", { Key: "a" }), /can't find service KVS.Get/);
      const outer = await enter(agent, showing(client));
      outer.write(Uint8Array.of(firstByte.tls));
      await assert.rejects(runtime.tls.wrap(outer, "client", showing(client)));
      await logged(/attempting to establish inner TLS/);
    },
  );

  scene(
    "the server port closes open connections that stricter TLS settings reject, and keeps the others",
    async ({ start, logged }) => {
      const agent = await start({});
      const expired = await ours.issue({ role: "server", days: -1 });
      const callers = [undefined, showing(), showing(client), showing(expired), showing(await ours.issue({ role: "server" }))];
      const streams = await Promise.all(callers.map((tls) => enter(agent, tls)));
      for (const stream of streams) await greetAsServer(agent, stream);
      const { tls } = agent.api as Agent;
      const before = agent.config.tls;
      tls.use(await tls.load({ ...before, verifyServerHostname: true, rpc: { ...before.rpc, verifyIncoming: true } }));
      for (const reason of [/Non-TLS connection/, /not from ca_file/, /not valid for server.dc1.consul/]) await logged(reason);
      const responses = streams.map(async (stream) => {
        stream.write(encodeFrame(frameType.ping, new Uint8Array(0)));
        const response = await stream.read().catch(() => undefined);
        stream.abort(new Error("done"));
        return response !== undefined;
      });
      assert.deepEqual(await Promise.all(responses), [false, false, false, false, true]);
    },
  );

  scene(
    "a client redeems a join code under verify_incoming, and then saves and restores snapshots over TLS",
    async ({ start, folder }) => {
      const { code } = await joinCodesAt(await start(verifyAll)).create();
      await assert.rejects(start({ cert_file: "", key_file: "" }, { joinCode: code }), /The cluster demands TLS/);
      const enrolled = await start({ ...verifyAll, ...(await tlsFiles(folder, ours, { role: "client" })) }, { joinCode: code });
      assert.equal(await (await enrolled.fetch("/v1/kv/a", { method: "PUT", body: "1" })).json(), true);
      await enrolled.fetch("/v1/kv/b", { method: "PUT", body: randomBytes(500_000) });
      const body = await (await enrolled.fetch("/v1/snapshot")).arrayBuffer();
      const restored = await enrolled.fetch("/v1/snapshot", { method: "PUT", body });
      assert.equal(restored.status, 200, await restored.text());
    },
  );
});

describe("an agent that calls a server", () => {
  scene(
    "outgoing RPC verifies the server's certificate and never uses plaintext (CVE-2018-19653, CVE-2019-9764)",
    async (given) => {
      const { start, folder, files } = given;
      const reaches = async (server: AgentHandle, key: string): Promise<boolean> => {
        const fragments = [JSON.stringify({ ca_file: files.ca_file, [key]: true, data_dir: folder, bind_addr: "127.0.0.1" })];
        const tls = new AgentTls(
          runtime,
          await loadConfig({ ...emptySources, fragments }, runtime.host),
          runtime.logger,
          noWarnings,
        );
        await tls.start();
        tls.trustAlso([mesh.ca]);
        const streams = tls.secured(runtime.streams, { datacenter: "dc1" });
        return succeeds(streams.connect(at(server, "server"), limits).then(ping)).finally(() => tls.stop());
      };
      const services = { ...ours, issue: () => ours.identify(serviceId) };
      const table = [
        ["no TLS", { cert_file: "", key_file: "" }, [false, false]],
        ["auto_encrypt's authority", await tlsFiles(folder, mesh, { role: "server" }), [false, false]],
        ["expired", await tlsFiles(folder, ours, { role: "server", days: -1 }), [false, false]],
        ["a client", await tlsFiles(folder, ours, { role: "client" }), [true, false]],
        ["a server of dc2", await tlsFiles(folder, ours, { role: "server", datacenter: "dc2" }), [true, false]],
        ["a service of our authority", await tlsFiles(folder, services, { role: "server" }), [false, false]],
        ["a server", files, [true, true]],
      ] as const;
      for (const [who, config, expected] of table) {
        const server = await start(config);
        assert.deepEqual(
          [who, await reaches(server, "verify_outgoing"), await reaches(server, "verify_server_hostname")],
          [who, ...expected],
        );
      }
    },
  );

  scene(
    "RPC to another datacenter with verify_server_hostname accepts that datacenter's server certificate",
    async ({ start, folder }) => {
      const near = await start(verifyAll);
      const files = await tlsFiles(folder, ours, { role: "server", datacenter: "dc2" });
      const far = await start({
        ...verifyAll,
        ...files,
        datacenter: "dc2",
        start_join_wan: [formatAddress(at(near, "serf_wan"))],
      });
      await waitFor(
        async () => far.cluster.members("wan"),
        ({ length }) => length === 2,
      );
      assert.equal(await (await far.fetch("/v1/kv/a?dc=dc1", { method: "PUT", body: "far" })).json(), true);
      assert.equal(await (await near.fetch("/v1/kv/a?raw")).text(), "far");
    },
  );
});

describe("HTTPS", () => {
  const ports = { https: 0 };

  scene(
    "HTTPS with verify_incoming carries large bodies for trusted clients, and rejects others and plain HTTP",
    async ({ start }) => {
      const agent = await start({ ports, tls: { https: { verify_incoming: true } } });
      const value = "0123456789".repeat(50_000);
      await https(agent, "/v1/kv/a", showing(client), utf8(value));
      assert.ok(text((await https(agent, "/v1/kv/a?raw", showing(client))).body) === value);
      await assert.rejects(https(agent, "/v1/kv/a"));
      await assert.rejects(https(agent, "/v1/kv/a", showing(await foreign.issue({ role: "cli" }))));
      const plain = await connect(agent, "https");
      plain.write(utf8("GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n"));
      assert.match(text(await readAll(plain)), /^HTTP\/1.0 400 .*Client sent an HTTP request to an HTTPS server/s);
    },
  );

  scene("HTTPS with verify_incoming accepts auto_encrypt agent certificates, but not service certificates", async ({ start }) => {
    const agent = await start({ ports, tls: { https: { verify_incoming: true } } });
    (agent.api as Agent).tls.trustAlso([mesh.ca]);
    const callers = [client, await mesh.identify(agentId), await mesh.identify(serviceId), await mesh.identify()];
    const outcomes = await Promise.all(callers.map((own) => succeeds(https(agent, "/v1/status/leader", showing(own)))));
    assert.deepEqual(outcomes, [true, true, false, false]);
  });

  scene("an unfinished HTTPS handshake counts against http_max_conns_per_client (CVE-2020-7219)", async ({ start }) => {
    const agent = await start({ ports, limits: { http_max_conns_per_client: 1, https_handshake_timeout: "1h" } });
    const stalled = await connect(agent, "https");
    stalled.write(Uint8Array.of(22, 3));
    const status = async () => (await https(agent, "/v1/status/leader")).status;
    assert.equal(await status(), 429);
    stalled.abort(new Error("done"));
    for (let round = 0; round < 2; round++) await waitFor(status, (code) => code === 200);
  });

  scene("HTTPS closes a connection whose handshake exceeds https_handshake_timeout", async ({ start }) => {
    const agent = await start({ ports, limits: { https_handshake_timeout: "50ms" } });
    for (const sent of [[], [22, 3]]) {
      const stream = await connect(agent, "https");
      stream.write(Uint8Array.from(sent));
      assert.equal(await stream.read().catch(() => undefined), undefined);
    }
  });

  scene("HTTPS keeps its certificate while the files mismatch, and loads the new pair without a reload", async (given) => {
    const { start, folder, files, logged } = given;
    const agent = await start({ ports, telemetry: { prometheus_retention_time: "1h", disable_hostname: true } });
    const next = await tlsFiles(folder, ours, { role: "server", days: 10, dnsNames: ["next.example"] });
    const showsNext = () => succeeds(https(agent, "/v1/status/leader", { ...showing(), serverName: "next.example" }));
    copyFileSync(next.cert_file, files.cert_file);
    await assert.rejects(agent.api.reload(), /Failed reloading tls configuration: .* private key does not match public key/);
    assert.deepEqual([(await https(agent, "/v1/status/leader")).status, await showsNext()], [200, false]);
    copyFileSync(next.key_file, files.key_file);
    await logged(/A certificate expires soon.*in 9 days/);
    assert.ok(await showsNext());
    // The JSON format has the last complete interval, which may be older than the gauge.
    const metrics = await (await agent.fetch("/v1/agent/metrics?format=prometheus")).text();
    assert.match(metrics, /^consul_agent_tls_cert_expiry /m);
  });

  scene("a TLS reload does not replace a valid certificate with an expired one", async ({ start, folder, files }) => {
    const agent = await start({ ports });
    const expired = await tlsFiles(folder, ours, { role: "server", days: -1 });
    copyFileSync(expired.cert_file, files.cert_file);
    copyFileSync(expired.key_file, files.key_file);
    await assert.rejects(agent.api.reload(), /Failed reloading tls configuration: .* has expired/);
    assert.equal((await https(agent, "/v1/status/leader")).status, 200);
    // An agent that has nothing better still starts and reloads.
    await (await start({})).api.reload();
  });

  scene("HTTP and TCP checks pass against a mutual TLS endpoint only with enable_agent_tls_for_checks", async ({ start }) => {
    const target = formatAddress(at(await start({ ports, verify_incoming: true }), "https"));
    for (const lends of [true, false]) {
      const common = { interval: "1h", timeout: "1m", tls_server_name: "server.dc1.consul" };
      const checks = [
        { ...common, name: "http", http: `https://${target}/v1/status/leader` },
        { ...common, name: "tcp", tcp: target, tcp_use_tls: true },
      ];
      const agent = await start({ checks, enable_agent_tls_for_checks: lends });
      for (const { name } of checks) {
        const run = await agent.node(agent.config.nodeName).runCheck(name);
        assert.equal(run.status, lends ? "passing" : "critical", JSON.stringify(run));
      }
    }
  });
});

describe("an agent's certificates", () => {
  scene("a slow read of good certificate files does not clear the warning about a later change", async ({ folder, files }) => {
    let onChange = (): void => {};
    function follow(_paths: readonly string[], changed: () => void): () => void {
      onChange = changed;
      return () => {};
    }
    const fragments = [JSON.stringify({ ...files, data_dir: folder, bind_addr: "127.0.0.1" })];
    const config = await loadConfig({ ...emptySources, fragments }, runtime.host);
    const warnings = new RaisedWarnings();
    const tls = new AgentTls({ ...runtime, fileWatch: { follow } }, config, runtime.logger, warnings);
    await tls.start();
    const good = await tls.load(config.tls);

    const slowRead = deferred<typeof good>();
    const reads = [() => slowRead.promise, () => Promise.reject(new Error("garbage"))];
    tls.load = () => reads.shift()!();
    onChange();
    onChange();
    await settle();
    slowRead.resolve(good);
    await settle();

    assert.deepEqual(warnings.names, ["certificate-files-unusable"]);
  });

  scene("DNS over TLS answers clients without a certificate, even under verify_incoming", async ({ start }) => {
    const agent = await start({ ...verifyAll, ports: { dns_tls: 0 } });
    const stream = await runtime.tls.wrap(await connect(agent, "dns_tls"), "client", { ...showing(), protocols: ["dot"] });
    await writeFrame(stream, utf8("id\0\0\0\x01\0\0\0\0\0\0\x06consul\x07service\x06consul\0\0\x01\0\x01"));
    const response = await readFrame({ stream, held: new Uint8Array(0) });
    stream.abort(new Error("done"));
    assert.match([...(response ?? [])].join(), /,0,4,127,0,0,1\b/);
  });

  scene("DNS over TLS serves the zone of a plugin", async ({ start }) => {
    const zone: DnsZone = { domain: "acme", resolve: ({ name }) => [{ type: "A", name, data: "10.0.0.7" }] };
    const plugin: Plugin = { name: "acme", setup: ({ addDnsZone }) => addDnsZone(zone) };
    const agent = await start({ ports: { dns_tls: 0 } }, { plugins: [plugin] });
    const stream = await runtime.tls.wrap(await connect(agent, "dns_tls"), "client", { ...showing(), protocols: ["dot"] });
    await writeFrame(stream, encodeDnsQuery("db.acme", 1)!);
    const response = await readFrame({ stream, held: new Uint8Array(0) });
    stream.abort(new Error("done"));
    assert.match([...(response ?? [])].join(), /,0,4,10,0,0,7\b/);
  });

  scene("ca_path loads CA certificates from nested directories", async ({ start, folder }) => {
    mkdirSync(join(folder, "cas/deep"), { recursive: true });
    writeFileSync(join(folder, "cas/deep/two.pem"), foreign.ca + ours.ca);
    const agent = await start({ ...verifyAll, ca_file: "", ca_path: join(folder, "cas") });
    assert.ok(await succeeds(enter(agent, showing(client)).then(ping)));
  });

  scene(
    "an agent fails to start, with the reason, on certificates that only Go's TLS would accept",
    async ({ start, folder }) => {
      const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      const key_file = join(folder, "homemade-key");
      writeFileSync(key_file, privateKey.export({ type: "pkcs8", format: "pem" }));
      const signingAlgorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
      const keys = await crypto.subtle.generateKey(signingAlgorithm, false, ["sign", "verify"]);
      const signingKey = keys.privateKey;
      async function startWith(subject: string, extensions: x509Types.Extension[], config: object = { verify_incoming: true }) {
        const signed = { subject, issuer: "O=Example", extensions, signingAlgorithm, signingKey };
        const spki = new Uint8Array(publicKey.export({ type: "spki", format: "der" }));
        const certificate = await x509.X509CertificateGenerator.create({ ...signed, publicKey: spki });
        writeFileSync(join(folder, "homemade"), certificate.toString("pem"));
        return start({ cert_file: join(folder, "homemade"), key_file, ...config });
      }
      const forServers = new x509.Extension("2.16.840.1.113730.1.1", false, Uint8Array.of(3, 2, 6, 0x40));
      const table = [
        ["O=Example", [], /has the subject of its CA/],
        ["CN=a", [new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyEncipherment)], /keyUsage lacks digitalSignature/],
        ["CN=a", [new x509.ExtendedKeyUsageExtension(["2.5.29.37.0"])], /Add serverAuth/],
        ["CN=a", [forServers], /nsCertType lacks "client"/],
      ] as const;
      for (const [subject, extensions, message] of table) await assert.rejects(startWith(subject, [...extensions]), { message });
      await startWith("CN=a", [forServers], {});
      const forClients = new x509.Extension("2.16.840.1.113730.1.1", false, Uint8Array.of(3, 2, 7, 0x80));
      const ofClient = { server: false, verify_outgoing: true };
      await startWith("CN=a", [forClients], ofClient);
      await assert.rejects(startWith("CN=a", [forClients], { ...ofClient, ports: { https: 0 } }), /nsCertType lacks "server"/);

      async function startBelow(ofAuthority: x509Types.Extension[], extensions: x509Types.Extension[]) {
        const all = [new x509.BasicConstraintsExtension(true), ...ofAuthority];
        const fields = { name: "O=Example", keys, signingAlgorithm, extensions: all };
        const authority = await x509.X509CertificateGenerator.createSelfSigned(fields);
        writeFileSync(join(folder, "ca"), authority.toString("pem"));
        return startWith("CN=a", extensions, { ca_file: join(folder, "ca") });
      }
      const forAll = new x509.ExtendedKeyUsageExtension(["2.5.29.37.0"]);
      await assert.rejects(startBelow([forAll], []), /its CA O=Example is invalid: anyExtendedKeyUsage/);
      const newId = new x509.SubjectKeyIdentifierExtension("02");
      const oldId = new x509.AuthorityKeyIdentifierExtension("01");
      await assert.rejects(startBelow([newId], [oldId]), /names another certificate of its CA/);
    },
    slowTest,
  );

  scene(
    "an agent fails to start with config-invalid on missing, malformed or weak TLS files",
    async ({ start, folder, files }) => {
      mkdirSync(join(folder, "empty"));
      writeFileSync(join(folder, "half"), foreign.ca + ours.ca.slice(0, 200));
      const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
      writeFileSync(join(folder, "weak"), privateKey.export({ type: "pkcs8", format: "pem" }));
      writeFileSync(join(folder, "damaged"), ours.ca.replace(/\n.+/, ""));
      const table = [
        [{ ca_file: join(folder, "damaged") }, /damaged: a certificate is damaged: it is not valid X\.509$/],
        [{ ca_file: join(folder, "half") }, /the certificate at line \d+ of the file is cut off or damaged$/],
        [{ key_file: join(folder, "weak") }, /an RSA key needs at least 2048 bits$/],
        [{ ca_file: "", verify_incoming_https: true }, /^VerifyIncoming set but no CA certificates/],
        [{ key_file: "", verify_incoming_rpc: true }, /^VerifyIncoming requires either a Cert and Key pair/],
        [{ ca_file: "", verify_server_hostname: true }, /^VerifyOutgoing set, and no CA certificate provided!/],
        [{ key_file: "/nope" }, /^Failed to load cert\/key pair .+ and \/nope: open \/nope: no such file/],
        [{ key_file: files.cert_file }, /^Failed to load cert\/key pair .+ holds no complete private key/],
        [{ ca_file: files.key_file }, /^Error loading from .+: Couldn't parse PEM: the file holds no certificate$/],
        [{ ca_file: devNull }, /is not a plain file/],
        [{ ca_file: "", ca_path: join(folder, "empty") }, /^Error loading from CAPath: no CAs found/],
      ] as const;
      for (const [config, message] of table) await assert.rejects(start(config), { code: "config-invalid", message });
    },
  );
});

describe("a server that has only TLS 1.0", () => {
  if ("Deno" in globalThis) return; // its library cannot be one, or reach one
  it("the TLS client connects to a TLS 1.0 server only when verifyPeer is off", async () => {
    const { cert, key } = await ours.issue({ role: "server" });
    const lowLevel = "Bun" in globalThis ? {} : { ciphers: "DEFAULT:@SECLEVEL=0" };
    const server = createServer({ cert, key, minVersion: "TLSv1", maxVersion: "TLSv1", ...lowLevel }, (socket) => {
      socket.on("error", () => {}).end("old");
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const to = { host: "127.0.0.1", port: (server.address() as { readonly port: number }).port };
    async function read(verifyPeer: boolean): Promise<string> {
      const stream = await runtime.tls.wrap(await runtime.streams.connect(to, limits), "client", {
        verifyPeer,
        caPem: [ours.ca],
      });
      return text(await readAll(stream).finally(() => stream.closeWrite()));
    }
    try {
      assert.equal(await read(false), "old");
      await assert.rejects(read(true), /handshake failed/);
    } finally {
      server.close();
    }
  });
});
