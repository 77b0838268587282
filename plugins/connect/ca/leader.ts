/**
 * The leader's work for the certificate authority. It drops retired roots. In a secondary
 * datacenter it follows the primary's root, and has the primary sign a key that never leaves here.
 */

import {
  type PrimaryReadOptions,
  SecondaryReplicator,
  type SecondaryReplicatorOptions,
  waitForPrimaryChange,
} from "../../../core/agent/leader/replication.ts";
import type { LogIndex } from "../../../core/base/types/ids.ts";
import { isPrimaryDatacenter } from "../../../core/config/acl.ts";
import { type AgentConfig, deepEqual, type Millis, messageOf, type Timer } from "../../../core/interfaces/plugin/mod.ts";
import type { ServerContext } from "../../../core/interfaces/plugin/rpc.ts";
import type { LeaderRoutine } from "../../../core/interfaces/plugin/server.ts";
import type { CertificateWithKey } from "../../../core/ports/certificates.ts";
import type { CaFields, CaRecord, CaRoot } from "../../../core/state/catalog/model/ca-records.ts";
import { topics } from "../../../core/state/catalog/tables/watch.ts";
import { type CaConfiguration, initialCaConfiguration, parseCaSettings } from "../../../core/state/connect/ca-settings.ts";
import { formatColonHex } from "../../../core/state/connect/connect.ts";
import type { CaProvider } from "./provider.ts";
import { carryOverRoots, newCa, pruneRoots, uniqueCaSubjectNames } from "./roots.ts";
import { signIntermediateCall } from "./rpc.ts";

const tidyInterval: Millis = 3_600_000;

interface CaRoutineOptions extends SecondaryReplicatorOptions, Pick<ServerContext, "catalog" | "datacenters"> {
  readonly config: AgentConfig;
  readonly provider: CaProvider;
}

export class CaLeaderRoutine implements LeaderRoutine {
  readonly #options: CaRoutineOptions;
  readonly #replication: SecondaryReplicator<"roots">;
  #isLeading = false;
  #timer: Timer | undefined;

  constructor(options: CaRoutineOptions) {
    this.#options = options;
    this.#replication = new SecondaryReplicator(options, "CA root", (readOptions) => ({
      tables: ["roots"],
      update: async () => ({ roots: await this.#follow(readOptions) }),
      changeOf: (_, index) =>
        waitForPrimaryChange(options.datacenters.store(readOptions.datacenter), { kind: "caRoots" }, index, readOptions),
    }));
    options.catalog.watches.watch([topics.ca], () => this.#tidyAfter(tidyInterval));
  }

  start(): void {
    const { config, provider } = this.#options;
    this.stop();
    if (!config.connect.isEnabled || config.snapshotCopy) return;
    this.#isLeading = true;
    this.#replication.start();
    this.#tidyAfter(0);
    // Even the first snapshots must hold the root that the clients depend on.
    if (config.autoEncrypt.allowTls) provider.prepareSoon();
  }

  stop(): void {
    this.#isLeading = false;
    this.#replication.stop();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Sets a timer only while there is something to wait for. */
  #tidyAfter(delay: Millis): void {
    const { catalog, clock, provider, logger } = this.#options;
    const { ca } = catalog;
    if (!this.#isLeading || ca === undefined) return;
    if (ca.retired.length === 0 && !this.#isPromoted(ca)) return;
    this.#timer ??= clock.after(delay, () => {
      this.#timer = undefined;
      void provider
        .change(async (before) => before && this.#tidied(before))
        .catch((error: unknown) => logger.log("error", "error pruning CA roots", { error: messageOf(error) }))
        .finally(() => this.#tidyAfter(tidyInterval));
    });
  }

  async #tidied(before: CaRecord): Promise<CaFields> {
    const tools = this.#options.provider.tools();
    const now = tools.clock.wall();
    const ca = pruneRoots(before, now);
    if (this.#isPromoted(ca)) return carryOverRoots(ca, await newCa(tools, ca.root.clusterId, ca.configuration), now);
    return ca;
  }

  /** A secondary datacenter that has become the primary lacks the root's key. */
  #isPromoted(ca: CaRecord): boolean {
    return ca.intermediate !== "" && isPrimaryDatacenter(this.#options.config);
  }

  async #follow(readOptions: PrimaryReadOptions): Promise<LogIndex> {
    const { provider, config, clock } = this.#options;
    const { root, index } = await this.#primaryRoot(readOptions);
    await provider.change(async (before) => {
      const configuration = before?.configuration ?? initialCaConfiguration(config.connect);
      const { cert, key } = (await this.#keptUnder(root, before)) ?? (await this.#signedUnder(root, configuration, readOptions));
      const keyId = formatColonHex((await provider.tools().certificates.describe(cert)).keyId);
      const own = { ...before?.root, ...root, keyId, intermediates: [...root.intermediates, cert] };
      const after = { ...before, root: own, key, intermediate: cert, retired: [], configuration };
      return readOptions.cancel.aborted ? before : carryOverRoots(before, after, clock.wall());
    });
    return index;
  }

  async #primaryRoot(readOptions: PrimaryReadOptions): Promise<{ readonly root: CaRoot; readonly index: LogIndex }> {
    const { meta, result } = await this.#options.datacenters
      .store(readOptions.datacenter)
      .read<"caRoots">({ kind: "caRoots" }, readOptions);
    const active = result.roots.find(({ id }) => id === result.activeId);
    if (active === undefined) throw new Error("The primary datacenter has no active root yet");
    const { createIndex: _created, modifyIndex: _modified, ...root } = active;
    return { root: { ...root, clusterId: result.trustDomain.replace(/\..*/, "") }, index: meta.index };
  }

  /**
   * Undefined if the intermediate is missing, of another root, past half of its lifetime, or has
   * another kind of key than the configuration names.
   */
  async #keptUnder(root: CaRoot, ca: CaRecord | undefined): Promise<CertificateWithKey | undefined> {
    const { certificates, clock } = this.#options.provider.tools();
    if (ca?.root.id !== root.id || ca.root.clusterId !== root.clusterId || ca.intermediate === "") return undefined;
    const { notBefore, notAfter, keyKind } = await certificates.describe(ca.intermediate);
    if (!deepEqual(keyKind, parseCaSettings(ca.configuration).keyKind)) return undefined;
    return clock.wall() < (notBefore + notAfter) / 2 ? { cert: ca.intermediate, key: ca.key } : undefined;
  }

  async #signedUnder(root: CaRoot, configuration: CaConfiguration, readOptions: PrimaryReadOptions): Promise<CertificateWithKey> {
    const tools = this.#options.provider.tools();
    const { certificates } = tools;
    const keys = await certificates.createKeys(parseCaSettings(configuration).keyKind);
    const request = await certificates.createRequest(keys, uniqueCaSubjectNames(tools, root.clusterId, "sec"));
    const cert = await this.#options.datacenters.store(readOptions.datacenter).call(signIntermediateCall(request), readOptions);
    const { publicKey, isAuthority } = await certificates.describe(cert);
    if (publicKey !== keys.publicKey || !isAuthority)
      throw new Error("The primary datacenter has sent no CA certificate for our key");
    if ((await this.#primaryRoot(readOptions)).root.id !== root.id)
      throw new Error("The primary datacenter has changed its root meanwhile");
    return { cert, key: keys.privateKey };
  }
}
