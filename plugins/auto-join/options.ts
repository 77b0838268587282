/** The keys of an entry, as its provider declares them. */

import { AgentError } from "../../core/base/errors/errors.ts";
import { redactUrls } from "../../core/base/text/redact-url.ts";
import type { StringMap } from "../../core/base/types/json.ts";
import { expandEmbeddedAddress, type NetworkInterfaceSource } from "../../core/config/addresses/addresses.ts";
import type { DiscoveryOptions, InternalDiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";

/** Fills in the defaults and address templates. Throws `config-invalid`, which names the key. */
export function resolveProviderOptions(
  { keys }: InternalDiscoveryProvider,
  given: StringMap,
  host?: NetworkInterfaceSource,
): DiscoveryOptions {
  const options = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== ""));
  if (keys === undefined) return options;
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(keys, name));
  if (unknown !== undefined) throw invalid(`unknown key ${unknown}. The keys are: ${Object.keys(keys).join(", ") || "none"}`);
  for (const [name, key] of Object.entries(keys)) {
    const value = options[name] ?? key.default;
    if (value === undefined && key.required === true) throw invalid(`the key ${name} is missing. ${key.help}`);
    if (value === undefined) continue;
    if (key.oneOf?.includes(value) === false) throw invalid(`${name} must be one of ${key.oneOf.join(", ")}`);
    const errors: string[] = [];
    options[name] = key.address === true && host !== undefined ? expandEmbeddedAddress(name, value, host, errors) : value;
    if (errors.length > 0) throw invalid(errors.join("; "));
  }
  return options;
}

const namedLikeSecret = /token$|secret|password|api_?key/i;
/** A shorter value would also be found within ordinary words. */
const secretLengthMin = 4;

/** Servers and libraries like to quote a request in their errors. */
export function hideSecrets(message: string, given: StringMap, keys: InternalDiscoveryProvider["keys"]): string {
  return Object.entries(given)
    .flatMap(([name, value]) => ((keys?.[name]?.secret ?? namedLikeSecret.test(name)) ? value : queryValuesOf(value)))
    .filter((secret) => secret.length >= secretLengthMin)
    .flatMap(spellingsOf)
    .sort((a, b) => b.length - a.length) // one secret may contain another
    .reduce((shown, secret) => shown.replaceAll(secret, "hidden"), redactUrls(message));
}

/** A signed URL has its secret in the query, under any name. Returns each value raw and decoded. */
function queryValuesOf(value: string): readonly string[] {
  const query = /:\/\/[^?]*\?([^#\s"']*)/.exec(value)?.[1] ?? "";
  return [...query.split("&").map((pair) => pair.slice(pair.indexOf("=") + 1)), ...new URLSearchParams(query).values()];
}

/** As it is, within JSON, and within a URL or a form. */
function spellingsOf(secret: string): readonly string[] {
  return [secret, JSON.stringify(secret).slice(1, -1), String(new URLSearchParams({ "": secret })).slice(1)];
}

function invalid(message: string): AgentError {
  return new AgentError("config-invalid", { message });
}
