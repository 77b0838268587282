/** `consul snapshot inspect` and `decode` on a file of Consul 1.21. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { encode, encodeAll } from "../../../core/formats/codec/msgpack.ts";
import { visitRecords } from "../../../core/interfaces/archive/inspect.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { typeHere } from "../../support/type-here.ts";

const vector = (name: string, version = "1.21") => readFileSync(join(root, `tests/vectors/consul-${version}`, name));
const rich = new Uint8Array(vector("snapshots/1.21-rich.snap"));
const snapshot = (line: string, file = rich) => typeHere(["snapshot", ...line.split(" "), "file"], { files: { file } });

describe("snapshot files", () => {
  for (const [flags, recording] of [
    ["-kvdetails", "inspect.txt"],
    ["-kvdetails -kvdepth=1 -kvfilter=shop/e -format=json", "inspect-json.txt"],
  ])
    for (const version of ["2.1", "1.21"])
      it(`\`consul snapshot inspect ${flags}\` prints what Consul ${version} prints`, async () => {
        const file = new Uint8Array(vector(`snapshots/${version}-rich.snap`, version));
        assert.equal((await snapshot(`inspect ${flags}`, file)).stdout, String(vector(`commands/${recording}`, version)));
      });

  it("`consul snapshot decode` prints every record, with its keys, values, times and entries", async () => {
    const { stdout, code } = await snapshot("decode");
    const records = stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    const of = (type: string) => records.filter(({ Type }) => Type === type).map(({ Data }) => Data);
    assert.deepEqual([code, records[0].Type, records[0].Data.Index], [0, "SnapshotHeader", 73]);
    for (const { Name, Count } of JSON.parse(String(vector("commands/inspect-json.txt"))).Stats)
      assert.equal(of(Name).length, Count, Name);
    assert.deepEqual([of("KVS")[0].Key, of("KVS")[0].Value], ["ready", "MQ=="]);
    assert.equal(of("ACLRole")[0].Hash, "prS/7rK9aTdJgPcbcibOugaVBTJPHOGaQoWIvHcv5Co=");
    assert.equal(of("FederationState")[0].State.UpdatedAt, "2026-12-26T07:13:55.694Z");
    assert.equal(of("ConfigEntry")[0].Entry.Listeners[0].Port, 8080);
    for (const kind of ["proxy-defaults", "mesh"])
      assert.ok(
        of("ConfigEntry").some(({ Entry }) => Entry.Kind === kind),
        kind,
      );
    assert.equal(of("ServiceVirtualIP")[0].IP, "0.0.0.7");
  });

  it("`consul snapshot decode` prints nothing of a truncated file", async () => {
    const { stdout, stderr, code } = await snapshot("decode", rich.slice(0, -100));
    assert.deepEqual([code, stdout], [1, ""]);
    assert.match(stderr, /^Error reading snapshot: .*unexpected EOF/);
  });

  it("a record of a state is decoded before the next is read, and stays base64 if JSON cannot express it", async () => {
    const pieces = [encode({ LastIndex: 1 }), encodeAll(2, { Flags: 2n ** 64n - 1n }), Uint8Array.of(29, 0x81, 1, 2)];
    const seen: unknown[] = [];
    await visitRecords({ read: async () => pieces.shift() }, (record) => seen.push(record.json(), pieces.length));
    assert.deepEqual(seen, [{ Flags: 2n ** 64n - 1n }, 1, "gQEC", 0]);
  });
});
