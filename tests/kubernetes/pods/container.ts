/** One run of a container under runc, with its probes and its hook. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "../../support/wait-limit.ts";
import type { PodContext } from "./environment.ts";
import type { Action, ContainerSpec, Probe } from "./objects.ts";

/** A kubelet leaves this long between SIGTERM and SIGKILL, even after a slow hook. */
const graceSecondsMin = 2;

/** Resolves with false as soon as the signal aborts. */
export const pause = (seconds: number, signal: AbortSignal): Promise<boolean> =>
  sleep(seconds * 1000, true, { signal }).catch(() => false);

export class RunningContainer {
  readonly startedAt = new Date();
  readonly exitCode: Promise<number>;
  /** Resolves when runc has created the process, or has failed to. */
  readonly created: Promise<unknown>;
  readonly #id = `pod-${randomUUID()}`;
  readonly #ended = new AbortController();
  readonly #context: PodContext;
  readonly #spec: ContainerSpec;
  readonly #runcRoot: string;
  readonly #pidFile: string;
  #isStopping = false;

  constructor(context: PodContext, spec: ContainerSpec, runtimeSpec: object) {
    this.#context = context;
    this.#spec = spec;
    this.#runcRoot = `--root=${context.clusterFolder}/runc`;
    const cwd = join(context.folder, this.#id);
    this.#pidFile = join(cwd, "pid");
    for (const name of ["root", "upper", "work"]) mkdirSync(join(cwd, name), { recursive: true });
    writeFileSync(join(cwd, "config.json"), JSON.stringify(runtimeSpec));
    const script =
      'mount -t overlay -o "lowerdir=$0,upperdir=upper,workdir=work,volatile" overlay root && exec runc "$@" </dev/null 2>&1';
    const args = [context.image.layers, this.#runcRoot, "run", `--pid-file=${this.#pidFile}`, this.#id];
    const child = spawn("unshare", ["--mount", "sh", "-c", script, ...args], { cwd });
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk) => appendFileSync(join(context.folder, "log"), chunk));
    this.exitCode = once(child, "close")
      .then(([code]) => code ?? 137)
      .finally(() => this.#ended.abort());
    this.created = waitFor(async () => this.#ended.signal.aborted || existsSync(this.#pidFile), Boolean);
  }

  /** The arguments of runc that precede a command for this container. */
  get execArgs(): readonly string[] {
    return [this.#runcRoot, "exec", this.#id];
  }

  /** Probes until the container ends, and stops it if its startup or liveness probe fails. */
  async probe(on: { started(): void; ready(isReady: boolean): void; failure(text: string): void }): Promise<void> {
    const { startupProbe, readinessProbe, livenessProbe } = this.#spec;
    const restart = async () => {
      if (!this.#isStopping) await this.stop(this.#context.pod.spec.terminationGracePeriodSeconds);
    };
    const startup = await this.#results(startupProbe, (text) => on.failure(`startup: ${text}`)).next();
    if (startup.done) return;
    if (!startup.value) return restart();
    on.started();
    const followLiveness = async () => {
      for await (const isAlive of this.#results(livenessProbe, (text) => on.failure(`liveness: ${text}`)))
        if (!isAlive) await restart();
    };
    void followLiveness();
    for await (const isReady of this.#results(readinessProbe, (text) => on.failure(`readiness: ${text}`))) on.ready(isReady);
  }

  /** Runs the hook preStop, sends SIGTERM, and sends SIGKILL after the grace period. */
  async stop(graceSeconds: number): Promise<void> {
    const isFirst = !this.#isStopping;
    this.#isStopping = true;
    await this.created;
    if (graceSeconds > 0 && !this.#ended.signal.aborted) {
      const grace = pause(graceSeconds, this.#ended.signal);
      const hook = this.#spec.lifecycle?.preStop;
      const failure = isFirst && hook && (await this.#perform(hook, graceSeconds));
      if (failure) appendFileSync(join(this.#context.folder, "log"), `preStop failed: ${failure}\n`);
      if (isFirst) this.#signal("SIGTERM");
      await Promise.all([grace, pause(graceSecondsMin, this.#ended.signal)]);
    }
    this.#signal("SIGKILL");
    await this.exitCode;
  }

  /** Removes the processes and their control groups without the event loop, as at an exit. */
  destroy(): void {
    spawnSync("runc", [this.#runcRoot, "delete", "--force", this.#id]);
  }

  #signal(signal: NodeJS.Signals): void {
    try {
      if (!this.#ended.signal.aborted) process.kill(Number(readFileSync(this.#pidFile, "utf8")), signal);
    } catch {
      // The process has ended, and runc is about to.
    }
  }

  /** Yields a result whenever it reaches its threshold. A missing probe succeeds once. */
  async *#results(probe: Probe | undefined, onFailure: (text: string) => void): AsyncGenerator<boolean> {
    const { signal } = this.#ended;
    if (probe === undefined) return signal.aborted || (yield true);
    let successes = 0;
    let failures = 0;
    let due = pause(Math.max(0, (probe.initialDelaySeconds ?? 0) - (Date.now() - this.startedAt.getTime()) / 1000), signal);
    while (await due) {
      due = pause(probe.periodSeconds, signal);
      const failure = await this.#perform(probe, probe.timeoutSeconds);
      if (signal.aborted) return;
      [successes, failures] = failure === undefined ? [successes + 1, 0] : [0, failures + 1];
      if (failure !== undefined) onFailure(failure);
      if (successes === probe.successThreshold || failures === probe.failureThreshold) yield failure === undefined;
    }
  }

  /** Resolves with the reason if the action fails. */
  #perform({ exec, httpGet, sleep: delay }: Action, timeoutSeconds: number): Promise<string | undefined> {
    const signal = AbortSignal.timeout(timeoutSeconds * 1000);
    return new Promise((resolve) => {
      if (delay) void pause(Math.min(delay.seconds, timeoutSeconds), this.#ended.signal).then(() => resolve(undefined));
      if (exec)
        execFile("runc", [...this.execArgs, ...exec.command], { signal }, (error, stdout, stderr) =>
          resolve(error ? `${signal.aborted ? "timeout" : `code ${error.code}`} ${stdout}${stderr}`.trim() : undefined),
        ).stdin?.end();
      if (!httpGet) return;
      const port = this.#spec.ports?.find(({ name }) => name === httpGet.port)?.containerPort ?? httpGet.port;
      const options = {
        host: this.#context.sandbox.address,
        port,
        path: httpGet.path,
        agent: false,
        rejectUnauthorized: false,
        signal,
      };
      (httpGet.scheme === "HTTPS" ? https : http)
        .get(options, (response) => {
          let result = `${response.statusCode} `;
          response.on("data", (chunk) => (result += chunk));
          response.on("close", () => resolve(Number(response.statusCode) < 400 ? undefined : result.trim()));
        })
        .on("error", (error) => resolve(signal.aborted ? "timeout" : error.message));
    });
  }
}
