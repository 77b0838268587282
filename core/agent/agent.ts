/**
 * One agent: assembled, started, reloaded, stopped.
 *
 *   HTTP, DNS, CLI… (plugins) ──AgentApi──► Role.store: the catalog, here (server) or through servers (client)
 *                                  ├──────► Registrations ──► LocalState ──► AntiEntropy ──► store.write
 *                                  │             └──────► ChecksDriver
 *                                  └──────► Role.cluster: gossip, who leads, which datacenters there are
 *
 *   new ──start()──► running ──leave()──► left ──stop()──► stopped
 *                       └──────────────── stop() ────────────┘
 *
 *   server/, client/      the two roles; role.ts is what they share
 *   leader/, bootstrap/   a server's leader routines, and its first Raft configuration
 *   members/              gossip
 *   local/, checks/       the services and checks of this agent, and running the checks
 *   acl/                  ACL enforcement
 *   requests/             the busiest callers, slow requests and audit events
 *   cache/, events/       the agent cache, and user events
 *   cluster-warnings/     the warnings of the other agents
 *   extension.ts          for plugins that extend a server
 *
 * The agent never looks for a runtime. Every port is a constructor argument, so the simulator runs
 * this same file.
 */

import { type Bytes, emptyBytes } from "../base/bytes.ts";
import { AgentError, assert, messageOf, rejected } from "../base/errors/errors.ts";
import type { Millis } from "../base/types/ids.ts";
import type { StringMap } from "../base/types/json.ts";
import { reloadFailed, restartRequired } from "../base/warnings/configuration.ts";
import { WarningGroup } from "../base/warnings/group.ts";
import { Warnings } from "../base/warnings/warnings.ts";
import { type AgentConfig, effectiveNodeMeta, type ListenAddress } from "../config/config.ts";
import { keyOfField, planReload } from "../config/reload.ts";
import { type AclApi, disabledAclApi } from "../interfaces/api/acl.ts";
import type { AgentApi } from "../interfaces/api/agent.ts";
import type { ChangesOptions } from "../interfaces/api/changes.ts";
import type { InternalClusterApi, Member } from "../interfaces/api/cluster.ts";
import type { AutoJoinResult, AutoJoinSource } from "../interfaces/api/discovery.ts";
import type { EventsApi } from "../interfaces/api/events.ts";
import type { LocalApi } from "../interfaces/api/local.ts";
import type { PluginStatus } from "../interfaces/api/plugins.ts";
import { decodedServiceTags } from "../interfaces/endpoints/wire/service-list.ts";
import { authorizeRequest } from "../interfaces/operations/admit.ts";
import { iterateChanges } from "../interfaces/operations/changes.ts";
import { checkTypes } from "../interfaces/plugin/check-types.ts";
import { createHooks, type Hooks } from "../interfaces/plugin/hooks.ts";
import { type AnyPlugin, PluginHost } from "../interfaces/plugin/host.ts";
import { addressSources, auditListeners, type ExtensionPoint, gaugeEmitters, metricSinks } from "../interfaces/plugin/plugin.ts";
import { memberCallHandlers } from "../interfaces/plugin/server.ts";
import { pauseAwareClock } from "../ports/clock.ts";
import type { Clock, Logger, LogLevel, MetricListener, Runtime, Storage } from "../ports/mod.ts";
import type { MemberEventKind } from "../protocols/serf/members.ts";
import { CacheBudget } from "../scheduling/limits/cache-budget.ts";
import { withTimeout } from "../scheduling/time/with-timeout.ts";
import { DenialLog } from "../state/acl/denials.ts";
import { permissionsTo } from "../state/acl/operations.ts";
import type { Change } from "../state/catalog/model/changes.ts";
import { AgentTls } from "../tls/tls.ts";
import { proconsulVersion } from "../version.ts";
import { withDefaultAndRecoveryTokens } from "./acl/acl.ts";
import { AgentStore } from "./agent-store.ts";
import { AgentCache } from "./cache/cache.ts";
import { ChecksDriver } from "./checks/driver.ts";
import { PluginCheckTypes } from "./checks/plugin-types.ts";
import { ClusterWarnings } from "./cluster-warnings/cluster-warnings.ts";
import { Events } from "./events/events.ts";
import { FailureReceiver } from "./failure-receiver.ts";
import { FailureSender } from "./failure-sender.ts";
import { withWriteWarnings } from "./file-warnings.ts";
import { AntiEntropy } from "./local/anti-entropy.ts";
import { CentralConfig } from "./local/central-config.ts";
import { CoordinateSender } from "./local/coordinate.ts";
import { LocalState } from "./local/local.ts";
import { createLocalPersistence, type LocalPersistence } from "./local/persisted.ts";
import { Reboot } from "./local/reboot.ts";
import { Registrations } from "./local/registrations.ts";
import { discoveryStats } from "./members/discovery.ts";
import { encryptProblems } from "./members/keyring-files.ts";
import { ConfiguredJoins } from "./members/retry-join.ts";
import { AgentMetrics, metricsSettings } from "./metrics.ts";
import type { NetworkComponents } from "./network.ts";
import { PauseDetector } from "./pause-detector.ts";
import { Readiness } from "./readiness.ts";
import { RequestMonitor } from "./requests/requests.ts";
import { aclCheckedOperatorApis, type Role, type RoleOptions } from "./role.ts";
import { exposureWarning, missingAgentTokenWarning } from "./security-warnings.ts";
import type { createServer } from "./server/server.ts";
import { AgentTokens } from "./tokens.ts";
import { WarningReporter } from "./warning-reporter.ts";

const memberHooks = { join: "memberJoined", update: "memberUpdated", failed: "memberFailed", leave: "memberLeft" } as const;

export interface AgentDependencies {
  readonly runtime: Runtime;
  readonly storage: Storage;
  readonly config: AgentConfig;
  readonly nodeId: string;
  readonly plugins: readonly AnyPlugin[];
  /** Required if `config.server` is set. It is passed in, so that a client need not load it. */
  readonly createServer: typeof createServer | undefined;
  /** Without it, the agent has no gossip and no RPC listener, and serves its own process alone. */
  readonly network?: NetworkComponents | undefined;
  /**
   * Reads the configuration sources again. If this is missing, a reload keeps the configuration,
   * and only reads the registrations again.
   */
  readonly readConfig?: () => Promise<AgentConfig>;
  /** Files and directories that `readConfig` reads. They are watched if so configured. */
  readonly configFiles?: readonly string[];
  readonly setLogLevel?: (level: LogLevel) => void;
  /**
   * Called when the agent cannot go on, because its disk failed, and when it was told to leave. The
   * owner then stops the agent and exits with this code. `failure` is the error that stopped Raft.
   */
  readonly onEnd?: (code: number, failure?: string) => void;
  /**
   * Called when the agent has joined the others that the configuration names, or when it runs if
   * there are none. May be called again.
   */
  readonly onJoined?: () => void;
}

/** How long plugins may take to finish their work. */
const pluginStopDeadline: Millis = 500;
/** How long a stopping agent waits for its disk, which may never answer. */
const storageStopMax: Millis = 10_000;

export class Agent implements AgentApi {
  readonly nodeId: string;
  readonly version: string;
  readonly acl: AclApi;
  readonly tokens: AgentTokens;
  readonly store: AgentStore;
  readonly cache: AgentCache;
  readonly cacheBudget: CacheBudget;
  readonly requests: RequestMonitor;
  readonly local: LocalApi;
  readonly tls: AgentTls;
  readonly cluster: InternalClusterApi;
  readonly events: EventsApi;
  readonly snapshots: Role["snapshots"];
  readonly keyring: Role["keyring"];
  readonly autopilot: Role["autopilot"];
  readonly hooks: Hooks;
  readonly warnings: Warnings;
  readonly clusterWarnings: ClusterWarnings;

  readonly #dependencies: AgentDependencies;
  readonly #logger: Logger;
  readonly #role: Role;
  readonly #readiness: Readiness;
  readonly #localState: LocalState;
  readonly #registrations: Registrations;
  readonly #central: CentralConfig | undefined;
  readonly #antiEntropy: AntiEntropy;
  readonly #failureSender: FailureSender;
  readonly #failureReceiver: FailureReceiver | undefined;
  readonly #reboot: Reboot;
  readonly #coordinateSender: CoordinateSender;
  readonly #joins: ConfiguredJoins;
  readonly #joinWarnings: WarningGroup;
  readonly #plugins: PluginHost;
  readonly #metrics: AgentMetrics;
  readonly #warningReporter: WarningReporter;
  /** The periodic tasks that have failed since their last success. Each is logged once. */
  readonly #loggedFailures = new Set<string>();
  readonly #pauses: PauseDetector;
  #config: AgentConfig;
  #reloading: Promise<unknown> = Promise.resolve();
  #checks: ChecksDriver | undefined;
  #unfollowFiles: (() => void) | undefined;
  #unfollowRuntimeWarnings: (() => void) | undefined;
  #stopping: Promise<void> | undefined;
  #onTokenSet: (() => void) | undefined;
  #left = false;
  #isStopped = false;

  constructor(dependencies: AgentDependencies) {
    const { runtime, config, nodeId, plugins } = dependencies;
    const { clock, crypto, random, metrics, host } = runtime;
    const warnings = new Warnings(clock);
    const storage = withWriteWarnings(dependencies.storage, warnings);
    const logger = runtime.logger.child("agent");
    const tokens = this.#createTokens(storage, logger);
    const state = new LocalState(clock);
    this.tokens = tokens;
    this.#dependencies = { ...dependencies, storage };
    this.#config = config;
    this.#logger = logger;
    this.#localState = state;
    this.warnings = warnings;
    this.#pauses = new PauseDetector(clock, warnings);
    this.#warningReporter = new WarningReporter({ logger, metrics });
    this.#configureMetrics([]);
    this.nodeId = nodeId;
    this.cacheBudget = new CacheBudget(runtime);
    this.tls = new AgentTls(runtime, config, logger, this.warnings);
    this.version = config.reportedVersion;
    this.hooks = createHooks((hook, error) => logger.log("error", "a hook listener failed", { hook, error: messageOf(error) }));

    this.requests = this.#createRequestMonitor();
    const events = this.#createEvents();
    this.#role = this.#createRole(events);
    this.#readiness = new Readiness(clock, this.#role);
    const { cluster, rpc, server, client } = this.#role;
    const { autopilot, snapshots, keyring } = aclCheckedOperatorApis(this, this.#role);
    this.#reboot = this.#createReboot();
    const store = this.#createStore();
    const acl = config.acl.isEnabled
      ? withDefaultAndRecoveryTokens(this.#role.acl, { clock, crypto, config, tokens })
      : disabledAclApi;
    this.store = store;
    this.acl = acl;
    const cacheOptions = { clock, random: random.fork("cache"), metrics, store, acl, tokens, config: () => this.#config };
    this.cache = new AgentCache(cacheOptions, this.cacheBudget);
    this.cluster = cluster;
    this.events = events;
    this.autopilot = autopilot;
    this.snapshots = snapshots;
    this.keyring = keyring;
    this.clusterWarnings = new ClusterWarnings({ clock, random: random.fork("warnings"), agent: this, role: this.#role });

    const persisted =
      config.dataDir === undefined
        ? undefined
        : createLocalPersistence({ files: storage.files, crypto, clock, logger, warnings });
    if (config.enableCentralServiceConfig)
      this.#central = new CentralConfig({ clock, logger, warnings, tokens, state, cache: this.cache, persisted });
    this.#registrations = this.#createRegistrations(persisted);
    this.local = this.#registrations;
    const node = () => this.#nodeInfo();
    this.#antiEntropy = new AntiEntropy({
      clock,
      random: random.fork("anti-entropy"),
      logger,
      tokens,
      state,
      node,
      cluster,
      store,
      warnings: this.warnings,
    });
    const syncFull = () => this.#antiEntropy.syncFull();
    this.#failureSender = new FailureSender({ clock, random: random.fork("failures"), state, role: this.#role, syncFull });
    this.#failureReceiver = server && new FailureReceiver({ server, logger });
    this.#coordinateSender = new CoordinateSender({
      clock,
      random: random.fork("coordinate"),
      logger,
      config,
      tokens,
      cluster,
      store,
      warnings: this.warnings,
    });
    this.#joins = this.#createJoins();
    this.#joinWarnings = new WarningGroup(this.warnings);
    this.#metrics = new AgentMetrics({ clock, metrics, host, version: this.version, onSample: () => this.#onSecond() });
    const { sections } = config;
    this.#plugins = new PluginHost({
      plugins,
      runtime,
      logger,
      agent: this,
      hooks: this.hooks,
      sections,
      files: storage.files,
      rpc,
      server,
      client,
    });
  }

  /** Becomes true during `stop`, after the plugins have drained. Until then, they may use it. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get config(): AgentConfig {
    return this.#config;
  }

  /**
   * Returns the addresses on which a listener is bound: "http", "dns", "serf_lan", "serf_wan",
   * "server".
   */
  addresses(listener: string): readonly ListenAddress[] {
    const own = this.cluster.address(listener);
    return own === undefined ? this.#plugins.addresses(listener) : [own];
  }

  /** Returns what the plugins have registered at a point. */
  extensions<Extension>(point: ExtensionPoint<Extension>): readonly Extension[] {
    return this.#plugins.extensions(point);
  }

  plugins(): readonly PluginStatus[] {
    return this.#plugins.statuses();
  }

  /** Lets the plugins register their extensions. `start` does this, too. */
  async setUpPlugins(): Promise<void> {
    await this.#plugins.setUp();
    if (this.extensions(memberCallHandlers).length > 1)
      throw new AgentError("config-invalid", { message: "Two plugins extend memberCallHandlers. Leave one of them out" });
  }

  /** Checks the services and checks of the configuration as `start` does, but registers none. */
  validateDefinitions(): Promise<void> {
    return this.#registrations.validateFiles();
  }

  async start(): Promise<void> {
    for (const warning of this.#config.warnings) this.#logger.log("warn", warning);
    this.#unfollowRuntimeWarnings = this.#dependencies.runtime.warnings?.forwardTo(this.warnings);
    try {
      this.cacheBudget.caches.push(decodedServiceTags);
      this.cacheBudget.start();
      await this.tokens.load();
      if (this.#dependencies.network) this.#warnAboutSecurity();
      await this.tls.start();
      // Comes before anybody can ask. Others would believe an agent that denies the services it
      // has.
      await this.setUpPlugins();
      this.#configureMetrics(this.#plugins.extensions(metricSinks));
      this.requests.auditTo(this.#plugins.extensions(auditListeners));
      await this.#central?.load();
      await this.#registrations.loadAll();
      const { bootId } = this.#dependencies.runtime;
      if (bootId !== undefined && !this.#config.snapshotCopy) await this.#reboot.load(await bootId());
      await this.#role.start();
      this.#central?.start();
      this.#metrics.start();
      await this.#plugins.start();
      if (!this.#config.snapshotCopy) this.#startSyncing();
      this.#joins.start();
      if (this.#config.autoReloadConfig) this.#followFiles();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #warnAboutSecurity(): void {
    const { acl, server } = this.#config;
    const exposure = exposureWarning(this.#config);
    if (exposure !== undefined) this.#logger.log("warn", exposure);
    if (!server && acl.isEnabled && acl.defaultPolicy === "deny" && this.tokens.get("agent") === "")
      this.#logger.log("warn", missingAgentTokenWarning);
  }

  #startSyncing(): void {
    this.#logger.log("info", "started state syncer");
    // A new server has its token a moment after the first election. Until then, ACLs would refuse
    // it.
    if (this.#config.acl.issuesAgentTokens && this.tokens.get("agent") === "")
      void this.#antiEntropy.pausedFor(() => new Promise((resolve) => (this.#onTokenSet = resolve)));
    this.#antiEntropy.start();
    this.#reboot.start();
    if (!this.#config.disableCoordinates) this.#coordinateSender.start();
  }

  /** Resolves when a leader is known and the catalog holds this agent's node. */
  async ready(): Promise<void> {
    await this.#role.ready();
    await this.#antiEntropy.settled();
  }

  notReadyReason(): Promise<string | undefined> {
    return this.#readiness.notReadyReason();
  }

  /**
   * Takes over the whole new configuration, or none of it: an error in it rejects with
   * `config-invalid`. Reloads run one after the other. Like a registration, a reload waits for
   * the catalog.
   */
  async reload(): Promise<readonly string[]> {
    const reloaded = this.#reloading.then(() => this.#reload());
    this.#reloading = reloaded.catch((error: unknown) => this.#onReloadFailed(error));
    const restartKeys = await reloaded;
    await this.#antiEntropy.sent(this.#localState.unsentKeys());
    return restartKeys;
  }

  /** Reloads the configuration when its files change. Keeps the old one if a file is invalid. */
  #followFiles(): void {
    const { runtime, readConfig, configFiles = [] } = this.#dependencies;
    if (runtime.fileWatch === undefined || readConfig === undefined) return;
    const reloadIfDifferent = async (): Promise<void> => {
      const read = await readConfig().catch((error: unknown) => {
        this.#onReloadFailed(error);
        throw error;
      });
      const { applied, ignored } = planReload(this.#config, read);
      if (applied.length + ignored.length === 0) return this.#onReloaded([]);
      this.#logger.log("info", "Configuration files have changed. Reloading configuration...");
      await this.reload();
    };
    this.#unfollowFiles = runtime.fileWatch.follow(configFiles, () => {
      reloadIfDifferent().catch((error: unknown) =>
        this.#logger.log("error", "Failed to reload configuration", { error: messageOf(error) }),
      );
    });
  }

  async #reload(): Promise<readonly string[]> {
    const { readConfig, setLogLevel } = this.#dependencies;
    const before = this.#config;
    let next = before;
    let restartKeys: readonly string[] = [];
    if (readConfig !== undefined) {
      const plan = planReload(before, this.hooks.filter("reloadConfig", await readConfig()));
      for (const warning of plan.config.warnings) if (!before.warnings.includes(warning)) this.#logger.log("warn", warning);
      restartKeys = [...new Set(plan.ignored.map(keyOfField))];
      for (const key of restartKeys) this.#logger.log("warn", "this setting takes effect only after a restart", { key });
      next = plan.config;
    }
    const certificates = await this.tls.load(next.tls).catch((error: unknown) => {
      throw new AgentError("config-invalid", { message: `Failed reloading tls configuration: ${messageOf(error)}` });
    });
    this.#config = next;
    try {
      await this.#antiEntropy.pausedFor(async () => {
        await this.#registrations.reloadAll();
        this.tokens.onReloaded(before.acl);
        this.#reboot.retryNow();
      });
    } catch (error) {
      this.#config = before;
      throw error;
    }
    this.tls.use(certificates);
    setLogLevel?.(this.#config.logLevel);
    this.#configureMetrics(this.#plugins.extensions(metricSinks));
    this.hooks.notify("configReloaded", this.#config);
    this.#onReloaded(restartKeys);
    await this.#role.reconfigure?.();
    return restartKeys;
  }

  #onReloadFailed(error: unknown): void {
    // A syntax error may quote the file, such as a token that lacks its quotes.
    const cause = messageOf(error).replace(/(At \d+:\d+): .*/s, "$1: invalid syntax. consul validate shows the details");
    this.warnings.raise(reloadFailed, cause);
  }

  /** Called when the agent runs with its configuration files, except for `restartKeys`. */
  #onReloaded(restartKeys: readonly string[]): void {
    this.warnings.clear(reloadFailed);
    if (restartKeys.length === 0) this.warnings.clear(restartRequired);
    else this.warnings.raise(restartRequired, `These settings have changed: ${restartKeys.join(", ")}`);
  }

  changes(options: ChangesOptions = {}): AsyncIterableIterator<Change> {
    return iterateChanges(this.store, this.#dependencies.runtime.clock, options);
  }

  async leave(options: { readonly force?: boolean } = {}): Promise<void> {
    if (this.#left) return;
    const rejectReason = options.force === true ? undefined : this.#role.leaveRejectReason();
    if (rejectReason !== undefined) throw rejected(rejectReason);
    this.#left = true;
    this.#readiness.stop();
    this.#joins.stop();
    await this.#plugins.drain();
    // The leader now takes this node out of the catalog. Anti-entropy would put it back.
    this.#antiEntropy.stop();
    this.#coordinateSender.stop();
    await this.#role.leave();
    // Gives requests that other agents have already sent the time to be answered.
    if (this.#dependencies.network && this.#config.server) await this.#pause(this.#config.leaveDrainTime);
    this.#logger.log("info", "Graceful exit completed");
    this.#dependencies.onEnd?.(0);
  }

  /**
   * Rejects with `timeout` if the disk hangs. The data directory then stays locked until the
   * process ends, because the disk may still write to it.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  stats(): Readonly<Record<string, StringMap>> {
    const { host, name } = this.#dependencies.runtime;
    const checks = [...this.#localState.checks.values()];
    const { writeFailure } = this.#registrations;
    const processors = host?.processors?.();
    return {
      agent: {
        check_monitors: String(checks.filter(({ check }) => check.type === "script").length),
        check_ttls: String(checks.filter(({ check }) => check.type === "ttl").length),
        checks: String(checks.length),
        services: String(this.#localState.services.size),
        ...(writeFailure !== undefined && { write_failure: writeFailure }),
      },
      build: { prerelease: "", proconsul: proconsulVersion, revision: "", version: this.version, version_metadata: "" },
      ...this.#role.stats(),
      ...discoveryStats(this.discovered()),
      ...this.tls.expiry.stats(),
      runtime: {
        ...(processors && { arch: processors.architecture, cpu_count: String(processors.count) }),
        os: host?.platform ?? "",
        version: name,
      },
    };
  }

  discovered(): readonly AutoJoinResult[] {
    return this.#joins.discoveries.latest;
  }

  #openSource(entry: string, pool: "lan" | "wan"): AutoJoinSource {
    const [open] = this.#plugins.extensions(addressSources);
    if (open !== undefined) return open(entry, pool);

    const missing = this.#dependencies.network ? 'the plugin "auto-join"' : "sockets, and this agent has none";
    throw new AgentError("not-supported", { message: `Joining by provider= needs ${missing}` });
  }

  async #stop(): Promise<void> {
    this.#logger.log("info", "Requesting shutdown");
    this.#readiness.stop();
    await this.#plugins.drain();
    this.#isStopped = true;
    this.hooks.notify("agentStopping", {});
    this.#unfollowFiles?.();
    this.#unfollowRuntimeWarnings?.();
    this.tls.stop();
    this.#joins.stop();
    this.#metrics.stop();
    this.#reboot.stop();
    this.#antiEntropy.stop();
    this.#coordinateSender.stop();
    const written = this.#registrations.stop();
    this.#central?.stop();
    this.cache.stop();
    this.cacheBudget.stop();
    this.#role.quiesce();
    await this.#plugins.stop(pluginStopDeadline);
    const { clock } = this.#dependencies.runtime;
    const deadline = clock.monotonic() + storageStopMax;
    await endsBy(clock, deadline, this.#role.stop(), "pending writes to the Raft log, snapshots and member list");
    const closed = written.then(() => this.#dependencies.storage.close());
    await endsBy(clock, deadline, closed, "pending file writes");
    await this.requests.flushAudit();
    this.#logger.log("info", "shutdown complete");
  }

  #createTokens({ files }: Storage, logger: Logger): AgentTokens {
    const onSet = (): void => {
      this.#onTokenSet?.();
      this.#reboot.retryNow();
      this.#antiEntropy.syncFull();
      this.#central?.refresh();
    };
    return new AgentTokens({ config: () => this.#config.acl, files, logger, onSet });
  }

  #createRequestMonitor(): RequestMonitor {
    const { runtime, config } = this.#dependencies;
    const remoteServers = () => this.cluster.members("wan").filter(({ tags }) => tags["dc"] !== config.datacenter);
    return new RequestMonitor({
      clock: runtime.clock,
      logger: this.#logger,
      metrics: runtime.metrics,
      hasAcls: config.acl.isEnabled,
      tokens: this.tokens,
      acl: () => this.acl,
      members: () => [...this.cluster.members("lan"), ...(config.server ? remoteServers() : [])],
    });
  }

  #createStore(): AgentStore {
    const { runtime, config } = this.#dependencies;
    const { clock, metrics } = runtime;
    // The servers of a client may have ACLs although the client has not.
    const tokens = config.acl.isEnabled || !config.server ? this.tokens : undefined;
    const limits = () => this.#config.limits;
    return new AgentStore({
      store: this.#role.store,
      clock,
      limits,
      requestLimiter: this.#role.requestLimiter,
      logger: runtime.logger.child("agent"),
      warnings: this.warnings,
      metrics,
      tokens,
      auditContext: { config: () => config, catalog: this.#role.server?.catalog },
      reboot: this.#reboot,
      onSessionCreated: () => this.#checks?.persistSessionChecks(),
    });
  }

  /** A server needs no token for its own node. */
  #createReboot(): Reboot {
    const { runtime, storage, config } = this.#dependencies;
    const { server, store } = this.#role;
    return new Reboot({
      clock: runtime.clock,
      logger: this.#logger,
      warnings: this.warnings,
      files: storage.files,
      node: () => this.#nodeInfo(),
      store: server?.store ?? store,
      token: () => (server === undefined ? this.tokens.toSend(this.tokens.get("agent")) : ""),
      mayHideSessions: server === undefined && config.acl.isEnabled,
    });
  }

  #createJoins(): ConfiguredJoins {
    const { runtime, config, onEnd, onJoined } = this.#dependencies;
    return new ConfiguredJoins({
      clock: runtime.clock,
      random: runtime.random.fork("discovery"),
      logger: this.#logger,
      config,
      cluster: this.cluster,
      open: (entry, pool) => this.#openSource(entry, pool),
      onExhausted: () => onEnd?.(1),
      onJoined: () => onJoined?.(),
    });
  }

  #createEvents(): Events {
    return new Events({
      config: () => this.#config,
      local: this.#localState,
      crypto: this.#dependencies.runtime.crypto,
      clock: this.#dependencies.runtime.clock,
      logger: this.#logger,
      send: async (name, payload, where) =>
        this.#role.fireEvent(name, payload, await authorizeRequest(this, where, permissionsTo.fire(name))),
      onEvent: (event) => this.hooks.notify("userEvent", event),
    });
  }

  #createRole(events: Events): Role {
    const { config, createServer, onEnd } = this.#dependencies;
    const network = config.snapshotCopy ? undefined : this.#dependencies.network;
    const options: RoleOptions = {
      ...this.#dependencies,
      createPool: network?.createPool,
      tls: this.tls,
      currentConfig: () => this.#config,
      tokens: this.tokens,
      cacheBudget: this.cacheBudget,
      requests: this.requests,
      warnings: this.warnings,
      denials: new DenialLog(this.#dependencies.runtime.clock),
      logger: this.#logger,
      onMember: (member, change) => this.#onMember(member, change),
      onUserEvent: (payload, time) => events.receive(payload, time),
      onCall: (request, callerAddress) => this.#onCall(request, callerAddress),
      onDirectMessage: (from, payload) => {
        this.clusterWarnings.receive(from, payload);
        this.#failureReceiver?.receive(from, payload);
      },
      joinProgress: () => this.#joins.lanProgress,
      agentRpcMethods: () => this.clusterWarnings.rpcMethods(),
      extensions: (point) => this.extensions(point),
      onLeaderChanged: (leader) => this.hooks.notify("leaderChanged", { leader }),
      onFullSyncNeeded: () => {
        // One cause is a restore, which can bring sessions back.
        this.#checks?.persistSessionChecks();
        this.#reboot.retryNow();
        this.#antiEntropy.syncFull();
      },
      onEnd: (code, failure) => onEnd?.(code, failure),
    };
    if (config.server) {
      assert(createServer !== undefined, "a server is given createServer");
      return createServer(options, network);
    }
    if (network !== undefined) return network.createClient(options);
    throw new AgentError("config-invalid", {
      message: "A client agent reaches its servers through sockets: start it with them, or as a server (server = true)",
    });
  }

  /** Also creates the driver that runs the checks. */
  #createRegistrations(persisted: LocalPersistence | undefined): Registrations {
    const { runtime } = this.#dependencies;
    const { clock, random } = runtime;
    const logger = this.#logger;
    const pluginTypes = new PluginCheckTypes({
      types: () => this.extensions(checkTypes),
      allowedRemotely: this.#config.allowRemoteCheckTypes,
    });
    const registrations = new Registrations({
      pluginTypes,
      state: this.#localState,
      config: () => this.#config,
      hooks: this.hooks,
      logger,
      warnings: this.warnings,
      clock,
      random: random.fork("registrations"),
      admit: (bytes) => this.#role.admitRegistration?.(bytes),
      persisted,
      central: this.#central,
      sent: (keys) => this.#antiEntropy.sent(keys),
    });
    const driver = new ChecksDriver({
      ...runtime,
      clock: pauseAwareClock(clock),
      random: random.fork("checks"),
      logger,
      pluginTypes,
      agentTls: () => this.tls.forChecks(),
      outputMaxSize: () => this.#config.checkOutputMaxSize,
      localState: this.#localState,
      nodeName: this.#config.nodeName,
      sessions: {
        index: () => this.#role.server?.catalog.sessionsIndex ?? 0,
        hasSession: (checkId) => this.#role.server?.catalog.hasSessionOnCheck(this.#config.nodeName, checkId) ?? false,
      },
      followNode: ({ node, token }, onResult, onError) =>
        this.cache.follow<"nodeInfo">(
          { kind: "nodeInfo", node },
          { consistency: "default", token },
          ({ result }) => onResult(result),
          onError,
        ),
      onResult: (checkId, status, output) => registrations.onCheckResult(checkId, status, output),
      onReap: (serviceId, checkId) => void registrations.onReap(serviceId, checkId),
    });
    this.#checks = driver;
    registrations.attach(driver);
    return registrations;
  }

  /** Called once a second. */
  #onSecond(): void {
    this.#attempt("Failed to update the metrics", () => this.#emitMetrics());
    this.#attempt("Failed to update the warnings", () => this.#updateWarnings());
    this.#attempt("Failed to report failing checks", () => this.#failureSender.tick());
  }

  /** An error must stop neither the other periodic tasks nor the next run of this one. */
  #attempt(failure: string, task: () => void): void {
    try {
      task();
      this.#loggedFailures.delete(failure);
    } catch (error) {
      if (!this.#loggedFailures.has(failure)) this.#logger.log("error", failure, { error: messageOf(error) });
      this.#loggedFailures.add(failure);
    }
  }

  #emitMetrics(): void {
    this.#role.emitMetrics();
    this.tls.expiry.emitMetrics();
    this.cache.emitMetrics();
    for (const emit of this.#plugins.extensions(gaugeEmitters)) emit();
    const { metrics } = this.#dependencies.runtime;
    metrics.gauge("registrations.cannot_write").set(this.#registrations.writeFailure === undefined ? 0 : 1);
  }

  /** Raises the warnings that follow from the current state, and then reports the whole list. */
  #updateWarnings(): void {
    this.#role.updateWarnings();
    this.#joinWarnings.set([...this.#joins.problems(), ...encryptProblems(this.#config, this.#role.gossipKeys())]);
    this.#pauses.tick();
    this.#plugins.raiseWarnings();
    this.#warningReporter.report(this.warnings.list());
    this.clusterWarnings.tick();
  }

  #configureMetrics(sinks: readonly MetricListener[]): void {
    const { metrics, host } = this.#dependencies.runtime;
    metrics.configure?.(metricsSettings(this.#config.telemetry, { host, sinks }));
  }

  /** An empty answer tells the caller that no plugin here takes calls. */
  async #onCall(request: Bytes, callerAddress: string): Promise<Bytes> {
    const [handler] = this.extensions(memberCallHandlers);
    return handler?.(request, callerAddress) ?? emptyBytes;
  }

  #onMember(member: Member, change: MemberEventKind): void {
    // This also covers `consul join`, at this agent or at another one.
    if (member.status === "alive" && member.name !== this.#config.nodeName) {
      this.clusterWarnings.onJoined();
      this.#dependencies.onJoined?.();
    }
    if (member.status === "failed") this.clusterWarnings.onMemberFailed();

    // A member that is reaped has already been reported as failed or left.
    if (change !== "reap") this.hooks.notify(memberHooks[change], member);
  }

  #nodeInfo() {
    const { nodeName, advertiseAddr, datacenter, taggedAddresses, locality } = this.#config;
    return {
      id: this.nodeId,
      node: nodeName,
      address: advertiseAddr,
      datacenter,
      taggedAddresses,
      meta: effectiveNodeMeta(this.#config),
      ...(locality && { locality }),
    };
  }

  #pause(delay: Millis): Promise<void> {
    return new Promise((resolve) => this.#dependencies.runtime.clock.after(delay, resolve));
  }
}

function endsBy(clock: Clock, deadline: Millis, completion: Promise<void>, what: string): Promise<void> {
  const message = `Abandoned ${what}: the disk has not responded for ${storageStopMax / 1000} s`;
  return withTimeout(clock, Math.max(0, deadline - clock.monotonic()), completion, message);
}
