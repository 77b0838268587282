import { Admission } from "../../../adapters/node-api/admission.ts";
import { countCores } from "../../../adapters/node-api/cores.ts";
import { clearHoldings, createHoldingsTable, holdingsFor } from "../../../adapters/node-api/holdings.ts";
import { Clients } from "../../../adapters/node-api/http-connection/clients.ts";
import { lackOf } from "../../../adapters/node-api/threads.ts";
import { createRandom, seedFromBytes } from "../../../adapters/shared/random.ts";
import { utf8 } from "../../../core/types/bytes.ts";
import { assert, describe, it } from "../../support/harness.ts";

function twoThreads(descriptors: number) {
  const table = createHoldingsTable(2, createRandom(seedFromBytes(utf8("sixteen letters."))));
  const thread = (slot: number) => {
    const admission = new Admission(() => descriptors, { tell() {} });
    // A peer may connect before the first thread starts.
    admission.take("a");
    admission.shareWith(holdingsFor(table, slot));
    admission.leave("a");
    const clients = new Clients(admission);
    return (host: string, connectionsMax = Infinity) => clients.admit({ host, port: 1 }, connectionsMax);
  };
  return { table, first: thread(0), second: thread(1) };
}

describe("limits across threads", () => {
  it("a refused or closed connection leaves no count behind", () => {
    const { first, second } = twoThreads(100);
    const connection = first("a", 1);
    assert.deepEqual([second("a", 1), first("a", 1)], [undefined, undefined]);
    connection?.left();
    assert.ok(second("a", 1));
  });

  it("a client gets half of the descriptors, whichever threads accept it", () => {
    const { first, second } = twoThreads(12);
    const admitted = (host: string) => Array.from({ length: 8 }, (_, at) => (at % 2 ? first : second)(host)).filter(Boolean);
    const ofA = admitted("a");
    assert.deepEqual([ofA.length, admitted("b").length], [4, 2]);
    for (const connection of ofA) connection?.left();
    assert.equal(admitted("c").length, 3);
  });

  it("many clients of HTTP leave descriptors for the other ports", () => {
    const admission = new Admission(() => 120, { tell() {} });
    const clients = new Clients(admission);
    for (let at = 0; at < 200; at++) clients.admit({ host: `10.0.0.${at}`, port: 1 }, Infinity);
    assert.equal(admission.take("a server"), true);
  });

  it("any thread has room for the largest body, but not two threads at once", () => {
    const { table, first, second } = twoThreads(100);
    const [here, there] = [first("a")?.allowance, second("a")?.allowance];
    const largest = 128 * 2 ** 20;
    assert.deepEqual([here?.take(largest), there?.take(1)], [true, false]);
    here?.give(largest);
    assert.deepEqual([there?.take(largest), here?.take(1)], [true, false]);
    clearHoldings(table, 1);
    assert.equal(here?.take(largest), true);
  });

  it("clients at their limit do not shut out their neighbours", () => {
    const { first, second } = twoThreads(10_000);
    for (let at = 0; at < 50; at++) first(`10.0.0.${at}`);
    for (let at = 50; at < 250; at++) assert.ok(second(`10.0.0.${at}`, 1));
  });
});

describe("the number of cores", () => {
  const count = (groups: string, files: Record<string, string>, env = {}) => {
    const readFile = async (path: string) =>
      utf8(path === "/proc/self/cgroup" ? groups : (files[path.replace("/sys/fs/cgroup/", "")] ?? assert.fail("no file")));
    return countCores({ env, readFile }, 8);
  };

  it("is the smallest quota of the process's control group and its parents, rounded up", async () => {
    assert.equal(await count("", {}), 8);
    assert.equal(await count("0::/a/b\n", { "a/b/cpu.max": "max 100000\n", "a/cpu.max": "250000 100000\n" }), 3);
    assert.equal(await count("0::/\n", { "cpu.max": "1600000 100000\n" }), 8);
    for (const [quota, cores] of [
      ["200000", 2],
      ["-1", 8],
    ] as const) {
      const files = { "cpu/a/cpu.cfs_quota_us": quota, "cpu/a/cpu.cfs_period_us": "100000\n" };
      assert.equal(await count("5:cpuset:/b\n4:cpu,cpuacct:/a\n", files), cores);
    }
  });

  it("is CONSUL_CORES, which must be a count", async () => {
    assert.equal(await count("", {}, { CONSUL_CORES: "12" }), 12);
    await assert.rejects(count("", {}, { CONSUL_CORES: "0" }), { code: "config-invalid" });
  });
});

it("threads need Linux, and a Node that has reusePort", () => {
  const versions = ["20.20.2", "22.11.0", "22.12.0", "23.0.0", "23.1.0", "24.0.0"];
  const fit = versions.filter((version) => lackOf({ name: "node", platform: "linux", version }) === undefined);
  assert.deepEqual(fit, ["22.12.0", "23.1.0", "24.0.0"]);
  assert.match(lackOf({ name: "bun", platform: "darwin", version: "24.0.0" }) ?? "", /only Linux/);
});
