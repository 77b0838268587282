/**
 * Reads single values out of merged settings, by their key. A missing value reads as empty, 0 or
 * false. A wrong value is added to `problems` and reads as if it was missing.
 */
import { parseDuration } from "../../go/duration.ts";
import { errorList, goQuote } from "../../go/text.ts";
import { AgentError } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import type { StringMap } from "../../types/json.ts";
import {
  type ExpandedAddress,
  type Expander,
  expandAddresses,
  expandHost,
  expandIp,
  expandWithin,
} from "../addresses/addresses.ts";
import type { Settings } from "./decode.ts";
import { configKeys } from "./keys.ts";

const durationKeys = configKeys.filter((row) => row.type === "duration").map((row) => row.key);

export const findsNothing = (template: string): string => `${goQuote(template)} finds no address on this machine`;

export class Values {
  /** All that is wrong with single values. {@link refuseProblems} reports them together. */
  readonly problems: string[] = [];
  /** Templates that find nothing. As in Consul, such a setting counts as empty. */
  readonly emptyTemplates: Set<string> = new Set();
  readonly #settings: Settings;
  readonly #host: Expander;
  readonly #durations = new Map<string, Millis>();

  constructor(settings: Settings, host: Expander) {
    this.#settings = settings;
    this.#host = host;
    for (const key of durationKeys) {
      const given = settings.get(key);
      if (given !== undefined) this.#durations.set(key, this.duration(key, given as string));
    }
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
    this.problems.push(`${shown}: invalid duration: ${goQuote(given)}: ${parsed.problem}`);
    return 0;
  }

  /** One IP address, with templates filled in. Undefined when there is none. */
  ip(key: string, given: string = this.text(key)): string | undefined {
    const address = given === "" ? undefined : expandIp(key, given, this.#host, this.problems);
    this.noteIfEmpty(key, given, address === undefined ? [] : [address]);
    return address;
  }

  /** Several addresses, with templates filled in. */
  addresses(key: string): readonly ExpandedAddress[] {
    return this.noteIfEmpty(key, this.text(key), expandAddresses(key, this.text(key), this.#host, this.problems));
  }

  /** Addresses and names of others, with templates filled in. */
  hosts(key: string): readonly string[] {
    return this.list(key).flatMap((text) => this.noteIfEmpty(key, text, expandHost(key, text, this.#host, this.problems)));
  }

  /** Returns `found`, the addresses in `given`. */
  noteIfEmpty<Address>(key: string, given: string, found: readonly Address[]): readonly Address[] {
    if (found.length === 0 && given.includes("{{")) this.emptyTemplates.add(`${key}: ${findsNothing(given)}`);
    return found;
  }

  /** A text with an address in it, such as a URL, with templates filled in. */
  readonly filled = (key: string, given: string = this.text(key)): string => expandWithin(key, given, this.#host, this.problems);

  refuseProblems(): void {
    if (this.problems.length > 0) throw refuse(errorList(this.problems));
  }
}

export function refuse(message: string): AgentError {
  return new AgentError("config-invalid", { message });
}
