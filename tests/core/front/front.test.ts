/** Which threads listen at an address, while replicas come and go. */
import { SharedPorts } from "../../../core/front/front.ts";
import { servePorts } from "../../../core/front/thread-ports.ts";
import type { Listen } from "../../../core/plugin/listening.ts";
import { AgentError } from "../../../core/types/errors.ts";
import { silentLogger } from "../../plugins/dns/script.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { linkPair } from "../../support/links.ts";
import { settle, VirtualClock } from "../../support/virtual-clock.ts";

/** A machine with one port, for which the system chooses the number 77. */
class Machine {
  readonly clock = new VirtualClock();
  readonly ports = new SharedPorts({ clock: this.clock, logger: silentLogger });
  /** Tells for each holder whether it shares. */
  readonly sockets = new Map<string, boolean>();
  readonly exhausted = new Set<string>();
  canShare = true;

  open() {
    return this.ports.open({ kind: "http", at: { host: "127.0.0.1", port: 0 }, listen: this.#listenAs("main") });
  }

  start(name: string): { hang(): void; kill(): void } {
    const { main, replica } = linkPair(this.clock);
    const listen = this.#listenAs(name);
    servePorts(replica, Promise.resolve({ http: listen, https: listen, dns_udp: listen, dns_tcp: listen, dns_tls: listen }));
    this.ports.add(main);
    return {
      hang: () => replica.close(),
      kill: () => {
        this.sockets.delete(name);
        main.close();
      },
    };
  }

  async holders(): Promise<string> {
    await settle();
    return [...this.sockets.keys()].join(" ");
  }

  #listenAs(name: string): Listen {
    return async ({ host, port }, isShared) => {
      if (isShared) assert.equal(port, 77);
      if (isShared && !this.canShare) throw new AgentError("not-supported", { message: "no sharing" });
      if (this.exhausted.has(name)) throw new AgentError("exhausted", { message: "too many open files" });
      if ([...this.sockets.values()].some((shares) => !shares || !isShared))
        throw new AgentError("address-in-use", { message: "address in use" });
      this.sockets.set(name, isShared);
      return { local: { host, port: 77 }, close: async () => void this.sockets.delete(name) };
    };
  }
}

describe("an address of the front", () => {
  for (const canShare of [true, false])
    it(`passes to the main thread and back, ${canShare ? "shared" : "held by one thread"}`, async () => {
      const machine = new Machine();
      machine.canShare = canShare;
      const [first, second] = [machine.start("first"), machine.start("second")];
      const listening = await machine.open();
      assert.equal(listening.local.port, 77);
      assert.deepEqual([...machine.sockets.keys()], canShare ? ["first", "second"] : ["first"]);
      first.kill();
      assert.equal(await machine.holders(), "second");
      second.kill();
      assert.equal(await machine.holders(), "main");
      const third = machine.start("third");
      assert.equal(await machine.holders(), "third");
      await listening.close(0);
      assert.equal(await machine.holders(), "");
      third.kill();
      assert.equal(await machine.holders(), "");
    });

  it("is refused if another agent shares it", async () => {
    const machine = new Machine();
    machine.sockets.set("other", true);
    machine.start("first");
    await assert.rejects(machine.open(), /address in use/);
    assert.equal(await machine.holders(), "other");
  });

  it("is offered again to a replica that could not listen", async () => {
    const machine = new Machine();
    machine.exhausted.add("first");
    machine.start("first");
    await machine.open();
    assert.equal(await machine.holders(), "main");
    machine.exhausted.clear();
    await machine.clock.advance(100);
    assert.equal(await machine.holders(), "first");
    assert.equal(machine.clock.pending, 0);
  });

  it("closes although a replica hangs", async () => {
    const machine = new Machine();
    const first = machine.start("first");
    machine.start("second");
    const listening = await machine.open();
    first.hang();
    await Promise.all([listening.close(500), machine.clock.advance(1000)]);
    assert.equal(await machine.holders(), "first");
  });
});
