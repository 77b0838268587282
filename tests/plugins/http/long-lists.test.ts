/** A list must have the same bytes if it is written piece by piece. */

import { concat, text } from "../../../core/base/bytes.ts";
import {
  indentJson,
  jsonArray,
  jsonArrayPieces,
  jsonMap,
  jsonObjectParts,
  jsonObjectPieces,
  jsonString,
  longField,
} from "../../../core/formats/go/json-write.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import { assert, describe, it } from "../../support/harness.ts";

const write = (item: string): string => `{"Name":${jsonString(item)},"Tags":["a",[]],"Meta":{}}`;

function inPieces(items: readonly (string | undefined)[], pretty: boolean): { readonly whole: string; readonly turns: number } {
  const steps = jsonArrayPieces(items, { write }, pretty);
  let turns = 0;
  for (let step = steps.next(); ; step = steps.next(), turns++) {
    if (step.done === true) return { whole: text(concat(step.value)), turns };
  }
}

describe("chunked JSON encoding", () => {
  for (const count of [0, 1, 2, 5000]) {
    it(`jsonArrayPieces encodes ${count} items to the same text as jsonArray`, () => {
      const items = Array.from({ length: count }, (_, at) => `ü<${at}>😀`);
      const compact = jsonArray(items, write);
      assert.equal(inPieces(items, false).whole, compact);
      assert.equal(inPieces(items, true).whole, `${indentJson(compact)}\n`);
      assert.equal(inPieces([undefined, ...items.flatMap((item) => [item, undefined])], false).whole, compact);
    });
  }

  for (const count of [0, 1, 15, 16, 500]) {
    it(`jsonObjectPieces encodes a node with ${count} services to the same text as unchunked encoding`, () => {
      const services = Array.from({ length: count }, (_, at) => `s${at}`);
      const parts = () => jsonObjectParts(Object.entries({ Node: '{"ID":"a"}', Services: longField(services, { write }) }));
      const compact = `{"Node":{"ID":"a"},"Services":${jsonArray(services, write)}}`;
      const whole = (steps: ReturnType<typeof jsonObjectPieces>): string => text(concat(finish(steps)));
      assert.equal(whole(jsonObjectPieces(parts(), false)), compact);
      assert.equal(whole(jsonObjectPieces(parts(), true)), `${indentJson(compact)}\n`);
      const list = { write: parts };
      assert.equal(whole(jsonArrayPieces([1, 2], list, false)), `[${compact},${compact}]`);
      assert.equal(whole(jsonArrayPieces([1, 2], list, true)), `${indentJson(`[${compact},${compact}]`)}\n`);
    });
  }

  it("jsonObjectParts writes several long lists and maps with the layout of unchunked encoding", () => {
    const items = Array.from({ length: 20 }, (_, at) => `s${10 + at}`);
    const list = longField(items, { write });
    const fields = { A: list, B: "null", C: longField(items, { write, nameOf: String }), D: list };
    const map = jsonMap(Object.fromEntries(items.map((item) => [item, item])), write);
    const compact = `{"A":${jsonArray(items, write)},"B":null,"C":${map},"D":${jsonArray(items, write)}}`;
    const whole = (pretty: boolean) => text(concat(finish(jsonObjectPieces(jsonObjectParts(Object.entries(fields)), pretty))));

    assert.equal(whole(false), compact);
    assert.equal(whole(true), `${indentJson(compact)}\n`);
    assert.equal(text(concat(finish(jsonArrayPieces(items, { write, nameOf: String }, true)))), `${indentJson(map)}\n`);
  });

  it("jsonArrayPieces yields between chunks and at each skipped item", () => {
    assert.ok(inPieces(Array.from({ length: 5000 }, String), false).turns > 3);
    assert.equal(inPieces([undefined, "a", undefined], false).turns, 2);
  });
});
