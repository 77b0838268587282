/** The life of one Pod: volumes, init containers, containers, restarts, status and deletion. */
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pause, RunningContainer } from "./container.ts";
import type { PodContext } from "./environment.ts";
import { dnsAddress, nodeAddress } from "./network.ts";
import type { ContainerSpec } from "./objects.ts";
import { runtimeSpecOf } from "./runtime-spec.ts";
import { PodVolume } from "./volumes.ts";

/** "start" and "stop" concern a container, and the others the whole Pod. */
export type EventKind = "waiting" | "start" | "ready" | "unready" | "probe-failed" | "terminating" | "stop" | "power-off";

/** A kubelet waits up to five minutes before a restart. */
const backOffSecondsMax = 10;

const initialStatus = ({ name, image }: ContainerSpec) => ({
  ...{ name, image, imageID: image, ready: false, started: false, restartCount: 0 },
  state: { waiting: { reason: "ContainerCreating" } } as object,
  lastState: {},
});
type ContainerStatus = ReturnType<typeof initialStatus>;

export class RunningPod {
  readonly context: PodContext;
  /** Those that run now, by name. */
  readonly containers = new Map<string, RunningContainer>();
  readonly #record: (kind: EventKind, detail?: string) => void;
  readonly #path: string;
  readonly #volumes: ReadonlyMap<string, PodVolume>;
  readonly #statuses: ReadonlyMap<string, ContainerStatus>;
  readonly #conditions = new Map<string, { type: string; status: string; lastTransitionTime: Date }>();
  readonly #stopping = new AbortController();
  readonly #startTime = new Date();
  readonly #finalPhase: Promise<string>;
  #phase = "Pending";
  #graceSeconds = Number.POSITIVE_INFINITY;
  #reported: Promise<unknown> = Promise.resolve();

  constructor(context: PodContext, record: (kind: EventKind, detail?: string) => void) {
    const { metadata, spec } = context.pod;
    this.context = context;
    this.#record = record;
    this.#path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
    this.#volumes = new Map(spec.volumes?.map((volume) => [volume.name, new PodVolume(context, volume)]));
    this.#statuses = new Map([...(spec.initContainers ?? []), ...spec.containers].map((one) => [one.name, initialStatus(one)]));
    writeFiles(context);
    this.#finalPhase = this.#run();
  }

  /** Stops the containers, then deletes the object. A later call can shorten the grace period. */
  async terminate(graceSeconds: number): Promise<void> {
    if (graceSeconds >= this.#graceSeconds) return;
    if (!this.#stopping.signal.aborted) this.#record("terminating", `within ${graceSeconds} s`);
    this.#graceSeconds = graceSeconds;
    this.#phase = await this.#stop(graceSeconds);
    this.#report();
    await this.#reported;
    const { informer, pod } = this.context;
    await informer.write("DELETE", this.#path, { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid } });
  }

  async powerOff(): Promise<void> {
    this.#record("power-off");
    this.context.sandbox.remove();
    await this.#stop(0);
    await this.#reported;
  }

  /** A volume keeps its files if their Secret or ConfigMap is gone. */
  updateVolumes(): void {
    if (this.containers.size > 0) for (const volume of this.#volumes.values()) missingFor(() => volume.update());
  }

  async #stop(graceSeconds: number): Promise<string> {
    this.#stopping.abort();
    await Promise.all([...this.containers.values()].map((container) => container.stop(graceSeconds)));
    return this.#finalPhase;
  }

  async #run(): Promise<string> {
    const { initContainers = [], containers, restartPolicy } = this.context.pod.spec;
    for (const volume of this.#volumes.values()) {
      await volume.requestTokens();
      await this.#whenFound(() => volume.update());
    }
    let isSuccess = true;
    for (const spec of initContainers) isSuccess &&= await this.#supervise(spec, restartPolicy.replace("Always", "OnFailure"));
    isSuccess &&= (await Promise.all(containers.map((spec) => this.#supervise(spec, restartPolicy)))).every(Boolean);
    this.context.sandbox.remove();
    const phase = isSuccess ? "Succeeded" : "Failed";
    // A controller would replace a Pod without power if that reported its end.
    if (!this.#stopping.signal.aborted) this.#phase = phase;
    this.#report();
    return phase;
  }

  /** Runs a container as often as the policy says. Resolves with whether its last run succeeded. */
  async #supervise(spec: ContainerSpec, policy: string): Promise<boolean> {
    const status = this.#statuses.get(spec.name) as ContainerStatus;
    const update = (change: Partial<ContainerStatus>) => {
      Object.assign(status, change);
      this.#report();
    };
    const isInit = !this.context.pod.spec.containers.includes(spec);
    const { signal } = this.#stopping;
    for (let restartCount = 0; ; restartCount++) {
      await this.#whenFound(() =>
        this.containers.set(
          spec.name,
          new RunningContainer(this.context, spec, runtimeSpecOf(this.context, spec, this.#volumes)),
        ),
      );
      const container = this.containers.get(spec.name);
      if (container === undefined) return false;
      await container.created;
      const { startedAt } = container;
      this.#record("start", spec.name);
      if (!isInit) this.#phase = "Running";
      update({ restartCount, state: { running: { startedAt } } });
      void container.probe({
        started: () => update({ started: true }),
        ready: (ready) => update({ ready: ready && !isInit }),
        failure: (text) => this.#record("probe-failed", text),
      });
      const exitCode = await container.exitCode;
      this.containers.delete(spec.name);
      this.#record("stop", `${spec.name} with code ${exitCode}`);
      const isSuccess = exitCode === 0;
      const state = { terminated: { exitCode, reason: isSuccess ? "Completed" : "Error", startedAt, finishedAt: new Date() } };
      update({ state, started: false, ready: isInit && isSuccess });
      if (signal.aborted || policy === "Never" || (policy === "OnFailure" && isSuccess)) return isSuccess;
      await pause(Math.min(2 ** restartCount, backOffSecondsMax), signal);
      status.lastState = state;
    }
  }

  /** Repeats `act` until it finds all objects that it needs, or the Pod is stopped. */
  async #whenFound(act: () => void): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const missing = missingFor(act);
      if (missing === undefined) return;
      this.#record("waiting", missing);
      await once(this.context.informer.events, "change", { signal }).catch(() => {});
    }
  }

  #report(): void {
    const { pod, sandbox, informer } = this.context;
    // A merge patch replaces whole lists, so each has all its members.
    const statusesOf = (specs: readonly ContainerSpec[] = []) => specs.map(({ name }) => ({ ...this.#statuses.get(name) }));
    const initContainerStatuses = statusesOf(pod.spec.initContainers);
    const containerStatuses = statusesOf(pod.spec.containers);
    const Ready = containerStatuses.every(({ ready }) => ready);
    const Initialized = initContainerStatuses.every(({ ready }) => ready);
    if (Ready !== (this.#conditions.get("Ready")?.status === "True")) this.#record(Ready ? "ready" : "unready");
    for (const [type, holds] of Object.entries({ PodScheduled: true, Initialized, ContainersReady: Ready, Ready })) {
      const status = holds ? "True" : "False";
      if (this.#conditions.get(type)?.status !== status)
        this.#conditions.set(type, { type, status, lastTransitionTime: new Date() });
    }
    const status = {
      ...{ phase: this.#phase, startTime: this.#startTime, conditions: [...this.#conditions.values()] },
      ...{ podIP: sandbox.address, hostIP: nodeAddress(pod.spec.nodeName as string), initContainerStatuses, containerStatuses },
    };
    // The UID keeps a late report away from a new Pod of the same name.
    const patch = { metadata: { uid: pod.metadata.uid }, status };
    this.#reported = this.#reported.then(() => informer.write("PATCH", `${this.#path}/status`, patch));
  }
}

/** Runs `act`, and returns the message if it does not find an object. */
function missingFor(act: () => void): string | undefined {
  try {
    return void act();
  } catch (error) {
    if (error instanceof Error && error.name === "NotFound") return error.message;
    throw error;
  }
}

function writeFiles({ pod: { metadata, spec }, sandbox, folder }: PodContext): void {
  const domain = `${metadata.namespace}.svc.cluster.local`;
  const { hostname = metadata.name, subdomain } = spec;
  const files = {
    hosts: `127.0.0.1 localhost\n::1 localhost\n${sandbox.address} ${subdomain ? `${hostname}.${subdomain}.${domain} ` : ""}${hostname}\n`,
    "resolv.conf": `search ${domain} svc.cluster.local cluster.local\nnameserver ${dnsAddress}\noptions ndots:5\n`,
    log: "",
  };
  mkdirSync(folder, { recursive: true });
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
}
