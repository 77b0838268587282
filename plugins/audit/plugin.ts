/**
 * The audit log: one JSON line for each write and each denied request (docs/guides/audit-log.md).
 * This plugin imports only the stable interface and `node:` modules, as a user's plugin would.
 *
 *   addAuditSink ──► sink.ts: limits and counts ──► line.ts: JSON ──► file.ts: queue and rotation
 */
import { definePlugin, type Plugin } from "../../adapters/plugin/mod.ts";
import { AuditFile, type FileSettings } from "./file.ts";
import { FileSink } from "./sink.ts";

/** The block `audit`, as the agent has validated it. */
export interface AuditSettings {
  readonly rpcEnabled: boolean;
  readonly sinks: readonly (FileSettings & { readonly name: string })[];
}

const warningCode = "dropping-entries";
/** The warning ends when nothing has been dropped for this many milliseconds. */
const warningDuration = 60_000;
/** These errors can end without a change of the configuration, so the agent starts anyway. */
const diskErrorCodes = ["ENOSPC", "EDQUOT", "EIO"];

export const auditPlugin: Plugin<AuditSettings> = definePlugin<AuditSettings>({
  name: "audit",
  setup({ config, node, warnings, signal, addAuditSink }) {
    let warningTimer: ReturnType<typeof setTimeout> | undefined;
    const warn = (sinkName: string, error: unknown): void => {
      if (signal.aborted) return;
      warnings.raise({
        code: warningCode,
        cause: `The audit sink "${sinkName}" has dropped entries: ${(error as Error).message}`,
        remedy:
          "Free or repair the disk of the audit log. If too many requests are refused, find their source with `consul top`.",
        delay: 0,
      });
      clearTimeout(warningTimer);
      warningTimer = setTimeout(() => warnings.clear(warningCode), warningDuration);
    };

    const files = config.sinks.map((settings) => {
      const file = new AuditFile(settings);
      const sink = new FileSink(file, node);
      addAuditSink(async (event) => {
        if (event.protocol !== "http" && !config.rpcEnabled) return;
        try {
          await sink.record(event);
        } catch (error) {
          warn(settings.name, error);
          throw error;
        }
      });
      return file;
    });

    return {
      start: () => Promise.all(files.map(requireWritable)),
      stop: () => clearTimeout(warningTimer),
    };
  },
});

/** An agent that can never write its audit log must not run as if it had one. */
async function requireWritable(file: AuditFile): Promise<void> {
  try {
    await file.append("");
  } catch (cause) {
    const { code = "", message } = cause as NodeJS.ErrnoException;
    if (diskErrorCodes.includes(code)) return;
    throw new Error(`${message}. The path of an audit sink must be in a directory that the agent's user can write to`, { cause });
  }
}
