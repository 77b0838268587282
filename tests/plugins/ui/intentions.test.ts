/** The web UI's reasoning about intentions, without a browser. */
import {
  applicableIntentions,
  conditionsOf,
  effectOf,
  fallbackIntentionsOf,
  type Intention,
  parseConsulUiSlug,
} from "../../../plugins/ui/page/intentions/model.ts";
import { assert, describe, it } from "../../support/harness.ts";

/** Reads "web db allow", with a peer as the fourth word. */
function intention(text: string): Intention {
  const [SourceName = "", DestinationName = "", Action, SourcePeer = ""] = text.split(" ");
  const Precedence = (DestinationName === "*" ? 5 : 8) + Number(SourceName !== "*");
  return { SourceName, DestinationName, SourcePeer, Action: Action === "allow" ? "allow" : "deny", Precedence };
}

const listOf = (text: string) => text.split(", ").map(intention);
const textOf = (all: readonly Intention[]) =>
  all.map((one) => `${one.SourceName} ${one.DestinationName} ${one.Action}`).join(", ");

describe("the web UI's intentions", () => {
  const matches = [
    ["destination", "* * deny, web * allow, * db deny, api db allow", "* db deny, web * allow, * * deny"],
    ["destination", "web db allow eu, * db deny", "* db deny"],
    ["source", "web cart deny, web * allow", "web * allow"],
    ["source", "web DB allow, * * deny", "web DB allow, * * deny"],
  ] as const;
  for (const [by, matched, expected] of matches)
    it(`the web UI ranks the intentions for web → db matched by ${by}: ${matched}`, () =>
      assert.equal(textOf(applicableIntentions(intention("web db"), listOf(matched), by)), expected));

  const deletions = [
    ["web db allow", "web * allow, * db deny, * * deny", "* db deny"],
    ["* db deny", "web db deny, web * allow, api * allow, * * deny", "api * allow, * * deny"],
    ["* * deny", "web * allow", ""],
  ] as const;
  for (const [deleted, others, expected] of deletions)
    it(`the web UI finds the intentions that take effect once "${deleted}" is deleted`, () =>
      assert.equal(textOf(fallbackIntentionsOf(intention(deleted), listOf(`${deleted}, ${others}`))), expected));

  it("the web UI classifies an allow intention that requires a JWT as L7", () =>
    assert.equal(effectOf({ ...intention("web db allow"), JWT: { Providers: [{ Name: "login" }] } }), "l7"));

  it("the web UI lists the method, path and header conditions of an L7 permission", () => {
    const HTTP = { PathRegex: "/v[12]", Methods: ["GET"], Header: [{ Name: "x-team", Exact: "a", Invert: true }] };
    assert.deepEqual(conditionsOf({ Action: "deny", HTTP }), ["GET", "PathRegex /v[12]", "Header x-team Exact a Invert"]);
  });

  it("the web UI's parseConsulUiSlug parses the intention URLs of Consul's UI", () => {
    const slugs = ["default:web:default:db", "default:default:web:default:default:db", "peer:eu:default:web:default:default:db"];
    assert.deepEqual(
      slugs.map(parseConsulUiSlug),
      ["", "", "eu"].map((peer) => ({ SourceName: "web", DestinationName: "db", peer })),
    );
  });
});
