/** The contracts of the web runtime. bundle.ts makes them fit for a browser and for workerd. */

import { buildRuntime } from "../../../adapters/ports/portable/factories.ts";
import { openKeyValueStorage } from "../../../adapters/ports/portable/storage/key-value-storage.ts";
import { deletionsForKeys, type OpenKeyValueStore } from "../../../adapters/ports/portable/storage/key-value-store.ts";
import { webCrypto } from "../../../adapters/runtimes/web/crypto.ts";
import { webFactories } from "../../../adapters/runtimes/web/runtime.ts";
import { collect, entry, stream } from "../../../adapters/testing/test-data.ts";
import { testKeyValueStore } from "../../../adapters/testing/testing.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import type { Capability } from "../../../core/ports/mod.ts";
import { clockContract } from "../../contract/clock.ts";
import { compressionContract } from "../../contract/compression.ts";
import { cryptoContract } from "../../contract/crypto.ts";
import { logFollowContract } from "../../contract/log-follow.ts";
import { randomContract } from "../../contract/random.ts";
import { telemetryContract } from "../../contract/telemetry.ts";
import { assert, it } from "../../support/harness.ts";
import { type Outcome, runCollected } from "./node-test.ts";

/** The ports that the web runtime lacks, and why. */
const gaps: Partial<Record<Capability, string>> = {
  datagrams: "there is no UDP",
  streams: "nothing can listen for TCP",
  tls: "there are no streams to secure",
  httpServer: "requests arrive through agent.fetch",
  httpClient: "fetch gives no control over TLS, proxies and headers",
  processes: "there are no processes",
  fileWatch: "there are no files",
};

/** `openStore` may give the same store for every name, because each test empties it. */
export function runWebContracts(name: string, openStore: OpenKeyValueStore): Promise<readonly Outcome[]> {
  const runtime = buildRuntime(webFactories({ logSink() {}, logLevel: "error" }, webCrypto));
  const subject = { name, runtime, address: "", port: async () => 0, run: (body: () => Promise<void>) => body() };
  for (const contract of [clockContract, randomContract, cryptoContract, logFollowContract]) contract(subject);
  telemetryContract();
  compressionContract(name, runtime.compression!);
  keyValueStoreContract(name, () => openStore("contracts"));
  for (const [port, reason] of Object.entries(gaps))
    it(`the web runtime has no ${port} port, because ${reason}`, () => assert.ok(!(port in runtime)));
  it("host.readFile in the web runtime rejects with not-supported", () =>
    assert.rejects(runtime.host.readFile("a"), { code: "not-supported" }));
  return runCollected();
}

function keyValueStoreContract(name: string, openStore: () => ReturnType<OpenKeyValueStore>): void {
  const open = async () => openKeyValueStorage(openStore, name);
  const remove = async (prefix: string): Promise<void> => {
    const store = await openStore();
    await store.change(deletionsForKeys(await store.names(prefix)));
    await store.close();
  };
  testKeyValueStore(it, async () => ({ open: openStore, dispose: () => remove("") }));

  it("web storage reports a missing log entry or snapshot chunk as corruption", async () => {
    const before = await open();
    await before.raft.write({ entries: [entry(1, 1), entry(2, 1), entry(3, 1)] });
    const meta = await before.snapshots.save(
      { index: 1, term: 1, configuration: utf8(""), configurationIndex: 1 },
      stream(utf8("a")),
    );
    await before.close();
    for (const prefix of ["log/0000000000000002", "piece/"]) await remove(prefix);
    const after = await open();
    await assert.rejects(after.raft.load(), { code: "wal-corrupt" });
    await assert.rejects(collect(after.snapshots.read(meta)), { code: "snapshot-corrupt" });
    await after.close();
  });

  it("web storage rejects data in a newer format", async () => {
    const store = await openStore();
    await store.change(new Map([["format/proconsul.version", utf8("data format 999 by Proconsul 9.0.0\n").slice()]]));
    await assert.rejects(
      openKeyValueStorage(async () => store, name),
      /Install 9.0.0 or later/,
    );
    await remove("");
  });
}
