/** Decides which certificate is shown to whom, and which are accepted. A policy never changes. */

import type { ProtocolTls } from "../config/tls.ts";
import type { PeerCertificate, TlsOptions } from "../ports/streams.ts";
import { parseSpiffe } from "../state/connect/spiffe.ts";
import type { CertificateChainWithKey, LoadedTlsConfig, PemWithExpiry } from "./files.ts";

/** The servers' answer to a client with auto_encrypt. */
interface Adopted {
  readonly identity: CertificateChainWithKey;
  readonly roots: readonly string[];
  readonly verifyServerHostname: boolean;
}

export interface PolicySources {
  readonly loaded: LoadedTlsConfig;
  readonly adopted: Adopted | undefined;
  /** CAs that vouch for callers, but never for servers. */
  readonly callerRoots: readonly string[];
}

export interface Policy {
  /** For connections to servers. Its CAs alone vouch for servers. */
  readonly dialing: TlsOptions & { readonly caPem: readonly string[] };
  readonly verifyServerHostname: boolean;
  readonly serving: Readonly<Record<TlsListenerKind, TlsOptions>>;
}

/** "unverified" is for agents that call the server port before they have a certificate. */
export type TlsListenerKind = "rpc" | "unverified" | "https" | "dns";

export function policyOf({ loaded, adopted, callerRoots }: PolicySources): Policy {
  const { config } = loaded;
  const rpc = showing(config.rpc, loaded.rpc.identity ?? adopted?.identity);
  const https = showing(config.https, loaded.https.identity ?? adopted?.identity);
  const serverRoots = [...pemsOf(loaded.rpc.authorities), ...(adopted?.roots ?? [])];
  const httpsRoots = pemsOf(loaded.https.authorities);
  return {
    dialing: { ...rpc, caPem: serverRoots, verifyPeer: config.verifyOutgoing },
    verifyServerHostname: config.verifyServerHostname || adopted?.verifyServerHostname === true,
    serving: {
      // Asking before `verify_incoming` is set lets a good caller keep its connection afterwards.
      rpc: {
        ...rpc,
        caPem: [...serverRoots, ...callerRoots],
        verifyPeer: config.rpc.verifyIncoming,
        requestsPeerCertificate: serverRoots.length > 0,
      },
      unverified: rpc,
      https: {
        ...https,
        caPem: [...httpsRoots, ...callerRoots],
        verifyPeer: config.https.verifyIncoming,
        rejectReason: (peer) => serviceCertRejectReason(peer, callerRoots.length > 0 ? httpsRoots : undefined),
      },
      dns: https,
    },
  };
}

/**
 * Returns the reason why the server port turns a caller away, or undefined. `serverName` is given
 * if the caller speaks as a server of the cluster, which may write anything (CVE-2021-37219).
 */
export function rpcCallerRejectReason(
  policy: Policy,
  peer: PeerCertificate | undefined,
  serverName?: string,
): string | undefined {
  const { verifyPeer, caPem = [] } = policy.serving.rpc;
  if (!verifyPeer) return undefined;
  if (peer === undefined) return "Non-TLS connection attempted with VerifyIncoming set";
  if (!peer.isFrom(policy.dialing.caPem)) {
    if (serverName !== undefined) return "refused a Raft connection: its certificate is not from ca_file or ca_path";
    if (!peer.isFrom(caPem)) return "refused a caller without a certificate of a known CA";
    return serviceCertRejectReason(peer, policy.dialing.caPem);
  }
  if (serverName !== undefined && policy.verifyServerHostname && !peer.isFor(serverName))
    return `refused a Raft connection: its certificate is not valid for ${serverName}`;
  return serviceCertRejectReason(peer, undefined);
}

/**
 * The servers' own CA also signs for services, which must not pass for agents. `manualRoots`
 * are the CAs in files. Undefined says that the peer is known to be from one of them.
 */
export function serviceCertRejectReason(peer: PeerCertificate, manualRoots: readonly string[] | undefined): string | undefined {
  const kinds = peer.uris().map((uri) => parseSpiffe(uri)?.kind);
  if (kinds.includes("service")) return "refused a peer with the certificate of a service";
  if (manualRoots === undefined || (kinds.length === 1 && kinds[0] === "agent") || peer.isFrom(manualRoots)) return undefined;
  return "refused a caller whose certificate from the CA of Connect names no agent";
}

function showing({ versionMin, cipherSuites }: ProtocolTls, identity: CertificateChainWithKey | undefined): TlsOptions {
  return {
    versionMin,
    cipherSuites,
    verifyPeer: false,
    ...(identity && { certificatePem: identity.pem, keyPem: identity.keyPem }),
  };
}

function pemsOf(certificates: readonly PemWithExpiry[]): readonly string[] {
  return certificates.map(({ pem }) => pem);
}
