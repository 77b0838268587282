/**
 * Reads single values out of merged settings, by their key. A missing value reads as empty, 0 or
 * false. A wrong value is added to `errors` and reads as if it was missing.
 */

import { AgentError } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { StringMap } from "../../base/types/json.ts";
import { parseDuration } from "../../formats/go/duration.ts";
import { formatMultiError, goQuote } from "../../formats/go/text.ts";
import {
  type ExpandedAddress,
  expandAddresses,
  expandEmbeddedAddress,
  expandHost,
  expandIp,
  type NetworkInterfaceSource,
} from "../addresses/addresses.ts";
import { findEmptyTemplates } from "../addresses/sockaddr.ts";
import type { Settings } from "./decode.ts";
import { configKeys } from "./keys.ts";

const durationKeys = configKeys.filter((row) => row.type === "duration").map((row) => row.key);

export const noAddressMessage = (template: string): string => `${goQuote(template)} finds no address on this machine`;

export class Values {
  /** All that is wrong with single values. {@link throwIfInvalid} reports them together. */
  readonly errors: string[] = [];
  /** Templates that find nothing. As in Consul, such a setting counts as empty. */
  readonly emptyTemplates: Set<string> = new Set();
  readonly #settings: Settings;
  readonly #host: NetworkInterfaceSource;
  readonly #durations = new Map<string, Millis>();

  constructor(settings: Settings, host: NetworkInterfaceSource) {
    this.#settings = settings;
    this.#host = host;
    for (const key of durationKeys) {
      const given = settings.get(key);
      if (given !== undefined) this.#durations.set(key, this.duration(key, given as string));
    }
  }

  has(key: string): boolean {
    return this.#settings.has(key);
  }
  text(key: string): string {
    return (this.#settings.get(key) ?? "") as string;
  }
  flag(key: string, missing = false): boolean {
    return (this.#settings.get(key) as boolean | undefined) ?? missing;
  }
  number(key: string, missing = 0): number {
    return (this.#settings.get(key) ?? missing) as number;
  }
  millis(key: string): Millis {
    return this.#durations.get(key) ?? 0;
  }
  list(key: string): readonly string[] {
    return (this.#settings.get(key) ?? []) as readonly string[];
  }
  map(key: string): StringMap {
    return (this.#settings.get(key) ?? {}) as StringMap;
  }
  elements(key: string): readonly Settings[] {
    return (this.#settings.get(key) ?? []) as readonly Settings[];
  }

  /** Parses a duration in Go's notation. `shown` names it in a problem. */
  duration(shown: string, given: string): Millis {
    const parsed = parseDuration(given);
    if (parsed.kind === "duration") return parsed.millis;
    this.errors.push(`${shown}: invalid duration: ${goQuote(given)}: ${parsed.error}`);
    return 0;
  }

  /** One IP address, with templates filled in. Undefined when there is none. */
  ip(key: string, given: string = this.text(key)): string | undefined {
    const address = given === "" ? undefined : expandIp(key, given, this.#host, this.errors);
    this.noteIfEmpty(key, given, address === undefined ? [] : [address]);
    return address;
  }

  /** Several addresses, with templates filled in. */
  addresses(key: string): readonly ExpandedAddress[] {
    return this.noteIfEmpty(key, this.text(key), expandAddresses(key, this.text(key), this.#host, this.errors));
  }

  /** Addresses and names of others, with templates filled in. */
  hosts(key: string): readonly string[] {
    return this.list(key).flatMap((text) => this.noteIfEmpty(key, text, expandHost(key, text, this.#host, this.errors)));
  }

  /** Records the templates in `given` that find no address. Returns `found`, its addresses. */
  noteIfEmpty<Address>(key: string, given: string, found: readonly Address[]): readonly Address[] {
    if (!given.includes("{{")) return found;

    const empty = found.length === 0 ? [given] : findEmptyTemplates(given, this.#host);
    for (const template of empty) this.emptyTemplates.add(`${key}: ${noAddressMessage(template)}`);
    return found;
  }

  /** A text with an address in it, such as a URL, with templates filled in. */
  readonly filled = (key: string, given: string = this.text(key)): string =>
    expandEmbeddedAddress(key, given, this.#host, this.errors);

  throwIfInvalid(): void {
    if (this.errors.length > 0) throw configError(formatMultiError(this.errors));
  }
}

const keysOfErrors = new WeakMap<AgentError, string>();

/** @param key The key that is wrong, unless `message` begins with it. origins.ts finds its file. */
export function configError(message: string, key?: string): AgentError {
  const error = new AgentError("config-invalid", { message });
  if (key !== undefined) keysOfErrors.set(error, key);
  return error;
}

export function keyOfError(error: AgentError): string | undefined {
  return keysOfErrors.get(error);
}
