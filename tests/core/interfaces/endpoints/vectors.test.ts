/**
 * Decodes calls that were recorded between a client agent and a server of Consul 1.8.7. Encoding
 * the result must give the recorded bytes again.
 */

import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, type Encodable, encode, isMap, type Value, type ValueMap } from "../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../../../core/formats/codec/value-stream.ts";
import { decodeDeregister, decodeRegister, nodeServiceList } from "../../../../core/interfaces/endpoints/catalog.ts";
import { decodeCoordinateUpdate } from "../../../../core/interfaces/endpoints/coordinate.ts";
import type { ReadMethod } from "../../../../core/interfaces/endpoints/dispatch/read-method.ts";
import { decodeKvOp, encodeKvResult } from "../../../../core/interfaces/endpoints/kvs.ts";
import { readMethods, rpcCallsForCommand } from "../../../../core/interfaces/endpoints/methods.ts";
import { decodeSessionOp } from "../../../../core/interfaces/endpoints/session.ts";
import { decodeTxn, encodeTxnResult } from "../../../../core/interfaces/endpoints/txn.ts";
import {
  decodeQueryMeta,
  decodeQueryOptions,
  encodeQueryMeta,
  encodeQueryOptions,
} from "../../../../core/interfaces/endpoints/wire/query-options.ts";
import { readRequest, readResponse } from "../../../../core/protocols/rpc/codec.ts";
import type { Command } from "../../../../core/state/catalog/model/commands.ts";
import type { QueryKind, QueryOf, QueryResults } from "../../../../core/state/catalog/model/queries.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { withoutEmpty } from "../../../support/response-diff.ts";
import { bytesOf, vectors } from "../../protocols/swim/support.ts";

/** Fields that the recorded agent filled in, and that this project leaves out. */
const ownWords = new Set(["MaxStaleDuration"]);

function comparable(value: Value): unknown {
  if (value instanceof Uint8Array) return value.toHex();
  if (Array.isArray(value)) return (value as readonly Value[]).map(comparable);
  if (isMap(value)) {
    const entries = [...(value as ValueMap)].filter(([key]) => !ownWords.has(key));
    // We leave out the empty fields of a proxy and of an unused definition, which Go reads as zero.
    return Object.fromEntries(
      entries.map(([k, v]) => [k, /^((Service)?Proxy|Definition)$/.test(k) ? withoutEmpty(comparable(v)) : comparable(v)]),
    );
  }
  return value;
}

const asValue = (encodable: Encodable): Value => decode(encode(encodable));
const same = (ours: Encodable, theirs: Value) => assert.deepEqual(comparable(asValue(ours)), comparable(theirs));

async function call(file: string) {
  const [vector] = vectors(new RegExp(`-rpc-${file}\\.json$`));
  assert.ok(vector, file);
  const request = await readRequest(new ValueReader(sourceFromBytes(bytesOf(vector.hex))));
  const response = await readResponse(new ValueReader(sourceFromBytes(bytesOf(vector.response_hex as string))));
  assert.ok(request && response);
  return { request, response };
}

/** Removes the network address of the caller, which only prepared queries need. */
function withoutSource(value: Value): Value {
  const map = new Map(value as ValueMap);
  if (map.get("Source") !== undefined) map.set("Source", asValue({ Datacenter: "", Ip: "", Node: "", Segment: "" }));
  return map;
}

const unrecorded = [
  "Coordinate.Node",
  "Txn.Read",
  "Operator.Usage",
  "KVS.History",
  "KVS.HistoryRules",
  "KVS.HistorySet",
  "KVS.TreeHistory",
  "Internal.Changes",
  "Health.ChecksSince",
  "Health.Outages",
];
// The methods of ACLs and of routing have no recordings. tests/interop calls them at real agents.
const reads = [...Object.values(readMethods), nodeServiceList].filter(
  ({ method }) =>
    !unrecorded.includes(method) && !/^(ACL|ConnectCA|ConfigEntry|DiscoveryChain|Intention|PreparedQuery)\.|Gateway/.test(method),
) as unknown as readonly ReadMethod[];

describe("recorded reads", () => {
  for (const method of reads) {
    it(`a ${method.method} request recorded from Consul round-trips through our codec`, async () => {
      const { request } = await call(method.method.replace(".", "-"));
      const fields = new Fields(request.args);
      const query = method.decode(fields, "dc1");
      const options = encodeQueryOptions(decodeQueryOptions(fields), fields.text("Filter"));
      same({ Datacenter: "dc1", ...options, ...method.encode(query, "dc1") }, withoutSource(request.args));
    });

    it(`a ${method.method} response recorded from Consul round-trips through our codec`, async () => {
      const { request, response } = await call(method.method.replace(".", "-"));
      const query = method.decode(new Fields(request.args), "dc1");
      const fields = new Fields(response.body);
      const result = method.decodeResult(fields, query as QueryOf<QueryKind>) as QueryResults[QueryKind];
      const meta = encodeQueryMeta(decodeQueryMeta(fields));
      same({ ...meta, ...method.encodeResult(result, query) }, response.body);
    });
  }
});

describe("recorded writes", () => {
  const commands: readonly [file: string, (fields: Fields) => Command][] = [
    ["Catalog-Register", (fields) => decodeRegister(fields, 0)],
    ["Catalog-Deregister", (fields) => decodeDeregister(fields, 0)],
    ["KVS-Apply", (fields) => ({ kind: "kv", op: decodeKvOp(fields), now: 0 })],
    ["Txn-Apply", (fields) => decodeTxn(fields, 0)],
    ["Coordinate-Update", (fields) => ({ kind: "coordinates", updates: [decodeCoordinateUpdate(fields)] })],
    [
      "Session-Apply",
      (fields) => {
        const request = decodeSessionOp(fields);
        assert.equal(request.op, "create");
        const session = request.op === "create" ? { ...request.session, id: "" } : undefined;
        assert.ok(session);
        return { kind: "sessionCreate", session, now: 0 };
      },
    ],
  ];
  for (const [file, read] of commands) {
    it(`a ${file.replace("-", ".")} request recorded from Consul round-trips through our codec`, async () => {
      const { request } = await call(file);
      const [write, ...others] = rpcCallsForCommand(read(new Fields(request.args)));
      assert.equal(others.length, 0);
      assert.equal(write?.method, request.method);
      same({ Datacenter: "dc1", Token: "", ...write?.args }, request.args);
    });
  }

  it("KVS.Apply returns false for a successful unconditional set, as recorded from Consul", async () => {
    const { request, response } = await call("KVS-Apply");
    const op = decodeKvOp(new Fields(request.args));
    assert.equal(response.body, false);
    assert.equal(encodeKvResult(op, { kind: "conditional", isApplied: true }), false);
    assert.deepEqual(rpcCallsForCommand({ kind: "kv", op, now: 0 })[0]?.result(response.body), {
      kind: "conditional",
      isApplied: true,
    });
  });

  it("a Txn.Apply response recorded from Consul round-trips through our codec", async () => {
    const { request, response } = await call("Txn-Apply");
    const [write] = rpcCallsForCommand(decodeTxn(new Fields(request.args), 0));
    const result = write?.result(response.body);
    assert.ok(result);
    same(encodeTxnResult(result), response.body);
  });
});
