import { AgentError, messageOf } from "../../../core/base/errors/errors.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { encodeQuery, escapePath } from "../../../core/formats/go/url.ts";
import { parseWatchDefinition, type WatchHandler } from "../../../plugins/watches/definition.ts";
import { readCases } from "../../core/config/cases.ts";
import { configHost } from "../../core/config/host.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { fc } from "../../support/property.ts";

function shown(handler: WatchHandler): string {
  if (handler.kind === "program") return `program ${handler.argv.join("|")}`;
  if (handler.kind === "script") return `script ${handler.script}`.trim();
  const { method, path, timeout, header, tlsSkipVerify } = handler.request;
  return `${method} ${path} ${timeout}ms ${JSON.stringify(header)}${tlsSkipVerify ? " unverified" : ""}`;
}

async function readAs(fragment: string): Promise<string> {
  const sources = { ...emptySources, devMode: true, fragments: [`watches = [${fragment}]`] };
  const { watches } = await loadConfig(sources, configHost());
  const warnings: string[] = [];
  try {
    const { type, watch, handler, datacenter, token } = parseWatchDefinition(watches[0] ?? {}, (warning) =>
      warnings.push(warning),
    );
    return [
      `${type} ${escapePath(watch.path)}${encodeQuery(watch.query)}`,
      shown(handler),
      ...(datacenter === "" ? [] : [`in ${datacenter}`]),
      ...(token === "" ? [] : [`token ${token}`]),
      ...(warnings.length === 0 ? [] : ["warns"]),
    ].join(", ");
  } catch (error) {
    return messageOf(error);
  }
}

describe("an element of `watches`", () => {
  for (const { kind, title, input, outcome } of readCases("watches.txt")) {
    it(`parseWatchDefinition (${kind}): ${title}`, async () => assert.equal(await readAs(input), outcome));
  }

  it("parseWatchDefinition either parses a random `watches` entry or throws config-invalid", async () => {
    const names = ["type", "key", "tag", "args", "handler", "handler_type", "http_handler_config", "stale", "token", "service"];
    const value = fc.oneof(fc.jsonValue(), fc.constantFrom("key", "service", "http", "script", "checks", "__proto__"));
    await fc.assert(
      fc.property(fc.dictionary(fc.oneof(fc.constantFrom(...names), fc.string()), value), (given) => {
        try {
          parseWatchDefinition(given, () => {});
        } catch (error) {
          assert.ok(error instanceof AgentError && error.code === "config-invalid", String(error));
        }
      }),
    );
  });
});
