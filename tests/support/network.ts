/**
 * Machines with network stacks of their own: Linux network namespaces, each connected to one of two
 * bridges. A partition moves some of them to the other bridge. Their packets are then lost without
 * any error, as with a broken cable.
 *
 *   tests ──"near"──┬── bridge left  ── m1 m2 m3
 *                   └── bridge right ── m4 m5        the tests reach all machines, through both bridges
 */
import { spawnSync } from "node:child_process";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hasOwnNetwork } from "./own-network.ts";
import { ownPortRange } from "./port-range.ts";
import { consulPath, temporaryFolder } from "./program.ts";

export interface Machine {
  readonly address: string;
  /** Its name for `ip netns`. */
  readonly namespace: string;
  /** Runs `consul` on this machine. For `RunningAgent.start`. */
  readonly command: string;
}

type Side = "left" | "right";

export class Network {
  readonly machines: readonly Machine[];
  readonly #id = `pc${process.pid % 100_000}`;
  readonly #subnet: string;
  readonly #hub = `${this.#id}hub`;
  readonly #program: string;
  /** The namespaces that have rules of {@link block}. */
  readonly #filtered = new Set<string>();
  /** The numbers of the machines that have a namespace and a link. */
  readonly #powered = new Set<number>();
  /** The numbers of the machines that {@link throttle} has slowed down. */
  readonly #throttled = new Set<number>();

  private constructor(number: number, count: number, program: string) {
    this.#program = program;
    this.#subnet = `10.${100 + number}.7`;
    process.once("exit", () => this.remove());
    try {
      this.machines = this.#make(count);
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /**
   * Rejects where namespaces cannot be made. That needs root and the program `ip` (Debian:
   * iproute2). `program` is the `consul` that the machines run.
   */
  static async create(count: number, program = consulPath): Promise<Network> {
    return new Network((await ownPortRange()).number, count, program);
  }

  /** Why namespaces cannot be made here; undefined when they can. */
  static missing(): string | undefined {
    // Otherwise other tests would see the interfaces that come and go here.
    if (!hasOwnNetwork) return "it needs root, `unshare`, `ip`, and a call of `enterOwnNetwork`";
    const name = `pc${process.pid % 100_000}try`;
    const made = spawnSync("ip", ["netns", "add", name], { encoding: "utf8" });
    if (made.error !== undefined) return "the program ip is missing (Debian: iproute2)";
    if (made.status !== 0) return `network namespaces cannot be made here: ${made.stderr.trim()}`;
    ip("netns", "del", name);
    return undefined;
  }

  /** Moves these machines (by number) to the other side. */
  cut(machines: readonly number[]): void {
    for (const at of machines) this.#plug(at, "right");
  }

  /**
   * Drops the packets that one machine sends to the ports of another for RPC and gossip, as a
   * firewall does. Calls in the other direction still work. It needs `nft` (Debian: nftables).
   */
  block({ from, to }: { readonly from: Machine; readonly to: Machine }): void {
    const rules = [
      "add table ip blocked",
      "add chain ip blocked input { type filter hook input priority 0; }",
      `add rule ip blocked input ip saddr ${from.address} meta l4proto { tcp, udp } th dport 8300-8302 drop`,
    ];
    ip("netns", "exec", to.namespace, "nft", rules.join("; "));
    this.#filtered.add(to.namespace);
  }

  /**
   * Limits the rate at which a machine receives from the other machines. Packets queue for up to a
   * second, and are dropped beyond that. Those of the tests pass at once.
   */
  throttle(machine: Machine, bytesPerSecond: number): void {
    const at = this.machines.indexOf(machine);
    for (const command of [
      `qdisc add dev port${at} root handle 1: htb default 1`,
      `class add dev port${at} parent 1: classid 1:1 htb rate ${bytesPerSecond}bps quantum 1500`,
      `qdisc add dev port${at} parent 1:1 bfifo limit ${bytesPerSecond}`,
      `filter add dev port${at} parent 1: protocol ip u32 match ip src ${this.#subnet}.252/30 flowid 1:0`,
    ])
      ip("netns", "exec", this.#hub, "tc", ...command.split(" "));
    this.#throttled.add(at);
  }

  /** Removes the machine's link, so that no peer sees the connections of its processes close. */
  powerOff(machine: Machine): void {
    const at = this.machines.indexOf(machine);
    ip("-n", this.#hub, "link", "del", `port${at}`);
    ip("netns", "del", machine.namespace);
    this.#powered.delete(at);
  }

  /** Gives a machine that is off a new network stack, which knows none of its old connections. */
  powerOn(machine: Machine): void {
    const at = this.machines.indexOf(machine);
    if (!this.#powered.has(at)) this.#connect(at);
  }

  /** Undoes {@link cut}, {@link block} and {@link throttle}. */
  heal(): void {
    for (const at of this.#powered) this.#plug(at, "left");
    for (const at of this.#throttled) ip("netns", "exec", this.#hub, "tc", "qdisc", "del", "dev", `port${at}`, "root");
    this.#throttled.clear();
    for (const namespace of this.#filtered) ip("netns", "exec", namespace, "nft", "delete table ip blocked");
    this.#filtered.clear();
  }

  remove(): void {
    spawnSync("ip", ["link", "del", `${this.#id}left`]);
    spawnSync("ip", ["link", "del", `${this.#id}right`]);
    const { stdout } = spawnSync("ip", ["netns", "list"], { encoding: "utf8" });
    for (const line of (stdout ?? "").split("\n")) {
      const [name = ""] = line.split(" ");
      if (name.startsWith(this.#id)) spawnSync("ip", ["netns", "del", name]);
    }
  }

  #make(count: number): readonly Machine[] {
    const folder = temporaryFolder();
    ip("netns", "add", this.#hub);
    for (const [at, side] of (["left", "right"] as const).entries()) {
      const own = `${this.#id}${side}`;
      ip("-n", this.#hub, "link", "add", side, "type", "bridge");
      ip("-n", this.#hub, "link", "set", side, "up");
      ip("link", "add", own, "type", "veth", "peer", "name", `tests-${side}`, "netns", this.#hub);
      ip("-n", this.#hub, "link", "set", `tests-${side}`, "master", side, "up");
      ip("addr", "add", `${this.#subnet}.${254 - at}/32`, "dev", own);
      ip("link", "set", own, "up");
    }
    return Array.from({ length: count }, (_, at) => {
      const name = this.#connect(at);
      const command = join(folder, name);
      writeFileSync(command, `#!/bin/sh\nexec ip netns exec ${name} ${this.#program} "$@"\n`);
      chmodSync(command, 0o755);
      return { address: this.#address(at), namespace: name, command };
    });
  }

  /** Returns the name of the machine's new namespace. */
  #connect(at: number): string {
    const name = `${this.#id}m${at}`;
    // Peers remember the hardware address, so it must be the same after a loss of power.
    const eth0 = ["eth0", "address", `02:00:00:00:00:${(at + 1).toString(16)}`, "netns", name];
    ip("netns", "add", name);
    ip("link", "add", ...eth0, "type", "veth", "peer", "name", `port${at}`, "netns", this.#hub);
    ip("-n", name, "link", "set", "lo", "up");
    ip("-n", name, "addr", "add", `${this.#address(at)}/24`, "dev", "eth0");
    ip("-n", name, "link", "set", "eth0", "up");
    ip("-n", this.#hub, "link", "set", `port${at}`, "up");
    this.#plug(at, "left");
    this.#powered.add(at);
    return name;
  }

  #plug(at: number, side: Side): void {
    ip("-n", this.#hub, "link", "set", `port${at}`, "master", side);
    const source = side === "left" ? 254 : 253;
    ip("route", "replace", `${this.#address(at)}/32`, "dev", `${this.#id}${side}`, "src", `${this.#subnet}.${source}`);
  }

  #address(at: number): string {
    return `${this.#subnet}.${at + 1}`;
  }
}

function ip(...args: readonly string[]): void {
  const { status, stderr, error } = spawnSync("ip", [...args], { encoding: "utf8" });
  if (status !== 0) throw new Error(`ip ${args.join(" ")}: ${error?.message ?? stderr}`);
}
