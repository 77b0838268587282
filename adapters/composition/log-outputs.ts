/** The log file and syslog of `consul agent`. Both receive the lines of standard output, too. */

import { AgentError, messageOf } from "../../core/base/errors/errors.ts";
import type { Millis } from "../../core/base/types/ids.ts";
import { logOutputFailing } from "../../core/base/warnings/resources.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { LogLevel } from "../../core/ports/mod.ts";
import { isDiskFailure } from "../ports/portable/storage/directory.ts";
import { LogFile } from "../ports/portable/telemetry/log-file.ts";
import type { RootLogger } from "../ports/portable/telemetry/logger.ts";
import type { AgentOutput } from "./agent-output.ts";
import type { AgentProcessRuntime } from "./agent-runtime.ts";

/** Consul's default. */
const logRotateDurationDefault: Millis = 24 * 3_600_000;

/** The syslog severity of each log level. Consul 1.8 uses 5 for every line. */
const severities: Readonly<Record<string, number>> = { TRACE: 7, DEBUG: 6, INFO: 5, WARN: 4, ERROR: 3 };
const severityOfOthers = 5;
const levelInLine = /^(?:\{"@level":"|\S+ \[)(\w+)/;

export interface LogOutputs {
  setLevel(level: LogLevel): void;
  flushed(): Promise<void>;
}

/** Rejects if the configuration names a log file or syslog, and the agent cannot use it. */
export async function openLogOutputs(
  config: AgentConfig,
  runtime: AgentProcessRuntime,
  output: AgentOutput,
): Promise<LogOutputs> {
  const file = await openLogFile(config, runtime, output);
  const setSyslogLevel = followBySyslog(config, runtime, output);
  return {
    flushed: () => file.flushed(),
    setLevel(level) {
      file.setLevel(level);
      setSyslogLevel(level);
    },
  };
}

/** Adds a destination to the log. Returns a function that changes its level. */
function attachSink(logger: RootLogger, config: AgentConfig, sink: (line: string) => void): (level: LogLevel) => void {
  const attach = (level: LogLevel) => logger.addSink(sink, { level, json: config.logJson });
  let detach = attach(config.logLevel);
  return (level) => {
    detach();
    detach = attach(level);
  };
}

/**
 * Adds the configured log file, which receives every line too. Rejects with `config-invalid` if it
 * cannot be written for another reason than a disk that is full, read-only or broken.
 */
async function openLogFile(
  config: AgentConfig,
  { host, logger, clock, warnings }: AgentProcessRuntime,
  output: AgentOutput,
): Promise<LogOutputs> {
  if (config.logFile === "") return { setLevel: () => {}, flushed: async () => {} };
  const file = new LogFile({
    path: config.logFile,
    rotateBytes: config.logRotateBytes,
    rotateDuration: config.logRotateDuration || logRotateDurationDefault,
    maxFiles: config.logRotateMaxFiles,
    host,
    clock,
    warnings,
    missing: (lines) => logger.line("warn", "agent", "Dropped log lines", { lines }),
    onError: (reason) => output.stderr("error", `consul: cannot write the log file: ${reason}`),
  });
  await file.begin().catch((cause: unknown) => {
    if (isDiskFailure(cause)) return; // the first line reports it
    throw new AgentError("config-invalid", { message: `Failed to setup logging: ${messageOf(cause)}`, cause });
  });
  return { setLevel: attachSink(logger, config, (line) => file.write(line)), flushed: () => file.flushed() };
}

/**
 * Sends the log to the machine's log daemon as well, if the configuration says so. While the daemon
 * is unavailable, its lines are lost, and the agent reports that once.
 */
function followBySyslog(
  config: AgentConfig,
  { host, logger, warnings }: AgentProcessRuntime,
  output: AgentOutput,
): (level: LogLevel) => void {
  if (!config.enableSyslog) return () => {};
  if (host.syslog === undefined)
    throw new AgentError("not-supported", {
      message: "Cannot log to syslog: that needs Linux. Replace -syslog or enable_syslog with -log-file",
    });
  let hasFailed = false;
  const take = (line: string): void => {
    const level = levelInLine.exec(line)?.[1]?.toUpperCase() ?? "";
    try {
      host.syslog?.({ priority: config.syslogFacility * 8 + (severities[level] ?? severityOfOthers), message: line });
      hasFailed = false;
      warnings.clear(logOutputFailing, "syslog");
    } catch (error) {
      if (!hasFailed) output.stderr("error", `consul: the log does not reach syslog: ${messageOf(error)}`);
      hasFailed = true;
      warnings.raise(logOutputFailing, messageOf(error), "syslog");
    }
  };
  return attachSink(logger, config, take);
}
