/**
 * The agent's TLS. Other parts get streams or options from here, and know no certificates.
 *
 *   files.ts: at the start, on reload, when they change ─┬─► policy.ts ─┬─► secured    to servers
 *   auto_encrypt: `adopt`, `trustAlso` ──────────────────┤              ├─► gate       the server port
 *                                                        └─► expiry.ts  ├─► serving    HTTPS, DNS
 *                                                                       └─► forChecks
 *
 * Invariants: each handshake uses the newest policy. Files with an error replace nothing. A
 * connection that should use TLS never falls back to plain text.
 */

import { AgentError, assert, messageOf } from "../base/errors/errors.ts";
import { deepEqual } from "../base/objects/deep-equal.ts";
import { certificateFilesUnusable, httpsCertificateMissing } from "../base/warnings/network.ts";
import type { WarningSink } from "../base/warnings/warnings.ts";
import type { AgentConfig } from "../config/config.ts";
import type { TlsConfig } from "../config/tls.ts";
import type { ByteStream, Logger, Runtime, SecureStream, Streams, Tls, TlsOptions } from "../ports/mod.ts";
import { firstByte } from "../protocols/rpc/first-byte.ts";
import type { TlsAcceptor } from "../protocols/rpc/tls-acceptor.ts";
import { ExpiryMonitor } from "./expiry.ts";
import {
  type LoadedTlsConfig,
  loadFiles,
  noLoadedCertificates,
  parseChainWithKey,
  pathsOf,
  rejectExpiredReplacement,
} from "./files.ts";
import {
  type Policy,
  type PolicySources,
  policyOf,
  rpcCallerRejectReason,
  serviceCertRejectReason,
  type TlsListenerKind,
} from "./policy.ts";

/** The servers that connections lead to. */
interface Purpose {
  readonly datacenter: string;
  /** This agent has no certificate yet. The connection serves `callOnce`, without a first byte. */
  readonly isUnverified?: boolean;
}

/** All texts are PEM. */
interface Issued {
  readonly cert: string;
  readonly key: string;
  /** The CAs of the servers' own files. They may vouch for servers. */
  readonly roots: readonly string[];
  readonly verifyServerHostname: boolean;
}

export class AgentTls {
  readonly expiry: ExpiryMonitor;
  readonly #runtime: Runtime;
  readonly #config: AgentConfig;
  readonly #logger: Logger;
  readonly #warnings: WarningSink;
  #sources: PolicySources;
  #policy: Policy;
  #edition = 0;
  #onChange: (() => void) | undefined;
  #unfollow: (() => void) | undefined;
  /** Settles when the files have been read for the last change. */
  #reading: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(runtime: Runtime, config: AgentConfig, logger: Logger, warnings: WarningSink) {
    this.#runtime = runtime;
    this.#config = config;
    this.#logger = logger.child("tls");
    this.expiry = new ExpiryMonitor({ clock: runtime.clock, metrics: runtime.metrics, logger: this.#logger, warnings });
    this.#warnings = warnings;
    this.#sources = {
      loaded: { config: config.tls, rpc: noLoadedCertificates, https: noLoadedCertificates },
      adopted: undefined,
      callerRoots: [],
    };
    this.#policy = policyOf(this.#sources);
  }

  /** Must precede the first connection. Rejects with `config-invalid`. */
  async start(): Promise<void> {
    this.use(await this.load(this.#config.tls));
  }

  /** Reads the files for {@link use}, and changes nothing. Rejects with `config-invalid`. */
  async load(config: TlsConfig): Promise<LoadedTlsConfig> {
    const loaded = await loadFiles(this.#runtime, config, this.#config);
    rejectExpiredReplacement(loaded, this.#sources.loaded, this.#runtime.clock.wall());
    return loaded;
  }

  /** Takes the files over, and reads them again whenever they change. */
  use(loaded: LoadedTlsConfig): void {
    const { autoEncrypt, httpsAddrs, dnsTlsAddrs } = this.#config;
    this.#change({ loaded });
    this.#warnings.clear(certificateFilesUnusable);
    if (httpsAddrs.length + dnsTlsAddrs.length > 0 && loaded.https.identity === undefined && !autoEncrypt.tls)
      this.#warnings.raise(httpsCertificateMissing, "cert_file and key_file are not set");
    else this.#warnings.clear(httpsCertificateMissing);

    this.#unfollow?.();
    const paths = new Set([...pathsOf(loaded.config.rpc), ...pathsOf(loaded.config.https)]);
    if (paths.size > 0 && !this.#isStopped)
      this.#unfollow = this.#runtime.fileWatch?.follow([...paths], () => this.#onFilesChanged());
  }

  stop(): void {
    this.#isStopped = true;
    this.#unfollow?.();
  }

  /** Shows a certificate of auto_encrypt wherever no file names one. Throws if it is unusable. */
  adopt({ cert, key, roots, verifyServerHostname }: Issued): void {
    const identity = parseChainWithKey(this.#port, { certificatePem: cert, keyPem: key });
    this.#change({ adopted: { identity, roots, verifyServerHostname } });
  }

  /** Accepts callers of these CAs too, though never as servers. Replaces the last list. */
  trustAlso(callerRoots: readonly string[]): void {
    this.#change({ callerRoots });
  }

  /** True if the certificate for connections to servers has come from `auto_encrypt`. */
  get usesAutoEncrypt(): boolean {
    return this.#sources.adopted !== undefined && this.#sources.loaded.rpc.identity === undefined;
  }

  /** True if connections to servers use TLS. */
  get isUsedOutgoing(): boolean {
    return this.#policy.dialing.verifyPeer;
  }

  /** The CAs that vouch for servers, as PEM. */
  get authorities(): readonly string[] {
    return this.#policy.dialing.caPem;
  }

  /** The options for a listener's next handshake. */
  serving(protocol: TlsListenerKind): TlsOptions {
    return this.#policy.serving[protocol];
  }

  /** Empty unless `enable_agent_tls_for_checks` is set. */
  forChecks(): Partial<TlsOptions> {
    return this.#sources.loaded.config.isForChecks ? { ...this.#policy.dialing, verifyPeer: true } : {};
  }

  /** Returns streams whose connections to server ports use TLS whenever the policy says so. */
  secured(streams: Streams, purpose: Purpose): Streams {
    return {
      ...streams,
      edition: () => this.#edition,
      connect: async (to, options) => {
        const stream = await streams.connect(to, options);
        return this.#policy.dialing.verifyPeer || purpose.isUnverified
          ? this.#dial(stream, purpose, options.endsWithoutAlert)
          : stream;
      },
    };
  }

  /** For the agent's one server port. */
  acceptor(): TlsAcceptor {
    const serverName = this.#serverName(this.#config.datacenter);
    return {
      secure: (stream, protocol) => {
        const options = { ...this.serving(protocol), timeout: this.#config.limits.rpcHandshakeTimeout };
        return options.certificatePem === undefined ? undefined : this.#port.wrap(stream, "server", options);
      },
      rejectReason: ({ protocol, peer }) =>
        rpcCallerRejectReason(this.#policy, peer, protocol === firstByte.ownRaft ? serverName : undefined),
      onChange: (changed) => {
        this.#onChange = changed;
      },
    };
  }

  async #dial(stream: ByteStream, { datacenter, isUnverified }: Purpose, endsWithoutAlert = false): Promise<SecureStream> {
    const { dialing, verifyServerHostname } = this.#policy;
    assert(dialing.caPem.length > 0, "servers are verified by a configured CA, never by the system roots");
    const serverName = this.#serverName(datacenter);
    stream.write(Uint8Array.of(isUnverified ? firstByte.tlsInsecure : firstByte.tls));
    const secure = await this.#port.wrap(stream, "client", {
      ...dialing,
      verifyPeer: true,
      endsWithoutAlert,
      // An operator may give Connect the CA that is in ca_file.
      rejectReason: (peer) => serviceCertRejectReason(peer, undefined),
      ...(verifyServerHostname && { serverName }),
    });
    // Some runtimes are content with the name in the subject. The server port is not.
    if (!verifyServerHostname || secure.peer?.isFor(serverName)) return secure;
    const error = new AgentError("connection-closed", { message: `x509: certificate has no alternative name ${serverName}` });
    secure.abort(error);
    throw error;
  }

  #serverName(datacenter: string): string {
    return `server.${datacenter}.${this.#config.domain.replace(/\.$/, "")}`;
  }

  get #port(): Tls {
    assert(this.#runtime.tls !== undefined, "an agent that needs TLS does not start without it");
    return this.#runtime.tls;
  }

  /** Reads run one after the other, because a slow one could undo the result of a later one. */
  #onFilesChanged(): void {
    this.#reading = this.#reading.then(() => this.#readAgain());
  }

  async #readAgain(): Promise<void> {
    const before = this.#sources.loaded;
    try {
      const loaded = await this.load(before.config);
      this.#warnings.clear(certificateFilesUnusable);
      // A reload may have overtaken this reading.
      if (this.#sources.loaded !== before || deepEqual(loaded, before)) return;
      this.#change({ loaded });
      this.#logger.log("info", "Certificate files have changed, and are in use now");
    } catch (error) {
      if (this.#sources.loaded === before) this.#warnings.raise(certificateFilesUnusable, messageOf(error));
      this.#logger.log("error", "Cannot use the changed certificate files; the old ones stay in use", {
        error: messageOf(error),
      });
    }
  }

  #change(change: Partial<PolicySources>): void {
    const sources = { ...this.#sources, ...change };
    if (deepEqual(sources, this.#sources)) return;
    const before = this.#policy;
    const after = policyOf(sources);
    this.#sources = sources;
    this.#policy = after;
    if (!deepEqual(before.dialing, after.dialing) || before.verifyServerHostname !== after.verifyServerHostname) this.#edition++;
    this.expiry.follow(sources.loaded, sources.adopted?.identity);
    this.#onChange?.();
  }
}
