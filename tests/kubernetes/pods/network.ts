/**
 * Stands in for the network plugin and kube-proxy. The network namespace of the test has the
 * addresses of all Nodes, routes between the Pods, and translates cluster IPs and host ports.
 *
 *   10.0.0.1 API server, gateway    10.0.1.N node-N    10.N.0.0/16 its Pods    10.96.0.10 CoreDNS
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { hasOwnNetwork } from "../../support/own-network.ts";
import { serviceNetwork } from "../control-plane.ts";
import type { Informer } from "./informer.ts";
import { policyRules } from "./network-policies.ts";
import type { Pod, Resources } from "./objects.ts";

export const gatewayAddress = "10.0.0.1";
export const dnsAddress = "10.96.0.10";

const numberOf = (node: string): string => node.replace("node-", "");
export const nodeAddress = (node: string): string => `10.0.1.${numberOf(node)}`;
const ip = (...commands: readonly string[]) => execFileSync("ip", ["-batch", "-"], { input: commands.join("\n") });

export const hasClusterIp = ({ spec }: Resources["services"]): boolean => (spec.clusterIP ?? "None") !== "None";

/** The network namespace of a Pod. */
export interface Sandbox {
  readonly address: string;
  readonly namespacePath: string;
  /** No packet passes after this. */
  remove(): void;
}

export class PodNetwork {
  readonly #nodes: readonly string[];
  readonly #hostPortRules = new Map<string, readonly string[]>();
  #serviceRules: readonly string[] = [];
  #policyRules: readonly string[] = [];
  #appliedRules = "";
  #sandboxCount = 0;

  constructor(nodes: readonly string[]) {
    if (!hasOwnNetwork) throw new Error("Pods would change the network of this machine");
    this.#nodes = nodes;
    const addresses = [gatewayAddress, dnsAddress, ...nodes.map(nodeAddress)].map(
      (address) => `address add ${address} dev nodes`,
    );
    // Packets for the address of a former Pod end at this bridge, which has no ports.
    ip("link add nodes up type bridge", ...addresses, `route add 10.0.0.0/8 dev nodes src ${gatewayAddress}`);
    writeFileSync("/proc/sys/net/ipv4/ip_forward", "1");
  }

  /** No address is given out twice. */
  async createSandbox({ spec: { nodeName = "", containers } }: Pod): Promise<Sandbox> {
    const number = ++this.#sandboxCount;
    const address = `10.${numberOf(nodeName)}.${number >> 8}.${number & 255}`;
    const link = `pod${number}`;
    // The namespace lasts until the input of `cat` closes, so it cannot outlive the test.
    const script = `ip link add eth0 type veth peer name ${link} netns ${process.pid}; ip link set lo up; ip link set eth0 up
      ip address add ${address} dev eth0; ip route add default via ${gatewayAddress} dev eth0 onlink; echo; exec cat`;
    const holder = spawn("unshare", ["--net", "sh", "-ec", script], { stdio: ["pipe", "pipe", "inherit"] });
    await once(holder.stdout, "readable");
    ip(`link set ${link} up`, `route add ${address} dev ${link} src ${gatewayAddress}`);
    const rules = containers
      .flatMap(({ ports = [] }) => ports)
      .filter(({ hostPort }) => hostPort)
      .map(
        ({ protocol, hostPort, containerPort }) =>
          `ip daddr ${nodeAddress(nodeName)} ${protocol.toLowerCase()} dport ${hostPort} dnat to ${address}:${containerPort}`,
      );
    this.#hostPortRules.set(address, rules);
    this.#applyRules();
    const remove = () => {
      if (!this.#hostPortRules.delete(address)) return;
      ip(`link set ${link} down`);
      holder.kill();
      this.#applyRules();
    };
    return { address, namespacePath: `/proc/${holder.pid}/ns/net`, remove };
  }

  /** Sends each new connection to a random ready endpoint. The test counts as part of node-1. */
  routeServices(informer: Informer): void {
    this.#serviceRules = informer
      .list("services")
      .filter(hasClusterIp)
      .flatMap((service) =>
        service.spec.ports.flatMap(({ name = "", protocol, port }) => {
          const ready = readyEndpoints(informer, service, name);
          return this.#nodes.flatMap((node, at) => {
            const usable = ready.filter(({ nodeName }) => service.spec.internalTrafficPolicy !== "Local" || nodeName === node);
            const from = at === 0 ? "10.0.0.0/15" : `10.${numberOf(node)}.0.0/16`;
            const match = `ip saddr ${from} ip daddr ${service.spec.clusterIP} ${protocol.toLowerCase()} dport ${port}`;
            return usable.map(({ target }, before) => `${match} numgen random mod ${usable.length - before} 0 dnat to ${target}`);
          });
        }),
      );
    this.#applyRules();
  }

  enforcePolicies(informer: Informer): void {
    this.#policyRules = policyRules(informer);
    this.#applyRules();
  }

  remove(): void {
    ip("link delete nodes");
  }

  #applyRules(): void {
    const translate = [...this.#serviceRules, ...this.#hostPortRules.values()].flat();
    const current = [...translate, ...this.#policyRules].join();
    if (current === this.#appliedRules) return;
    this.#appliedRules = current;
    const unserved = `ip daddr ${serviceNetwork.range} ip daddr != ${dnsAddress}`;
    const refuse = [`${unserved} reject with tcp reset`, `${unserved} reject`];
    // A Pod that reaches itself through a Service would drop packets from its own address.
    const hairpin = [...this.#hostPortRules.keys()].map((pod) => `ip saddr ${pod} ip daddr ${pod} snat to ${gatewayAddress}`);
    const chains = Object.entries({
      "nat hook prerouting priority -100": translate,
      "nat hook output priority -100": translate,
      "nat hook postrouting priority 100": hairpin,
      "filter hook forward priority 0": [...refuse, ...this.#policyRules],
      "filter hook output priority 0": refuse,
    }).map(([type, rules], at) => `chain c${at} { type ${type};\n${rules.join("\n")}\n}\n`);
    execFileSync("nft", [`add table ip pods; flush table ip pods; table ip pods {\n${chains.join("")}}`]);
  }
}

function readyEndpoints(informer: Informer, { metadata: service }: Resources["services"], portName: string) {
  return informer.list("endpointslices").flatMap(({ metadata, ports, endpoints }) => {
    if (metadata.namespace !== service.namespace || metadata.labels?.["kubernetes.io/service-name"] !== service.name) return [];
    const port = ports?.find(({ name }) => name === portName)?.port;
    return (endpoints ?? [])
      .filter(({ conditions }) => port !== undefined && conditions.ready !== false)
      .map(({ addresses, nodeName }) => ({ nodeName, target: `${addresses[0]}:${port}` }));
  });
}
