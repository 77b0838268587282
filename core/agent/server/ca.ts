/**
 * A server as the certificate authority of `auto_encrypt`. The key is in the catalog, so every
 * server signs. Callers need no certificate here, so their requests are small and few.
 */
import { anonymous } from "../../acl/acl.ts";
import type { AclApi } from "../../api/acl.ts";
import type { Catalog } from "../../catalog/catalog.ts";
import type { CaRecord } from "../../catalog/records.ts";
import { topics } from "../../catalog/watch.ts";
import type { AgentConfig } from "../../config/config.ts";
import { agentFields, requestedNode, rootFields } from "../../connect/automatic.ts";
import type { Signed, Signer } from "../../endpoints/auto-encrypt.ts";
import { refused } from "../../endpoints/method.ts";
import type { Certificates } from "../../ports/certificates.ts";
import { type Logger, type Runtime, uuid } from "../../ports/mod.ts";
import { RateLimit } from "../../time/rate-limit.ts";
import type { AgentTls } from "../../tls/tls.ts";
import { AgentError, messageOf } from "../../types/errors.ts";
import type { ServerStore } from "./store.ts";

const requestLengthMax = 8 * 1024;
/** Consul's default. */
const perSecondMax = 50;
/** Reading a request takes about a millisecond, and so many may share a turn. */
const burstMax = 10;

interface CaOptions {
  readonly runtime: Runtime;
  readonly currentConfig: () => AgentConfig;
  readonly logger: Logger;
  readonly tls: AgentTls;
  readonly acl: AclApi;
  readonly catalog: Catalog;
  readonly store: ServerStore;
}

export class Ca implements Signer {
  readonly #options: CaOptions;
  readonly #certificates: Certificates;
  /** Callers without a token must not use up the turns of those with one. */
  readonly #limits: Readonly<Record<"anonymous" | "known", RateLimit>>;

  constructor(options: CaOptions) {
    const { certificates, clock, name } = options.runtime;
    if (certificates === undefined)
      throw new AgentError("config-invalid", { message: `The runtime "${name}" cannot sign: remove auto_encrypt.allow_tls` });
    this.#options = options;
    this.#certificates = certificates;
    this.#limits = { anonymous: new RateLimit(burstMax, clock.monotonic()), known: new RateLimit(burstMax, clock.monotonic()) };
    // The watch also fires at a restore, and ends with the catalog.
    options.catalog.watches.watch([topics.ca], () => this.#trustRoot());
  }

  /** Makes the root early, so that even the first snapshots hold it. Never rejects. */
  async onLeading(): Promise<void> {
    await this.#authority().catch((error: unknown) =>
      this.#options.logger.log("warn", "failed to initialize the CA; the next request tries again", { error: messageOf(error) }),
    );
  }

  async sign(request: string, { token, cancel }: Parameters<Signer["sign"]>[1]): Promise<Signed> {
    const { runtime, currentConfig, acl, tls, catalog, store, logger } = this.#options;
    const { datacenter } = currentConfig();
    if (request.length > requestLengthMax) throw refused(`CSR is longer than ${requestLengthMax} characters`);
    const caller = await acl.resolve(token, cancel);
    const limit = this.#limits[caller.accessor === anonymous.accessor ? "anonymous" : "known"];
    // Consul's clients recognise this text, and back off.
    if (!limit.take(runtime.clock.monotonic(), perSecondMax, burstMax)) throw refused("Rate limit reached, try again later");
    const { publicKey, ...names } = await this.#certificates.readRequest(request);
    const node = requestedNode(names, datacenter);
    // A follower must not sign for a token that the leader has revoked.
    await store.fresh("default");
    acl.demand(await acl.resolve(token, cancel), { resource: "node", action: "write", name: node });

    const { root, key, modifyIndex } = await this.#authority();
    const fields = agentFields({ clusterId: root.clusterId, datacenter, node }, names, runtime.clock.wall());
    const cert = await this.#certificates.issue({ cert: root.cert, key }, publicKey, fields);
    const { serial, notBefore, notAfter } = await this.#certificates.describe(cert);
    logger.log("debug", "signed the certificate of a client", { node, serial });
    // Each certificate needs a higher index than the one before it.
    await store.write({ kind: "barrier" });
    await store.fresh("default");
    return {
      cert,
      node,
      uri: fields.uris[0] as string,
      serial: withColons(serial),
      notBefore,
      notAfter,
      index: catalog.lastIndex,
      roots: { roots: [root], activeId: root.id },
      rootsIndex: modifyIndex,
      manualRoots: tls.authorities,
      verifyServerHostname: currentConfig().tls.verifyServerHostname,
    };
  }

  #trustRoot(): void {
    const { catalog, tls } = this.#options;
    tls.trustAlso(catalog.ca === undefined ? [] : [catalog.ca.root.cert]);
  }

  async #authority(): Promise<CaRecord> {
    const { catalog } = this.#options;
    if (catalog.ca === undefined) await this.#create();
    if (catalog.ca === undefined) throw refused("The CA is not initialized yet, try again later");
    return catalog.ca;
  }

  async #create(): Promise<void> {
    const { runtime, store } = this.#options;
    const clusterId = uuid(runtime.crypto);
    const { cert, key } = await this.#certificates.createAuthority(rootFields(clusterId, runtime.clock.wall()));
    const { fingerprint, keyId } = await this.#certificates.describe(cert);
    await store.write({
      kind: "caCreate",
      key,
      root: { id: withColons(fingerprint), keyId: withColons(keyId), clusterId, cert },
    });
    await store.fresh("default");
  }
}

function withColons(hex: string): string {
  return hex.replace(/..(?!$)/g, "$&:");
}
