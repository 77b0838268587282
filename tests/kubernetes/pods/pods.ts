/**
 * A Kubernetes cluster that runs Pods without a kubelet, which would change the settings of the
 * whole machine. docs/internals/testing.md says which parts are real.
 *
 * Pods and claims are named "NAMESPACE/NAME", or "NAME" in the namespace `default`. A Pod with a
 * field that is not implemented fails the test with an unhandled rejection.
 */
import { Resolver } from "node:dns/promises";
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Finished, missingProgram, root, run } from "../../support/system.ts";
import { waitFor } from "../../support/wait-limit.ts";
import { ControlPlane, kubernetesProgram, missingControlPlane } from "../control-plane.ts";
import { buildImage, type Image, missingForImage } from "../image.ts";
import { Informer } from "./informer.ts";
import { dnsAddress, gatewayAddress, nodeAddress, PodNetwork } from "./network.ts";
import { type ApiObject, assertImplemented, type Pod } from "./objects.ts";
import { type EventKind, RunningPod } from "./pod.ts";

export interface PodEvent {
  readonly kind: EventKind;
  /** The name without its namespace. */
  readonly pod: string;
  /** Differs between Pods that had the same name. */
  readonly address: string;
  readonly detail: string;
}

const zoneCount = 3;
const dumpLinesMax = 60;
const storageClass = "standard";
const provisioner = "proconsul.test/folders";

/** The reason to skip a test that runs Pods, or false. */
export const missingForPods = (): string | false =>
  missingControlPlane() || missingForImage() || missingProgram("nft", "nftables");

const isNamed = ({ metadata }: ApiObject, name: string): boolean =>
  [name, `default/${name}`].includes(`${metadata.namespace}/${metadata.name}`);

export class Cluster {
  readonly plane: ControlPlane;
  /** The address of CoreDNS, which the test also reaches. */
  readonly dnsAddress = dnsAddress;
  /** In their order. An event that repeats the last one of its Pod is left out. */
  readonly events: PodEvent[] = [];
  readonly #image: Image;
  readonly #network: PodNetwork;
  readonly #informer: Informer;
  /** By UID. */
  readonly #admitted = new Map<string, Promise<RunningPod>>();
  /** Includes the deleted ones. */
  readonly #pods: RunningPod[] = [];
  readonly #nodesWithoutPower = new Set<string>();

  private constructor(plane: ControlPlane, image: Image, network: PodNetwork) {
    this.plane = plane;
    this.#image = image;
    this.#network = network;
    this.#informer = new Informer(plane);
    writeFileSync(join(plane.folder, "events.log"), "");
    process.prependOnceListener("exit", () => {
      for (const pod of this.#pods) for (const container of pod.containers.values()) container.destroy();
    });
  }

  /** Starts a cluster with node-1 to node-N. A test file can run one at a time. */
  static async start({ nodeCount = 3 } = {}): Promise<Cluster> {
    const nodes = Array.from({ length: nodeCount }, (_, at) => `node-${at + 1}`);
    const network = new PodNetwork(nodes);
    const options = { address: gatewayAddress, hasControllerManager: true, hasScheduler: true };
    const cluster = new Cluster(...(await Promise.all([ControlPlane.start(options), buildImage()])), network);
    await cluster.#register(nodes);
    cluster.#watch();
    await cluster.configureDns("");
    return cluster;
  }

  /**
   * Runs a script in the root of the clone, as the administrator. There, `kubectl [-n NAMESPACE]
   * exec POD|deployment/NAME -- COMMAND` reaches the Pods that ran when the script began.
   */
  shell(script: string): Promise<Finished> {
    const cases = this.#pods.flatMap(({ containers, context }) => {
      const { namespace, name } = context.pod.metadata;
      const names = `${namespace}/${name} | ${namespace}/deployment/${name.replace(/-\w+-\w+$/, "")}`;
      return [...containers.values()].map(({ execArgs }) => `${names}) shift 5; runc ${execArgs.join(" ")} "$@" ;;`);
    });
    const kubectl = `kubectl() {
      [ "$1" != exec ] || set -- -n default "$@"
      [ "$3" = exec ] || { command kubectl "$@"; return; }
      case $2/$4 in ${cases.join("\n")} *) echo "$4 is not running" >&2; return 1 ;; esac
    }`;
    const PATH = `${dirname(kubernetesProgram("kubectl"))}:${process.env["PATH"]}`;
    const env = { PATH, KUBECONFIG: this.plane.kubeconfig, HOME: this.plane.folder };
    return run("bash", ["-ec", `${kubectl}\n${script}`], { env, cwd: root });
  }

  /** Like {@link shell}, but resolves with the standard output, and rejects if the script fails. */
  async output(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.shell(`set -o pipefail\n${script}`);
    if (code !== 0) throw new Error(`the script ended with code ${code}:\n${script}\n${stdout}${stderr}`);
    return stdout;
  }

  /** The output of all containers of the latest Pod with this name, even if it was deleted. */
  logs(pod: string): string {
    return readFileSync(join(this.#latest(pod).context.folder, "log"), "utf8");
  }

  address(pod: string): string {
    return this.#latest(pod).context.sandbox.address;
  }

  /** The folder on this machine with the files of a PersistentVolumeClaim. */
  volumePath(claim: string): string {
    const name = this.#informer.list("persistentvolumeclaims").find((one) => isNamed(one, claim))?.spec.volumeName;
    if (name === undefined) throw new Error(`no volume is bound to the claim ${claim}`);
    return join(this.plane.folder, name);
  }

  /**
   * Disconnects the Pods and then kills them, so their peers see no connection close. They stay
   * unready until the test deletes them. Unlike a real loss of power, this keeps unsynced writes.
   */
  async powerOff(...pods: readonly string[]): Promise<void> {
    await Promise.all(pods.map((pod) => this.#latest(pod).powerOff()));
  }

  /**
   * Cuts the power of a Node with all its Pods. They are not replaced, because no kubelet confirms
   * their end. The Node and its Pods are unready at once, where Kubernetes needs about a minute.
   */
  async powerOffNode(node: string): Promise<void> {
    this.#nodesWithoutPower.add(node);
    const pods: Promise<RunningPod>[] = [];
    for (const { metadata, spec } of this.#informer.list("pods")) {
      const admitted = this.#admitted.get(metadata.uid);
      if (spec.nodeName !== node || admitted === undefined) continue;
      this.#admitted.delete(metadata.uid);
      pods.push(admitted);
    }
    await Promise.all(pods.map(async (pod) => (await pod).powerOff()));
    await this.#reportNode(node, "Unknown");
  }

  /** As a kubelet does after a reboot, starts the Node's Pods again, with new addresses. */
  async powerOnNode(node: string): Promise<void> {
    await this.#reportNode(node, "True");
    this.#nodesWithoutPower.delete(node);
    this.#syncPods();
  }

  /** Restarts CoreDNS with further server blocks in its Corefile. Resolves when it answers. */
  async configureDns(blocks: string): Promise<void> {
    const cluster = `.:53 {\n errors\n kubernetes cluster.local in-addr.arpa {\n kubeconfig kubeconfig test\n }\n}`;
    writeFileSync(join(this.plane.folder, "Corefile"), `${cluster}\n${blocks}\n`);
    await this.plane.stopProgram("coredns");
    this.plane.startProgram("coredns", []);
    const resolver = new Resolver();
    resolver.setServers([dnsAddress]);
    const lookUp = () => {
      this.plane.assertRunning("coredns");
      return resolver.resolve4("kubernetes.default.svc.cluster.local").catch(String);
    };
    await waitFor(lookUp, Array.isArray);
  }

  /** Runs `act`. If it fails, prints the end of each Pod's log, the events and the warnings. */
  async dumpOnFailure<Result>(act: () => Promise<Result>): Promise<Result> {
    try {
      return await act();
    } catch (error) {
      for (const {
        context: { pod, sandbox, folder },
      } of this.#pods) {
        const lines = readFileSync(join(folder, "log"), "utf8").split("\n").slice(-dumpLinesMax);
        console.log(`==> ${pod.metadata.name} at ${sandbox.address}\n${lines.join("\n")}`);
      }
      console.log(readFileSync(join(this.plane.folder, "events.log"), "utf8"));
      console.log(await this.plane.kubectl("events", "--all-namespaces", "--types=Warning").catch(String));
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.#informer.stop();
    await Promise.allSettled([...this.#admitted.values()].map(async (pod) => (await pod).powerOff()));
    await this.plane.stop();
    this.#network.remove();
  }

  #latest(name: string): RunningPod {
    const found = this.#pods.findLast(({ context }) => isNamed(context.pod, name));
    if (found === undefined) throw new Error(`no Pod ${name} has been started`);
    return found;
  }

  async #register(nodes: readonly string[]): Promise<void> {
    for (const [at, name] of nodes.entries()) {
      const labels = {
        "kubernetes.io/hostname": name,
        "kubernetes.io/os": "linux",
        "topology.kubernetes.io/zone": `zone-${(at % zoneCount) + 1}`,
      };
      const status = {
        capacity: { cpu: "16", memory: "64Gi", pods: "110" },
        addresses: [{ type: "InternalIP", address: nodeAddress(name) }],
      };
      await this.plane.request("POST", "/api/v1/nodes", { metadata: { name, labels }, status });
      await this.#reportNode(name, "True");
    }
    const metadata = { name: storageClass, annotations: { "storageclass.kubernetes.io/is-default-class": "true" } };
    await this.plane.request("POST", "/apis/storage.k8s.io/v1/storageclasses", { metadata, provisioner });
  }

  /** Also sets the taints, in place of the node lifecycle controller. A new Node has one. */
  async #reportNode(name: string, status: "True" | "Unknown"): Promise<void> {
    const path = `/api/v1/nodes/${name}`;
    await this.plane.request("PATCH", `${path}/status`, { status: { conditions: [{ type: "Ready", status }] } });
    const taints = status === "True" ? null : [{ key: "node.kubernetes.io/unreachable", effect: "NoSchedule" }];
    await this.plane.request("PATCH", path, { spec: { taints } });
  }

  #watch(): void {
    const informer = this.#informer;
    const updateVolumes = () => {
      for (const pod of this.#pods) pod.updateVolumes();
    };
    const enforcePolicies = () => this.#network.enforcePolicies(informer);
    void informer.watch("pods", () => {
      this.#syncPods();
      enforcePolicies();
    });
    void informer.watch("namespaces", enforcePolicies);
    void informer.watch("networkpolicies", enforcePolicies);
    void informer.watch("secrets", updateVolumes);
    void informer.watch("configmaps", updateVolumes);
    void informer.watch("services", () => this.#network.routeServices(informer));
    void informer.watch("endpointslices", () => this.#network.routeServices(informer));
    void informer.watch("persistentvolumeclaims", () => this.#provisionVolumes());
    void informer.watch("persistentvolumes", () => this.#deleteReleasedVolumes());
  }

  #syncPods(): void {
    const pods = new Map(this.#informer.list("pods").map((pod) => [pod.metadata.uid, pod]));
    for (const [uid, pod] of pods) {
      const { nodeName } = pod.spec;
      if (!nodeName || this.#nodesWithoutPower.has(nodeName) || this.#admitted.has(uid)) continue;
      // A Pod that had ended before its Node lost power does not run again.
      if (!["Succeeded", "Failed"].includes(pod.status.phase)) this.#admitted.set(uid, this.#admit(pod));
    }
    for (const [uid, admitted] of this.#admitted) {
      const graceSeconds = pods.has(uid) ? pods.get(uid)?.metadata.deletionGracePeriodSeconds : 0;
      // A Pod that was refused has already failed the test.
      if (graceSeconds !== undefined)
        void admitted.then(
          (pod) => pod.terminate(graceSeconds),
          () => {},
        );
    }
  }

  async #admit(pod: Pod): Promise<RunningPod> {
    const { name, namespace } = pod.metadata;
    assertImplemented(pod.spec, `${name}.spec`);
    const sandbox = await this.#network.createSandbox(pod);
    const { address } = sandbox;
    const clusterFolder = this.plane.folder;
    const folder = join(clusterFolder, "pods", `${namespace}_${name}_${address}`);
    const context = { pod, sandbox, folder, clusterFolder, image: this.#image, informer: this.#informer };
    const running = new RunningPod(context, (kind, detail = "") => {
      const last = this.events.findLast((event) => event.address === address);
      if (last?.kind === kind && last.detail === detail) return;
      this.events.push({ kind, pod: name, address, detail });
      appendFileSync(join(clusterFolder, "events.log"), `${new Date().toISOString()} ${name} ${address} ${kind} ${detail}\n`);
    });
    this.#pods.push(running);
    return running;
  }

  #provisionVolumes(): void {
    for (const { metadata, spec } of this.#informer.list("persistentvolumeclaims")) {
      const name = `pvc-${metadata.uid}`;
      const path = join(this.plane.folder, name);
      if (spec.storageClassName !== storageClass || spec.volumeName || existsSync(path)) continue;
      // Like a new ext4 file system, it belongs to root and is not empty.
      mkdirSync(path);
      mkdirSync(join(path, "lost+found"), 0o700);
      void this.#informer.write("POST", "/api/v1/persistentvolumes", {
        metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": provisioner } },
        spec: {
          ...{ storageClassName: storageClass, accessModes: spec.accessModes, capacity: spec.resources.requests },
          claimRef: { namespace: metadata.namespace, name: metadata.name, uid: metadata.uid },
          csi: { driver: "proconsul.test", volumeHandle: name },
          persistentVolumeReclaimPolicy: "Delete",
        },
      });
    }
  }

  #deleteReleasedVolumes(): void {
    for (const { metadata, spec, status } of this.#informer.list("persistentvolumes")) {
      if (status.phase !== "Released" || spec.persistentVolumeReclaimPolicy !== "Delete") continue;
      rmSync(join(this.plane.folder, metadata.name), { recursive: true, force: true, maxRetries: 10 });
      void this.#informer.write("DELETE", `/api/v1/persistentvolumes/${metadata.name}`);
    }
  }
}
