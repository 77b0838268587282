/**
 * Runs the agent's checks: it does the I/O of `ChecksMachine` (checks.ts) over HTTP, streams,
 * datagrams and processes.
 */

import { AgentError } from "../../base/errors/errors.ts";
import { deepEqual } from "../../base/objects/deep-equal.ts";
import { NameMap, sameName } from "../../base/text/names.ts";
import type { EpochMillis, LogIndex, Millis } from "../../base/types/ids.ts";
import { shadowedCheckKinds } from "../../config/definitions/check-kind.ts";
import type { CheckDefinition } from "../../config/definitions/definitions.ts";
import type { CheckOutcome } from "../../interfaces/plugin/check-types.ts";
import { missedDeadlineCutoff } from "../../ports/clock.ts";
import type { Alarms, Logger, Metrics, Random, Timer } from "../../ports/mod.ts";
import { takeDescriptors } from "../../ports/streams.ts";
import { backlogCutoff } from "../../scheduling/limits/backlog-aware-clock.ts";
import { Turns } from "../../scheduling/limits/turns.ts";
import { CancelSource } from "../../scheduling/time/cancel-source.ts";
import type { CheckFields, CheckStatus } from "../../state/catalog/model/records.ts";
import {
  type AliasInput,
  type AliasTarget,
  aliasOutcome,
  certainCheckOutcome,
  type LocalStateInput,
  RemoteAlias,
  type WatchNode,
} from "./alias.ts";
import { type CheckResult, type CheckRunRequest, type CheckRunStats, ChecksMachine, type ChecksMachineInput } from "./checks.ts";
import { runGrpc, runHttp2Ping, runSecureTcp, runUdp } from "./connections.ts";
import { OnDemandRuns } from "./on-demand.ts";
import { truncateOutput } from "./output.ts";
import { PersistedStatuses } from "./persisted-status.ts";
import { intervalMin, outputLimit, planCheck } from "./plan.ts";
import type { PluginCheckTypes } from "./plugin-types.ts";
import { RunSlots } from "./run-slots.ts";
import { type RunDependencies, type RunOptions, runHttp, runScript, runTcp, timedOutOutcome } from "./runs.ts";
import { findSessionChecks, type SessionsInput } from "./session-checks.ts";

export interface ChecksDriverOptions extends RunDependencies {
  readonly random: Random;
  /** Needed only together with `alarms`. */
  readonly sessions?: SessionsInput;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly alarms?: Alarms;
  readonly pluginTypes: PluginCheckTypes;
  /** The agent's `check_output_max_size`, in bytes. */
  readonly outputMaxSize: () => number;
  /** The state that alias checks depend on. */
  readonly localState: LocalStateInput;
  readonly nodeName: string;
  readonly followNode: WatchNode;
  /** Called for every result that counts, even if it repeats the last one. */
  readonly onResult: (checkId: string, status: CheckStatus, output: string) => void;
  /** Called when a check was critical for longer than `deregister_critical_service_after`. */
  readonly onReap: (serviceId: string, checkId: string) => void;
}

/** How often the driver polls for free descriptors, and for changes that affect aliases. */
const pollInterval: Millis = 1000;
/** A socket for each address family, or a script's pipe and the handle of its process. */
const descriptorsPerRun = 2;
/**
 * How long a program may take to die after its timeout. A program that waits for a dead disk or
 * file server cannot be killed.
 */
const dyingTime: Millis = 5000;

type Runner = (ports: ChecksDriverOptions, definition: CheckDefinition, options: RunOptions) => Promise<CheckOutcome>;

/** Runs a check of each kind once. */
const runners: Readonly<Record<Exclude<CheckRunRequest["kind"], "alias">, Runner>> = {
  http: runHttp,
  tcp: (ports, definition, limits) => (definition.tcpUseTls ? runSecureTcp : runTcp)(ports, definition, limits),
  grpc: runGrpc,
  udp: runUdp,
  h2ping: runHttp2Ping,
  os_service: ({ pluginTypes }, definition, limits) => pluginTypes.runBuiltIn("os_service", definition, limits),
  docker: ({ pluginTypes }, definition, limits) => pluginTypes.runBuiltIn("docker", definition, limits),
  script: runScript,
  plugin: ({ pluginTypes }, definition, limits) => pluginTypes.run(definition, limits),
};

export class ChecksDriver {
  readonly #options: ChecksDriverOptions;
  readonly #machine: ChecksMachine;
  readonly #demands: OnDemandRuns;
  /** Checks of plugins take a slot too, because they usually call `fetch`. */
  readonly #slots: RunSlots;
  readonly #definitions = new Map<string, CheckDefinition>();
  readonly #remoteAliases = new Map<string, RemoteAlias>();
  /** The runs that are due and have not started, by check ID, oldest first. */
  readonly #unstarted = new Map<string, (release: () => void, freeSlot: () => void) => void>();
  /** Cancels the current run of a check. The key is the check's ID. */
  readonly #cancels = new Map<string, CancelSource>();
  readonly #waiting: { set(value: number): void };
  /** Undefined until `resume`, so that loading the checks does not overwrite persisted statuses. */
  #statuses: PersistedStatuses | undefined;
  /** Valid until the sessions' index or a definition changes. */
  #sessionChecks: { readonly index: LogIndex; readonly ids: ReadonlySet<string> } | undefined;
  #timer: Timer | undefined;
  #timerAt: Millis = Number.POSITIVE_INFINITY;
  #poll: Timer | undefined;
  #turning = false;
  #isStarting = false;
  #stopped = false;
  #localVersion = -1;
  #byService = new NameMap<CheckFields[]>();

  constructor(options: ChecksDriverOptions) {
    this.#options = options;
    this.#machine = new ChecksMachine(options.random);
    this.#demands = new OnDemandRuns(options.clock);
    this.#slots = new RunSlots(options.httpClient?.concurrentRequestsMax ?? Number.POSITIVE_INFINITY);
    this.#waiting = options.metrics.gauge("checks.waiting");
  }

  /**
   * Replaces a check with the same ID. The first run starts at a random time within the interval. A
   * definition without a trigger does nothing.
   */
  add(definition: CheckDefinition): void {
    this.#set("add", definition);
  }

  /** Like `add`, but a check with the same ID keeps its timers and its counts of results. */
  update(definition: CheckDefinition): void {
    if (!deepEqual(definition, this.#definitions.get(definition.id))) this.#set("update", definition);
  }

  #set(kind: "add" | "update", definition: CheckDefinition): void {
    this.#cancel(definition.id);
    const plan = planCheck(definition);
    if (plan === undefined) {
      this.remove(definition.id);
      return;
    }
    if ("interval" in plan && definition.interval < intervalMin) {
      this.#options.logger.log("warn", "check has interval below minimum", { check: definition.id, minimum_interval: "1s" });
    }
    const ignored = shadowedCheckKinds(definition).join();
    if (ignored !== "") {
      const fields = { check: definition.id, runs: plan.kind, ignored };
      this.#options.logger.log("warn", "check has several targets, and only one runs; define a check for each", fields);
    }
    this.#reportRemoval(definition.id);
    this.#definitions.set(definition.id, definition);
    if (plan.kind === "alias") this.#followIfRemote(definition);
    this.#feed({ kind, plan });
    this.#keep(definition.id);
    // The new definition may tie an existing session to further checks.
    this.persistSessionChecks();
  }

  /** Like {@link ChecksMachine.isDueForReap}. */
  isDueForReap(id: string): boolean {
    return this.#machine.isDueForReap(this.#options.clock.monotonic(), id);
  }

  /** True if the runtime's alarms persist the status and the TTL of each check. */
  get persistsStatuses(): boolean {
    return this.#options.alarms !== undefined;
  }

  /** Restores the checks' state from their persisted alarms. Called once, when all are loaded. */
  resume(): void {
    const { alarms, clock } = this.#options;
    if (alarms === undefined) return;
    this.#statuses = new PersistedStatuses(alarms, clock);
    for (const id of this.#definitions.keys()) {
      const persistedStatus = this.#statuses.get(id);
      if (persistedStatus === undefined) this.#keep(id);
      else this.#machine.step(clock.monotonic(), { kind: "resume", id, persistedStatus });
    }
    this.#feed(this.#wake());
  }

  /** Stores the exact deadlines of the checks on which sessions depend, in case some are new. */
  persistSessionChecks(): void {
    if (this.#statuses === undefined) return;
    // A restore can change the sessions without changing their index.
    this.#sessionChecks = undefined;
    for (const id of this.#sessionCheckIds()) this.#keep(id);
  }

  /** The checks whose failure can invalidate a session. */
  #sessionCheckIds(): ReadonlySet<string> {
    const { sessions } = this.#options;
    if (sessions === undefined) return new Set();

    const index = sessions.index();
    if (this.#sessionChecks?.index !== index) {
      const ids = findSessionChecks([...this.#definitions.values()], sessions, this.#aliasInput);
      this.#sessionChecks = { index, ids };
    }
    return this.#sessionChecks.ids;
  }

  /** Updates of TTL checks may still be in the sockets after a pause, or in a queue under load. */
  #wake(): ChecksMachineInput {
    const { clock } = this.#options;
    return { kind: "wake", until: missedDeadlineCutoff(clock), ttlsUntil: backlogCutoff(clock) };
  }

  #keep(id: string): void {
    if (this.#statuses === undefined) return;
    const times = this.#machine.times(id);
    const check = this.#options.localState.checks.get(id)?.check;
    if (times === undefined || check === undefined) this.#statuses.delete(id);
    else
      this.#statuses.set(
        id,
        { ...times, status: check.status as CheckStatus, output: check.output },
        this.#sessionCheckIds().has(id),
      );
  }

  /** Requests wait for an alarm that is due, so the alarm of a run that waits must move with it. */
  #postponeAlarm(id: string, duration: Millis): void {
    if (this.#statuses === undefined) return;
    const now = this.#options.clock.monotonic();
    this.#machine.step(now, { kind: "delayed", id, until: now + duration });
    this.#keep(id);
  }

  /** Cancels the current run and drops its result. Does nothing if there is no such check. */
  remove(id: string): void {
    this.#cancel(id);
    this.#reportRemoval(id);
    this.#definitions.delete(id);
    this.#slots.setTimedOut(id, false);
    this.#sessionChecks = undefined;
    this.#feed({ kind: "remove", id });
    this.#keep(id);
  }

  #reportRemoval(id: string): void {
    const definition = this.#definitions.get(id);
    if (definition !== undefined) this.#options.pluginTypes.onRemoved(definition);
  }

  /**
   * Reports the result before it returns. Returns false if the check is not a TTL check. An update
   * from before a restart has only the `remaining` part of its TTL.
   */
  updateTtl(id: string, status: CheckStatus, output: string, remaining?: Millis): boolean {
    const definition = this.#definitions.get(id);
    if (definition === undefined || !this.#machine.hasTtl(id)) return false;
    const kept = truncateOutput(output, outputLimit(definition, this.#options.outputMaxSize()));
    this.#feed({ kind: "ttlUpdate", id, status, output: kept, remaining });
    return true;
  }

  definitionOf(id: string): CheckDefinition | undefined {
    return this.#definitions.get(id);
  }

  progress(id: string): CheckRunStats<EpochMillis> | undefined {
    const { clock } = this.#options;
    const progress = this.#machine.progress(id);
    const offset = clock.wall() - clock.monotonic();
    const wall = (at: Millis | undefined): EpochMillis | undefined => (at === undefined ? undefined : Math.round(at + offset));
    return progress && { ...progress, lastRun: wall(progress.lastRun), nextRun: wall(progress.nextRun) };
  }

  /**
   * Brings the next run forward, and resolves with its output after its result was reported.
   * Returns undefined for a check that does not run.
   */
  demand(id: string): Promise<string> | undefined {
    if (!this.#definitions.has(id) || this.#machine.hasTtl(id)) return undefined;
    const output = this.#demands.wait(id);
    this.#feed({ kind: "demand", id });
    return output;
  }

  /** Cancels every run. No further results are reported. */
  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#poll?.cancel();
    this.#unstarted.clear();
    for (const cancel of this.#cancels.values()) cancel.abort(removed());
    this.#cancels.clear();
    for (const alias of this.#remoteAliases.values()) alias.stop();
    this.#demands.endAll(removed());
    this.#definitions.clear();
  }

  #feed(input: ChecksMachineInput): void {
    if (this.#stopped) return;
    this.#machine.step(this.#options.clock.monotonic(), input);
    this.#turn();
  }

  /**
   * Processes the state machine's output until none is left. Processing may give the machine new
   * input.
   */
  #turn(): void {
    if (this.#turning) return;
    this.#turning = true;
    try {
      while (this.#carryOut()) if (this.#stopped) return;
    } finally {
      this.#turning = false;
    }
    this.#arm();
  }

  /** Returns false if there was nothing to do. */
  #carryOut(): boolean {
    const results = this.#machine.takeResults();
    for (const result of results) {
      this.#say(result);
      this.#options.onResult(result.id, result.status, result.output);
      this.#keep(result.id);
    }
    const reaps = this.#machine.takeReaps();
    for (const { serviceId, checkId } of reaps) this.#options.onReap(serviceId, checkId);
    this.#noticeLocalChange();
    const runs = this.#machine.takeRuns();
    for (const run of runs) this.#accept(run);
    if (this.#unstarted.size > 0 && !this.#isStarting) void this.#startInTurns();
    return results.length > 0 || reaps.length > 0 || runs.length > 0;
  }

  #say({ id, status, cause }: CheckResult): void {
    const { logger } = this.#options;
    if (cause === "missed") logger.log("warn", "Check missed TTL, is now critical", { check: id });
    else if (cause === "run" && status === "critical") logger.log("warn", "Check is now critical", { check: id });
    else logger.log("debug", "Check status updated", { check: id, status });
  }

  #arm(): void {
    const { clock } = this.#options;
    const { wakeAt } = this.#machine;
    // A timer that was replaced at each update might never fire while updates keep arriving.
    if (wakeAt !== this.#timerAt) {
      this.#timer?.cancel();
      this.#timerAt = wakeAt;
      if (wakeAt !== Number.POSITIVE_INFINITY) this.#timer = clock.after(wakeAt - clock.monotonic(), this.#onTimer);
    }
    if (this.#machine.hasAliases) this.#pollLater();
    this.#waiting.set(this.#unstarted.size);
  }

  #pollLater(): void {
    this.#poll ??= this.#options.clock.after(pollInterval, () => {
      this.#poll = undefined;
      for (const id of this.#unstarted.keys()) this.#postponeAlarm(id, 2 * pollInterval);
      if (!this.#stopped) this.#turn();
    });
  }

  readonly #onTimer = (): void => {
    this.#timerAt = Number.POSITIVE_INFINITY;
    this.#feed(this.#wake());
  };

  #noticeLocalChange(): void {
    const { localState } = this.#options;
    if (!this.#machine.hasAliases || localState.version === this.#localVersion) return;
    this.#localVersion = localState.version;
    this.#byService = new NameMap();
    for (const { check } of localState.checks.values()) {
      const others = this.#byService.get(check.serviceId);
      if (others === undefined) this.#byService.set(check.serviceId, [check]);
      else others.push(check);
    }
    const now = this.#options.clock.monotonic();
    this.#machine.step(now, { kind: "localChanged" });
    this.#machine.step(now, this.#wake());
  }

  #accept(run: CheckRunRequest): void {
    const definition = this.#definitions.get(run.id);
    if (definition === undefined) return;
    if (run.kind === "alias") {
      const outcome = this.#aliasOutcome(definition);
      this.#machine.step(this.#options.clock.monotonic(), { kind: "finished", run: run.run, outcome });
      this.#demands.end(run.id, outcome.output);
      return;
    }
    this.#keep(run.id);
    const runner = runners[run.kind];
    this.#unstarted.set(run.id, (release, freeSlot) => this.#start(run, definition, runner, { release, freeSlot }));
  }

  /** Thousands of checks can be due at once, for example after the process was paused. */
  async #startInTurns(): Promise<void> {
    this.#isStarting = true;
    const turns = new Turns(this.#options.clock, "normal");
    for (const [id, start] of this.#unstarted) {
      const freeSlot = this.#slots.take(id);
      if (freeSlot === undefined) {
        this.#pollLater();
        continue;
      }

      const release = takeDescriptors(this.#options.streams, "health checks", descriptorsPerRun);
      if (release === undefined) {
        freeSlot();
        // The result of any run also resumes the queue.
        this.#pollLater();
        break;
      }

      this.#unstarted.delete(id);
      this.#waiting.set(this.#unstarted.size);
      start(release, freeSlot);

      // A run opens its socket or starts its process in microtasks, which must count for the turn.
      await undefined;
      if (turns.over && this.#unstarted.size > 0) await turns.next();
    }
    this.#isStarting = false;
  }

  /**
   * The run's timeout begins here. Calls `release` when the run has ended, and `freeSlot` also when
   * it is given up, so that runs which never end do not stop all checks.
   */
  #start(
    { run, id, timeout }: CheckRunRequest,
    definition: CheckDefinition,
    runner: Runner,
    { release, freeSlot }: Readonly<Record<"release" | "freeSlot", () => void>>,
  ): void {
    const { clock, alarms, logger } = this.#options;
    const deadline = clock.monotonic() + timeout;
    const cancel = new CancelSource();
    this.#cancels.set(id, cancel);
    this.#postponeAlarm(id, timeout);

    let hasWaited = false;
    const onResourceWait = (): void => {
      hasWaited = true;
    };

    const allowSleep = alarms?.keepAwake();
    const stopWaiting = (): void => {
      overdue.cancel();
      allowSleep?.();
      freeSlot();
    };
    const onOverdue = (outcome: CheckOutcome): void => {
      stopWaiting();
      logger.log("warn", "Check has timed out and cannot be stopped; it runs again when it has ended", { check: id });
      this.#feed({ kind: "overdue", run, outcome });
    };
    const reportTimeout = (): void => onOverdue(timedOutOutcome(timeout, ""));
    let overdue = clock.after(timeout + dyingTime, () => {
      // A script may have waited for a process for up to its timeout, and then gets it again.
      if (hasWaited) overdue = clock.after(timeout, reportTimeout);
      else reportTimeout();
    });
    cancel.addEventListener("abort", stopWaiting);

    const outputBytesMax = outputLimit(definition, this.#options.outputMaxSize());
    // Runs never reject. They end at their timeout if they can.
    void runner(this.#options, definition, { timeout, outputBytesMax, cancel, onOverdue, onResourceWait }).then((outcome) => {
      release();
      stopWaiting();
      if (cancel.aborted) return;
      this.#cancels.delete(id);

      const hasTimedOut = outcome.status === "critical" && clock.monotonic() >= deadline;
      this.#slots.setTimedOut(id, hasTimedOut);
      // A critical check gains nothing from an excuse, and its early retries prolong the shortage.
      const isCritical = this.#options.localState.checks.get(id)?.check.status === "critical";
      const isExcused = outcome.isExcused === true || (hasTimedOut && hasWaited && !isCritical);
      this.#feed({ kind: "finished", run, outcome: { ...outcome, isExcused } });
      this.#keep(id);
      this.#demands.end(id, outcome.output);
    });
  }

  #followIfRemote(definition: CheckDefinition): void {
    const { id, aliasNode, token } = definition;
    const { nodeName, followNode } = this.#options;
    if (aliasNode === "" || sameName(aliasNode, nodeName)) return;
    const onOutcome = () => this.#feed({ kind: "localChanged" });
    this.#remoteAliases.set(id, new RemoteAlias(followNode, { ...aliasTarget(definition), token }, onOutcome));
  }

  #aliasOutcome(definition: CheckDefinition): CheckOutcome {
    const remote = this.#remoteAliases.get(definition.id);
    if (remote === undefined) return aliasOutcome(definition.id, aliasTarget(definition), this.#aliasInput);
    // The check keeps its status until the first response, so that a reload does not fail it.
    const { status = "critical", output = "" } =
      remote.outcome ?? this.#options.localState.checks.get(definition.id)?.check ?? {};
    // Two nodes that alias each other would otherwise quote each other at ever greater length.
    return certainCheckOutcome(
      status as CheckStatus,
      truncateOutput(output, outputLimit(definition, this.#options.outputMaxSize())),
    );
  }

  readonly #aliasInput: AliasInput = {
    checksOf: (serviceId) => this.#byService.get(serviceId) ?? [],
    serviceExists: (serviceId) => this.#options.localState.services.has(serviceId),
    targetOf: (checkId) => {
      if (this.#remoteAliases.has(checkId)) return undefined;
      const definition = this.#definitions.get(checkId);
      return definition === undefined || planCheck(definition)?.kind !== "alias" ? undefined : aliasTarget(definition);
    },
  };

  #cancel(id: string): void {
    this.#remoteAliases.get(id)?.stop();
    this.#remoteAliases.delete(id);
    if (this.#demands.has(id)) this.#demands.end(id, removed());
    this.#unstarted.delete(id);
    this.#cancels.get(id)?.abort(removed());
    this.#cancels.delete(id);
  }
}

function aliasTarget(definition: CheckDefinition): AliasTarget {
  return { service: definition.aliasService, node: definition.aliasNode };
}

function removed(): AgentError {
  return new AgentError("cancelled", { message: "The check was removed" });
}
