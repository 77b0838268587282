/**
 * Keeps the CA's record. The primary datacenter makes its root at the first need, so an
 * agent that never uses Connect never loads the library for certificates.
 */

import { rejected } from "../../../core/base/errors/errors.ts";
import { meshCaFailing } from "../../../core/base/warnings/features.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import type { WarningSink } from "../../../core/interfaces/plugin/mod.ts";
import {
  type AgentConfig,
  AgentError,
  deepEqual,
  isObject,
  type JsonObject,
  type Logger,
  messageOf,
  type Query,
  type Runtime,
  type StringMap,
  uuid,
} from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import { publicCaRoots } from "../../../core/state/catalog/apply/connect-ca.ts";
import type { CaFields, CaRecord } from "../../../core/state/catalog/model/ca-records.ts";
import type { Indexed } from "../../../core/state/catalog/model/records.ts";
import { topics } from "../../../core/state/catalog/tables/watch.ts";
import { type CaConfiguration, initialCaConfiguration } from "../../../core/state/connect/ca-settings.ts";
import { type CaDependencies, newCa, reconfigureCa } from "./roots.ts";

/** How often a change begins again because another one came first. */
const attemptsMax = 4;

export interface CaProviderOptions {
  readonly runtime: Pick<Runtime, "certificates" | "clock" | "crypto" | "name">;
  readonly currentConfig: () => AgentConfig;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly tls: ServerContext["tls"];
  readonly catalog: ServerContext["catalog"];
  readonly store: Pick<ServerContext["store"], "write" | "fresh">;
}

export class CaProvider {
  readonly #options: CaProviderOptions;
  #creating: Promise<void> | undefined;
  #hasReaders = false;

  constructor(options: CaProviderOptions) {
    const { runtime, currentConfig, catalog } = options;
    if (runtime.certificates === undefined && currentConfig().autoEncrypt.allowTls)
      throw new AgentError("config-invalid", {
        message: `The runtime "${runtime.name}" cannot sign: remove auto_encrypt.allow_tls`,
      });
    this.#options = options;
    // The watch also fires at a restore, and ends with the catalog.
    catalog.watches.watch([topics.ca], () => this.#onChange());
  }

  /** Throws `rejected` if this server is no CA. */
  tools(): CaDependencies {
    const { certificates, clock, crypto, name } = this.#options.runtime;
    if (!this.#options.currentConfig().connect.isEnabled) throw rejected("Connect must be enabled in order to use this endpoint");
    if (certificates === undefined) throw rejected(`Connect needs certificates, which the runtime "${name}" cannot make`);
    return { certificates, clock, crypto };
  }

  /** Whether the store must wait for {@link prepare} before it answers such a query. */
  blocks(query: Query): boolean {
    if (query.kind !== "caRoots" && query.kind !== "discoveryChain") return false;
    const { catalog, currentConfig, runtime } = this.#options;
    // A chain has the trust domain only in its names for TLS, which such a runtime cannot use.
    const isRootOptional = query.kind === "caRoots" ? query.existing : runtime.certificates === undefined;
    if (isRootOptional) return !currentConfig().connect.isEnabled;
    this.#hasReaders = currentConfig().connect.isEnabled;
    return !this.#hasReaders || catalog.ca === undefined;
  }

  /** Makes the root in the primary datacenter. The leader of a secondary one fetches it. */
  async prepare(): Promise<void> {
    this.tools();
    if (isPrimaryDatacenter(this.#options.currentConfig())) await this.create();
  }

  /** Like {@link prepare}, when nobody waits for the outcome. */
  prepareSoon(): void {
    this.prepare().catch((error: unknown) =>
      this.#options.logger.log("warn", "failed to initialize the CA; the next request tries again", { error: messageOf(error) }),
    );
  }

  /** Before the primary datacenter has a root, this is what it will be made with. */
  configuration(): CaConfiguration & Indexed {
    const { catalog, currentConfig } = this.#options;
    this.tools();
    if (catalog.ca !== undefined) return catalog.ca.configuration;
    if (!isPrimaryDatacenter(currentConfig())) throw uninitialised();
    return { ...initialCaConfiguration(currentConfig().connect), createIndex: 0, modifyIndex: 0 };
  }

  async record(): Promise<CaRecord> {
    await this.prepare();
    const { ca } = this.#options.catalog;
    if (ca === undefined) throw uninitialised();
    return ca;
  }

  /** Makes a root of this datacenter's own, unless there is a record. */
  async create(): Promise<void> {
    const { catalog, currentConfig } = this.#options;
    if (catalog.ca !== undefined) return;
    const first = initialCaConfiguration(currentConfig().connect);
    this.#creating ??= this.change(async (before) => before ?? this.#found(first)).finally(() => {
      this.#creating = undefined;
    });
    try {
      await this.#creating;
    } catch (error) {
      this.#options.warnings?.raise(meshCaFailing, messageOf(error));
      throw error;
    }
  }

  configure({ provider, config, state = {}, isForced }: CaConfiguration): Promise<void> {
    return this.change(async (before) => {
      const old = before?.configuration;
      if (Object.keys(state).length > 0 && !deepEqual(state, old?.state)) throw rejected(readOnlyStateMessage);
      if (provider === old?.provider && deepEqual(config, old.config)) return before;
      const configuration = { provider, config, state: stateOf(config) ?? old?.state, isForced };
      if (before !== undefined) return reconfigureCa(this.tools(), before, configuration);
      if (!isPrimaryDatacenter(this.#options.currentConfig())) throw uninitialised();
      return this.#found(configuration);
    });
  }

  /** Writes the record that `next` returns, and resolves when this server has it. */
  async change(next: (before: CaRecord | undefined) => Promise<CaFields | undefined>): Promise<void> {
    const { catalog, store, logger } = this.#options;
    this.tools();
    await store.fresh("default");
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const before = catalog.ca;
      const ca = await next(before);
      if (ca === undefined || deepEqual(ca, before)) return;
      const result = await store.write(
        before ? { kind: "caReplace", ca, index: before.modifyIndex } : { kind: "caCreate", ...ca },
      );
      if (result.kind === "rejected") throw rejected(result.message);
      await store.fresh("default");
      if (result.kind !== "conditional" || !result.isApplied) continue;
      logger.log("info", ca.root.id === before?.root.id ? "CA updated" : "CA has a new root", { root: ca.root.id });
      return;
    }
    throw rejected("Cannot change the CA, because concurrent requests keep changing it. Try again");
  }

  #found(configuration: CaConfiguration): Promise<CaFields> {
    const tools = this.tools();
    return newCa(tools, this.#options.currentConfig().connect.clusterId || uuid(tools.crypto), configuration);
  }

  #onChange(): void {
    const { catalog, currentConfig, tls, warnings } = this.#options;
    if (catalog.ca !== undefined) warnings?.clear(meshCaFailing);
    if (currentConfig().autoEncrypt.allowTls) tls.trustAlso(publicCaRoots(catalog.ca).roots.map(({ cert }) => cert));
    // A restore may precede the first root, and readers of a shared answer never call `prepare`.
    if (catalog.ca === undefined && this.#hasReaders) this.prepareSoon();
  }
}

function uninitialised(): AgentError {
  return rejected(
    "CA is uninitialized and unable to sign certificates yet: the primary datacenter has not signed this datacenter's intermediate certificate. " +
      "The leader's log says why",
  );
}

/** Consul's clients recognise this text. */
export const readOnlyStateMessage = "CA Provider State is read-only";

/** The built-in provider has no state, but it echoes `test_state` for the tests of clients. */
function stateOf({ test_state: given }: JsonObject): StringMap | undefined {
  if (!isObject(given)) return undefined;
  return Object.fromEntries(Object.entries(given).filter((pair): pair is [string, string] => typeof pair[1] === "string"));
}
