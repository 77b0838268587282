/** `proconsul/client` against the real Consul. */
import { after, before } from "node:test";
import { createBasicClient } from "../../adapters/client/basic.ts";
import { caseNames, runCase, suiteConfig } from "../adapters/client/suite.ts";
import { cases, createSite } from "../adapters/fetch/suite.ts";
import { freePorts } from "../support/free-ports.ts";
import { assert, describe, it } from "../support/harness.ts";
import { testRestarts } from "../support/restarts.ts";
import { waitLimit } from "../support/wait-limit.ts";
import { eventually, findPeer, type Peer, runPeer, startPeer } from "./peers.ts";

const found = findPeer("consul");
const path = "path" in found ? found.path : "";

describe("proconsul/client against the real Consul", { skip: "missing" in found && found.missing }, () => {
  let peer: Peer;
  let address: string;
  before(async () => {
    const [http, server, serf] = await freePorts(3);
    const ports = `ports { http = ${http}, server = ${server}, serf_lan = ${serf}, serf_wan = -1, dns = -1, grpc = -1 }`;
    const config = [ports, "disable_update_check = true", `session_ttl_min = "${suiteConfig.session_ttl_min}"`];
    peer = startPeer(path, ["agent", "-dev", ...config.map((line) => `-hcl=${line}`)]);
    address = `127.0.0.1:${http}`;
    await eventually(
      "it is in its catalog",
      () => createBasicClient(address).service("consul").pick().then(Boolean),
      peer.output,
    );
  });
  after(() => peer.stop());

  for (const name of caseNames) it(name, () => runCase(name, address));
  testRestarts(() => address);

  for (const [name, run] of Object.entries(cases))
    it(`${name} (against Consul)`, async () => {
      using site = createSite(address);
      await run(site, address);
    });

  it("lock() of proconsul/client excludes Consul's `consul lock` on the same key until it is released", async () => {
    const command = (timeout: string) =>
      runPeer(path, ["lock", `-http-addr=${address}`, `-timeout=${timeout}`, "job", "echo held"]);
    const work = () => assert.rejects(command("10ms"), /timeout during lock acquisition/);
    await createBasicClient({ address, timeout: waitLimit }).lock("job", work, { ttl: 60_000 });
    assert.equal(await command(`${waitLimit}ms`), "held\n");
  });

  it("lock() of proconsul/client shares the slots of a semaphore with Consul's `consul lock -n`", async () => {
    const consul = createBasicClient({ address, timeout: waitLimit });
    const command = (timeout: string, child: string) =>
      runPeer(path, ["lock", `-http-addr=${address}`, "-n=2", `-timeout=${timeout}`, "slots", child]);
    const withSlot = (work: () => unknown) => consul.lock("slots", work, { limit: 2, ttl: 60_000, wait: 0 });
    await withSlot(() => withSlot(() => assert.rejects(command("10ms", "true"), /timeout during lock acquisition/)));

    await withSlot(async () => {
      const kv = `"${path}" kv`;
      const flag = `-http-addr=${address}`;
      const child = `${kv} put ${flag} begun; until ${kv} get ${flag} finish; do sleep 0.1; done`;
      const other = command(`${waitLimit}ms`, child);
      for await (const entry of consul.kv.watch("begun")) if (entry) break;
      await assert.rejects(
        withSlot(() => {}),
        { code: "contended" },
      );
      await consul.kv.put("finish", "");
      await other;
      assert.equal(await withSlot(() => "held"), "held");
    });
  });
});
