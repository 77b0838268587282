/** A release of the chart with the name `consul`, in a cluster that runs Pods. */
import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import https from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { root } from "../support/system.ts";
import { waitFor } from "../support/wait-limit.ts";
import type { Cluster } from "./pods/pods.ts";

export const chartPath = join(root, "deploy/helm");

/** A Pod that has lost power never responds. */
const requestTimeout = 10_000;

interface RequestOptions {
  readonly body?: string;
  /** Default: the management token. */
  readonly token?: string;
  /** Default: the Service of the servers. */
  readonly host?: string;
  readonly servername?: string;
  /** Default: the CA of the release. */
  readonly ca?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export class Release {
  readonly #cluster: Cluster;
  readonly #namespace: string;
  #access: Promise<[host: string, ca: string, token: string]> | undefined;

  constructor(cluster: Cluster, namespace = "consul") {
    this.#cluster = cluster;
    this.#namespace = namespace;
  }

  /** The API server then refuses every Pod that is not `restricted`. */
  async createNamespace(): Promise<void> {
    const metadata = { name: this.#namespace, labels: { "pod-security.kubernetes.io/enforce": "restricted" } };
    await this.#cluster.plane.request("POST", "/api/v1/namespaces", { metadata });
  }

  /** Installs or upgrades with further values, in YAML. Waits, and resolves with the notes. */
  async apply(values = ""): Promise<string> {
    const flags = ["--install", "--reuse-values", "--values=-", "--wait", "--wait-for-jobs", "--timeout=10m"];
    const args = ["upgrade", "consul", chartPath, `--namespace=${this.#namespace}`, ...flags];
    const { code, stdout, stderr } = await this.#cluster.plane.run("helm", args, values);
    assert.equal(code, 0, stderr);
    this.#access = undefined;
    return stdout;
  }

  /** The data of the Secrets that the chart has made, by their names. */
  async secrets(): Promise<Record<string, unknown>> {
    const path = `/api/v1/namespaces/${this.#namespace}/secrets?labelSelector=app.kubernetes.io/name=proconsul`;
    const { items } = await this.#cluster.plane.request<{ items: { metadata: { name: string }; data: unknown }[] }>("GET", path);
    return Object.fromEntries(items.map(({ metadata, data }) => [metadata.name, data]));
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.#cluster.plane.kubectl(`--namespace=${this.#namespace}`, ...args);
  }

  secret(name: string, key: string): Promise<string> {
    return this.kubectl("get", "secret", name, `--template={{index .data "${key}" | base64decode}}`);
  }

  clusterIp(service: string): Promise<string> {
    return this.kubectl("get", "service", service, "--template={{.spec.clusterIP}}");
  }

  /** Calls the HTTPS API as a Pod does. The status is 0 if there is no response. */
  async request(method: string, path: string, options: RequestOptions = {}): Promise<{ status: number; body: string }> {
    this.#access ??= Promise.all([
      this.clusterIp("consul"),
      this.secret("consul-ca", "ca.crt"),
      this.secret("consul-management-token", "token"),
    ]);
    const [service, ca, management] = await this.#access;
    const { host = service, servername = `consul.${this.#namespace}.svc`, token = management, body } = options;
    const headers = { ...options.headers, "x-consul-token": token };
    const connection = {
      host,
      port: 8501,
      servername,
      ca: options.ca ?? ca,
      agent: false,
      signal: AbortSignal.timeout(requestTimeout),
    };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const request = https.request({ ...connection, method, path, headers }, resolve);
        request.on("error", reject).end(body);
      });
      return { status: response.statusCode as number, body: await text(response) };
    } catch (error) {
      return { status: 0, body: String(error) };
    }
  }

  /** Resolves with the first JSON response that `holds` accepts. */
  async until<Body>(path: string, holds: (body: Body) => boolean = () => true): Promise<Body> {
    const { body } = await waitFor(
      () => this.request("GET", path),
      (response) => response.status === 200 && holds(JSON.parse(response.body)),
    );
    return JSON.parse(body);
  }

  /** Deletes the Pods of these servers. Resolves when their successors have addresses. */
  async replaceServers(numbers: readonly number[]): Promise<void> {
    const pods = numbers.map((number) => `consul-server-${number}`);
    const addresses = async () => pods.map((pod) => this.#cluster.address(`${this.#namespace}/${pod}`));
    const old = await addresses();
    // kubectl may take a successor for the Pod that it has deleted, and wait for ever.
    await this.kubectl("delete", "pod", "--wait=false", ...pods);
    await waitFor(addresses, (current) => current.every((address) => !old.includes(address)));
  }

  /** Resolves when the voters are the current Pods of `count` servers, and those are ready. */
  async waitForVoters(count: number): Promise<void> {
    const pods = Array.from({ length: count }, (_, at) => `${this.#namespace}/consul-server-${at}`);
    const isReady = (address: string) =>
      this.#cluster.events.findLast((event) => event.address === address && event.kind !== "probe-failed")?.kind === "ready";
    await this.until<{ Servers: { Address: string; Voter: boolean }[] }>("/v1/operator/raft/configuration", ({ Servers }) => {
      const voters = Servers.filter(({ Voter }) => Voter).map(({ Address }) => Address);
      const addresses = pods.map((pod) => this.#cluster.address(pod));
      return voters.length === count && addresses.every((address) => voters.includes(`${address}:8300`) && isReady(address));
    });
  }
}
