import { decode, encode } from "../../../core/codec/msgpack.ts";
import { hasStoredEntryShape, parseEntry } from "../../../core/connect/entry-rules.ts";
import { decodeEntryRecord, encodeEntryRecord } from "../../../core/endpoints/wire/config-entry.ts";
import type { Json } from "../../../core/types/json.ts";
import { sampleEntries } from "../../support/config-entries.ts";
import { assert, describe, it } from "../../support/harness.ts";

const web = { Kind: "service-defaults", Name: "web" };
const withConfig = (value: Json) => parseEntry({ Kind: "proxy-defaults", Config: { value } });

describe("a config entry", () => {
  it("config entries round-trip unchanged through their RPC encoding", () => {
    for (const written of [...sampleEntries, { ...web, Meta: JSON.parse('{"__proto__":"\\ud800"}') }]) {
      const record = { entry: parseEntry(written), createIndex: 1, modifyIndex: 2 };
      assert.deepEqual(decodeEntryRecord(decode(encode(encodeEntryRecord(record))), record.entry.Kind), record);
      assert.ok(hasStoredEntryShape(record.entry));
    }
  });

  it("a service-resolver's ConnectTimeout of any size passes snapshot validation and round-trips over RPC", () => {
    for (let ConnectTimeout = 1; ConnectTimeout < 9e18; ConnectTimeout = Math.ceil(ConnectTimeout * 1.02)) {
      const record = { entry: parseEntry({ ...web, Kind: "service-resolver", ConnectTimeout }), createIndex: 1, modifyIndex: 2 };
      assert.ok(hasStoredEntryShape(record.entry), `${ConnectTimeout} ns`);
      assert.deepEqual(decodeEntryRecord(decode(encode(encodeEntryRecord(record))), record.entry.Kind), record);
    }
  });

  it("parseEntry rejects a config entry with an overlong name or protocol, or more than 64 listeners", () => {
    const long = "a".repeat(513);
    assert.throws(() => parseEntry({ Kind: "service-router", Name: long }), /Name may have at most 512/);
    assert.throws(() => parseEntry({ ...web, Protocol: long }), /Protocol is too long/);
    assert.throws(() => parseEntry({ Kind: "proxy-defaults", Config: { protocol: [long] } }), /Protocol is too long/);
    const Listeners = Array.from({ length: 65 }, (_, Port) => ({ Port, Protocol: "http", Services: [{ Name: "*" }] }));
    assert.throws(() => parseEntry({ ...web, Kind: "ingress-gateway", Listeners }), /at most 64 listeners/);
  });

  it("parseEntry accepts a config entry's response-only fields but rejects unknown keys and namespaces", () => {
    assert.deepEqual(parseEntry({ ...web, TransparentProxy: {}, Namespace: "default", Hash: 1e19, ModifyIndex: 7 }), web);
    assert.throws(() => parseEntry({ ...web, Namespace: "team" }), /invalid config key "Namespace"/);
    assert.throws(() => parseEntry({ ...web, Protocl: "" }), /invalid config key "Protocl"/);
  });

  it("parseEntry converts an HCL block in proxy-defaults Config to an object and keeps other lists", () => {
    assert.deepEqual(withConfig([{ a: ["x"] }]), { Kind: "proxy-defaults", Name: "global", Config: { value: { a: ["x"] } } });
  });

  it("parseEntry rejects a config entry with excessive nesting or size, NaN or a negative weight", () => {
    assert.throws(() => withConfig(JSON.parse(`${"[".repeat(20)}${"]".repeat(20)}`)), /nested deeper than 16/);
    assert.throws(() => withConfig("x".repeat(300_000)), /at most 262144 characters/);
    assert.throws(() => withConfig(Number.NaN), /out of range/);
    const Splits = [{ Weight: 101 }, { Weight: -1, Service: "b" }];
    assert.throws(() => parseEntry({ ...web, Kind: "service-splitter", Splits }), /must not be negative/);
  });

  it("hasStoredEntryShape rejects a snapshot's config entry with an invalid value at any depth", () => {
    const broken = [
      undefined,
      { ...web, Kind: "constructor" },
      { ...web, Protocol: 1 },
      { ...web, Kind: "service-router", Routes: [null] },
      { ...web, Kind: "service-resolver", ConnectTimeout: "soon" },
      { ...web, Kind: "ingress-gateway", Listeners: [{ Services: [{}] }] },
      { ...web, Kind: "proxy-defaults", Config: { a: 1n } },
      { ...web, Kind: "proxy-defaults", Config: { a: Uint8Array.of(1) } },
    ];
    assert.deepEqual(broken.filter(hasStoredEntryShape), []);
  });
});
