/** `liveConfig`: a value that follows a key or a prefix, and that a schema checks. */
import { callback, nonEmpty, type Rules, rule } from "../../../core/base/argument-rules.ts";
import { messageOf } from "../../../core/base/errors/message.ts";
import { isStandardSchema, type StandardSchema } from "../../../core/base/standard-schema.ts";
import { parseArgument, parseOptions } from "../arguments.ts";
import { ConsulError } from "../errors.ts";
import type { Kv } from "../kv.ts";
import { type ReadOptions, readRules } from "../options.ts";
import type { Watch } from "../watch.ts";
import { parseStored, type Stored } from "./stored-config.ts";

/** The options of `liveConfig`. */
export interface LiveConfigOptions<Config> extends ReadOptions {
  /** Called after `value` has changed, but not for the first value. */
  readonly onChange?: (value: Config) => void;
  /**
   * Called when the stored value is invalid, and when an error has ended the updates. Default: the
   * client's `onError`.
   */
  readonly onError?: (error: ConsulError) => void;
}

/** A value that follows the key-value store, as returned by `liveConfig`. */
export interface LiveConfig<Config> {
  /** The last valid value. Reading it sends no request. */
  readonly value: Config;
  /** Stops the updates, as closing the client does. `value` stays readable. */
  close(): void;
  /** Calls `close`, for `using`. */
  [Symbol.dispose](): void;
}

interface LiveConfigContext {
  readonly kv: Kv;
  readonly report: (error: unknown) => void;
}

const optionRules: Rules<LiveConfigOptions<unknown>> = { ...readRules, onChange: callback, onError: callback };
const schemaRule = rule<object>("a Standard Schema, such as one of Zod, Valibot or ArkType", isStandardSchema);

export async function liveConfig<Config>(
  { kv, report }: LiveConfigContext,
  key: string,
  schema: StandardSchema<Config>,
  given?: LiveConfigOptions<Config>,
): Promise<LiveConfig<Config>> {
  parseArgument(nonEmpty, key, "key");
  parseArgument(schemaRule, schema, "schema");
  const { onChange, onError = report, ...options } = parseOptions(optionRules as Rules<LiveConfigOptions<Config>>, given);
  const isPrefix = key.endsWith("/");
  const updates: Watch<Stored> = isPrefix ? kv.watchList(key, options) : kv.watch(key, options);
  let isClosed = false;
  let value: Config;

  async function check(stored: Stored): Promise<Config> {
    try {
      return await parseStored(schema, key, stored);
    } catch (cause) {
      const subject = stored === undefined ? "Missing configuration" : "Invalid configuration";
      throw new ConsulError("bad-request", `${subject} at ${messageOf(cause)}`, { cause });
    }
  }

  /** A typo in a stored value must not keep a process from restarting, if it has defaults. */
  async function checkFirst(stored: Stored): Promise<Config> {
    try {
      return await check(stored);
    } catch (error) {
      const defaults = await check(isPrefix ? [] : undefined).catch(() => Promise.reject(error));
      notify(onError, error as ConsulError);
      return defaults;
    }
  }

  /** An error of a callback must not end the updates. */
  function notify<Argument>(listener: ((argument: Argument) => void) | undefined, argument: Argument): void {
    if (!isClosed) Promise.try(() => listener?.(argument)).catch(report);
  }

  async function follow(first: Stored): Promise<void> {
    let lastContent = contentOf(first);
    for await (const stored of updates) {
      // A write of the same value changes only the index.
      const content = contentOf(stored);
      if (content === lastContent) continue;
      lastContent = content;

      try {
        const next = await check(stored);
        if (isClosed) return;
        value = next;
        notify(onChange, value);
      } catch (error) {
        notify(onError, error as ConsulError);
      }
    }
  }

  function onEnd(cause: ConsulError): void {
    notify(onError, new ConsulError(cause.code, `"${key}" is no longer updated: ${cause.message}`, { cause }));
  }

  function close(): void {
    isClosed = true;
    void updates.return();
  }

  const first = await updates.next();
  if (first.done) throw options.signal?.reason ?? new ConsulError("closed", "The client is closed");
  try {
    value = await checkFirst(first.value);
  } catch (error) {
    close();
    throw error;
  }

  follow(first.value).catch(onEnd);
  return {
    get value() {
      return value;
    },
    close,
    [Symbol.dispose]: close,
  };
}

function contentOf(stored: Stored): string {
  return JSON.stringify([stored ?? []].flat().map(({ key, text }) => [key, text]));
}
