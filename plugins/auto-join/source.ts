/** Asks a provider. It may throw, hang or return anything; callers see addresses or an error. */

import { AgentError, messageOf } from "../../core/base/errors/errors.ts";
import { oneLine } from "../../core/base/text/one-line.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { parseAutoJoinEntry } from "../../core/config/discovery-text.ts";
import { parseSocketIp } from "../../core/formats/go/ip.ts";
import type { AutoJoinSource } from "../../core/interfaces/api/discovery.ts";
import type { InternalDiscoveryContext, InternalDiscoveryProvider } from "../../core/interfaces/plugin/discovery.ts";
import { Backoff } from "../../core/interfaces/plugin/mod.ts";
import { type Clock, pause } from "../../core/ports/clock.ts";
import { loadProvider } from "./built-in.ts";
import { linkedTo, lookUp } from "./lookup.ts";
import { hideSecrets, resolveProviderOptions } from "./options.ts";

/** A lookup that takes longer hands over what it has found so far, at most this often. */
const partialInterval: Millis = 5000;
const addressesMax = 1000;
const errorLengthMax = 1000;
const watchAgainMin: Millis = 1000;
const watchAgainMax: Millis = 60_000;

/** `added` are the providers of plugins. Throws `config-invalid` if the entry is malformed. */
export function openJoinAddressSource(
  entry: string,
  added: readonly InternalDiscoveryProvider[],
  context: InternalDiscoveryContext,
): AutoJoinSource {
  const { provider: name, options: given } = parseAutoJoinEntry(entry);
  const { clock } = context.runtime;
  let keys: InternalDiscoveryProvider["keys"];
  const loaded = loadProvider(name, added).then((provider) => {
    keys = provider.keys;
    return { provider, options: resolveProviderOptions(provider, given, context.runtime.host) };
  });
  const usable = loaded.catch(() => undefined); // `find` reports the error
  const describe = (error: unknown): string =>
    `provider=${name}: ${oneLine(hideSecrets(textOf(error), given, keys), errorLengthMax)}`;
  const warn = (reason: unknown): void => context.logger.log("warn", describe(reason));
  return {
    async find(cancel, onPartial) {
      const partial = partialResult(clock, onPartial);
      try {
        await usable; // lets `watch` begin first
        const { provider, options } = await loaded;
        const discover = async (signal: AbortSignal, onProgress: () => void): Promise<unknown> => {
          const onPage = (addresses: readonly string[]): void => {
            onProgress();
            partial.add(addresses);
          };
          return provider.discover(options, signal, { ...context, onPage });
        };
        return addressesIn(await lookUp({ clock, cancel, warn, discover }), warn);
      } catch (cause) {
        if (partial.found.size > 0 && !cancel.aborted) {
          warn(`using the addresses found so far, because the rest of the list failed: ${textOf(cause)}`);
          return [...partial.found];
        }
        const message = describe(cause);
        if (!cancel.aborted) (await usable)?.provider.onError?.(message);
        throw new AgentError("rejected", { message });
      }
    },
    async watch(onChange, cancel) {
      const { provider, options = {} } = (await usable) ?? {};
      const backoff = new Backoff({ min: watchAgainMin, max: watchAgainMax });
      while (provider?.watch !== undefined && !cancel.aborted) {
        const delay = backoff.next();
        const { signal, abort } = linkedTo(cancel);
        try {
          return await provider.watch(options, { ...context, signal, onChange });
        } catch (error) {
          abort();
          if (cancel.aborted) return;
          provider.onError?.(describe(error));
          warn(`watching failed, and begins again in ${delay / 1000} s: ${textOf(error)}`);
        }
        await pause(clock, delay, cancel);
      }
    },
  };
}

interface PartialResult {
  readonly found: ReadonlySet<string>;
  add(addresses: readonly string[]): void;
}

function partialResult(clock: Clock, onPartial: ((addresses: readonly string[]) => void) | undefined): PartialResult {
  const found = new Set<string>();
  let reportedCount = 0;
  let reportedAt = clock.monotonic();
  return {
    found,
    add(addresses) {
      for (const address of addresses.slice(0, addressesMax - found.size)) if (isAddress(address)) found.add(address);
      if (found.size === reportedCount || clock.monotonic() - reportedAt < partialInterval) return;

      onPartial?.([...found].slice(reportedCount));
      reportedCount = found.size;
      reportedAt = clock.monotonic();
    },
  };
}

/** Leaves out what is no address, so that one bad line does not keep an agent from joining. */
function addressesIn(result: unknown, warn: (reason: string) => void): readonly string[] {
  if (!Array.isArray(result))
    throw new Error(
      `discover must return a list such as ["10.0.0.1:8301"], but returned ${result === null ? null : typeof result}`,
    );
  if (result.length === 0) throw new Error("found no addresses");
  if (result.length > addressesMax) warn(`found ${result.length} addresses; only the first ${addressesMax} are used`);
  const items = Array.from(result.slice(0, addressesMax), (item: unknown) => (typeof item === "string" ? item.trim() : item));
  const addresses = items.filter(isAddress);
  if (addresses.length < items.length) {
    const odd = items.find((item) => !isAddress(item));
    const example = typeof odd === "string" ? JSON.stringify(odd.slice(0, 60)) : `one of type ${typeof odd}`;
    const reason = `${items.length - addresses.length} of ${items.length} items are not HOST or HOST:PORT, such as ${example}`;
    if (addresses.length === 0) throw new Error(reason);
    warn(reason);
  }
  return [...new Set(addresses)];
}

function isAddress(item: unknown): item is string {
  if (typeof item !== "string" || !/^[\w.:%[\]-]{1,262}$/.test(item)) return false;
  const [whole, ip, port = "1"] = /^(?:\[(.+)\]|\w[\w.-]*)(?::(\d{1,5}))?$/.exec(item) ?? [];
  if (whole === undefined) return parseSocketIp(item) !== undefined;
  return Number(port) >= 1 && Number(port) <= 65_535 && (ip === undefined || parseSocketIp(ip) !== undefined);
}

/** A plugin may throw something that has no text. */
function textOf(error: unknown): string {
  try {
    return messageOf(error).slice(0, 16 * errorLengthMax);
  } catch {
    return "it threw a value that cannot be shown";
  }
}
