import { MemoryFileStore } from "../../../../adapters/shared/memory.ts";
import { Reboot } from "../../../../core/agent/local/reboot.ts";
import { text } from "../../../../core/types/bytes.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import { catalogStore } from "../../endpoints/rpc-pair.ts";

describe("an agent with a new data directory", () => {
  it("Reboot looks for earlier sessions as soon as servers are reachable, without waiting for its backoff", async () => {
    const [clock, files] = [new VirtualClock(), new MemoryFileStore()];
    const servers = Object.assign(catalogStore(clock), { leading: false as boolean });
    const node = () => ({ id: "", node: "web", address: "10.0.0.1", datacenter: "dc1" });
    const reboot = new Reboot({
      clock,
      logger: silent,
      files,
      node,
      store: servers.store,
      token: () => "",
      mayHideSessions: false,
    });
    const savedBoot = async () => text((await files.get("boot-id")) ?? assert.fail("there is no file"));
    await reboot.load("second");
    reboot.start();
    await clock.advance(10_000);
    assert.equal(await savedBoot(), "none");
    servers.leading = true;
    reboot.retryNow();
    await clock.advance(0);
    assert.equal(await savedBoot(), "second");
  });
});
