/** examples/shop against the real Consul. */
import { createBasicClient } from "../../../adapters/client/basic.ts";
import { freePorts } from "../../support/free-ports.ts";
import { describe, itWithCleanup } from "../../support/harness.ts";
import { assertShopLosesNothing, shopSize } from "../../support/shop.ts";
import { eventually, findPeer, startPeer } from "../peers.ts";

const found = findPeer("consul");

describe("examples/shop against the real Consul", { skip: "missing" in found && found.missing }, () => {
  itWithCleanup(`examples/shop loses no request in ${shopSize.restarts} restarts (against Consul)`, async (test) => {
    const [http, server, serf] = await freePorts(3);
    const ports = `ports { http = ${http}, server = ${server}, serf_lan = ${serf}, serf_wan = -1, dns = -1, grpc = -1 }`;
    const flags = ["-dev", "-log-level=warn", `-hcl=${ports}`, "-hcl=disable_update_check = true"];
    const peer = startPeer("path" in found ? found.path : "", ["agent", ...flags]);
    test.after(() => peer.stop());
    const address = `127.0.0.1:${http}`;
    await eventually(
      "it is in its catalog",
      () => createBasicClient(address).service("consul").pick().then(Boolean),
      peer.output,
    );
    await assertShopLosesNothing(address);
  });
});
