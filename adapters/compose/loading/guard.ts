/** Stands between the agent and a loaded plugin, which may throw anything and may never answer. */
import type { Hooks } from "../../../core/plugin/hooks.ts";
import type { AnyPlugin } from "../../../core/plugin/host.ts";
import type { Lifecycle, PluginContext } from "../../../core/plugin/plugin.ts";
import { type LeaderRoutine, leaderRoutines } from "../../../core/plugin/server.ts";
import type { Logger } from "../../../core/ports/mod.ts";
import { withTimeout } from "../../../core/time/with-timeout.ts";
import { AgentError, messageOf } from "../../../core/types/errors.ts";
import type { Millis } from "../../../core/types/ids.ts";
import { oneLine } from "../../../core/types/one-line.ts";

const startTimeMax: Millis = 5000;
/** A plugin that uses all the time until its deadline needs a moment to say that it is done. */
const stopGrace: Millis = 500;
const errorLengthMax = 1000;
/** After this many failures of one kind, only the 16th, the 32nd and so on are logged. */
const reportsInFull = 8;

/** `reason` continues the sentence "Plugin …". */
export type ErrorReporter = (plugin: string, reason: string, error: unknown) => void;

export function createErrorReporter(logger: Logger): ErrorReporter {
  const counts = new Map<string, number>();
  return (plugin, reason, error) => {
    const times = (counts.get(plugin + reason) ?? 0) + 1;
    counts.set(plugin + reason, times);
    if (times > reportsInFull && !Number.isInteger(Math.log2(times))) return;
    logger.log("error", `Plugin ${reason}`, { plugin, error: describeThrown(error), ...(times > 1 ? { times } : {}) });
  };
}

/** Returns a plugin whose setup, start and stop always succeed in time. `config` is its section. */
export function guardPlugin(plugin: AnyPlugin, config: unknown, report: ErrorReporter): AnyPlugin {
  const { name } = plugin;
  return {
    name,
    setup(context) {
      const attempt = (reason: string, limit: Millis, work: () => Promise<unknown>): Promise<void> =>
        withTimeout(context.runtime.clock, limit, work()).then(
          () => {},
          (error: unknown) => report(name, reason, error),
        );
      try {
        // The leader reconciles no members while it waits for a routine.
        const step = (work: () => unknown) => attempt("failed in a leader routine", startTimeMax, async () => work());
        const bounded = (routine: LeaderRoutine): LeaderRoutine => ({
          start: () => void step(() => routine.start?.()),
          initialize: () => step(() => routine.initialize?.()),
          reconfigure: () => step(() => routine.reconfigure?.()),
          stop: () => void step(() => routine.stop?.()),
        });
        const extend: typeof context.extend = (point, extension) =>
          point.name === leaderRoutines.name
            ? context.extend(leaderRoutines, bounded(extension as LeaderRoutine))
            : context.extend(point, extension);
        const lifecycle = setUp(plugin, { ...context, config, extend }, report);
        return {
          start: () => attempt("failed to start", startTimeMax, async () => lifecycle?.start?.()),
          stop: (deadline) => attempt("failed to stop", deadline + stopGrace, async () => lifecycle?.stop?.(deadline)),
        };
      } catch (error) {
        return report(name, "failed in setup, and is left out", error);
      }
    },
  };
}

/** Holds all registrations back until `setup` has returned, so that a failure leaves none. */
function setUp(plugin: AnyPlugin, context: PluginContext<unknown>, report: ErrorReporter): Lifecycle | undefined {
  let held: (() => void)[] | undefined = [];
  const register = (act: () => void): void => void (held === undefined ? act() : held.push(act));
  const lifecycle = setUpSync(plugin, {
    ...context,
    hooks: guardedHooks(plugin.name, context.hooks, register, report),
    extend(point, extension) {
      point.check?.(extension);
      register(() => context.extend(point, extension));
    },
  });
  for (const act of held) act();
  held = undefined;
  return lifecycle;
}

/** Calls `setup`, and throws if that is async. */
export function setUpSync(plugin: AnyPlugin, context: PluginContext<unknown>): Lifecycle | undefined {
  const lifecycle = plugin.setup(context);
  if (lifecycle instanceof Promise) {
    lifecycle.catch(() => {}); // the error below says more
    throw new Error("setup must not be async. Return { async start() {…} } for work that waits");
  }
  return lifecycle ?? undefined;
}

function guardedHooks(plugin: string, hooks: Hooks, register: (act: () => void) => void, report: ErrorReporter): Hooks {
  return {
    ...hooks,
    onNotify: (hook, listener) =>
      register(() =>
        hooks.onNotify(hook, async (event) => {
          try {
            await listener(event);
          } catch (error) {
            report(plugin, `failed in ${hook}`, error);
          }
        }),
      ),
    onFilter: (hook, change) =>
      register(() =>
        hooks.onFilter(hook, (value) => {
          try {
            const changed = change(value);
            if (Object.keys(value).every((key) => key in Object(changed))) return changed;
            throw new Error("a plugin's hook filter must return the whole value, and must not be async");
          } catch (error) {
            if (error instanceof AgentError) throw error; // a refusal on purpose
            // The plugin's other files may get the class from an installed copy of the package.
            if (error instanceof Error && error.name === "AgentError") throw new AgentError((error as AgentError).code, error);
            report(plugin, `failed in ${hook}`, error);
            return value;
          }
        }),
      ),
  };
}

/** One bounded line for any value that was thrown. */
export function describeThrown(error: unknown): string {
  try {
    return oneLine(messageOf(error), errorLengthMax);
  } catch {
    return "it threw a value that cannot be shown";
  }
}
