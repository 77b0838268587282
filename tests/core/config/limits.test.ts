import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { FakeHost } from "../../support/fake-host.ts";
import { assert, describe, it } from "../../support/harness.ts";

async function warningsFor(limits: string): Promise<string> {
  const host = Object.assign(new FakeHost(), { fileDescriptorsMax: () => 21_024 });
  const fragments = [`server = true data_dir = "/data" bind_addr = "127.0.0.1" node_name = "s1" limits { ${limits} }`];
  return (await loadConfig({ ...emptySources, fragments }, host)).warnings.join("\n");
}

describe("limits that an agent cannot reach", () => {
  for (const key of ["http_max_conns_per_client", "rpc_max_conns_per_client"])
    it(`loadConfig warns if one client cannot get ${key} connections with the file descriptors`, async () => {
      assert.equal(await warningsFor(`${key} = 10000`), "");
      assert.match(await warningsFor(`${key} = 10001`), new RegExp(`${key} is 10001.* 21026 file descriptors.*ulimit -n`));
    });

  for (const key of ["kv_max_value_size", "txn_max_req_len"])
    it(`loadConfig warns if ${key} exceeds the largest write`, async () => {
      assert.equal(await warningsFor(`${key} = ${63 * 2 ** 20}`), "");
      assert.match(await warningsFor(`${key} = ${64 * 2 ** 20}`), /servers refuse a write of more than 66060288 bytes/);
    });
});
