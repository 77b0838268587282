/**
 * A server as the certificate authority of services, and of clients with `auto_encrypt`.
 *
 *   request ──signing-limit.ts──► ca.ts ──► provider.ts ──► the record in the catalog
 *                                                ▲ roots.ts: the record after a change
 *                            leader.ts ──────────┘ old roots, and the primary datacenter's
 *
 * Invariants
 * - The key is in the catalog, so every server signs. No answer holds a key that a server made.
 * - A leaf has one identity, and the caller may write that service or node.
 * - The record changes as a whole, and only if nobody has changed it meanwhile.
 */

import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import { requireWritable } from "../../../core/config/snapshot-copy.ts";
import type { AclApi } from "../../../core/interfaces/api/acl.ts";
import type { ReadOptions, WriteOptions } from "../../../core/interfaces/api/store.ts";
import { type Cancel, deepEqual, type Millis } from "../../../core/interfaces/plugin/mod.ts";
import type { Certificates } from "../../../core/ports/certificates.ts";
import { RefusalLog } from "../../../core/scheduling/limits/refusal-log.ts";
import {
  type UnauthenticatedCaller,
  UnauthenticatedQueues,
  unauthenticatedCpuShare,
} from "../../../core/scheduling/limits/unauthenticated.ts";
import { anonymousToken, type Caller } from "../../../core/state/acl/acl.ts";
import { permissionDeniedError } from "../../../core/state/acl/denial.ts";
import { publicCaRoots } from "../../../core/state/catalog/apply/connect-ca.ts";
import type { CaRecord } from "../../../core/state/catalog/model/ca-records.ts";
import { type CaConfiguration, defaultCaConfiguration, parseCaSettings } from "../../../core/state/connect/ca-settings.ts";
import { formatColonHex, validityForTtl } from "../../../core/state/connect/connect.ts";
import { authorityUri, trustDomainFor } from "../../../core/state/connect/spiffe.ts";
import { csrError, leafSubjectNames, requestedSpiffeId } from "./names.ts";
import type { CaProvider, CaProviderOptions } from "./provider.ts";
import { leafValidity, uniqueCaSubjectNames } from "./roots.ts";
import { type CaApi, type IssuedCert, remoteCa, type ServerCaApi } from "./rpc.ts";
import { SigningLimit } from "./signing-limit.ts";

/** They follow the byte 01, so that the certificate has the serial number as it is given. */
const serialRandomBytes = 15;
const requestLengthMax = 8 * 1024;
/** Reading a request of that length can take this long, if its sender wants it to. */
const readingTimeMax: Millis = 100;

interface CaOptions extends CaProviderOptions {
  readonly acl: AclApi;
  readonly provider: CaProvider;
  readonly datacenters: { store(datacenter: string): Parameters<typeof remoteCa>[0] };
}

/** `sign` and `enroll` check the token. The callers of the other methods do that. */
export class Ca implements ServerCaApi {
  readonly #options: CaOptions;
  readonly #limit: SigningLimit;
  readonly #unauthenticatedQueues: UnauthenticatedQueues;

  constructor(options: CaOptions) {
    this.#options = options;
    const { clock } = options.runtime;
    const refusals = new RefusalLog(clock, options.logger);
    this.#limit = new SigningLimit(clock, refusals);
    this.#unauthenticatedQueues = new UnauthenticatedQueues(clock, unauthenticatedCpuShare, refusals);
  }

  async sign(request: string, where: WriteOptions = {}): Promise<IssuedCert> {
    return this.#remote(where)?.sign(request, where) ?? (await this.#issue(request, where, "anybody")).issued;
  }

  async enroll(request: string, where: WriteOptions): ReturnType<ServerCaApi["enroll"]> {
    const { currentConfig, tls } = this.#options;
    if (!currentConfig().autoEncrypt.allowTls)
      throw csrError("AutoEncrypt.AllowTLS must be enabled in order to use this endpoint");
    const { issued, ca } = await this.#issue(request, where, "agent");
    const { verifyServerHostname } = currentConfig().tls;
    return {
      ...issued,
      roots: publicCaRoots(ca),
      rootsIndex: ca.modifyIndex,
      manualRoots: tls.authorities,
      verifyServerHostname,
    };
  }

  async signIntermediate(request: string, cancel: Cancel): Promise<string> {
    const { provider, currentConfig, store, logger } = this.#options;
    const tools = provider.tools();
    if (!isPrimaryDatacenter(currentConfig())) throw csrError("not the primary datacenter");
    return this.#withRequest(request, "secondary datacenters", async ({ publicKey, uris }, requester) => {
      requester.authenticate();
      await store.fresh("default", cancel);
      const { root, key, configuration } = await provider.record();
      const own = authorityUri(trustDomainFor(root.clusterId));
      if (!deepEqual(uris, [own])) throw csrError(`incoming CSR must have the one URI ${own}, but has: ${uris.join(", ")}`);
      const validity = validityForTtl(tools.clock.wall(), parseCaSettings(configuration).intermediateTtl);
      const fields = { ...uniqueCaSubjectNames(tools, root.clusterId, "sec"), ...validity };
      logger.log("info", "signing the CA certificate of a secondary datacenter", { name: fields.commonName });
      return tools.certificates.issueIntermediate({ cert: root.cert, key }, publicKey, fields);
    });
  }

  async configuration(where: ReadOptions): ReturnType<CaApi["configuration"]> {
    const { provider, store } = this.#options;
    const remote = this.#remote(where);
    if (remote !== undefined) return remote.configuration(where);
    await store.fresh(where.consistency, where.cancel);
    return provider.configuration();
  }

  configure(configuration: CaConfiguration, where: WriteOptions = {}): Promise<void> {
    return this.#remote(where)?.configure(configuration, where) ?? this.#options.provider.configure(configuration);
  }

  async #issue(
    request: string,
    { token, cancel }: WriteOptions,
    holder: "agent" | "anybody",
  ): Promise<{ readonly issued: IssuedCert; readonly ca: CaRecord }> {
    const { provider, currentConfig, acl, catalog, store, logger } = this.#options;
    const tools = provider.tools();
    const { certificates } = tools;
    const caller = await acl.resolve(token, cancel);
    if (!mayHaveCertificate(caller, holder)) {
      // This server may not have heard yet that the token got its permissions.
      await store.fresh("default", cancel);
      if (!mayHaveCertificate(await acl.resolve(token, cancel), holder))
        throw permissionDeniedError(caller.accessor, { resource: holder === "agent" ? "node" : "service", action: "write" });
    }
    return this.#withRequest(request, caller.accessor, async ({ publicKey, ...names }, requester) => {
      const id = requestedSpiffeId(names, currentConfig());
      if (holder === "agent" && id.kind !== "agent")
        throw csrError(`SPIFFE ID in CSR must be that of a client agent: ${names.uris[0]}`);
      // A follower must not sign for a token that the leader has revoked.
      await store.fresh("default", cancel);
      const subject =
        id.kind === "agent"
          ? ({ resource: "node", name: id.node } as const)
          : ({ resource: "service", name: id.service, isIdentity: true } as const);
      acl.demand(await acl.resolve(token, cancel), { ...subject, action: "write" });
      // Without ACLs, a certificate of the server port is the credential, which `enroll` lacks.
      if (caller.accessor === "" ? holder !== "agent" : caller.accessor !== anonymousToken.accessor) requester.authenticate();

      // The clients of a secondary datacenter must get in even if the primary one signs nothing.
      if (holder === "agent") await provider.create();
      const ca = await provider.record();
      const trustDomain = trustDomainFor(ca.root.clusterId);
      if (id.kind === "service" && id.trustDomain !== trustDomain)
        throw csrError(`SPIFFE ID in CSR from a different trust domain: ${id.trustDomain}, we are ${trustDomain}`);
      const serial = `01${tools.crypto.randomBytes(serialRandomBytes).toHex()}`;
      const fields = { ...leafSubjectNames({ ...id, trustDomain }, names), ...(await leafValidity(tools, ca)), serial };
      const signer = { cert: ca.intermediate || ca.root.cert, key: ca.key };
      const leaf = await requester.measure(() =>
        certificates.issue(signer, publicKey, { ...fields, usages: ["clientAuth", "serverAuth"] }),
      );
      const { notBefore, notAfter, uris } = fields;
      logger.log("debug", "signed a certificate", { [subject.resource]: subject.name, serial });
      // Each certificate needs a higher index than the one before it.
      await store.write({ kind: "barrier" });
      await store.fresh("default", cancel);
      const cert = [...ca.root.intermediates, leaf].reduceRight((chain, link) => `${chain}${link.trim()}\n`, "");
      return {
        ca,
        issued: { cert, uri: uris[0] as string, serial: formatColonHex(serial), notBefore, notAfter, index: catalog.lastIndex },
      };
    });
  }

  /** Reads a request and acts on it, within the limits. Its sender may have no certificate. */
  #withRequest<Result>(
    request: string,
    sender: string,
    act: (read: Awaited<ReturnType<Certificates["readRequest"]>>, requester: UnauthenticatedCaller) => Promise<Result>,
  ): Promise<Result> {
    const { provider, catalog, currentConfig } = this.#options;
    // The copy of a snapshot has the key of the real cluster.
    requireWritable(currentConfig());
    if (request.length > requestLengthMax) throw csrError(`CSR is longer than ${requestLengthMax} characters`);
    const settings = parseCaSettings(catalog.ca?.configuration ?? defaultCaConfiguration);
    const read = () => provider.tools().certificates.readRequest(request);
    return this.#limit.run(sender, settings, () =>
      this.#unauthenticatedQueues.admit({ source: sender, estimate: readingTimeMax }, async (requester) =>
        act(await requester.measure(read), requester),
      ),
    );
  }

  #remote({ datacenter }: WriteOptions): CaApi | undefined {
    const { currentConfig, datacenters } = this.#options;
    return datacenter && datacenter !== currentConfig().datacenter ? remoteCa(datacenters.store(datacenter)) : undefined;
  }
}

/** False if the caller may write no name at all, so that its request need not be read. */
function mayHaveCertificate({ authorizer }: Caller, holder: "agent" | "anybody"): boolean {
  const resources = holder === "agent" ? (["node"] as const) : (["node", "service"] as const);
  return resources.some((resource) => authorizer.allows(resource, "write", "") || authorizer.hasRuleBelow(resource, "write", ""));
}
